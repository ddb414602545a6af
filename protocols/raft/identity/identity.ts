import type { NodeId } from '../../../runtime/actor/address.js';
import { warn } from '../../../runtime/actor/turn.js';
import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { recordPendingWrite } from '../log/durability.js';
import { lastIndex, termAt } from '../log/log.js';
import type { RaftMessageOf } from '../messages.js';
import { observeRaft } from '../observations.js';
import { firstStartOf, witnessesOf } from '../parameters.js';
import type { Progress } from '../replication/progress.js';
import { originOf, type Identity } from './identity-state.js';
import { memberAddress, sendingMember, type RaftState, type RaftTurn } from '../state.js';

/** This storage key holds the disk's id, and a flag that says whether enough peers have recorded the id. */
export const DISK_CELL = 'disk';
/** The storage key for the peers' disk ids, by node. */
export const ACQUAINTANCES_CELL = 'acquaintances';
export const INTRODUCTIONS_TIMER = 'introductions';

const ACQUAINTANCES_MAX = 1000;
/** The maximum length of a disk id. No member generates a longer one. */
const DISK_NAME_LENGTH_MAX = 64;
/** The upper bound of the random part of an id. */
const DRAWN_MAX = 0x7fff_ffff;
/**
 * A witness puts this before the id in its reply if it has never followed a leader. A node that repeats the plain id
 * has not checked that, so its reply confirms nothing.
 */
const NO_HISTORY = 'new:';
/** A witness that has followed a leader replies with this id. */
const EARLIER_DISK = 'earlier';

/** The id includes the time, because a simulated node that lost its disk draws the same random numbers again. */
export function newId(context: RaftTurn['context'], of: 'disk' | 'incarnation'): string {
  return `${Math.floor(context.wallMs())}-${context.random(of).between(0, DRAWN_MAX)}`;
}

/**
 * Loads the disk ids from storage. `hasRaftState` is true if the disk has Raft state. A disk that has Raft state but no
 * id was written by a release without disk ids, and is trusted.
 */
export function recoverIdentity(identity: Identity, cells: ReadonlyMap<string, Plain>, hasRaftState: boolean): void {
  const disk = cells.get(DISK_CELL) as { readonly disk: string; readonly isKnown: boolean } | undefined;
  const acquaintances = cells.get(ACQUAINTANCES_CELL) as Readonly<Record<NodeId, string>> | undefined;
  identity.disk = disk?.disk ?? '';
  identity.isKnown = disk?.isKnown ?? hasRaftState;
  for (const [node, known] of Object.entries(acquaintances ?? {})) identity.acquaintances.set(node, known);
}

/**
 * Runs at every start, to guard against a member that has lost its data and rejoins under its old name. A member with
 * an empty disk generates a random disk id, and cannot vote or count towards quorums until a majority of its peers has
 * stored that id. Each peer stores only the first id per node, and any two majorities overlap, so a replacement disk is
 * never accepted.
 */
export function introduce(turn: RaftTurn): void {
  const { context, state } = turn;
  const { identity } = state;
  const isNew = identity.disk === '';
  // The witnesses may have been removed from the parameters since the last start.
  const needsNobody =
    !identity.isKnown && !isListening(state) && introducesTo(state).length === 0 && (isNew || state.term === 0);
  if (isNew) identity.disk = newId(context, 'disk');
  if (needsNobody) identity.isKnown = true;
  if (isNew || needsNobody) saveIdentity(turn);
  // Report the recorded disk ids again, in case the member crashed after writing one but before emitting its
  // observation.
  for (const [member, disk] of identity.acquaintances) observeRaft(context, { type: 'raft-disk-noted', member, disk });
  if (isListening(state)) return isNew ? recordPendingWrite(turn) : undefined;
  if (!identity.isKnown) askForRecognition(turn);
  // Without a term, nothing else shows that this founder no longer waits for its witnesses.
  else if (state.term === 0 && witnessesOf(state.parameters).length > 0)
    observeRaft(context, { type: 'raft-disk-known', disk: identity.disk });
}

/**
 * The peers that must record this disk's id. For an initial member, they are the other initial members. For a member
 * that was added later, they are the other voters. The only initial member asks its witnesses instead.
 */
function introducesTo(state: RaftState): readonly NodeId[] {
  const { parameters, configuration, self } = state;
  if (isSoleFounder(state, self)) return witnessesOf(parameters);
  const { members } = parameters;
  const voters = members.includes(self) ? members : [...new Set([...configuration.voters, ...configuration.outgoing])];
  return voters.filter((node) => node !== self);
}

/** Whether this member is a sole founder that does not know yet if its group exists. See `first-start.ts`. */
export function isListening({ identity, parameters }: RaftState): boolean {
  return !identity.isKnown && !identity.isDisowned && firstStartOf(parameters) !== undefined;
}

export function isSoleFounder({ parameters: { members } }: RaftState, node: NodeId): boolean {
  return members.length === 1 && members[0] === node;
}

function isWitnessOf({ parameters: { members } }: RaftState, witness: NodeId, founder: NodeId): boolean {
  return members.includes(founder) && !members.includes(witness);
}

/**
 * Founders that have all lost their disks would confirm each other. So a founder confirms no disk until its own is
 * known, or all its witnesses have replied that they have never seen a term.
 */
function awaitsWitnesses({ parameters, identity }: RaftState): boolean {
  return !identity.isKnown && witnessesOf(parameters).some((node) => !identity.knownBy.has(node));
}

/** Announces the disk id to the peers that have not responded, and retries every heartbeat interval. */
export function askForRecognition({ context, state }: RaftTurn): void {
  const { disk, isKnown, isDisowned, knownBy } = state.identity;
  if (isKnown || isDisowned) return;
  for (const node of new Set([...introducesTo(state), ...witnessesOf(state.parameters)])) {
    if (!knownBy.has(node)) context.send(memberAddress(state, node), { type: 'introduce', disk });
  }
  context.setTimer(INTRODUCTIONS_TIMER, state.parameters.heartbeatMs, { type: 'introductions-due' });
}

export function onIntroductionsDue(turn: RaftTurn): void {
  const { context } = turn;
  if (context.sender !== context.self) return;
  // The configuration may have shrunk since the last reply, so that the peers who replied are a majority now.
  noteMajority(turn);
  askForRecognition(turn);
}

/**
 * Handles a peer's announcement of its disk id. Only the first id from each node is stored, and the reply always
 * contains the stored id. If the peer has lost its disk, the reply shows it the old id.
 * @param founders The peer's `members`, if it has been asked for them.
 */
export function onIntroduce(turn: RaftTurn, disk: string, founders?: readonly NodeId[]): void {
  const { context, state } = turn;
  const node = sendingMember(context, state);
  if (node === '' || disk.length > DISK_NAME_LENGTH_MAX) return;
  if (isWitnessOf(state, state.self, node)) {
    // The founders start the first term, so any term proves that the group is not new.
    const known = state.term === 0 ? `${NO_HISTORY}${disk}` : EARLIER_DISK;
    return context.send(memberAddress(state, node), { type: 'introduced', disk: known });
  }
  const { acquaintances } = state.identity;
  if (startedEmptyUnlike(state, node, disk)) return meetOrigin(turn, node);
  if (!acquaintances.has(node)) {
    if (awaitsWitnesses(state)) return;
    // Only a member is confirmed, because new nodes with a longer `members` would found a second group. But a candidate
    // may lack the entry that adds a voter whom the election needs. So it confirms a node that is not trying to found one.
    if (!state.peers.includes(node) && !state.parameters.members.includes(node)) {
      if (!isCampaigning(state) || founders?.includes(node)) return;
      if (founders === undefined) return context.send(memberAddress(state, node), { type: 'get-founders' });
    }
    if (isOfOtherOrigin(state, node, disk)) {
      return context.send(memberAddress(state, node), { type: 'introduced', disk: '' });
    }
    if (acquaintances.size >= ACQUAINTANCES_MAX) return;
    acquaintances.set(node, disk);
    context.storage.put(ACQUAINTANCES_CELL, Object.fromEntries(acquaintances));
    recordPendingWrite(turn);
    observeRaft(context, { type: 'raft-disk-noted', member: node, disk });
  }
  context.send(memberAddress(state, node), { type: 'introduced', disk: acquaintances.get(node) ?? disk });
}

function isCampaigning({ peers, role, term }: RaftState): boolean {
  return (role === 'pre-candidate' || role === 'candidate') && term > 0 && peers.length > 0;
}

/**
 * Whether `node` is an initial member that was bootstrapped from a different state than this member. Members that are
 * added later always start empty.
 */
function isOfOtherOrigin({ parameters, identity }: RaftState, node: NodeId, disk: string): boolean {
  const origin = originOf(identity.disk);
  return origin !== '' && originOf(disk) !== origin && parameters.members.includes(node);
}

/**
 * Detects a bootstrap mismatch between two initial members. Returns true if `node` started with existing data but this
 * member started empty.
 */
function startedEmptyUnlike({ parameters, identity, self }: RaftState, node: NodeId, disk: string): boolean {
  const { members } = parameters;
  return originOf(disk) !== '' && originOf(identity.disk) === '' && members.includes(node) && members.includes(self);
}

/**
 * Handles a mismatch between two initial members: `node` was bootstrapped with existing data, but this member started
 * empty. If this member is already allowed to vote (`isKnown`), the group was formed empty, so `node` is rejected.
 * Otherwise this member is missing the bootstrap data and stops trying to become a voter.
 */
function meetOrigin(turn: RaftTurn, node: NodeId): void {
  const { context, state } = turn;
  if (state.identity.isKnown) context.send(memberAddress(state, node), { type: 'introduced', disk: '' });
  else if (!state.identity.isDisowned) disown(turn, '', node);
}

/**
 * Stops this member from voting, because a peer has recorded a different disk id for this node or has rejected its disk
 * id.
 */
function disown({ context, state }: RaftTurn, knownDisk: string, by: NodeId): void {
  const { identity } = state;
  identity.isDisowned = true;
  observeRaft(context, { type: 'raft-disk-disowned', disk: identity.disk, knownDisk, by });
}

/**
 * Handles a peer's reply with the disk id that the peer has recorded for this node. '' means that the peer rejects this
 * node's disk.
 */
export function onIntroduced(turn: RaftTurn, { disk }: RaftMessageOf<'introduced'>): void {
  const { context, state } = turn;
  const { identity } = state;
  const node = sendingMember(context, state);
  if (node === '' || identity.isKnown || identity.isDisowned) return;
  const isWitness = isWitnessOf(state, node, state.self);
  if (disk === (isWitness ? `${NO_HISTORY}${identity.disk}` : identity.disk)) {
    identity.knownBy.add(node);
    return noteMajority(turn);
  }
  // One of several founders may start late. The group then has a history, and the other founders confirm the disk.
  if (!isWitness || (isSoleFounder(state, state.self) && disk !== identity.disk)) disown(turn, disk, node);
}

/**
 * Lets this member vote if a majority of its peers has recorded its disk id. A founder needs all of them, because the
 * one that is down may be the only one that has kept its disk.
 */
function noteMajority(turn: RaftTurn): void {
  const { state } = turn;
  const { identity } = state;
  if (identity.isKnown || identity.isDisowned) return;
  const others = introducesTo(state);
  const known = others.filter((other) => identity.knownBy.has(other)).length;
  if (2 * known <= others.length) return;
  if (state.parameters.members.includes(state.self) && known < others.length) return;
  trustDisk(turn);
}

export function trustDisk(turn: RaftTurn): void {
  const { context } = turn;
  const { identity } = turn.state;
  identity.isKnown = true;
  context.cancelTimer(INTRODUCTIONS_TIMER);
  saveIdentity(turn);
  observeRaft(context, { type: 'raft-disk-known', disk: identity.disk });
}

function saveIdentity({ context, state }: RaftTurn): void {
  const { disk, isKnown } = state.identity;
  assert(disk !== '', 'the disk must have an id');
  context.storage.put(DISK_CELL, { disk, isKnown });
}

/**
 * Whether this member can forward client requests to the leader. Its peers must first confirm that it has not lost its
 * disk. A disk loss resets the node's restart counter. The member could then mistake a late response to an old request
 * for the response to a new one.
 */
export function mayForward({ isKnown }: Identity): boolean {
  return isKnown;
}

/**
 * Clients get this error until the peers have confirmed this member's disk id. If the peers have rejected the id, that
 * never happens. The error therefore has its own `reason`, which makes clients switch to another member.
 */
export function refusalOfUnknown(self: NodeId): { readonly reason: 'disk-unknown'; readonly detail: string } {
  return {
    reason: 'disk-unknown',
    detail: `the disk of ${self} is not recognised by the other members; try another member`,
  };
}

/**
 * Returns `{ unknown: true }` if this member's peers have not confirmed its disk id, and `{}` otherwise. The result is
 * spread into responses to the leader, which does not count flagged responses towards a quorum.
 */
export function unknownDiskFlag({ identity }: RaftState): { readonly unknown?: true } {
  return identity.isKnown ? KNOWN : UNKNOWN;
}

const KNOWN = Object.freeze({});
const UNKNOWN = Object.freeze({ unknown: true as const });

/*
 * A backup has the id of the disk that it was copied from, but lacks that disk's later votes and entries. A member that ran
 * on it could help to elect a leader without committed entries. So a leader reminds a member of what it should have, and
 * the member halts if its disk lacks that. The member decides, because a message may be too old to say anything about it.
 */

/** This storage key says what the member has lost. It keeps a supervisor from restarting the member into the group. */
const LOST_DATA_CELL = 'lost-data';

export function recoverLoss({ identity, term }: RaftState, cells: ReadonlyMap<string, Plain>): void {
  const text = cells.get(LOST_DATA_CELL);
  if (typeof text === 'string') identity.loss = { text, lsn: 0 };
  identity.ledTermMax = term;
}

/** Leader: reminds the sender of a rejection if its log should have matched further. */
export function remindOfLostData(
  { context, state }: RaftTurn,
  peer: NodeId,
  progress: Progress,
  { round, hintIndex, hintTerm, unknown }: RaftMessageOf<'append-rejected'>,
): void {
  if (unknown === true) return;
  const { lastLeader } = state.identity;
  // The rejected append was sent after the acknowledgement had arrived, so reordering cannot explain the rejection.
  if (round > progress.matchRound && hintIndex < progress.match) {
    progress.counted = Math.min(progress.counted, state.commit);
    warn(context, `lost-${peer}`, `${peer} has lost log entries that it had acknowledged; ${remedyFor(peer)}`);
    const entryTerm = termAt(state.log, progress.match);
    const entry = { index: progress.match, ...(entryTerm !== undefined && { entryTerm }) };
    context.send(memberAddress(state, peer), { type: 'you-accepted', term: state.term, ...entry });
  } else if (lastLeader?.node === peer && hintTerm < lastLeader.term) {
    context.send(memberAddress(state, peer), { type: 'you-led', term: lastLeader.term });
  }
}

export function onYouAccepted(turn: RaftTurn, { term, index, entryTerm }: RaftMessageOf<'you-accepted'>): void {
  const { state } = turn;
  // The leader of a later term may have truncated the entry.
  if (term !== state.term) return;
  const [endIndex, ownTerm] = [lastIndex(state.log), termAt(state.log, index)];
  if (endIndex < index) recordLoss(turn, `it acknowledged log entry ${index}, but its log ends at ${endIndex}`);
  else if (entryTerm !== undefined && ownTerm !== undefined && ownTerm !== entryTerm)
    recordLoss(turn, `it acknowledged log entry ${index} of term ${entryTerm}, but has one of term ${ownTerm}`);
}

export function onYouLed(turn: RaftTurn, { term }: RaftMessageOf<'you-led'>): void {
  if (term > turn.state.identity.ledTermMax) recordLoss(turn, `it led term ${term}, which its disk does not show`);
}

export function recordLoss(turn: RaftTurn, loss: string): void {
  if (sendingMember(turn.context, turn.state) !== '' && turn.state.identity.isKnown) storeLoss(turn, loss);
}

export function storeLoss(turn: RaftTurn, loss: string): void {
  const { context } = turn;
  const { identity } = turn.state;
  // The member must not vote while it waits for the write.
  Object.assign(identity, { isKnown: false, isDisowned: true });
  context.storage.put(LOST_DATA_CELL, loss);
  identity.loss = { text: loss, lsn: context.storage.pendingLsn() };
  recordPendingWrite(turn);
}

/** Throws if a loss of data has been recorded by the write `durableLsn`, or in an earlier incarnation. */
export function haltAfterLoss({ state: { identity, self } }: RaftTurn, durableLsn = 0): void {
  if (identity.loss === undefined || identity.loss.lsn > durableLsn) return;
  const cause = 'its data directory is a backup or was replaced, or its disk does not honour syncs';
  throw new Error(`${self} has lost data: ${identity.loss.text}. Probably ${cause}; ${remedyFor(self)}`);
}

function remedyFor(node: NodeId): string {
  return `put back its newest data directory, or remove ${node} from the group and add a node with a new id`;
}
