import {
  batchLimit,
  readStore,
  type Outcome,
  type StoreClient,
  type StoreContext,
} from '../../../protocols/recipes/client/client.js';
import { isFilled, openMirror, type Change } from '../../../protocols/recipes/client/mirror.js';
import type { JournalCallOf } from '../../model/durable/protocol.js';
import { inboxPageIn, probeInbox, readInbox, type InboxPage } from '../../store/inbox.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { attemptOfCall, idOf } from './journal-replies.js';
import type { AssignedAttempt, RunnerContext, RunnerState } from './state.js';

/*
 * A running attempt learns about messages through an `inbox` call, which the worker holds until there is a message. The
 * worker watches the wake markers to know when to look. A watch can miss a short-lived marker while it reconnects, so
 * the worker also polls.
 */

type InboxCall = JournalCallOf<'inbox'>;

export const WAKES_MIRROR = 'wakes';
const POLL_MS = 5_000;
/** The poll interval until the watch has started. */
const FIRST_POLL_MS = 200;
const PROBES_PER_READ = 100;

/** A worker that never runs a durable function does not watch the markers. */
export function followWakes(context: StoreContext, store: StoreClient): void {
  if (!store.mirrors.has(WAKES_MIRROR)) openMirror(context, store, WAKES_MIRROR, KEYS.wakes);
}

export function holdInboxCalls(context: RunnerContext, state: RunnerState, calls: readonly InboxCall[]): void {
  for (const call of calls) {
    const attempt = attemptOfCall(state, call)!;
    // The network may deliver a copy of an older call.
    if (call.callId >= (attempt.inboxCall?.callId ?? -Infinity)) attempt.inboxCall = call;
  }
  probe(context, state, calls);
  pollLater(context, state);
}

export function pollInboxes(context: RunnerContext, state: RunnerState): void {
  state.journal.isPollSet = false;
  const calls = [...state.attempts.values()].flatMap(
    ({ phase, inboxCall }) => (phase === 'running' && inboxCall) || [],
  );
  if (calls.length === 0) return;
  probe(context, state, calls);
  pollLater(context, state);
}

function pollLater(context: RunnerContext, { journal, store }: RunnerState): void {
  if (journal.isPollSet) return;
  journal.isPollSet = true;
  context.setTimer('inboxes', isFilled(store, WAKES_MIRROR) ? POLL_MS : FIRST_POLL_MS, { type: 'poll-inboxes' });
}

export function wokenRunsIn(changes: readonly Change[]): ReadonlySet<string> {
  return new Set(changes.flatMap(({ key, after }) => (after === undefined ? [] : lastPartOf(key))));
}

export function messagesArrived(context: RunnerContext, state: RunnerState, runIds: ReadonlySet<string>): void {
  for (const runId of runIds) {
    const attempt = state.attempts.get(runId);
    if (attempt?.phase === 'running' && attempt.inboxCall !== undefined) read(context, state, attempt.inboxCall);
  }
}

/** Most inboxes are empty, so one read checks many of them. */
function probe(context: RunnerContext, { store }: RunnerState, all: readonly InboxCall[]): void {
  const limit = batchLimit(context, PROBES_PER_READ);
  for (let from = 0; from < all.length; from += limit) {
    const calls = all.slice(from, from + limit);
    const reads = calls.map(({ executionId, after }) => probeInbox(executionId, Math.max(0, after)));
    readStore(context, store, reads, { kind: 'journal', step: 'probe', calls });
  }
}

/** If the read has failed, the next poll repeats it. */
export function inboxProbed(
  context: RunnerContext,
  state: RunnerState,
  calls: readonly InboxCall[],
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return;
  calls.forEach((call, index) => {
    const result = outcome.results[index];
    if (holderOf(state, call) === undefined) return;
    if (result?.kind === 'range' && result.found.length > 0) read(context, state, call);
    else reply(state, call, { messages: [], hasMore: false });
  });
}

function read(context: RunnerContext, { store }: RunnerState, call: InboxCall, upTo?: number): void {
  const continuation = { kind: 'journal', step: 'inbox', call, ...(upTo !== undefined && { upTo }) } as const;
  readStore(context, store, [readInbox(call.executionId, Math.max(0, call.after), upTo)], continuation);
}

export function inboxRead(
  context: RunnerContext,
  state: RunnerState,
  { call, upTo }: { readonly call: InboxCall; readonly upTo?: number },
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed' || holderOf(state, call) === undefined) return;
  const page = inboxPageIn(outcome.results, upTo);
  if (typeof page === 'number') read(context, state, call, page);
  else reply(state, call, page);
}

function reply(state: RunnerState, call: InboxCall, page: InboxPage): void {
  if (call.wait && page.messages.length === 0) return;
  const attempt = holderOf(state, call);
  if (attempt === undefined) return;
  attempt.inboxCall = undefined;
  // The reply to a long poll can cross the function's return.
  if (!call.wait) attempt.readSequence = page.messages.at(-1)?.sequence ?? call.after;
  if (call.isLast === true) attempt.isReadLast = true;
  if (call.hasUndo === true) attempt.hasUndo = true;
  if (call.leftEffects !== undefined) attempt.leftEffects = call.leftEffects;
  state.journal.replies.push({ kind: 'messages', ...idOf(call), ...page });
}

/** The attempt that is still waiting for the reply to this call. */
function holderOf(state: RunnerState, call: InboxCall): AssignedAttempt | undefined {
  const attempt = attemptOfCall(state, call);
  return attempt?.inboxCall?.callId === call.callId ? attempt : undefined;
}
