import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Settled } from '../../../protocols/recipes/client/client.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { plainEqual } from '../../../protocols/store/index.js';
import { hasRoom } from '../../capacity/gate.js';
import { ACCOUNTS } from '../../model/run/room.js';
import { requestRoom } from '../../retention/requests.js';
import { KEYS } from '../../store/keys.js';
import { foundIn, put } from '../../store/operations.js';
import { mirrorRevision } from '../base-state.js';
import type { DispatcherContext, RoomContinuation } from '../messages.js';
import { holdBack, isAwaited, releaseQueues } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import { applyLoanChange, newestLoan } from './ledger.js';
import { searchBlockers, searchSettled } from './blockers.js';
import { blockingLoans, LOANS_MIRROR } from './reserve.js';

/* Keeps the ledger and the store's size current while runs wait for room, and unblocks their queues. */

export const ROOM_TIMER = 'room';
/** The intervals while the store's size changes, and while it does not. */
const BUSY_POLL_MS = 25;
const IDLE_POLL_MS = 500;

export function loansChanged(context: DispatcherContext, state: LeaderState, changes: readonly Change[]): void {
  const { ledger } = state.leadership;
  for (const change of changes) applyLoanChange(ledger, change);
  if (!hasRoom(state.store, 'intake') && changes.some(({ after }) => after === undefined)) {
    ledger.cleanup = 'owed';
    pollRoom(context, state);
  }
  releaseWaiting(state);
}

/** Call with the outcome of every assignment. */
export function grantSettled(state: LeaderState, runId: string, settled: Settled): void {
  const { granted } = state.leadership.ledger;
  if (granted?.executionId !== runId) return;
  granted.revision = settled.kind === 'done' ? settled.revision : 0;
  releaseWaiting(state);
}

function releaseWaiting({ store, leadership: { ledger, queues } }: LeaderState): void {
  const { granted, gates, queuesByRoot } = ledger;
  if (granted !== null && granted.revision <= mirrorRevision(store, LOANS_MIRROR)) ledger.granted = null;
  releaseQueues(queues, [...gates]);
  const isWaiting = (prefix: string): boolean => {
    const queue = queues.byPrefix.get(prefix);
    return queue?.atGate === 'held' && gates.has(queue.gate);
  };
  // The newest borrowers may pass the queues that are ahead of theirs.
  for (const account of ACCOUNTS) {
    const root = newestLoan(ledger, account)?.root ?? '';
    for (const prefix of queuesByRoot.get(root) ?? []) if (isWaiting(prefix)) holdBack(queues, prefix, '');
    queuesByRoot.delete(root);
  }
  if (queuesByRoot.size <= 2 * queues.byPrefix.size) return;
  // A shared queue has had many first runs, and only the last one counts.
  const seen = new Set<string>();
  for (const [root, prefixes] of [...queuesByRoot].reverse()) {
    for (const prefix of prefixes)
      if (!isWaiting(prefix) || seen.size === seen.add(prefix).size) prefixes.delete(prefix);
    if (prefixes.size === 0) queuesByRoot.delete(root);
  }
}

/** Call after each round of assignments. */
export function pollRoomLater(
  context: DispatcherContext,
  { store, leadership: { ledger, queues } }: LeaderState,
): void {
  if (ledger.gates.size + ledger.loans.size === 0 || ledger.isPolling || context.hasTimer(ROOM_TIMER)) return;
  const isNeeded =
    [...ledger.gates].some((gate) => isAwaited(queues, gate)) || (ledger.loans.size > 0 && hasRoom(store, 'start'));
  const isBusy = ledger.cleanup !== 'done' || store.usage?.bytes !== ledger.requestedAtBytes;
  if (isNeeded) context.setTimer(ROOM_TIMER, isBusy ? BUSY_POLL_MS : IDLE_POLL_MS, { type: 'poll-room' });
}

export function pollRoom(context: DispatcherContext, { store, leadership: { ledger } }: LeaderState): void {
  if (ledger.isPolling) return;
  ledger.isPolling = true;
  context.cancelTimer(ROOM_TIMER);
  const reads = [KEYS.spaceWanted, KEYS.reserveHolders].map((key) => ({ kind: 'get', key }) as const);
  readStore(context, store, reads, { kind: 'room', step: 'measure' });
}

export function roomSettled(
  context: DispatcherContext,
  state: LeaderState,
  { step }: RoomContinuation,
  settled: Settled,
): void {
  if (step === 'search') return searchSettled(context, state, settled);
  const { store, leadership } = state;
  const { ledger, guard } = leadership;
  ledger.isPolling = false;
  if (step === 'write' || settled.kind === 'failed') return;
  const bytes = store.usage?.bytes ?? 0;
  const isCleaning = foundIn(settled.results[0]!) !== undefined;
  if (hasRoom(store, 'intake') || (ledger.cleanup === 'requested' && !isCleaning)) ledger.cleanup = 'done';
  const then: Operation[] = [];
  const holders = hasRoom(store, 'start') ? [] : [...new Set(blockingLoans(state).map(({ borrower }) => borrower))];
  if (!plainEqual(foundIn(settled.results[1]!)?.value ?? [], holders)) then.push(put(KEYS.reserveHolders, holders));
  if (hasRoom(store, 'start')) {
    // The borrowers fit without the reserve now. They may wait for weeks, and the next shortage needs all of it.
    if (ledger.loans.size > 0) then.push({ kind: 'delete-prefix', prefix: KEYS.loans });
  } else if (!isCleaning && (ledger.cleanup === 'owed' || bytes !== ledger.requestedAtBytes)) {
    if (ledger.cleanup === 'owed') ledger.cleanup = 'requested';
    ledger.requestedAtBytes = bytes;
    then.push({ kind: 'txn', ...requestRoom() });
  }
  ledger.isPolling = then.length > 0;
  if (ledger.isPolling) transact(context, store, { compare: [guard], then, else: [] }, { kind: 'room', step: 'write' });
  searchBlockers(context, state);
  releaseWaiting(state);
}
