import { plainSizeBytes } from '../../protocols/store/index.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { WorkerCommand } from '../remote-client/protocol.js';
import {
  cancelSessionTimer,
  refOf,
  refuse,
  respond,
  setSessionTimer,
  type Session,
  type SessionsContext,
} from './state.js';
import { batchLimit } from '../../protocols/recipes/client/client.js';

/** A worker polls again as soon as it has a response. If it has not done so after this long, it gets no more work. */
const POLL_OVERDUE_MS = 2_000;

export function queueStop({ runner, outbox }: Session, kind: 'abort' | 'cancel', fencingToken: number): void {
  for (const { token, execution } of runner.attempts.values()) {
    if (token === fencingToken) outbox.commands.push({ kind, executionId: execution.executionId, fencingToken });
  }
}

/** Removes the commands that were never sent, and would start an attempt for which `isWithdrawn` is true. */
export function withdrawStarts({ outbox }: Session, isWithdrawn: (command: StartCommand) => boolean): void {
  const withdrawn = new Set<number>();
  for (const command of outbox.commands.splice(outbox.sent)) {
    if (command.kind === 'start' && isWithdrawn(command)) withdrawn.add(command.work.fencingToken);
    else if (!('fencingToken' in command) || !withdrawn.has(command.fencingToken)) outbox.commands.push(command);
  }
}

type StartCommand = Extract<WorkerCommand, { kind: 'start' }>;

export function poll(
  context: SessionsContext,
  session: Session,
  replyTo: ReplyTo,
  { cursor, waitMs }: { readonly cursor: number; readonly waitMs: number },
): void {
  const { outbox } = session;
  const received = cursor - outbox.acknowledged;
  if (received < 0 || received > outbox.sent) {
    const range = `${outbox.acknowledged} to ${outbox.acknowledged + outbox.sent}`;
    return refuse(context, replyTo, 'moved', `cursor is ${cursor}, but must be from ${range}; resume the session`);
  }
  if (outbox.poll !== null)
    respond(context, outbox.poll, { type: 'commands', commands: [], cursor: outbox.acknowledged });
  outbox.commands.splice(0, received);
  outbox.acknowledged = cursor;
  outbox.sent -= received;
  outbox.poll = replyTo;
  // A worker that polls but never acknowledges must not get more work, or its commands would pile up.
  session.isAbsent = outbox.sent > 0 && outbox.commands.length > SESSION_LIMITS.batchItems;
  if (outbox.commands.length > 0) return;
  const delayMs = Math.min(Math.max(0, waitMs), SESSION_LIMITS.waitMs);
  setSessionTimer(context, session, 'poll', delayMs, { type: 'poll-expired', ...refOf(session) });
}

/** Responds to the waiting poll with the first commands that the worker has not acknowledged. */
export function answerPoll(context: SessionsContext, session: Session): void {
  const { outbox } = session;
  if (outbox.poll === null) return;
  const commands: WorkerCommand[] = [];
  const limit = batchLimit(context, SESSION_LIMITS.batchItems);
  let bytes = 0;
  for (const command of outbox.commands) {
    // `plainSizeBytes` counts two bytes per character.
    if (commands.length === limit || bytes >= 2 * SESSION_LIMITS.batchLength) break;
    commands.push(command);
    bytes += plainSizeBytes(command);
  }
  outbox.sent = Math.max(outbox.sent, commands.length);
  respond(context, outbox.poll, { type: 'commands', commands, cursor: outbox.acknowledged + commands.length });
  outbox.poll = null;
  expectPoll(context, session);
}

export function expectPoll(context: SessionsContext, session: Session): void {
  setSessionTimer(context, session, 'poll', POLL_OVERDUE_MS, { type: 'poll-overdue', ...refOf(session) });
}

/** Call when the worker has stopped polling. Its lease and its running attempts continue. */
export function markAbsent(context: SessionsContext, session: Session): void {
  cancelSessionTimer(context, session, 'poll');
  session.isAbsent = true;
  const { outbox } = session;
  if (outbox.poll !== null)
    respond(context, outbox.poll, { type: 'commands', commands: [], cursor: outbox.acknowledged });
  outbox.poll = null;
}
