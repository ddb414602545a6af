import type { RunRecord, RunState } from '../model/run/records.js';
import type { PlaceInList } from './messages.js';

/** A cursor that is newer than every finished run. Without a state, a list with a cursor holds only finished runs. */
export const NEWEST: PlaceInList = Object.freeze({ atMs: Number.MAX_SAFE_INTEGER, executionId: '' });

/**
 * Returns a run's sort key: its due time if it is waiting, its creation time if it is running, and otherwise its end
 * time.
 */
export function placeInList({ executionId, state, notBeforeMs, createdMs, finishedMs }: RunRecord): PlaceInList {
  return { executionId, atMs: state === 'PENDING' ? notBeforeMs : state === 'RUNNING' ? createdMs : finishedMs };
}

/**
 * Compares runs in list order. Running runs come first, newest first. Waiting runs follow, by due time. Finished runs
 * are sorted newest first.
 */
export function inOrder(left: RunRecord, right: RunRecord): number {
  const kinds = Number(left.state === 'PENDING') - Number(right.state === 'PENDING');
  return kinds === 0 ? comparePlaces(left.state, placeInList(left), placeInList(right)) : kinds;
}

/** Compares two sort keys of runs in the given state. Run ids break ties. */
export function comparePlaces(state: RunState, left: PlaceInList, right: PlaceInList): number {
  const isLater = left.atMs === right.atMs ? left.executionId > right.executionId : left.atMs > right.atMs;
  if (left.atMs === right.atMs && left.executionId === right.executionId) return 0;
  return isLater === (state === 'PENDING') ? 1 : -1;
}
