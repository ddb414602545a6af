import type { NodeId } from '../../../runtime/actor/address.js';
import { assert, AssertionFailure } from '../../../runtime/assert.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import { RAFT_ENTRY, type Observation } from '../../../runtime/actor/observation.js';
import { observeBeforeDurable, warn } from '../../../runtime/actor/turn.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { Digest } from '../log/digest.js';
import { entryAt, lastIndex, prefixHashAt, requestBytesAt, termAt, type LogEntry } from '../log/log.js';
import {
  applyCommand,
  showCommand,
  inputHashOf,
  OBSERVED,
  reportApplied,
  stepsOf,
  storedResult,
  summaryOf,
} from '../machine-calls.js';
import type { RaftMessageOf } from '../messages.js';
import { observeRaft } from '../observations.js';
import { configurationIndex } from '../configuration/active.js';
import { committedIndex } from '../configuration/configuration.js';
import { compactWhenDue } from '../snapshots/compaction.js';
import { isFull } from '../snapshots/state-size.js';
import {
  admitToSession,
  recordSessionResult,
  registerSession,
  type Applied,
  type Refusal,
  type SessionOperation,
} from '../sessions/sessions.js';
import { heartbeatToAll } from './sending.js';
import type { RaftState, RaftTurn, Replica } from '../state.js';

/**
 * How many requests a replica remembers for deduplication. The number is not configurable, because all members must
 * evict a request at the same log entry.
 */
export const REQUEST_WINDOW = 10_000;

/**
 * Leader: commits the entries that are durable on a majority. Only entries of the leader's own term are committed by
 * counting replicas, and earlier entries are committed along with them (§5.4.2, Figure 8). The leader counts itself
 * only up to its durable index.
 */
export function advanceCommit(turn: RaftTurn): boolean {
  const { state } = turn;
  assert(state.role === 'leader', `a ${state.role} must not advance the commit index by counting`);
  // Fast path for heartbeat responses when everything is committed.
  if (state.commit === lastIndex(state.log)) return false;
  const reachedBy = (node: NodeId): number => (node === state.self ? state.durableIndex : matchOf(state, node));
  const index = committedIndex(state.configuration, reachedBy);
  assert(
    // After a membership change, committed entries may not be on a majority of the new voters yet.
    index >= state.commit || !hasCommittedInTerm(state) || configurationIndex(state) > state.commit,
    `a majority holds the log up to ${index} only, but ${state.commit} was committed in this term`,
  );
  if (index <= state.commit || termAt(state.log, index) !== state.term) return false;
  commitUpTo(turn, index);
  return true;
}

function matchOf(state: RaftState, node: NodeId): number {
  return state.progress.get(node)?.counted ?? 0;
}

/** Whether the leader has committed an entry in its term, so that its commit index is up to date (§8). */
export function hasCommittedInTerm(state: RaftState): boolean {
  return termAt(state.log, state.commit) === state.term;
}

/** Advances the commit index to `index` and applies the entries (§5.3). */
export function commitUpTo(turn: RaftTurn, index: number): void {
  const { context, state } = turn;
  if (index <= state.commit) return;
  if (!(index <= lastIndex(state.log)))
    throw new AssertionFailure(`commit ${index} is beyond the end of the log ${lastIndex(state.log)}`);
  const isStepDue = state.applied < state.commit;
  state.commit = index;
  observeRaft(context, { type: 'raft-committed', index, term: state.term, hash: prefixHashAt(state.log, index) });
  if (!isStepDue) applyCommitted(turn);
}

/** The limits of one step of applying. Turns take no time in the simulator, so only the number of entries ends a step there. */
const STEP_MS = 50;
const STEP_ENTRIES = 1000;
const STEP_PAUSE_MS = 1;
const SLOW_COMMAND_MS = 1000;

/**
 * Returns a function to call after each entry, which says whether the step is over. Only a `stateMachine` has steps,
 * because its commands can take any time. A member that replayed its log in one turn would not respond meanwhile.
 */
function startStep({ context, state, machine }: RaftTurn): ((entry: LogEntry) => boolean) | undefined {
  const steps = stepsOf(machine);
  if (steps === undefined) return undefined;
  const startMs = context.nowMs();
  let [previousMs, count] = [startMs, 0];
  return ({ command }) => {
    const nowMs = context.nowMs();
    const tookMs = Math.round(nowMs - previousMs);
    if (tookMs > state.parameters.heartbeatMs) state.graceUntilMs = Math.max(state.graceUntilMs ?? 0, nowMs + tookMs);
    const name = tookMs < SLOW_COMMAND_MS ? undefined : steps.nameOf(command);
    // An actor's clock cannot tell a slow command from a pause during a fast one, so one slow run is no evidence.
    if (name !== undefined && state.slowCommands?.has(name) !== true) (state.slowCommands ??= new Set()).add(name);
    else if (name !== undefined) {
      const warning = `the command ${name} took ${tookMs} ms and has been slow before, and this member served no requests meanwhile; unless the process was paused, make the command visit fewer objects`;
      warn(context, `slow-${name}`, warning);
    }
    previousMs = nowMs;
    return ++count >= STEP_ENTRIES || nowMs - startMs >= STEP_MS;
  };
}

/** Applies committed entries. If some are left after one step, it sets the timer `apply-due`. */
export function applyCommitted(turn: RaftTurn, { inOneTurn = false } = {}): void {
  const { context, state } = turn;
  if (state.applied === state.commit) return;
  const endsStep = inOneTurn ? undefined : startStep(turn);
  const notices: Plain[] = [];
  const answers: { readonly replyTo: ReplyTo; readonly answer: RaftMessageOf<'proposed' | 'propose-failed'> }[] = [];
  for (let isOver = false; !isOver && state.applied < state.commit;) {
    const index = state.applied + 1;
    const entry = entryAt(state.log, index);
    const outcome = (inOneTurn ? applyEntry : applyUnlessLong)(turn, entry, index, notices);
    if (outcome === undefined) break;
    isOver = endsStep?.(entry) === true;
    state.applied = index;
    state.originals.delete(index);
    state.appliedBytes += requestBytesAt(state.log, index);
    if (state.role === 'leader') state.uncommittedBytes -= requestBytesAt(state.log, index);
    const { requestId } = entry;
    const waiting = state.proposals.get(requestId);
    if (waiting === undefined) continue;
    state.proposals.delete(requestId);
    const answer = answerOf(turn, requestId, outcome);
    for (const replyTo of waiting) answers.push({ replyTo, answer });
  }
  if (state.applied < state.commit) context.setTimer('apply', STEP_PAUSE_MS, { type: 'apply-due' });
  const { role, uncommittedBytes } = state;
  assert(
    role !== 'leader' || state.applied < lastIndex(state.log) || uncommittedBytes === 0,
    'uncommittedBytes must be 0 when the whole log is applied',
  );
  observeRaft(context, { type: 'raft-applied', index: state.applied, stateHash: state.replica.stateHash });
  const applied = { type: 'raft-applied', index: state.applied, notices } as const;
  const event = isFull(state) ? { ...applied, isFull: true } : applied;
  for (const subscriber of state.subscribers) context.send(subscriber, event);
  // Reply only after notifying subscribers, so that a local client sees a proposal's changes before it gets the result.
  for (const { replyTo, answer } of answers) context.answer(replyTo, answer);
  compactWhenDue(turn);
}

/**
 * A leader that ran a long command first would be silent while its followers wait. So it sends them the commit index, and
 * runs the command in its next step, at the same time as they do. Returns undefined in that case.
 */
function applyUnlessLong(
  turn: RaftTurn,
  entry: LogEntry,
  index: number,
  notices: Plain[],
): Applied | Refusal | undefined {
  const { state, machine } = turn;
  const steps = stepsOf(machine);
  if (steps === undefined || state.role !== 'leader' || state.peers.length === 0 || state.announcedIndex === index)
    return applyEntry(turn, entry, index, notices);
  const outcome = steps.unlessLong(state.replica.machine, () => applyEntry(turn, entry, index, notices));
  if (outcome !== undefined) return outcome;
  state.announcedIndex = index;
  heartbeatToAll(turn);
  return undefined;
}

export function answerOf(
  turn: RaftTurn,
  requestId: string,
  outcome: Applied | Refusal,
): RaftMessageOf<'proposed'> | RaftMessageOf<'propose-failed'> {
  if ('error' in outcome) return { type: 'propose-failed', requestId, ...outcome };
  const { index, unsendable } = outcome;
  const result =
    unsendable === undefined ? storedResult(turn, outcome.result) : { ok: false as const, reason: unsendable };
  if (result.ok) return { type: 'proposed', requestId, index, result: result.value };
  const detail = `the command was applied at log index ${index}, but its result cannot be sent: ${result.reason}`;
  return { type: 'propose-failed', requestId, error: 'unknown', reason: 'result-unsendable', detail };
}

/**
 * Applies one entry. A duplicate request has no effect and gets the original result, so clients can retry safely (§8).
 * In a session this holds until the session ends. Otherwise it holds for the last `REQUEST_WINDOW` requests.
 */
function applyEntry(turn: RaftTurn, entry: LogEntry, index: number, notices: Plain[]): Applied | Refusal {
  const { replica } = turn.state;
  const { requestId, session } = entry;
  if (requestId === '') return { index, result: null };
  if (session?.kind === 'propose') return applyInSession(turn, entry, session, index, notices);
  const first = replica.requests.get(requestId);
  if (first !== undefined) return first;
  const applied = effectOf(turn, entry, index, notices);
  const inputHash = inputHashOf(turn.machine, entry.command);
  const outcome = inputHash === undefined ? applied : Object.assign(applied, { inputHash });
  remember(replica, requestId, outcome);
  reportApplied(turn, entry, outcome);
  const digest = new Digest(replica.stateHash);
  digest.text(requestId);
  digest.plain(outcome.result);
  // Hash the size of the deduplication table too, because replicas with different tables would treat a later duplicate
  // differently.
  digest.integer(replica.requests.size);
  replica.stateHash = digest.value();
  return outcome;
}

/**
 * Applies a session proposal. The outcome of a duplicate is also hashed, because all replicas must agree on the session
 * table.
 */
function applyInSession(
  turn: RaftTurn,
  entry: LogEntry,
  proposal: Extract<SessionOperation, { kind: 'propose' }>,
  index: number,
  notices: Plain[],
): Applied | Refusal {
  const { replica, sessionEntries } = turn.state;
  const admitted = admitToSession(replica.sessions, proposal, index);
  if (sessionEntries.get(proposal.id) === index) sessionEntries.delete(proposal.id);
  const digest = new Digest(replica.stateHash);
  digest.text(entry.requestId);
  digest.integer(replica.sessions.open.size);
  if ('session' in admitted) {
    const outcome = effectOf(turn, entry, index, notices);
    recordSessionResult(admitted.session, proposal.number, outcome);
    digest.plain(outcome.result);
    replica.stateHash = digest.value();
    return outcome;
  }
  if ('first' in admitted) digest.integer(admitted.first.index);
  else digest.text(admitted.refusal.error);
  replica.stateHash = digest.value();
  return 'first' in admitted ? admitted.first : admitted.refusal;
}

function effectOf(turn: RaftTurn, entry: LogEntry, index: number, notices: Plain[]): Applied {
  const { replica } = turn.state;
  if (entry.configuration !== undefined) return { index, result: entry.configuration };
  if (entry.session?.kind === 'register') {
    registerSession(replica.sessions, index, entry.session.idleEntries);
    return { index, result: index };
  }
  const {
    result,
    unsendable,
    notice,
    isNoticeLost,
    [OBSERVED]: observations,
  } = applyCommand(turn, entry.command, index);
  if (observations !== undefined) observeCommand(turn, index, observations);
  showCommand(turn, entry, index, result);
  if (notice !== undefined) notices.push(notice);
  else if (isNoticeLost === true) reportLostNotice(turn, index, notices.splice(0));
  return unsendable === undefined ? { index, result } : { index, result, unsendable };
}

/** Subscribers learn of a missed notice as they do after a snapshot. `earlier` has the notices before it. */
function reportLostNotice(turn: RaftTurn, index: number, earlier: readonly Plain[]): void {
  const { context, state } = turn;
  for (const subscriber of state.subscribers) {
    if (earlier.length > 0) context.send(subscriber, { type: 'raft-applied', index: index - 1, notices: earlier });
    context.send(subscriber, { type: 'raft-restored', index, summary: summaryOf(turn) });
  }
}

/**
 * A committed entry is durable on a majority, so its observations need not wait for this member's disk. If they did, a
 * crash could drop them and keep a snapshot that covers the entry.
 */
function observeCommand({ context, state }: RaftTurn, index: number, observations: readonly Observation[]): void {
  const digest = new Digest(prefixHashAt(state.log, index));
  digest.plain([state.actorPath, ...state.parameters.members.toSorted()]);
  const entry = `${index}/${digest.value().toString(36)}`;
  for (const observation of observations) observeBeforeDurable(context, { ...observation, [RAFT_ENTRY]: entry });
}

/**
 * Stores a request's outcome in the deduplication table, and evicts the oldest outcome if the table is full. Finding
 * the oldest entry of a Map scans its deleted slots, which is slow, so a full table also keeps its ids in a ring
 * buffer.
 */
function remember(replica: Replica, requestId: string, outcome: Applied): void {
  const { requests } = replica;
  if (requests.size >= REQUEST_WINDOW) {
    const ring = (replica.requestRing ??= { ids: [...requests.keys()], oldest: 0 });
    requests.delete(ring.ids[ring.oldest]!);
    ring.ids[ring.oldest] = requestId;
    ring.oldest = (ring.oldest + 1) % ring.ids.length;
  }
  requests.set(requestId, outcome);
}
