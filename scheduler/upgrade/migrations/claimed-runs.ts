import { isTerminal, workerLost } from '../../model/run/run.js';
import { observe } from '../../observations.js';
import { listingEnd } from '../../store/end-run.js';
import { claimKey, KEYS } from '../../store/keys.js';
import { isAbsent, isUnchanged } from '../../store/operations.js';
import { placeIn, putEnded, putInPlace } from '../../store/places.js';
import { decodeRun } from '../../store/stored-run.js';
import type { Migration } from './migration.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';

/**
 * At cluster version 1, an open run was stored under its id, and workers claimed it. This migration moves each such run
 * to its place in the dispatcher's layout. A running attempt counts as lost.
 */
export const claimedRuns: Migration = Object.freeze<Migration>({
  name: 'claimed-runs',
  marker: KEYS.allAssigned,
  prefixes: [KEYS.openRuns],
  convert(context, entry, _memory, clusterVersion) {
    if (placeIn(entry) !== undefined) return undefined;
    const run = decodeRun(entry)?.value;
    if (run === undefined) return void observe(context, { type: 'record-damaged', key: entry.key });
    const isSame = isUnchanged(entry.key, entry.modRevision);
    if (run.state === 'PENDING') return { compare: [isSame], then: putInPlace(run, entry.version, 0), else: [] };
    // There is no cluster time yet, because the clock actor also waits for the migrations.
    const after = workerLost(run, Math.floor(context.wallMs()), context.random('retry-jitter'));
    const then = isTerminal(after.state) ? putEnded(after) : putInPlace(after, entry.version + 1, 0);
    const claim = claimKey(run.executionId);
    // Until the cluster has left the last release, one of its workers may still be running the attempt.
    const compare = clusterVersion > OLDEST_VERSION ? [isSame] : [isSame, isAbsent(claim)];
    return listingEnd(after, { compare, then: [...then, { kind: 'delete', key: claim }], else: [] });
  },
});
