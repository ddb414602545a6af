import type { NodeId } from '../../../runtime/actor/address.js';
import { warn } from '../../../runtime/actor/turn.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { lastIndex } from '../log/log.js';
import type { RaftState, RaftTurn } from '../state.js';
import type { Signature } from './definition.js';
import { isProvisional } from './replica.js';
import { hashNextSlice, hashSmallState, type Hashers, type StateHash } from './state-hash.js';
import { replicaOfMember, type Upgrade } from './upgrade.js';

/*
 * Nothing can keep a command from reading the clock, or a query from changing the state. So the leader regularly has all
 * members hash their states at one log index. If a hash differs, it warns and replicates its own state, as in an upgrade.
 * A large state takes several turns to hash, so the leader accepts no commands during such a round.
 */

/** The volatile state of the comparison. */
export interface Comparison {
  /** When this member, as the leader, starts the next round. */
  nextAtMs: number;
  /** Leader: when the current round started, and when it stops waiting for its peers' hashes of a large state. */
  startedAtMs: number;
  endsAtMs: number;
  /** Leader: the log index of the current round, and the members' hashes at that index. */
  index: number;
  readonly hashes: Map<NodeId, MemberHash>;
  /** The commands and queries that a warning has named. Only a new name causes another warning. */
  readonly named: Set<string>;
}

type MemberHash = Pick<StateHash, 'hash' | 'calls'>;

const INTERVAL_MIN_MS = 1000;
const LARGE_INTERVAL_MIN_MS = 60_000;
/** Hashing delays commands, so the interval grows with the state. */
const INTERVAL_MS_PER_BYTE = 0.02;
/** A peer may take this many times as long as the leader to hash a large state. */
const PEER_SLOWDOWN_MAX = 3;

export function newComparison(): Comparison {
  return { nextAtMs: 0, startedAtMs: 0, endsAtMs: 0, index: 0, hashes: new Map(), named: new Set() };
}

export function isHashingLargeState(state: RaftState): boolean {
  const { isLarge, request } = replicaOfMember(state).hashing;
  return isLarge && request?.index === state.applied;
}

/** Leader: whether a command would change a large state that a member has yet to hash. */
export function isComparingLargeState({ context, state }: RaftTurn, { index, hashes, endsAtMs }: Comparison): boolean {
  const { isLarge, request } = replicaOfMember(state).hashing;
  if (!isLarge || index !== lastIndex(state.log)) return false;
  if (request?.index === index) return true;
  return context.nowMs() < endsAtMs && state.inContact.some((peer) => !hashes.has(peer));
}

/** Leader: starts a round if one is due. No member can have applied more than the leader's last entry. */
export function requestHashes(turn: RaftTurn, comparison: Comparison, own: Signature): void {
  const { context, state } = turn;
  const { agreed, hashing } = replicaOfMember(state);
  const isDue = context.nowMs() >= comparison.nextAtMs && state.peers.length > 0;
  if (state.role !== 'leader' || !isDue || !plainEqual(agreed, own) || isComparingLargeState(turn, comparison)) return;
  const index = lastIndex(state.log);
  Object.assign(comparison, { index, startedAtMs: context.nowMs(), nextAtMs: context.nowMs() + INTERVAL_MIN_MS });
  comparison.hashes.clear();
  hashing.request = { index };
  // The request promises nothing, and later appends must not overtake it.
  for (const peer of state.peers)
    context.send(`${peer}/${state.actorPath}`, { type: 'hash-state', index }, { beforeDurable: true });
}

export function onHashState({ state }: RaftTurn, own: Signature, index: number): void {
  const replica = replicaOfMember(state);
  if (state.applied <= index && !isProvisional(replica, own.version)) replica.hashing.request = { index };
}

/** Sends the requested hash to the leader, once this member has applied the log that far. */
export function reportHash({ context, state }: RaftTurn, comparison: Comparison, hashers: Hashers): void {
  const { data, hashing } = replicaOfMember(state);
  if (hashing.isLarge) hashNextSlice(hashing, data, state.applied, hashers);
  else hashSmallState(hashing, data, state.applied);
  const { latest, unreportedIndex: index } = hashing;
  if (latest === undefined || index === undefined) return;
  hashing.unreportedIndex = undefined;
  const { hash, calls, bytes, error } = latest;
  const leastMs = hashing.isLarge ? LARGE_INTERVAL_MIN_MS : INTERVAL_MIN_MS;
  comparison.nextAtMs = context.nowMs() + Math.max(leastMs, bytes * INTERVAL_MS_PER_BYTE);
  if (index === comparison.index)
    comparison.endsAtMs =
      comparison.startedAtMs +
      PEER_SLOWDOWN_MAX * (context.nowMs() - comparison.startedAtMs + state.parameters.heartbeatMs);
  if (error !== undefined) warn(context, 'unstorable', `the next snapshot will fail: ${error}`);
  else if (state.leader !== '')
    context.send(`${state.leader}/${state.actorPath}`, { type: 'state-hashed', index, hash, calls });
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
    warn(context, `differs-${named.size}`, warning);
  }
}
