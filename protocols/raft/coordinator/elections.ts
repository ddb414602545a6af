import { isWithin, localEdgeOf, nodeOf } from '../../../runtime/actor/address.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import { watchClient, type Compare, type KeyValue, type Operation, type WatchEvent } from '../../coordinator/index.js';
import { propose } from '../../replicated-store/index.js';
import type { Outcome } from '../../store/index.js';
import { answerClient } from './replies.js';
import type { Client, Continuation, CoordinatorMessageOf, CoordinatorTurn, Election } from './state.js';

/** The prefix of election keys. Each value names the election's leader. */
export const ELECTION_PREFIX = 'election/';

/** The maximum number of elections per member. */
const ELECTIONS_MAX = 1000;

/**
 * Handles a client's campaign in an application-level election, which is separate from Raft's own leader election. A
 * candidate wins by writing the key `election/<name>`, and a candidate on the Raft leader's node is preferred. The
 * revision of that write is the fencing token, so tokens increase. A transaction guarded by that revision fails once
 * another candidate has written the key. The winner receives `deposed`, possibly late, when the key changes or the
 * local Raft actor steps down. A client remains a candidate until it resigns or terminates, so it may be elected again.
 */
export function onCampaign(turn: CoordinatorTurn, message: CoordinatorMessageOf<'campaign'>): void {
  const { context, state } = turn;
  if (!isWithin(context.node, context.sender)) {
    const detail = 'a candidate must send campaign to the coordinator on its own node';
    return context.reply({ type: 'failed', requestId: '', error: 'invalid', detail });
  }
  const known = state.elections.get(message.election);
  if (known === undefined && !hasRoom(turn)) {
    const detail = `more than ${ELECTIONS_MAX} elections on this member`;
    return context.reply({ type: 'failed', requestId: '', error: 'invalid', detail });
  }
  const election = known ?? electionOf(turn, message.election);
  const client: Client = context.sender;
  const position = election.candidates.findIndex((candidate) => candidate.client === client);
  if (position >= 0) election.candidates.splice(position, 1);
  else watchClient(context, client);
  election.candidates.push({ client, candidate: message.candidate });
  if (election.held?.client === client) return notifyElected(turn, message.election, election);
  advanceElection(turn, message.election);
}

/** Whether the member can track another election. At the limit, it forgets the elections that have ended. */
function hasRoom({ state: { elections } }: CoordinatorTurn): boolean {
  if (elections.size < ELECTIONS_MAX) return true;
  for (const [name, { candidates, held, isProposing, modRevision }] of elections) {
    if (candidates.length === 0 && held === undefined && !isProposing && modRevision === 0) elections.delete(name);
  }
  return elections.size < ELECTIONS_MAX;
}

function electionOf({ state }: CoordinatorTurn, name: string): Election {
  let election = state.elections.get(name);
  if (election === undefined) {
    election = {
      candidates: [],
      held: undefined,
      isProposing: false,
      modRevision: 0,
      holder: '',
    };
    state.elections.set(name, election);
  }
  return election;
}

/** Resigns by deleting the election's key, guarded by the token. */
export function onResign(turn: CoordinatorTurn, message: CoordinatorMessageOf<'resign'>): void {
  const { context, state } = turn;
  const { election: name, token } = message;
  const replyTo = context.replyTo();
  const election = state.elections.get(name);
  withdraw(turn, name, context.sender);
  if (election !== undefined && election.held?.token === token) election.held = undefined;
  const deletion = { kind: 'delete', key: ELECTION_PREFIX + name } as const;
  proposeIf(turn, guardOf(name, token), deletion, { for: 'resign', election: name, replyTo });
}

function proposeIf(turn: CoordinatorTurn, guard: Compare, operation: Operation, continuation: Continuation): void {
  const { context, state } = turn;
  const txn = { kind: 'txn', requestId: '', compare: [guard], then: [operation], else: [] } as const;
  propose(context, state, context.uniqueId(), txn, continuation, { direct: false });
}

export function afterResign(turn: CoordinatorTurn, name: string, replyTo: ReplyTo): void {
  answerClient(turn, replyTo, { type: 'resigned', election: name });
  advanceElection(turn, name);
}

/**
 * Withdraws all candidacies of a terminated client. If the client was a leader, the election's key stays until another
 * candidate is elected, or until `vacate` deletes it.
 */
export function withdrawEverywhere(turn: CoordinatorTurn, client: string): void {
  for (const [name, election] of turn.state.elections) {
    withdraw(turn, name, client);
    if (election.held?.client === client) election.held = undefined;
    advanceElection(turn, name);
  }
}

function withdraw({ state }: CoordinatorTurn, name: string, client: string): void {
  const candidates = state.elections.get(name)?.candidates ?? [];
  const position = candidates.findIndex((candidate) => candidate.client === client);
  if (position >= 0) candidates.splice(position, 1);
}

/** Re-evaluates all elections after a change of Raft's role, the leader or the membership view. */
export function advanceElections(turn: CoordinatorTurn): void {
  for (const [name, election] of turn.state.elections) {
    if (election.held?.byLeadership === true && turn.state.role !== 'leader') depose(turn, name, election);
    advanceElection(turn, name);
  }
}

export function applyElectionEvents(turn: CoordinatorTurn, events: readonly WatchEvent[]): void {
  for (const { kind, entry } of events) {
    if (!entry.key.startsWith(ELECTION_PREFIX)) continue;
    const name = entry.key.slice(ELECTION_PREFIX.length);
    if (kind === 'delete' && !turn.state.elections.has(name)) continue;
    const election = electionOf(turn, name);
    // A delete has no value, and an application can put any value under this prefix.
    const { node, candidate } = (entry.value ?? {}) as { readonly node?: unknown; readonly candidate?: unknown };
    election.modRevision = kind === 'delete' ? 0 : entry.modRevision;
    election.holder = typeof node === 'string' && typeof candidate === 'string' ? node : '';
    if (election.held !== undefined && election.held.token < entry.modRevision) depose(turn, name, election);
    advanceElection(turn, name);
  }
}

/** Restores elections from a snapshot's entries. An election whose key is missing has no leader. */
export function restoreElections(turn: CoordinatorTurn, entries: readonly KeyValue[]): void {
  const present = new Set(entries.map(({ key }) => key.slice(ELECTION_PREFIX.length)));
  applyElectionEvents(
    turn,
    entries.map((entry) => ({ kind: 'put', entry, previous: null })),
  );
  for (const [name, election] of turn.state.elections) {
    if (present.has(name)) continue;
    election.modRevision = 0;
    election.holder = '';
    depose(turn, name, election);
    advanceElection(turn, name);
  }
}

function depose({ context }: CoordinatorTurn, name: string, election: Election): void {
  if (election.held === undefined) return;
  const { client, token } = election.held;
  election.held = undefined;
  context.send(client, { type: 'deposed', election: name, token });
}

/**
 * Tries to elect the first local candidate. The Raft leader's node tries immediately. Any other node waits until the
 * election has had no reachable leader for `takeoverMs`. A client from `node.connect` wins a free election immediately on
 * any node, because an application is waiting for it.
 */
export function advanceElection(turn: CoordinatorTurn, name: string): void {
  const { context, state } = turn;
  const election = state.elections.get(name);
  if (election === undefined || election.held !== undefined || election.isProposing) return;
  const [first] = election.candidates;
  if (first !== undefined) {
    const isFree = election.modRevision === 0 && state.leader !== '';
    if (state.role === 'leader' || (isFree && isOwnClient(turn, first.client))) return elect(turn, name, election);
  }
  const isDue = first === undefined ? election.holder === context.node : isAbandoned(turn, election);
  if (!isDue) return context.cancelTimer(takeoverTimer(name));
  if (context.hasTimer(takeoverTimer(name))) return;
  context.setTimer(takeoverTimer(name), state.options.takeoverMs, { type: 'takeover-due', election: name });
}

/** Whether the address belongs to a client that `node.connect` created on this node. */
function isOwnClient({ context }: CoordinatorTurn, address: string): boolean {
  return nodeOf(address) === localEdgeOf(context.node);
}

/**
 * Whether the election needs a new leader. This is true if it has none, or if the leader's node is unreachable. It is
 * also true if this node won the election and has since restarted.
 */
function isAbandoned({ context, state }: CoordinatorTurn, election: Election): boolean {
  if (election.modRevision === 0 || election.holder === context.node) return true;
  return state.alive.length > 0 && !state.alive.includes(election.holder);
}

/**
 * Tries to elect a local candidate after an election has had no reachable leader for `takeoverMs`. The Raft leader's
 * node has priority, but it would have won by now if it had a candidate.
 */
export function onTakeoverDue(turn: CoordinatorTurn, message: CoordinatorMessageOf<'takeover-due'>): void {
  const { context, state } = turn;
  const election = state.elections.get(message.election);
  if (context.sender !== context.self || election === undefined) return;
  if (election.held !== undefined || election.isProposing) return;
  if (election.candidates.length === 0) return vacate(turn, message.election, election);
  if (state.leader !== '' && isAbandoned(turn, election)) return elect(turn, message.election, election);
  advanceElection(turn, message.election);
}

function elect(turn: CoordinatorTurn, name: string, election: Election): void {
  const first = election.candidates[0];
  if (first === undefined) return;
  election.isProposing = true;
  const { client, candidate } = first;
  const value = { candidate, node: turn.context.node };
  const put = { kind: 'put', key: ELECTION_PREFIX + name, value, leaseId: '' } as const;
  proposeIf(turn, guardOf(name, election.modRevision), put, { for: 'campaign', election: name, client });
}

/**
 * Deletes a key that names a client of this node which no longer campaigns, for example after a restart or a failed
 * resignation. Other followers see a leader on a reachable node, so they would never take over.
 */
function vacate(turn: CoordinatorTurn, name: string, election: Election): void {
  if (election.holder !== turn.context.node) return;
  election.isProposing = true;
  const deletion = { kind: 'delete', key: ELECTION_PREFIX + name } as const;
  proposeIf(turn, guardOf(name, election.modRevision), deletion, { for: 'campaign', election: name, client: '' });
}

/**
 * Handles the result of the transaction that tries to win an election (see `elect`). The client becomes leader if the
 * transaction succeeded and nobody has overwritten the election's key since. If the client lost or has withdrawn, the
 * election is evaluated again.
 */
export function afterElect(turn: CoordinatorTurn, name: string, client: string, outcome: Outcome): void {
  const { state } = turn;
  const election = electionOf(turn, name);
  election.isProposing = false;
  const isWon = outcome.kind === 'txn-done' && outcome.succeeded && election.modRevision <= outcome.revision;
  const isStillCandidate = election.candidates.some((candidate) => candidate.client === client);
  if (isWon && isStillCandidate) {
    election.held = { token: outcome.revision, client, byLeadership: state.role === 'leader' };
    return notifyElected(turn, name, election);
  }
  advanceElection(turn, name);
}

/**
 * Handles an `elect` transaction that failed or has an unknown outcome. Even if the write took effect, it is harmless,
 * because no client received the token.
 */
export function retryElect(turn: CoordinatorTurn, name: string): void {
  const { context, state } = turn;
  const election = electionOf(turn, name);
  election.isProposing = false;
  // Back off, since an immediate retry would fail again.
  context.setTimer(takeoverTimer(name), state.options.takeoverMs, { type: 'takeover-due', election: name });
}

function notifyElected({ context }: CoordinatorTurn, name: string, election: Election): void {
  if (election.held === undefined) return;
  const { client, token } = election.held;
  context.send(client, { type: 'elected', election: name, token, guard: guardOf(name, token) });
}

/** A comparison that holds while the election's key has this mod revision (0 if the key does not exist). */
function guardOf(name: string, revision: number): Compare {
  return { key: ELECTION_PREFIX + name, target: 'mod', operator: '=', operand: revision };
}

function takeoverTimer(name: string): string {
  return `takeover/${name}`;
}
