import type { NodeId } from '../../../runtime/actor/address.js';
import { warnOfBug } from '../../../runtime/actor/turn.js';
import { lastIndex } from '../log/log.js';
import type { RaftTurn } from '../state.js';
import type { Signature } from './definition.js';
import { isProvisional } from './replica.js';
import { continueHash, requestHash, startHashIfRequested, type HashRequest, type StateHash } from './state-hash.js';
import { replicaOfMember, type Upgrade } from './upgrade.js';

/*
 * Nothing can keep a command from reading the clock, or a query from changing the state. So the leader regularly has all
 * members hash their states at one log index. If a hash differs, it warns and replicates its own state, as in an upgrade.
 * Hashing also finds a state that cannot be stored long before the first snapshot, so a group of one does it too.
 * Release 0.5.0 computes another hash, so comparisons start with version 15.
 */

export interface Comparison {
  /** When this member, as the leader, starts the next round. */
  nextAtMs: number;
  /** Leader: the current round, and the members' hashes in it. */
  request: HashRequest | undefined;
  readonly hashes: Map<NodeId, MemberHash>;
  /** The commands and queries that a warning has named. Only a new name causes another warning. */
  readonly named: Set<string>;
}

type MemberHash = Pick<StateHash, 'hash' | 'calls'>;

const INTERVAL_MIN_MS = 1000;
/** Hashing costs as much time as a snapshot, so the interval grows with the state. */
const INTERVAL_MS_PER_BYTE = 0.02;

/** Leader: starts a round if one is due. No member can have applied more than the leader's last entry. */
export function requestHashes({ context, state }: RaftTurn, comparison: Comparison): void {
  const { runsAgreed, hashing, hasVersion15 } = replicaOfMember(state);
  const isDue = hasVersion15 && hashing.running === undefined && context.nowMs() >= comparison.nextAtMs;
  if (state.role !== 'leader' || !isDue || !runsAgreed) return;
  const request = { index: lastIndex(state.log), seed: Math.floor(context.nowMs()) };
  Object.assign(comparison, { request, nextAtMs: context.nowMs() + INTERVAL_MIN_MS });
  comparison.hashes.clear();
  requestHash(hashing, request);
  // The request promises nothing, and later appends must not overtake it.
  for (const peer of state.peers)
    context.send(`${peer}/${state.actorPath}`, { type: 'hash-state', ...request }, { beforeDurable: true });
}

export function onHashState({ state }: RaftTurn, own: Signature, request: HashRequest): void {
  const replica = replicaOfMember(state);
  if (replica.hasVersion15 && state.applied <= request.index && !isProvisional(replica, own.version))
    requestHash(replica.hashing, request);
}

/** Works on the requested hash, once this member has applied the log that far. Sends it to the leader when it is complete. */
export function reportHash({ context, state }: RaftTurn, comparison: Comparison): void {
  const { data, hashing } = replicaOfMember(state);
  startHashIfRequested(hashing, data, state.applied);
  continueHash(hashing);
  const { request, isReached, running, latest } = hashing;
  if (request === undefined || !isReached || running !== undefined || latest === undefined) return;
  hashing.request = undefined;
  const { hash, calls, bytes } = latest;
  comparison.nextAtMs = context.nowMs() + Math.max(INTERVAL_MIN_MS, bytes * INTERVAL_MS_PER_BYTE);
  if (state.leader !== '')
    context.send(`${state.leader}/${state.actorPath}`, { type: 'state-hashed', ...request, hash, calls });
}

/** Leader: compares the hashes of the current round with its own. */
export function compareHashes(
  { context, state }: RaftTurn,
  { hashes, named }: Comparison,
  index: number,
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
