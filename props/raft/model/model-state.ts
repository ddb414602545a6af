import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { NO_VOTE, type TraceEvent, type TraceMessage } from './event.js';
import { ensure } from './refusal.js';

/** An immutable list of entry terms. Index and term identify an entry (Log Matching, §5.3). */
export type Log = readonly number[];

/** The state that survives a crash (Figure 2, "persistent state"). */
export interface Kept {
  readonly term: number;
  readonly vote: string;
  readonly log: Log;
}

/** The response that a member must send for the request that it just received. */
export type PendingResponse = Pick<TraceMessage, 'type' | 'to' | 'term' | 'reject' | 'index'>;

export interface ModelNode {
  readonly id: string;
  term: number;
  vote: string;
  role: 'StateFollower' | 'StateCandidate' | 'StateLeader';
  log: Log;
  commit: number;
  conf: readonly [readonly string[], readonly string[]];
  /** For a candidate, the members that voted for it in this term. */
  votes: Set<string>;
  /** For a leader, the match index of each member. */
  match: Map<string, number>;
  /** The state that is guaranteed to survive a crash. */
  durable: Kept;
  /** The states since `durable`, oldest first. A crash may leave any of them on disk. */
  unsynced: Kept[];
  /**
   * The possible contents of the member's lost disks. The member may have sent messages before losing a disk. Those
   * messages are checked against these states.
   */
  lost: readonly Kept[];
  /** True once the member has voted, campaigned or acknowledged entries, so that others may depend on its disk. */
  hasParticipated: boolean;
  /**
   * True if the member lost a disk that other members depended on. The member must then never vote, campaign or
   * acknowledge entries again.
   */
  isDisowned: boolean;
  response: PendingResponse | undefined;
  /**
   * One message can make a leader or candidate step down and then change its vote or log. The trace reports the
   * step-down as a separate `BecomeFollower` event, which shows the state between those two changes. This field holds
   * that intermediate state.
   */
  steppedDown: Shown | undefined;
  /**
   * A follower's intermediate state while it handles AppendEntries: the entries are appended, but the commit index is
   * not updated yet. An `ApplyConfChange` event is compared with this state.
   */
  appended: Shown | undefined;
}

/** The member state that every event reports. */
export type Shown = Pick<ModelNode, 'term' | 'vote' | 'role' | 'log' | 'commit' | 'conf'>;

/** All members and messages. Messages can be lost, duplicated and reordered, so a sent message is never removed. */
export interface ModelState {
  readonly nodes: Map<string, ModelNode>;
  /** Maps the key of each sent message to the terms of its entries. */
  readonly sent: Map<string, Log>;
  readonly leaders: Map<number, string>;
  /** The initial configuration and those from log entries, identified by index and term. */
  readonly configurations: InForce[];
  /** The committed log. `committedIn` has the term in which each entry was first known to be committed. */
  committed: Log;
  readonly committedIn: number[];
  highestTerm: number;
}

export function initialModel(): ModelState {
  return {
    nodes: new Map(),
    sent: new Map(),
    leaders: new Map(),
    configurations: [],
    committed: [],
    committedIn: [],
    highestTerm: 0,
  };
}

export function keptOf({ term, vote, log }: ModelNode): Kept {
  return { term, vote, log };
}

export function termAt(log: Log, index: number): number {
  return index === 0 ? 0 : (log[index - 1] ?? -1);
}

/** @throws Refusal if the state in the event differs from the model's state. */
export function ensureStateMatches(node: Shown, event: TraceEvent): void {
  const { state, role, log, conf } = event;
  ensure(state.term === node.term, () => `its term is ${state.term}, expected ${node.term} (§5.1)`);
  ensure(state.vote === node.vote, () => `its vote is for ${state.vote}, expected ${node.vote} (§5.2)`);
  ensure(state.commit === node.commit, () => `its commit index is ${state.commit}, expected ${node.commit} (§5.3)`);
  ensure(role === node.role, () => `its role is ${role}, expected ${node.role} (§5.2)`);
  ensure(log === node.log.length, () => `its log has ${log} entries, expected ${node.log.length} (§5.3)`);
  ensureConfigurationMatches(node, conf);
}

export function ensureConfigurationMatches(node: Pick<Shown, 'conf'>, conf: TraceEvent['conf']): void {
  ensure(
    plainEqual(conf, node.conf),
    () => `its voters are ${describe(conf)}, expected ${describe(node.conf)} (thesis, §4.1)`,
  );
}

function describe([incoming, outgoing]: TraceEvent['conf']): string {
  return outgoing.length === 0 ? incoming.join(' ') : `${incoming.join(' ')} and ${outgoing.join(' ')}`;
}

/** A configuration and the entry that created it. `members` includes voters and learners. */
export interface InForce {
  readonly index: number;
  readonly term: number;
  readonly conf: TraceEvent['conf'];
  readonly members: ReadonlySet<string>;
}

/** Returns the latest configuration in a log, whether or not it is committed (thesis, §4.1). */
export function inForce(model: ModelState, log: Log): InForce {
  let found: InForce | undefined;
  for (const candidate of model.configurations) {
    const isLater = found === undefined || candidate.index > found.index;
    if (isLater && termAt(log, candidate.index) === candidate.term) found = candidate;
  }
  ensure(found !== undefined, () => 'no member has started');
  return found;
}

/**
 * Returns true if the members that satisfy `holds` are a majority, or in a joint configuration a majority of each half
 * (thesis, §4.3).
 */
export function isQuorum(conf: TraceEvent['conf'], holds: (member: string) => boolean): boolean {
  return conf.every((half) => half.length === 0 || 2 * half.filter(holds).length > half.length);
}

/** A message with a higher term makes the receiver a follower in that term, with no vote (§5.1). */
export function learnTerm(model: ModelState, node: ModelNode, term: number): void {
  if (term <= node.term) return;
  node.term = term;
  node.vote = NO_VOTE;
  model.highestTerm = Math.max(model.highestTerm, term);
  becomeFollower(node);
}

export function becomeFollower(node: ModelNode): void {
  const wasFollower = node.role === 'StateFollower';
  node.role = 'StateFollower';
  node.votes = new Set();
  node.match = new Map();
  if (!wasFollower) node.steppedDown = { ...node };
}

/**
 * Called when a member votes, campaigns or acknowledges entries. From then on, Raft's safety depends on the member
 * keeping its disk.
 * @throws Refusal if the member did any of these before and has since lost its disk.
 */
export function recordParticipation(node: ModelNode): void {
  ensure(
    !node.isDisowned,
    () => 'it lost its disk with its earlier votes and acknowledgements, so it must not vote or count towards a quorum',
  );
  node.hasParticipated = true;
}

/** Advances a member's commit index. All members must commit the same entries (State Machine Safety, §5.4.3). */
export function settle(model: ModelState, node: ModelNode, commit: number): void {
  ensure(commit <= node.log.length, () => `commit index ${commit} is beyond its last index ${node.log.length} (§5.3)`);
  const known = Math.min(commit, model.committed.length);
  for (let index = node.commit + 1; index <= known; index++) {
    const theirs = termAt(model.committed, index);
    const own = termAt(node.log, index);
    ensure(
      own === theirs,
      () => `it committed entry ${index} with term ${own}, but the committed entry has term ${theirs} (§5.4.3)`,
    );
  }
  if (commit > model.committed.length) {
    model.committed = node.log.slice(0, commit);
    while (model.committedIn.length < commit) model.committedIn.push(node.term);
  }
  node.commit = commit;
}

export function keyOf(message: TraceMessage): string {
  const { type, term, from, to, entries, logTerm, index, commit, reject, rejectHint, unknown = false } = message;
  return `${type} ${term} ${from} ${to} ${entries} ${logTerm} ${index} ${commit} ${reject} ${rejectHint} ${unknown}`;
}

/** @throws Refusal if the message's sender or term does not match the member. */
export function send(model: ModelState, node: ModelNode, message: TraceMessage, entries: Log = []): void {
  ensure(message.from === node.id, () => `the message is from ${message.from}`);
  ensure(
    message.term === node.term,
    () => `its message has term ${message.term}, but its current term is ${node.term} (§5.1)`,
  );
  model.sent.set(keyOf(message), entries);
}

/** @throws Refusal if the message was never sent, or depends on state that the sender had not persisted. */
export function receive(model: ModelState, node: ModelNode, message: TraceMessage): Log {
  ensure(message.to === node.id, () => `the message is for ${message.to}`);
  const entries = model.sent.get(keyOf(message));
  ensure(entries !== undefined, () => `${message.from} never sent this ${message.type} of term ${message.term}`);
  const sender = model.nodes.get(message.from);
  ensure(sender !== undefined && persistedStatesOf(sender).some((kept) => justifies(kept, message)), () => {
    return `${message.from} sent this ${message.type} before persisting the state that it depends on (§5.1)`;
  });
  return entries;
}

/**
 * Returns the persisted states that a member's messages may be based on: the state on its current disk, and the states
 * on any disks that it lost.
 */
export function persistedStatesOf({ durable, lost }: ModelNode): readonly Kept[] {
  return [durable, ...lost];
}

/**
 * Returns true if the sender had persisted enough to send `message`. A vote or vote request requires the vote to be on
 * disk, and an acknowledgement requires the entries to be on disk. Any other message requires only the term, so a
 * leader may send entries before it has persisted them.
 */
function justifies({ term, vote, log }: Kept, message: TraceMessage): boolean {
  if (term !== message.term) return term > message.term;
  if (message.type === 'MsgVote') return vote === message.from;
  if (message.type === 'MsgVoteResp') return message.reject || vote === message.to;
  if (message.type === 'MsgAppResp') return message.reject || log.length >= message.index;
  return true;
}
