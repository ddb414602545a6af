import { firstEntries } from '../../../protocols/recipes/client/first-keys.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { nodeOf } from '../../../runtime/actor/address.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { DEFAULT_PRIORITY } from '../../model/fields.js';
import { dueMsOf, lastPartOf, workPrefix } from '../../store/keys.js';
import { revisionOfToken } from '../../store/places.js';
import { isReady, MIRRORS } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import { countDueInQueues, firstQueue } from '../queues/heads.js';
import { isLeader, type DispatcherState, type LeaderState } from '../state.js';
import { probeWorkers } from '../workers/liveness.js';
import { acceptsUnrouted } from '../workers/roster.js';
import { forgetShownStarts, holdForRevocation, revokeOverdueStarts, revokeIfLimited } from './fence.js';
import { evenSupply, grantSlots, supplyForLine, takesAll } from './granting.js';
import { ASK_AGAIN, SLOT_WAIT_MS, type SlotRequest } from './protocol.js';
import type { LastRequests, Reservations, PendingRequest } from './state.js';
import { noteReturned } from './waves.js';

/**
 * An API actor must back off after a refused slot request. These delays are for three reasons, in order: this node is
 * not the leader; no slot is free; no slot became free in time.
 */
const NOT_LEADER_PAUSE_MS = 1_000;
const BUSY_PAUSE_MS = 20;
const TIMED_OUT_PAUSE_MS = 500;
/**
 * Due runs in the store get slots before new submissions do. A slot request may still wait if that backlog should clear
 * within this multiple of `SLOT_WAIT_MS`. Refusing the request would add its runs to the backlog, so a busy cluster
 * would never catch up after a stall.
 */
const WAITS_BEHIND = 2;

type Reserve = Extract<SlotRequest, { type: 'reserve-slots' }>;
type Withdraw = Extract<SlotRequest, { type: 'slots-unwanted' }>;
type WorkEnded = Extract<SlotRequest, { type: 'work-ended' }>;

export function slotsRequested(context: DispatcherContext, state: DispatcherState, request: Reserve): void {
  const { executionIds, waitMs, waitedMs = 0, types = null, limits = [], priority = DEFAULT_PRIORITY } = request;
  const replyTo = context.replyTo();
  if (!noteRequest(state.lastRequests, replyTo, priority)) return;
  if (!isLeader(state)) return refuse(context, { replyTo }, NOT_LEADER_PAUSE_MS);
  const times = { sinceMs: context.nowMs() - waitedMs, untilMs: context.nowMs() + waitMs, mayWait: waitMs > 0 };
  state.leadership.reservations.incoming.push({ replyTo, executionIds, limits, priority, types, ...times });
  admitIncoming(context, state);
}

function admitIncoming(context: DispatcherContext, state: LeaderState): void {
  const { incoming } = state.leadership.reservations;
  if (incoming.length === 0 || awaitsProbes(context, state)) return;
  for (const pending of incoming.splice(0)) admit(context, state, pending);
}

function awaitsProbes(context: DispatcherContext, state: LeaderState): boolean {
  const holdMs = isReady(state) ? probeWorkers(context, state) : 0;
  if (holdMs > 0) context.setTimer('slot-questions', holdMs, { type: 'answer-slot-questions' });
  return holdMs > 0;
}

/** Responds to a request immediately, or adds it to the waiting list. */
function admit(context: DispatcherContext, state: LeaderState, pending: PendingRequest): void {
  if (!isReady(state)) return refuse(context, pending, NOT_LEADER_PAUSE_MS);
  const { waiting } = state.leadership.reservations;
  const place = waiting.findLastIndex((other) => !isBefore(pending, other)) + 1;
  // Waiting requests are served in order, so a request that does not suit a busy worker would keep work from it.
  const { workers, held } = state.leadership.roster;
  const others = workers.filter((worker) => !takesAll(worker, pending));
  const suitsBusyWorkers = others.length < workers.length && !others.some(({ name }) => held.has(name));
  if (pending.mayWait && suitsBusyWorkers && isSlotNear(context, state)) {
    waiting.splice(place, 0, pending);
    return serveRequests(context, state);
  }
  if (place > 0 || !grantSlots(context, state, pending, evenSupply(context, state)))
    refuseAsBusy(context, state, pending, BUSY_PAUSE_MS);
}

/** Orders slot requests by priority, then by age. Round-robin would give the busiest API actor too few slots. */
function isBefore(left: PendingRequest, right: PendingRequest): boolean {
  return left.priority === right.priority ? left.sinceMs < right.sinceMs : left.priority > right.priority;
}

/**
 * Returns false for a duplicate or late slot request. Its sender would ignore the response, which would waste the
 * slots.
 */
function noteRequest(lastRequests: LastRequests, replyTo: ReplyTo, priority: number): boolean {
  const line = `${replyTo.to} ${priority}`;
  const last = lastRequests.get(line);
  if (last?.toIncarnation === replyTo.toIncarnation && last.questionId >= replyTo.questionId) return false;
  lastRequests.set(line, replyTo);
  return true;
}

/** Grants free slots to the waiting requests in order, and refuses requests that should not wait any longer. */
export function serveRequests(context: DispatcherContext, state: LeaderState): void {
  admitIncoming(context, state);
  const { waiting, wave } = state.leadership.reservations;
  if (waiting.length === 0 || awaitsProbes(context, state)) return;
  const nowMs = context.nowMs();
  const quietUntilMs = holdForRevocation(context, state);
  const supply = quietUntilMs > 0 ? undefined : supplyForLine(context, state);
  for (const pending of waiting.splice(0)) {
    if (waiting.length === 0 && supply !== undefined && grantSlots(context, state, pending, supply)) continue;
    if (isPassedOver(context, state, pending.priority)) refuseAsBusy(context, state, pending, BUSY_PAUSE_MS);
    else if (pending.untilMs > nowMs) waiting.push(pending);
    else refuseAsBusy(context, state, pending, isSlotNear(context, state) ? ASK_AGAIN : TIMED_OUT_PAUSE_MS);
  }
  if (waiting.length === 0) return context.cancelTimer('slot-questions');
  const heldUntilMs = supply === undefined ? quietUntilMs || wave.untilMs : Infinity;
  const untilMs = Math.min(heldUntilMs, ...waiting.map((pending) => pending.untilMs));
  context.setTimer('slot-questions', Math.ceil(untilMs - nowMs), { type: 'answer-slot-questions' });
}

/** Refuses all pending slot requests. Call when this dispatcher stops being the leader. */
export function refuseAll(context: DispatcherContext, { incoming, waiting }: Reservations): void {
  for (const pending of incoming) refuse(context, pending, NOT_LEADER_PAUSE_MS);
  for (const pending of waiting) refuse(context, pending, TIMED_OUT_PAUSE_MS);
  if (waiting.length > 0) context.cancelTimer('slot-questions');
}

function refuse(context: DispatcherContext, { replyTo }: Pick<PendingRequest, 'replyTo'>, pauseMs: number): void {
  context.answer(replyTo, { type: 'slots-reserved', reserved: [], pauseMs });
}

/**
 * Refuses a request, and lists the work types that an idle worker cannot run, because the dispatcher would set their
 * runs aside. With remote workers, a member's own worker is usually idle.
 */
function refuseAsBusy(context: DispatcherContext, state: LeaderState, pending: PendingRequest, pauseMs: number): void {
  const { workers, held } = state.leadership.roster;
  const idle = workers.filter(({ name }) => !held.has(name));
  const setAsideTypes = (pending.types ?? []).filter((type) => idle.some((worker) => !acceptsUnrouted(worker, type)));
  if (setAsideTypes.length === 0) return refuse(context, pending, pauseMs);
  context.answer(pending.replyTo, { type: 'slots-reserved', reserved: [], pauseMs, setAsideTypes });
}

/**
 * Releases a reserved slot that was not used. A zero-delay timer lets several released slots be reassigned in one
 * batch.
 */
export function returnSlot(context: DispatcherContext, state: LeaderState, runId: string): void {
  const { slots } = state.leadership.reservations;
  revokeIfLimited(context, state, runId);
  if (slots.delete(runId)) context.setTimer('slots-back', 0, { type: 'dispatch-now' });
}

export function requestWithdrawn(context: DispatcherContext, state: DispatcherState, request: Withdraw): void {
  const { incarnation, questionId, executionIds, priority = DEFAULT_PRIORITY } = request;
  const { sender } = context;
  noteRequest(state.lastRequests, { to: sender, toIncarnation: incarnation, questionId }, priority);
  if (!isLeader(state)) return;
  const { incoming, waiting } = state.leadership.reservations;
  for (const requests of [incoming, waiting]) {
    const at = requests.findIndex(({ replyTo }) => replyTo.to === sender && replyTo.questionId === questionId);
    if (at >= 0) requests.splice(at, 1);
  }
  for (const runId of executionIds) returnSlot(context, state, runId);
}

/** Releases reserved slots that were not used in time. */
export function expireReservations(context: DispatcherContext, state: LeaderState): void {
  const { slots } = state.leadership.reservations;
  const nowMs = context.nowMs();
  for (const [runId, { untilMs }] of slots) if (untilMs <= nowMs) slots.delete(runId);
  revokeOverdueStarts(context, state);
}

/**
 * A worker has reported that these attempts ended, so their slots are freed early. The attempts still count against
 * limits, quotas and shards until their results are stored. If the report is lost, storing the results frees the slots.
 */
export function workEnded(context: DispatcherContext, state: LeaderState, message: WorkEnded): void {
  const { reservations } = state.leadership;
  const { worker = nodeOf(context.sender) } = message;
  for (const { executionId, token } of message.attempts) {
    reservations.ended.set(workPrefix(worker) + executionId, {
      worker,
      revision: revisionOfToken(token, state.revisionBase),
    });
  }
  noteReturned(reservations, message.attempts, message.workMs, context.nowMs());
}

/**
 * Call when the watch cache of assigned runs changes, after `countShown`. Returns the limits that now have capacity.
 */
export function workChanged(state: LeaderState, changes: readonly Change[], atMs: number): readonly string[] {
  const { slots, freed } = state.leadership.reservations;
  for (const { key } of changes) slots.delete(lastPartOf(key));
  const count = changes.filter(({ after }) => after === undefined).length;
  while (freed[0] !== undefined && freed[0].atMs < atMs - SLOT_WAIT_MS) freed.shift();
  if (count > 0) freed.push({ atMs, count });
  return forgetShownStarts(state, changes);
}

/** Whether a slot is likely to be free soon: at the recent rate, all due runs will start before the request expires. */
function isSlotNear(context: DispatcherContext, state: LeaderState): boolean {
  const { reservations, assignments, queues } = state.leadership;
  const sinceMs = context.nowMs() - SLOT_WAIT_MS;
  const isAnyExpected = (reservations.freed.at(-1)?.atMs ?? -Infinity) >= sinceMs;
  if (!isAnyExpected || !assignments.isBehind) return isAnyExpected;
  const expected = reservations.freed.reduce((sum, { atMs, count }) => (atMs < sinceMs ? sum : sum + count), 0);
  const tooMany = Math.min(WAITS_BEHIND * expected, Math.floor(state.options.dueInMemory / 2));
  const timeMs = clusterMs(context, state);
  return countDue(state, timeMs, tooMany) + countDueInQueues(queues, timeMs, tooMany) < tooMany;
}

/** Whether an urgent slot request would wait behind less urgent runs. Queuing its runs in the store is then faster. */
function isPassedOver(context: DispatcherContext, state: LeaderState, priority: number): boolean {
  if (priority <= DEFAULT_PRIORITY || !state.leadership.assignments.isBehind) return false;
  const timeMs = clusterMs(context, state);
  for (let lower = 1; lower < priority; lower++) {
    if ((firstQueue(state.leadership.queues, lower)?.dueMs ?? Infinity) <= timeMs) return true;
  }
  return countDue(state, timeMs, 1) > 0;
}

/** Counts the due runs that have no priority, limit or route, up to `most`. */
function countDue({ store }: LeaderState, timeMs: number, most: number): number {
  return firstEntries(store, MIRRORS.due, most).findLastIndex(({ key }) => dueMsOf(key) <= timeMs) + 1;
}
