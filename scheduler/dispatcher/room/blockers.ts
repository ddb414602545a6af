import type { KeyValue, Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import { readStore, type Settled } from '../../../protocols/recipes/client/client.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { childrenPrefix, isOrderQueue, KEYS, lastPartOf, openKey, orderLockOf, queueOf } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { placeIn } from '../../store/places.js';
import { ORDER_MIRROR } from '../limits/order-keys.js';
import type { DispatcherContext } from '../messages.js';
import { holdBack } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import { blockingLoans } from './reserve.js';

/*
 * Priority inheritance for the reserve. A borrower's child may need an order key whose holder waits for room. The
 * dispatcher follows what each newest borrower waits for, depth first, and lends to the first such run that it finds.
 */

/** The search follows this many children or steps of each run. */
const BRANCHES_MAX = 100;

function waitsForRoom({ leadership: { ledger, queues } }: LeaderState, prefix: string): boolean {
  const queue = queues.byPrefix.get(prefix);
  return queue !== undefined && queue.atGate !== 'passed' && ledger.gates.has(queue.gate);
}

export function searchBlockers(context: DispatcherContext, state: LeaderState): void {
  const { search } = state.leadership.ledger;
  if (search.stack.length > 0 || !state.store.mirrors.has(ORDER_MIRROR)) return;
  search.seen.clear();
  for (const { account, borrower } of blockingLoans(state))
    search.stack.push({ account, borrower, executionId: borrower, isBehindOrderKey: false });
  readNext(context, state);
}

function readNext(context: DispatcherContext, { store, leadership: { ledger } }: LeaderState): void {
  const id = ledger.search.stack.at(-1)?.executionId;
  if (id === undefined) return;
  const reads: Operation[] = [
    { kind: 'get', key: openKey(id) },
    { kind: 'range', prefix: childrenPrefix(id), limit: BRANCHES_MAX },
    { kind: 'range', prefix: openKey(`${id}+`), limit: BRANCHES_MAX, keysOnly: true },
    { kind: 'range', prefix: KEYS.runs, limit: 1, keysOnly: true },
  ];
  readStore(context, store, reads, { kind: 'room', step: 'search' });
}

export function searchSettled(context: DispatcherContext, state: LeaderState, settled: Settled): void {
  const { ledger, queues } = state.leadership;
  const { search, blockers } = ledger;
  const run = search.stack.pop();
  const [open, ...ranges] = settled.kind === 'done' ? settled.results : [];
  const entry = open && foundIn(open);
  const place = entry && placeIn(entry);
  if (run === undefined || place === undefined) return readNext(context, state);
  const { account } = run;
  const prefix = queueOf(place);
  const isBehindOrderKey = run.isBehindOrderKey || isOrderQueue(prefix);
  const isBlocker = isBehindOrderKey && waitsForRoom(state, prefix);
  if (isBlocker) {
    blockers.set(account, { ...run, executionId: lastPartOf(queues.byPrefix.get(prefix)!.firstKey) });
    holdBack(queues, prefix, '');
  }
  // Only one run at a time may use a spent account.
  if (isBlocker || place.startsWith(KEYS.work)) search.stack = search.stack.filter((one) => one.account !== account);
  else
    for (const executionId of awaitedBy(state, place, ranges))
      if (search.seen.size < search.seen.add(`${account} ${isBehindOrderKey} ${executionId}`).size)
        search.stack.push({ ...run, executionId, isBehindOrderKey });
  readNext(context, state);
}

/** The ids of the runs that the run at `place` waits for. */
function awaitedBy({ store }: LeaderState, place: string, ranges: readonly OperationResult[]): string[] {
  if (isOrderQueue(place)) {
    const lock = entriesOf(store, ORDER_MIRROR).get(orderLockOf(queueOf(place)));
    return lock === undefined ? [] : [lock.value as string];
  }
  const [children, steps, workflows] = ranges.map((one): readonly KeyValue[] =>
    one.kind === 'range' ? one.found : [],
  );
  // The conductor starts a workflow once the running ones have made room.
  const others = place.startsWith(KEYS.dueRuns) ? workflows! : steps!;
  return [...children!.map(({ value }) => value as string), ...others.map(({ key }) => lastPartOf(key))];
}
