import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { addKey, emptyKeys, keysWithin, removeKey, type SortedKeys } from '../../../protocols/store/index.js';
import { inKey } from '../../store/keys.js';
import type { RunRecord, Stored } from '../../model/run/records.js';
import { decodeRun } from '../../store/stored-run.js';

interface Candidate {
  readonly found: Stored<RunRecord>;
  /** A sequence number, given when the run first appears in the worker's watch cache. */
  readonly arrival: number;
}

/**
 * An index of the cached open runs, for a worker that claims runs itself. Each record is decoded once, and a run is not
 * scanned until it is almost due.
 */
export interface Candidates {
  readonly byKey: Map<string, Candidate>;
  /** The keys of runs that are running, due or almost due. */
  readonly near: Set<string>;
  /** All other runs, as `<due time>/<key>`. */
  readonly later: SortedKeys;
  arrivals: number;
}

export function noCandidates(): Candidates {
  return { byKey: new Map(), near: new Set(), later: emptyKeys(), arrivals: 0 };
}

/** Updates the index with changes from the store watch. Records that this build cannot decode are left out. */
export function noteChanges(candidates: Candidates, changes: readonly Change[]): void {
  const { byKey, near, later } = candidates;
  for (const { key, after } of changes) {
    const known = byKey.get(key);
    if (known !== undefined && !near.delete(key)) removeKey(later, byTime(known.found, key));
    const found = after && decodeRun(after);
    if (found === undefined) {
      byKey.delete(key);
      continue;
    }
    byKey.set(key, { found, arrival: known?.arrival ?? candidates.arrivals++ });
    if (found.value.state === 'PENDING' && found.value.notBeforeMs > 0) addKey(later, byTime(found, key));
    else near.add(key);
  }
}

/**
 * Returns the runs that are running or are due by `untilMs`, in order of arrival. Once returned, a run stays in the
 * result even if the clock goes back.
 */
export function candidatesUntil({ byKey, near, later }: Candidates, untilMs: number): readonly Stored<RunRecord>[] {
  for (const timed of keysWithin(later, { prefix: '', end: inKey(Math.max(0, Math.floor(untilMs) + 1)) })) {
    removeKey(later, timed);
    near.add(timed.slice(timed.indexOf('/') + 1));
  }
  const all = [...near].map((key) => byKey.get(key)!);
  return all.sort((left, right) => left.arrival - right.arrival).map(({ found }) => found);
}

function byTime({ value }: Stored<RunRecord>, key: string): string {
  return `${inKey(value.notBeforeMs)}/${key}`;
}
