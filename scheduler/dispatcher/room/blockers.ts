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
import type { Dependency } from './ledger.js';
import { blockingLoans } from './reserve.js';

/*
 * Priority inheritance for the reserve. A borrower's child may need an order key whose holder waits for room. The
 * dispatcher follows what each newest borrower waits for, depth first, and lends to the first such run that it finds.
 */

/** The search reads this many children or steps of a run at a time. */
const PAGE_SIZE = 100;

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

function pagesOf({ executionId: id, cursors }: Dependency): { prefix: string; from: string }[] {
  return [childrenPrefix(id), openKey(`${id}+`)].map((prefix, at) => ({ prefix, from: cursors?.[at] ?? prefix }));
}

/** The entry that continues after `ranges`, if the run has more children or steps. */
function nextPageOf(run: Dependency, ranges: readonly OperationResult[]): Dependency[] {
  const pages = ranges.slice(0, 2).filter((one) => one.kind === 'range');
  if (!pages.some(({ more }) => more)) return [];
  const cursors = pagesOf(run).map(({ from }, at) => {
    const last = pages[at]!.found.at(-1);
    return last === undefined ? from : `${last.key}\0`;
  });
  return [{ ...run, cursors }];
}

function readNext(context: DispatcherContext, { store, leadership: { ledger } }: LeaderState): void {
  const run = ledger.search.stack.at(-1);
  if (run === undefined) return;
  const id = run.executionId;
  const [children, steps] = pagesOf(run);
  const reads: Operation[] = [
    { kind: 'get', key: openKey(id) },
    { kind: 'range', ...children!, limit: PAGE_SIZE },
    { kind: 'range', ...steps!, limit: PAGE_SIZE, keysOnly: true },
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
  const { account, borrower } = run;
  const prefix = queueOf(place);
  const isBehindOrderKey = run.isBehindOrderKey || isOrderQueue(prefix);
  const isBlocker = isBehindOrderKey && waitsForRoom(state, prefix);
  if (isBlocker) {
    blockers.set(account, { ...run, executionId: lastPartOf(queues.byPrefix.get(prefix)!.firstKey) });
    holdBack(queues, prefix, '');
  }
  // Only one run at a time may use a spent account.
  if (isBlocker || place.startsWith(KEYS.work)) search.stack = search.stack.filter((one) => one.account !== account);
  else {
    search.stack.push(...nextPageOf(run, ranges));
    for (const executionId of awaitedBy(state, place, ranges))
      if (search.seen.size < search.seen.add(`${account} ${isBehindOrderKey} ${executionId}`).size)
        search.stack.push({ account, borrower, executionId, isBehindOrderKey });
  }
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
