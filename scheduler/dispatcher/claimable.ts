import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { readStore, transact, type Settled, type Transaction } from '../../protocols/recipes/client/client.js';
import { transactTogether } from '../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { workerLost } from '../store/execution.js';
import { claimKey, KEYS } from '../store/keys.js';
import type { Office } from '../store/offices.js';
import { foundIn, isAbsent, put } from '../store/operations.js';
import { nextPage, turnPage } from '../store/pages.js';
import { placeClaimable, placeIn } from '../store/places.js';
import { decodeExecution } from '../store/stored-execution.js';
import { readingOfClaimable, type DispatcherContext, type DispatcherState } from './state.js';

/*
 * Before a cluster had a dispatcher, its open executions lay under their ids, where workers claimed them. They are
 * looked for page by page, beside the work, and given their places: what waits at once, what runs when its worker has
 * reported or is gone. No new one can be made, since whoever makes one names the version of the cluster that he knows
 * of. So once a search has found none there are none, and that is noted for good.
 */

export type PlacePurpose = { readonly kind: 'search' | 'place' | 'end-search' };

/** Pause between two searches, while workers still run what they claimed. */
const AGAIN_MS = 500;

/** Reads the next page. */
export function placeNext(context: DispatcherContext, state: DispatcherState): void {
  if (state.office === null) return;
  // What gets no answer is asked again.
  context.setTimer('place', state.options.store.giveUpMs, { type: 'place-next' });
  const operations: Operation[] = [{ kind: 'get', key: KEYS.allAssigned }, ...nextPage(state.search.reading)];
  readStore(context, state.store, operations, { kind: 'search' });
}

/** Gives what a page holds its places, and goes on with the next. */
export function placeFound(context: DispatcherContext, state: DispatcherState, office: Office, settled: Settled): void {
  if (settled.kind === 'failed') return;
  const [noted, ...page] = settled.results;
  const { search } = state;
  if (page[0]?.kind !== 'range') return;
  if (noted !== undefined && foundIn(noted) !== undefined) {
    search.isOver = true;
    return context.cancelTimer('place');
  }
  const { entries, rest } = turnPage(search.reading, page);
  for (const entry of entries) {
    if (placeIn(entry) !== undefined) continue;
    search.found++;
    const transaction = transactionFor(context, state, office, entry);
    if (transaction !== undefined) transactTogether(context, state.store, 'place', transaction, { kind: 'place' });
  }
  search.reading = rest ?? readingOfClaimable();
  if (rest !== undefined) return context.setTimer('place', 1, { type: 'place-next' });
  if (search.found === 0) {
    const note = { compare: [office.guard], then: [put(KEYS.allAssigned, {})], else: [] };
    return transact(context, state.store, note, { kind: 'end-search' });
  }
  search.found = 0;
  context.setTimer('place', AGAIN_MS, { type: 'place-next' });
}

function transactionFor(
  context: DispatcherContext,
  state: DispatcherState,
  { guard }: Office,
  entry: KeyValue,
): Transaction | undefined {
  const before = decodeExecution(entry);
  if (before === undefined) return undefined;
  const { value } = before;
  if (value.state === 'PENDING') return placeClaimable(before, entry.version, value, [guard]);
  const after = workerLost(value, clusterMs(context, state), context.random('retry-jitter'));
  return placeClaimable(before, entry.version, after, [guard, isAbsent(claimKey(value.executionId))]);
}

export function searchSettled(state: DispatcherState, purpose: PlacePurpose, settled: Settled): void {
  if (purpose.kind === 'end-search' && settled.kind === 'done') state.search.isOver = true;
}
