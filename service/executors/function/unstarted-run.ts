import {
  isLaterScope,
  type DurableWork,
  type InboxMessage,
  type JournalReply,
} from '../../../scheduler/durable/index.js';
import { droppedSignals, unreadSignalsNote, type WorkInput } from '../../../scheduler/model/index.js';
import type { JournalLink, JournalRequest } from './journal-link.js';

interface Attempt {
  readonly work: WorkInput & { readonly durable: DurableWork };
  readonly host: { readonly journal: JournalLink };
}

/** What the inbox holds for a durable run that no function has started. */
export interface UnstartedRun {
  /** Undefined unless the run was cancelled. */
  readonly cancelReason: string | undefined;
  /** Names the signals that are lost if the run ends now. It is empty if there are none. */
  readonly note: string;
}

/**
 * Call this before ending a durable run without its function. If a message arrives afterwards, that end is not stored,
 * and the run starts again. Resolves with undefined if the run has started, or the attempt has lost it.
 */
export async function readUnstartedRun(attempt: Attempt, signal: AbortSignal): Promise<UnstartedRun | undefined> {
  const { durable, options } = attempt.work;
  if (durable.compensates !== undefined || isLaterScope(durable.scope)) return undefined;
  const journal = await call(attempt, { kind: 'read' }, signal);
  if (journal?.kind !== 'records' || journal.records.length > 0) return undefined;
  const messages: InboxMessage[] = [];
  // Only a member that sends `options` knows the field `isLast`. An older one would reject it.
  const read = { kind: 'inbox', wait: false, ...(options !== undefined && { isLast: true }) } as const;
  for (let hasMore = true; hasMore;) {
    const page = await call(attempt, { ...read, after: messages.at(-1)?.sequence ?? 0 }, signal);
    if (page?.kind !== 'messages') return undefined;
    messages.push(...page.messages);
    ({ hasMore } = page);
  }
  const cancellation = messages.find(({ body }) => body.kind === 'cancel');
  return {
    cancelReason: cancellation?.body.kind === 'cancel' ? cancellation.body.reason : undefined,
    note: unreadSignalsNote(droppedSignals(messages, cancellation?.sequence ?? 0)),
  };
}

/** Resolves with undefined if the attempt is aborted first, because the call then gets no reply. */
function call(
  { host, work }: Attempt,
  request: JournalRequest,
  signal: AbortSignal,
): Promise<JournalReply | undefined> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve(undefined);
    const abort = (): void => {
      host.journal.forget(callId);
      resolve(undefined);
    };
    signal.addEventListener('abort', abort, { once: true });
    const callId = host.journal.call(work, request, (reply) => {
      signal.removeEventListener('abort', abort);
      resolve(reply);
    });
  });
}
