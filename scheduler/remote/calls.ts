import { plainSizeBytes } from '../../protocols/store/index.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import type { JournalCall } from '../model/durable/protocol.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import { followWakes } from '../worker/assigned/inbox-calls.js';
import { takeCalls } from '../worker/assigned/journal-calls.js';
import { sessionContext } from './session-context.js';
import { refuse, respond, type Session, type SessionsContext, type SessionsState } from './state.js';

/** An attempt has at most one call of each kind in flight. */
const CALLS_PER_ATTEMPT = 3;
/** A worker that has stopped polling can make no more calls once this much waits for it. */
const UNREAD_BYTES_MAX = 16 * 1024 * 1024;

/** Passes the calls of a worker's durable attempts to the assigned worker's code. `advance` queues the replies. */
export function call(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  replyTo: ReplyTo,
  calls: readonly JournalCall[],
): void {
  const { runner, outbox } = session;
  let backlog = outbox.commands.length + runner.store.pending.size;
  for (const { waiting } of runner.store.lanes.values()) backlog += waiting.length;
  if (backlog > 2 * CALLS_PER_ATTEMPT * runner.attempts.size + SESSION_LIMITS.batchItems)
    return refuse(context, replyTo, 'unavailable', `${backlog} calls and commands of this session are waiting`);
  const unreadBytes = session.isAbsent ? plainSizeBytes(outbox.commands) : 0;
  if (unreadBytes > UNREAD_BYTES_MAX)
    return refuse(context, replyTo, 'unavailable', `${unreadBytes} bytes of replies are waiting; poll for them`);
  followWakes(context, state.store);
  takeCalls(sessionContext(context, session), runner, calls);
  respond(context, replyTo, { type: 'called' });
}
