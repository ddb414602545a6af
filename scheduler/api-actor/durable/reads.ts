import { readStore, type Completed } from '../../../protocols/recipes/client/client.js';
import type { RequestOf } from '../../requests/messages.js';
import { callerOf, reject, respond } from '../../requests/responses.js';
import { inboxPageIn, readInbox } from '../../store/inbox.js';
import { FIRST_CURSOR, journalPageIn, readJournal } from '../../store/journal.js';
import { rejectedKey } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import type { InboxContinuation, JournalContinuation } from '../continuations.js';
import type { ApiContext, ApiState } from '../state.js';

export const EMPTY_JOURNAL = Object.freeze({ type: 'journal', records: [] } as const);
export const EMPTY_INBOX = Object.freeze({ type: 'inbox', messages: [], hasMore: false } as const);

export function listJournal(context: ApiContext, state: ApiState, request: RequestOf<'read-journal'>): void {
  const { executionId, cursor = FIRST_CURSOR } = request;
  const caller = callerOf(context);
  if (!state.options.assigns) return respond(context, caller, EMPTY_JOURNAL);
  readStore(context, state.store, [readJournal(executionId, cursor)], {
    kind: 'journal',
    executionId,
    cursor,
    ...caller,
  });
}

export function journalListed(context: ApiContext, _state: ApiState, settled: Completed<JournalContinuation>): void {
  const { continuation: request, results } = settled;
  const { executionId, cursor } = request;
  const page = journalPageIn(executionId, cursor, results);
  if (page !== undefined) return respond(context, request, { type: 'journal', ...page });
  reject(
    context,
    request,
    `the journal of ${executionId} has no page at record ${cursor.from}; read it from the start`,
  );
}

export function listInbox(
  context: ApiContext,
  state: ApiState,
  { executionId, after = 0 }: RequestOf<'read-inbox'>,
): void {
  const caller = callerOf(context);
  if (!state.options.assigns) return respond(context, caller, EMPTY_INBOX);
  readPage(context, state, { kind: 'inbox', executionId, after: Math.max(0, after), ...caller });
}

function readPage(context: ApiContext, { store }: ApiState, request: InboxContinuation): void {
  const { executionId, after, upTo } = request;
  readStore(
    context,
    store,
    [readInbox(executionId, after, upTo), { kind: 'get', key: rejectedKey(executionId) }],
    request,
  );
}

export function inboxListed(context: ApiContext, state: ApiState, settled: Completed<InboxContinuation>): void {
  const { continuation: request, results } = settled;
  const page = inboxPageIn(results, request.upTo);
  if (typeof page === 'number') readPage(context, state, { ...request, upTo: page });
  else respond(context, request, { type: 'inbox', ...page, ...(foundIn(results[1]!) && { hasRejected: true }) });
}
