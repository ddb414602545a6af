import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { RaftState } from '../state.js';
import { withoutContents, type Outcome } from './requests.js';
import { replicaOfMember } from './upgrade.js';

const KEPT_BYTES_MAX = 32 * 1024 * 1024;
/** Smaller results are always kept. All 10,000 of them need less than 10 MiB. */
const SMALL_BYTES = 1024;

export function hasOldResults(state: RaftState): boolean {
  return replicaOfMember(state).newResultBytes >= KEPT_BYTES_MAX / 2;
}

/**
 * Bounds the size of the results that Raft keeps for retries, by dropping the oldest large ones. The request ids stay, so
 * a retry still takes no effect. Members need not drop the same results.
 */
export function dropOldResults(state: RaftState): void {
  if (!hasOldResults(state)) return;
  replicaOfMember(state).newResultBytes = 0;
  const { requests } = state.replica;
  let keptBytes = 0;
  for (const [requestId, applied] of [...requests].reverse()) {
    const bytes = estimatedBytes(applied.result);
    if (bytes < SMALL_BYTES) continue;
    keptBytes += bytes;
    if (keptBytes > KEPT_BYTES_MAX)
      requests.set(requestId, { ...applied, result: withoutContents(applied.result as Outcome) });
  }
}
