import { Digest } from '../log/digest.js';
import { isComplete, nextSlice, startSlices, type SliceWriter } from './slice-writer.js';

/** A hash of what a snapshot would store of the user's state. */
export interface StateHash {
  hash: number;
  bytes: number;
  /** The commands and queries that ran since the hash before this one. */
  readonly calls: readonly string[];
}

/** The leader asks for the hash of the state after the entry `index`. `seed` tells its requests apart. */
export interface HashRequest {
  readonly index: number;
  readonly seed: number;
}

/** What a replica keeps for comparisons with the other members. It is not replicated. */
export interface Hashing {
  /** The commands and queries that ran since the last hash was started. Without any, the state is unchanged. */
  readonly calls: Set<string>;
  /** The request that has not been answered yet, and whether this member has applied the log that far. */
  request: HashRequest | undefined;
  isReached: boolean;
  /** Set while a hash is being computed. */
  running: (StateHash & { readonly writer: SliceWriter }) | undefined;
  latest: StateHash | undefined;
}

export function newHashing(): Hashing {
  return { calls: new Set(), request: undefined, isReached: false, running: undefined, latest: undefined };
}

export function requestHash(hashing: Hashing, request: HashRequest): void {
  Object.assign(hashing, { request, isReached: false });
}

/** Call this before each command too, because the state at the requested index is gone after the next command. */
export function startHashIfRequested(hashing: Hashing, data: unknown, appliedIndex: number): void {
  const { request, isReached, running, latest, calls } = hashing;
  if (request === undefined || isReached || appliedIndex < request.index) return;
  hashing.isReached = true;
  if (calls.size === 0 && (running ?? latest) !== undefined) return;
  hashing.running = {
    hash: 0,
    bytes: 0,
    calls: [...calls.union(new Set(running?.calls))],
    writer: startSlices(data, 'state'),
  };
  calls.clear();
}

/** Hashes the next slice. Throws if the state cannot be stored, which halts the member. Its log could never be compacted. */
export function continueHash(hashing: Hashing): void {
  const { running } = hashing;
  if (running === undefined) return;
  const digest = new Digest(running.hash);
  digest.plain(nextSlice(running.writer));
  running.hash = digest.value();
  running.bytes += digest.bytes;
  if (!isComplete(running.writer)) return;
  const { hash, bytes, calls } = running;
  Object.assign(hashing, { running: undefined, latest: { hash, bytes, calls } });
}
