import { messageOfThrown } from '../../../runtime/schema/data.js';
import { Digest } from '../log/digest.js';
import { graphInSlices } from './graph.js';

/** A state with more slices is large, and is hashed over several turns. One long turn could cause an election. */
const SLICES_PER_TURN_MAX = 4;

/** A hash of what a snapshot would store of the user's state. */
export interface StateHash {
  readonly hash: number;
  readonly bytes: number;
  /** The commands and queries that ran since the hash before this one. */
  readonly calls: readonly string[];
  /** Why the state cannot be stored. The hash is incomplete then. */
  readonly error: string | undefined;
}

/** The leader's request for a hash of the state after the log entry `index`. */
interface HashRequest {
  readonly index: number;
}

/** What a replica keeps for comparisons with the other members. It is not replicated. */
export interface Hashing {
  /** The commands and queries that ran since `latest` was computed. Without any, the state is unchanged. */
  readonly calls: Set<string>;
  latest: StateHash | undefined;
  isLarge: boolean;
  request: HashRequest | undefined;
  /** The log index of `latest`, until it has been sent to the leader. */
  unreportedIndex: number | undefined;
}

/** The unfinished hashes of large states. They are kept outside the actor's state, which tools must be able to copy. */
export type Hashers = WeakMap<HashRequest, Generator<void, void>>;

export function newHashing(): Hashing {
  return { calls: new Set(), latest: undefined, isLarge: false, request: undefined, unreportedIndex: undefined };
}

/** Call this before each command too, because the state at the requested index is gone after the next command. */
export function hashSmallState(hashing: Hashing, data: unknown, appliedIndex: number): void {
  const { request, isLarge } = hashing;
  if (request === undefined || isLarge || appliedIndex < request.index) return;
  const hasher = fulfil(request, hashing, data);
  for (let slices = 0; slices <= SLICES_PER_TURN_MAX; slices++) if (hasher.next().done === true) return;
  hashing.isLarge = true;
}

/** Hashes one more slice of a large state. Drops the request if a later entry has been applied. */
export function hashNextSlice(hashing: Hashing, data: unknown, appliedIndex: number, hashers: Hashers): void {
  const { request } = hashing;
  if (request === undefined || appliedIndex < request.index) return;
  if (!hashers.has(request)) hashers.set(request, fulfil(request, hashing, data));
  if (appliedIndex === request.index) hashers.get(request)!.next();
  else hashing.request = undefined;
}

/** Brings `latest` up to date, and yields after each slice. */
function* fulfil({ index }: HashRequest, hashing: Hashing, data: unknown): Generator<void, void> {
  const calls = [...hashing.calls];
  if (hashing.latest === undefined || calls.length > 0) {
    // A query can run between two slices, and then counts for the next hash.
    hashing.calls.clear();
    hashing.latest = undefined;
    const digest = new Digest();
    let error: string | undefined;
    let slices = 0;
    try {
      for (const slice of graphInSlices(data, 'state')) {
        digest.plain(slice);
        slices++;
        yield;
      }
    } catch (thrown) {
      error = messageOfThrown(thrown);
    }
    hashing.latest = { hash: digest.value(), bytes: digest.bytes, calls, error };
    hashing.isLarge = slices > SLICES_PER_TURN_MAX;
  }
  Object.assign(hashing, { request: undefined, unreportedIndex: index });
}
