import { assert } from '../../../runtime/assert.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import { watchClient, type Compare } from '../../coordinator/index.js';
import { observe } from '../observations.js';
import { compareNames } from '../peers.js';
import { startBatch, liveAt, liveWithPrefix, type Batch, type Change } from '../registers/replica.js';
import { commit, remove, write } from './applying.js';
import {
  CANDIDACIES,
  candidacyOfKey,
  ELECTIONS,
  keyOfCandidacy,
  keyOfElection,
  readCandidacy,
  readLeaderRecord,
  type LeaderRecord,
} from './keys.js';
import type { Received } from './messages.js';
import { isLive, reply, notify, type CoordinatorContext, type CoordinatorState, type LocalCandidate } from './state.js';

/**
 * Elections without a quorum. Each candidacy is stored in a register. Another register, the leader record, names the
 * leader and its fencing token. A new leader's token is one higher than the last token it has seen.
 *
 * An election has no leader if this node considers the recorded leader dead, if that leader has resigned, or if the
 * candidacy with which it won no longer exists (for example after a restart). The live candidate with the lowest node
 * name then takes over after a delay.
 *
 * Each side of a partition may therefore have a leader. When the partition heals, the record with the higher version
 * wins and the other leader is deposed. A returning candidate with a lower name does not displace the leader, so the
 * end of a partition causes one leader change instead of two.
 */
function timerOf(election: string): string {
  return `election/${election}`;
}

function leaderRecordOf(state: CoordinatorState, election: string): LeaderRecord | undefined {
  return readLeaderRecord(liveAt(state.replica, keyOfElection(election))?.register.value);
}

function nextToken(state: CoordinatorState, election: string): number {
  return (leaderRecordOf(state, election)?.token ?? 0) + 1;
}

/** Returns the incarnation of each candidate in an election, by node. */
function candidaciesOf(state: CoordinatorState, election: string): Map<NodeId, number> {
  const candidacies = new Map<NodeId, number>();
  for (const { register } of liveWithPrefix(state.replica, `${CANDIDACIES}${election}/`)) {
    const named = candidacyOfKey(register.key);
    const candidacy = readCandidacy(register.value);
    if (named?.election === election && candidacy !== undefined) candidacies.set(named.node, candidacy.incarnation);
  }
  return candidacies;
}

export function onCampaign(
  context: CoordinatorContext,
  state: CoordinatorState,
  campaign: Received<'campaign'>,
): Change[] {
  const { election, candidate } = campaign;
  const nameMax = state.options.keyLengthMax - 100;
  if (election === '' || election.length > nameMax || candidate.length > state.options.keyLengthMax) {
    const detail = `the election name must have 1 to ${nameMax} characters, and the candidate name at most ${state.options.keyLengthMax}`;
    reply(context, { type: 'failed', requestId: election, error: 'invalid', detail });
    return [];
  }
  const former = state.stands.get(election);
  if (former?.client === context.sender && former.candidate === candidate) {
    if (former.token > 0) notifyElected(context, state, election, former);
    return [];
  }
  const batch = startBatch(state.replica, context.wallMs());
  if (former !== undefined && former.token > 0) {
    vacate(context, state, batch, election);
    depose(context, election, former);
  }
  state.stands.set(election, { candidate, client: context.sender, token: 0 });
  watchClient(context, context.sender);
  const value = { candidate, incarnation: context.incarnation };
  write(context, state, batch, { key: keyOfCandidacy(election, state.node), value });
  return commit(context, state, batch);
}

/** Resigns leadership, or withdraws a waiting candidate (token 0). A stale token has no effect. */
export function onResign(
  context: CoordinatorContext,
  state: CoordinatorState,
  { election, token }: Received<'resign'>,
): Change[] {
  const localCandidate = state.stands.get(election);
  const changes = localCandidate?.token === token ? withdraw(context, state, election, localCandidate) : [];
  reply(context, { type: 'resigned', election });
  return changes;
}

export function withdrawClient(context: CoordinatorContext, state: CoordinatorState, client: string): Change[] {
  return [...state.stands]
    .filter(([, localCandidate]) => localCandidate.client === client)
    .flatMap(([election, localCandidate]) => withdraw(context, state, election, localCandidate));
}

function withdraw(
  context: CoordinatorContext,
  state: CoordinatorState,
  election: string,
  localCandidate: LocalCandidate,
): Change[] {
  state.stands.delete(election);
  context.cancelTimer(timerOf(election));
  const batch = startBatch(state.replica, context.wallMs());
  if (localCandidate.token > 0) {
    observeLeadership(context, 'deposed', election, localCandidate);
    vacate(context, state, batch, election);
  }
  remove(context, state, batch, keyOfCandidacy(election, state.node));
  return commit(context, state, batch);
}

/**
 * Marks the election as having no leader, when this node resigns. Deleting only the candidacy would not work: if the
 * node campaigns again immediately, peers may never see the deletion and would assume that it still leads. The token is
 * incremented with every write of the record, so the record that wins a merge always has the highest token.
 */
function vacate(context: CoordinatorContext, state: CoordinatorState, batch: Batch, election: string): void {
  const token = nextToken(state, election);
  const nobody: LeaderRecord = { token, node: '', incarnation: 0, candidate: '' };
  write(context, state, batch, { key: keyOfElection(election), value: nobody });
}

/** Deletes the candidacies that this node created before it restarted. */
export function endFormerCandidacies(context: CoordinatorContext, state: CoordinatorState): Change[] {
  const batch = startBatch(state.replica, context.wallMs());
  for (const { register } of liveWithPrefix(state.replica, CANDIDACIES)) {
    if (candidacyOfKey(register.key)?.node === state.node) remove(context, state, batch, register.key);
  }
  return commit(context, state, batch);
}

/**
 * Repairs this node's candidacy keys. A peer that was offline for a long time can miss a deletion and gossip the old
 * key back. The other candidates would then wait forever for this node to take over. So this function deletes the key,
 * or rewrites it if this node is campaigning again.
 */
export function disownCandidacies(
  context: CoordinatorContext,
  state: CoordinatorState,
  changes: readonly Change[],
): Change[] {
  const batch = startBatch(state.replica, context.wallMs());
  for (const { after } of changes) {
    const { key, deleted, value } = after.register;
    const named = deleted ? undefined : candidacyOfKey(key);
    if (named?.node !== state.node) continue;
    const localCandidate = state.stands.get(named.election);
    if (localCandidate === undefined) remove(context, state, batch, key);
    else if (readCandidacy(value)?.incarnation !== context.incarnation)
      write(context, state, batch, {
        key,
        value: { candidate: localCandidate.candidate, incarnation: context.incarnation },
      });
  }
  return commit(context, state, batch);
}

/** Re-evaluates all elections after a change to the registers or the membership. */
export function reviewElections(context: CoordinatorContext, state: CoordinatorState): void {
  for (const [election, localCandidate] of state.stands) reviewElection(context, state, election, localCandidate);
}

export function concernsElections(changes: readonly Change[]): boolean {
  return changes.some(
    ({ after }) => after.register.key.startsWith(CANDIDACIES) || after.register.key.startsWith(ELECTIONS),
  );
}

function reviewElection(
  context: CoordinatorContext,
  state: CoordinatorState,
  election: string,
  localCandidate: LocalCandidate,
): void {
  const leaderRecord = leaderRecordOf(state, election);
  if (localCandidate.token > 0 && !isRecordedLeader(context, state, localCandidate, leaderRecord))
    depose(context, election, localCandidate);
  if (localCandidate.token > 0) return;
  if (!shouldTakeOver(context, state, election)) context.cancelTimer(timerOf(election));
  else if (!context.hasTimer(timerOf(election))) {
    context.setTimer(timerOf(election), state.options.stabilisationMs, { type: 'election-due', election });
  }
}

function isRecordedLeader(
  context: CoordinatorContext,
  state: CoordinatorState,
  localCandidate: LocalCandidate,
  leaderRecord: LeaderRecord | undefined,
): boolean {
  return (
    leaderRecord?.node === state.node &&
    leaderRecord.token === localCandidate.token &&
    leaderRecord.incarnation === context.incarnation
  );
}

/** Whether the election has no leader in the local view and this node has the lowest name of all live candidates. */
function shouldTakeOver(context: CoordinatorContext, state: CoordinatorState, election: string): boolean {
  const candidacies = candidaciesOf(state, election);
  const leaderRecord = leaderRecordOf(state, election);
  const isHeld =
    leaderRecord !== undefined &&
    isLive(state, leaderRecord.node) &&
    candidacies.get(leaderRecord.node) === leaderRecord.incarnation;
  if (isHeld && !(leaderRecord.node === state.node && leaderRecord.incarnation === context.incarnation)) return false;
  const lowest = [...candidacies.keys()].filter((node) => isLive(state, node)).sort(compareNames)[0];
  return lowest === state.node;
}

export function onElectionDue(
  context: CoordinatorContext,
  state: CoordinatorState,
  { election }: Received<'election-due'>,
): Change[] {
  const localCandidate = state.stands.get(election);
  if (localCandidate === undefined || localCandidate.token > 0 || !shouldTakeOver(context, state, election)) return [];
  const token = nextToken(state, election);
  const leaderRecord: LeaderRecord = {
    token,
    node: state.node,
    incarnation: context.incarnation,
    candidate: localCandidate.candidate,
  };
  const batch = startBatch(state.replica, context.wallMs());
  write(context, state, batch, { key: keyOfElection(election), value: leaderRecord });
  localCandidate.token = token;
  const changes = commit(context, state, batch);
  assert(
    isRecordedLeader(context, state, localCandidate, leaderRecordOf(state, election)),
    'the elected candidate must be in the leader record',
  );
  observeLeadership(context, 'elected', election, localCandidate);
  notifyElected(context, state, election, localCandidate);
  return changes;
}

function notifyElected(
  context: CoordinatorContext,
  state: CoordinatorState,
  election: string,
  { client, token }: LocalCandidate,
): void {
  const leaderRecord = leaderRecordOf(state, election);
  assert(leaderRecord?.token === token, 'only the recorded leader can be sent elected');
  const guard: Compare = { key: keyOfElection(election), target: 'value', operator: '=', operand: leaderRecord };
  notify(context, client, { type: 'elected', election, token, guard });
}

function depose(context: CoordinatorContext, election: string, localCandidate: LocalCandidate): void {
  observeLeadership(context, 'deposed', election, localCandidate);
  notify(context, localCandidate.client, { type: 'deposed', election, token: localCandidate.token });
  localCandidate.token = 0;
}

function observeLeadership(
  context: CoordinatorContext,
  type: 'elected' | 'deposed',
  election: string,
  { token, candidate }: LocalCandidate,
): void {
  observe(context, { type, election, token, candidate });
}
