import type { KeyValue } from '../../protocols/coordinator/index.js';
import type { Change } from '../../protocols/recipes/client/mirror.js';
import { addKey, emptyKeys, keysFrom, removeKey, type SortedKeys } from '../../protocols/store/index.js';
import { rootRunIdOf } from '../model/run/ids.js';
import { endedRunsIn, type EndedRun } from '../store/ended-runs.js';
import { LARGE_BYTES } from '../store/inputs.js';
import { finishedMsOf, KEYS } from '../store/keys.js';
import { mayLeaveMarker } from './remembered-key.js';

/** A smaller run takes hardly more space than its receipt. A run without input or result counts about 1,000 bytes. */
export const SHRINKABLE_BYTES = 1_500;

/** Sums over finished runs. Sizes are as `retentionBytes` counts them. */
export interface Totals {
  count: number;
  bytes: number;
  /** The number of runs that leave a dedupe marker. */
  keyedCount: number;
  /** The size of the runs with at least `SHRINKABLE_BYTES`. */
  shrinkableBytes: number;
  /** The size of the runs with at least `LARGE_BYTES`, except steps that an `undo` may need. */
  largeBytes: number;
}

export interface IndexEntry extends Totals {
  readonly entry: KeyValue;
  readonly finishedMs: number;
  /** The workflow of each listed step that an `undo` may need. */
  readonly sagas: readonly string[];
}

/** The leader's copy of the index of finished runs, with running totals. */
export interface FinishedRuns extends Totals {
  readonly keys: SortedKeys;
  readonly entries: Map<string, IndexEntry>;
  /** The `sagas` whose own end is not listed yet. This only saves requests, because the store checks each removal. */
  readonly openSagas: Set<string>;
  /** The revision at which the last run ended. */
  newestRevision: number;
  /** The size of the runs that have ended since the last pass. */
  addedBytes: number;
  /** The number of runs that have ended since the last selection. */
  addedCount: number;
}

export function noFinishedRuns(): FinishedRuns {
  const totals = { count: 0, bytes: 0, keyedCount: 0, shrinkableBytes: 0, largeBytes: 0 };
  return {
    ...totals,
    keys: emptyKeys(),
    entries: new Map(),
    openSagas: new Set(),
    newestRevision: 0,
    addedBytes: 0,
    addedCount: 0,
  };
}

export function applyChange(runs: FinishedRuns, { key, after }: Change): void {
  if (key === KEYS.spaceWanted) return;
  const before = runs.entries.get(key);
  if (before !== undefined) {
    addTotals(runs, before, -1);
    runs.entries.delete(key);
    for (const id of before.sagas) runs.openSagas.delete(id);
    removeKey(runs.keys, key);
  }
  if (after === undefined) return;
  const ended = endedRunsIn(after);
  const listed = indexEntryOf(after, ended);
  for (const id of listed.sagas) runs.openSagas.add(id);
  if (runs.openSagas.size > 0) for (const { executionId } of ended) runs.openSagas.delete(executionId);
  addTotals(runs, listed, 1);
  runs.entries.set(key, listed);
  addKey(runs.keys, key);
  runs.newestRevision = Math.max(runs.newestRevision, after.createRevision);
  if (before !== undefined) return;
  runs.addedBytes += listed.bytes;
  runs.addedCount += listed.count;
}

export function addTotals(sum: Totals, part: Totals, sign: 1 | -1): void {
  sum.count += sign * part.count;
  sum.bytes += sign * part.bytes;
  sum.keyedCount += sign * part.keyedCount;
  sum.shrinkableBytes += sign * part.shrinkableBytes;
  sum.largeBytes += sign * part.largeBytes;
}

export function* oldestFirst({ keys, entries }: FinishedRuns): Generator<IndexEntry, undefined> {
  for (const key of keysFrom(keys, '')) yield entries.get(key)!;
}

export function oldestOf(runs: FinishedRuns): IndexEntry | undefined {
  return oldestFirst(runs).next().value;
}

function indexEntryOf(entry: KeyValue, runs: readonly EndedRun[]): IndexEntry {
  const finishedMs = finishedMsOf(entry.key);
  const sagas = runs.filter(({ isForUndo }) => isForUndo).map(({ executionId }) => rootRunIdOf(executionId));
  const listed = { entry, finishedMs, sagas, count: 0, bytes: 0, keyedCount: 0, shrinkableBytes: 0, largeBytes: 0 };
  for (const run of runs) {
    const { bytes, isForUndo } = run;
    listed.count++;
    listed.bytes += bytes;
    if (mayLeaveMarker(run)) listed.keyedCount++;
    if (bytes >= SHRINKABLE_BYTES) listed.shrinkableBytes += bytes;
    if (bytes >= LARGE_BYTES && !isForUndo) listed.largeBytes += bytes;
  }
  return listed;
}
