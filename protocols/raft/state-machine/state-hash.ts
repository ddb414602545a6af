import { Digest } from '../log/digest.js';
import { graphInSlices } from './graph.js';
import { hashSample } from './state-sample.js';

/** Hashing blocks the member, so it ends after this many slices. A longer pause could cause an election. */
const SLICES_MAX = 4;

/** A hash of what a snapshot would store of the user's state. Beyond `SLICES_MAX`, it covers only a sample. */
export interface StateHash {
  readonly hash: number;
  readonly bytes: number;
  readonly isPartial: boolean;
  /** The commands and queries that ran since the hash before this one. */
  readonly calls: readonly string[];
}

/** What a replica keeps for comparisons with the other members. It is not replicated. */
export interface Hashing {
  /** The commands and queries that ran since `latest` was computed. Without any, the state is unchanged. */
  readonly calls: Set<string>;
  latest: StateHash | undefined;
  /** The log index at which the leader wants a hash. */
  requestedIndex: number | undefined;
  /** Chooses the sample of a large state for the requested hash. */
  seed: number;
  /** The log index of `latest`, until it has been sent to the leader. */
  unreportedIndex: number | undefined;
}

export function newHashing(): Hashing {
  return { calls: new Set(), latest: undefined, requestedIndex: undefined, seed: 0, unreportedIndex: undefined };
}

export function requestHash(hashing: Hashing, index: number, seed: number): void {
  Object.assign(hashing, { requestedIndex: index, seed, unreportedIndex: undefined });
}

/** Call this before each command too, because the state at the requested index is gone after the next command. */
export function hashIfRequested(hashing: Hashing, data: unknown, appliedIndex: number): void {
  const { requestedIndex, seed, latest, calls } = hashing;
  if (requestedIndex === undefined || appliedIndex < requestedIndex) return;
  if (latest === undefined || latest.isPartial || calls.size > 0) hashing.latest = hashOf(data, seed, [...calls]);
  calls.clear();
  Object.assign(hashing, { requestedIndex: undefined, unreportedIndex: requestedIndex });
}

/** Throws if the state cannot be stored, which halts the member. Its log could never be compacted. */
function hashOf(data: unknown, seed: number, calls: readonly string[]): StateHash {
  const digest = new Digest();
  let slices = 0;
  for (const slice of graphInSlices(data, 'state')) {
    digest.plain(slice);
    if (++slices === SLICES_MAX) break;
  }
  if (slices === SLICES_MAX) hashSample(digest, data, seed);
  return { hash: digest.value(), bytes: digest.bytes, isPartial: slices === SLICES_MAX, calls };
}
