import type { NodeId } from '../../../runtime/actor/address.js';
import { warnOfBug } from '../../../runtime/actor/turn.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { lastIndex } from '../log/log.js';
import type { RaftTurn } from '../state.js';
import type { Signature } from './definition.js';
import { isProvisional } from './replica.js';
import { hashIfRequested, requestHash, type StateHash } from './state-hash.js';
import { replicaOfMember, type Upgrade } from './upgrade.js';

/*
 * Nothing can keep a command from reading the clock, or a query from changing the state. So the leader regularly has all
 * members hash their states at one log index. If a hash differs, it warns and replicates its own state, as in an upgrade.
 * Hashing also finds a state that cannot be stored long before the first snapshot, so a group of one does it too.
 */

export interface Comparison {
  /** When this member, as the leader, starts the next round. */
  nextAtMs: number;
  /** Leader: the log index and the seed of the current round, and the members' hashes at that index. */
  index: number;
  seed: number;
  readonly hashes: Map<NodeId, MemberHash>;
  /** The commands and queries that a warning has named. Only a new name causes another warning. */
  readonly named: Set<string>;
}

type MemberHash = Pick<StateHash, 'hash' | 'calls'>;

const INTERVAL_MIN_MS = 1000;
const PARTIAL_INTERVAL_MS = 60_000;
/** Hashing blocks the member, so the interval grows with the state. */
const INTERVAL_MS_PER_BYTE = 0.02;

/** Leader: starts a round if one is due. No member can have applied more than the leader's last entry. */
export function requestHashes({ context, state }: RaftTurn, comparison: Comparison, own: Signature): void {
  const { agreed, hashing } = replicaOfMember(state);
  const isDue = context.nowMs() >= comparison.nextAtMs;
  if (state.role !== 'leader' || !isDue || !plainEqual(agreed, own)) return;
  const index = lastIndex(state.log);
  const seed = Math.floor(context.nowMs());
  Object.assign(comparison, { index, seed, nextAtMs: context.nowMs() + INTERVAL_MIN_MS });
  comparison.hashes.clear();
  requestHash(hashing, index, seed);
  // The request promises nothing, and later appends must not overtake it.
  for (const peer of state.peers)
    context.send(`${peer}/${state.actorPath}`, { type: 'hash-state', index, seed }, { beforeDurable: true });
}

export function onHashState({ state }: RaftTurn, own: Signature, index: number, seed: number): void {
  const replica = replicaOfMember(state);
  if (state.applied <= index && !isProvisional(replica, own.version)) requestHash(replica.hashing, index, seed);
}

/** Sends the requested hash to the leader, once this member has applied the log that far. */
export function reportHash({ context, state }: RaftTurn, comparison: Comparison): void {
  const { data, hashing } = replicaOfMember(state);
  hashIfRequested(hashing, data, state.applied);
  const { latest, seed, unreportedIndex: index } = hashing;
  if (latest === undefined || index === undefined) return;
  hashing.unreportedIndex = undefined;
  const { hash, calls, bytes, isPartial } = latest;
  const leastMs = isPartial ? PARTIAL_INTERVAL_MS : INTERVAL_MIN_MS;
  comparison.nextAtMs = context.nowMs() + Math.max(leastMs, bytes * INTERVAL_MS_PER_BYTE);
  if (state.leader !== '')
    context.send(`${state.leader}/${state.actorPath}`, { type: 'state-hashed', index, seed, hash, calls });
}

/** Leader: compares the hashes of the current round with its own. */
export function compareHashes(
  { context, state }: RaftTurn,
  { index, hashes, named }: Comparison,
  upgrade: Upgrade,
): void {
  const own = hashes.get(state.self);
  for (const [peer, { hash, calls }] of hashes) {
    if (own === undefined || hash === own.hash) continue;
    upgrade.differedAt = index;
    const suspects = [...new Set([...own.calls, ...calls])].sort();
    for (const name of suspects) named.add(name);
    const warning =
      `the states of ${state.self} and ${peer} differ at log index ${index}, so all members get the state of the leader ${state.self}. ` +
      `Probably a query changes the state, or a command uses a value from outside it; check ${suspects.join(', ') || 'them all'}`;
    warnOfBug(context, `differs-${named.size}`, warning);
  }
}
