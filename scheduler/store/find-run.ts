import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { foundIn, readRun } from './operations.js';
import { decodePlaced, placeIn } from './places.js';
import type { RunRecord } from '../model/run/records.js';
import { runIn } from './stored-run.js';
import { placedIn, readPlace } from './workflow/updates.js';

/** The maximum number of lookups for one run. Several may be needed, because a run can change keys between reads. */
export const LOOKUPS_MAX = 10;
/** This many records of the maximum size fit in one message. */
export const LOOKUPS_PER_BATCH = 4;

/** The result of looking up a run. The lookup reads `open/`, `done/` and the key in the run's index entry. */
export interface Found {
  readonly open: KeyValue | undefined;
  readonly done: KeyValue | undefined;
  readonly placed: KeyValue | undefined;
  readonly execution: RunRecord | undefined;
  /** Set if the run has moved to a different key from the one that was read. */
  readonly movedTo: string | undefined;
}

/** Builds the reads that look up a run by id. If `place` is given, that key is read too. */
export function lookupOperations(runId: string, place?: string): readonly Operation[] {
  return [...readRun(runId), ...(place === undefined ? [] : [readPlace(place)])];
}

/** Interprets the results of a lookup. A run that has both an `open/` and a `done/` entry counts as finished. */
export function findRun(results: readonly OperationResult[]): Found {
  const [open, done] = results.map(foundIn);
  const place = open === undefined || done !== undefined ? undefined : placeIn(open);
  const placed = place === undefined || results[2] === undefined ? undefined : placedIn(results[2]);
  const underId = done ?? open;
  const execution = placed === undefined ? underId && runIn(underId)?.value : decodePlaced(placed)?.value.execution;
  return { open, done, placed, execution, movedTo: placed?.modRevision === open?.modRevision ? undefined : place };
}
