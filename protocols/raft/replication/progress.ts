import type { NodeId } from '../../../runtime/actor/address.js';
import type { RaftParameters } from '../parameters.js';
import type { OutgoingSnapshot } from '../snapshots/types.js';

/**
 * The leader's replication state for one follower (Figure 2, "volatile state on leaders", with the flow control of the
 * thesis, §10.2).
 */
export interface Progress {
  /**
   * matchIndex: the follower's log durably matches up to here. It never decreases.
   * Invariant: `match < next`.
   */
  match: number;
  /** The leader's heartbeat round when `match` last grew. */
  matchRound: number;
  /**
   * Like `match`, but counts only acknowledgements that were sent after the follower's disk id was confirmed. Earlier
   * ones carry the `unknown` flag. The commit index is computed from this value.
   */
  counted: number;
  /** Whether the follower's last response said that its peers have confirmed its disk id. */
  isKnown: boolean;
  /** The next entry to send. */
  next: number;
  /**
   * `probe`: searching for the point where the logs match, one append at a time. `replicate`: pipelining appends.
   * `snapshot`: the follower needs entries that have been compacted.
   */
  mode: 'probe' | 'replicate' | 'snapshot';
  /** The snapshot being sent, in `snapshot` mode. */
  sending: OutgoingSnapshot | undefined;
  /** Whether a probe is in flight. The next one waits for a response or the next heartbeat. */
  probeSent: boolean;
  /** The appends in flight, by increasing last index. */
  readonly inFlight: { readonly index: number; readonly bytes: number; readonly sentMs: number }[];
  /** The estimated total size of the appends in flight. */
  bytesInFlight: number;
  /** The round-trip time of the last acknowledged append, or null. */
  roundTripMs: number | null;
  /**
   * The highest heartbeat round that the follower has acknowledged. Used to confirm reads. Acknowledgements count only
   * once the follower's peers have confirmed its disk id.
   */
  round: number;
  /**
   * The highest heartbeat round that the follower acknowledged, whether or not its disk id was confirmed. Initially -1.
   */
  heardRound: number;
  /**
   * The monotonic time at which `heardRound` was acknowledged. Initially the time at which the leader started tracking
   * the follower.
   */
  lastContactMs: number;
}

/** Returns the initial progress, which probes for the entry before `next` (§5.3). */
export function newProgress(next: number, nowMs: number): Progress {
  return {
    match: 0,
    matchRound: 0,
    counted: 0,
    isKnown: true,
    next,
    mode: 'probe',
    sending: undefined,
    probeSent: false,
    inFlight: [],
    bytesInFlight: 0,
    roundTripMs: null,
    round: 0,
    heardRound: -1,
    lastContactMs: nowMs,
  };
}

/** Updates the set of followers. Existing ones keep their progress, and new ones start at `next`. */
export function setFollowers(
  progress: Map<NodeId, Progress>,
  followers: readonly NodeId[],
  next: number,
  nowMs: number,
): void {
  for (const node of [...progress.keys()]) if (!followers.includes(node)) progress.delete(node);
  for (const node of followers) if (!progress.has(node)) progress.set(node, newProgress(next, nowMs));
}

/** Whether another append can be sent: one at a time while probing, and otherwise up to the pipeline limits. */
export function hasRoom(progress: Progress, parameters: RaftParameters): boolean {
  if (progress.mode !== 'replicate') return !progress.probeSent;
  return (
    progress.inFlight.length < parameters.maxAppendsInFlight && progress.bytesInFlight < parameters.maxBytesInFlight
  );
}

/**
 * Whether the follower should acknowledge an append soon: its last round trip took less than `withinMs`, and its oldest
 * unacknowledged append was sent less than `withinMs` ago.
 */
export function isAnswerNear({ inFlight, roundTripMs }: Progress, withinMs: number, nowMs: number): boolean {
  const [oldest] = inFlight;
  return oldest !== undefined && roundTripMs !== null && Math.max(roundTripMs, nowMs - oldest.sentMs) < withinMs;
}

/** Records a sent append with `entries` entries (0 for a heartbeat) of about `bytes`. */
export function recordSent(progress: Progress, entries: number, bytes: number, nowMs: number): void {
  if (progress.mode === 'probe') progress.probeSent = true;
  else if (entries > 0) {
    progress.next += entries;
    progress.inFlight.push({ index: progress.next - 1, bytes, sentMs: nowMs });
    progress.bytesInFlight += bytes;
  }
}

/** Records that the follower matches up to `index`. Responses may be late, duplicated or reordered. */
export function recordAccepted(progress: Progress, index: number, nowMs: number): void {
  if (index >= progress.match && progress.mode === 'probe') {
    progress.mode = 'replicate';
    progress.probeSent = false;
  }
  progress.match = Math.max(progress.match, index);
  progress.next = Math.max(progress.next, progress.match + 1);
  for (;;) {
    const first = progress.inFlight[0];
    if (first === undefined || first.index > progress.match) break;
    progress.bytesInFlight -= first.bytes;
    progress.roundTripMs = nowMs - first.sentMs;
    progress.inFlight.shift();
  }
}

/**
 * Handles a rejected append. The follower has no matching entry at `prevIndex`, and its log matches at most up to
 * `agreeIndex`. `next` always stays above `match`. Returns false for a stale rejection: the follower has acknowledged
 * more since, or a different probe is in flight.
 */
export function recordRejected(progress: Progress, prevIndex: number, agreeIndex: number): boolean {
  if (progress.mode === 'snapshot') return false;
  const isStale = progress.mode === 'probe' ? prevIndex !== progress.next - 1 : prevIndex <= progress.match;
  if (isStale) return false;
  const next = Math.max(agreeIndex, progress.match) + 1;
  // `next` normally moves back after a rejection. If it cannot, the follower has lost entries that it had acknowledged,
  // and would reject the same probe again. Wait for the next heartbeat to avoid a busy loop.
  progress.probeSent = next > prevIndex;
  progress.mode = 'probe';
  progress.inFlight.length = 0;
  progress.bytesInFlight = 0;
  progress.next = next;
  return true;
}
