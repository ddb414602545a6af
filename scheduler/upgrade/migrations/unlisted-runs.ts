import { isRememberedKey } from '../../model/run/run.js';
import { endedRunOf, endedRunsIn, isNeededForUndo, lineOf } from '../../store/ended-runs.js';
import { endedKey, KEYS, lastPartOf } from '../../store/keys.js';
import { isAbsent, isUnchanged, put } from '../../store/operations.js';
import { opaqueRunIn } from '../../store/stored-run.js';
import type { Migration } from './migration.js';

/**
 * Before cluster version 12, finished runs had no index. Only a listed run gives way to new work in a full store, so this
 * migration reads the index, and then adds every finished run that it lacks.
 */
export const unlistedRuns: Migration = Object.freeze<Migration>({
  name: 'unlisted-runs',
  marker: KEYS.allListed,
  prefixes: [KEYS.ended, KEYS.doneRuns],
  convert(_context, entry, { firstRevision, runIds: listedIds }) {
    if (entry.key.startsWith(KEYS.ended)) {
      for (const { executionId } of endedRunsIn(entry)) listedIds.add(executionId);
      return undefined;
    }
    // A run that has ended since the scan started has an entry, but the scan may have passed its key.
    if (entry.createRevision > firstRevision || listedIds.has(lastPartOf(entry.key))) return undefined;
    const run = opaqueRunIn(entry)?.value;
    // A dedupe marker is never listed, and a step must not give way while its `undo` may need its result.
    if (run === undefined || isRememberedKey(run) || isNeededForUndo(run)) return undefined;
    const key = endedKey(run.finishedMs, run.executionId);
    const compare = [isUnchanged(entry.key, entry.modRevision), isAbsent(key)];
    return { compare, then: [put(key, lineOf(endedRunOf(run)))], else: [] };
  },
});
