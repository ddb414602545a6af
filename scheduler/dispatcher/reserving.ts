import { firstEntries } from '../../protocols/recipes/client/first-keys.js';
import type { Change } from '../../protocols/recipes/client/mirror.js';
import { nodeOf } from '../../runtime/address.js';
import type { ReplyTo } from '../../runtime/context.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { dueMsOf } from '../store/keys.js';
import { isUnchanged } from '../store/operations.js';
import { findFreeWorkers, takeSlot } from './assigning.js';
import { takesPlain } from './roster.js';
import { ASK_AGAIN, SLOT_WAIT_MS, type SlotRequest, type Slots } from './slot-messages.js';
import {
  isReady,
  MIRRORS,
  type DispatcherContext,
  type DispatcherState,
  type FreeWorker,
  type KnownWorker,
  type SlotQuestion,
} from './state.js';

/*
 * An execution that may run at once needs no place among those that wait. Where nobody waits before it, and a worker
 * has a slot free, the door makes it in the place where that worker finds it: one transaction in place of two.
 * Where tasks are so short that a slot will be free in a moment, the door's question waits for it.
 */

/** Pause for a door whose dispatcher is not in office, has no slot free, or has let it wait in vain. */
const ELSEWHERE_MS = 1_000;
const BUSY_MS = 20;
const IN_VAIN_MS = 500;
/**
 * A door waits behind what is due where that takes no more than so many of its waits. Meanwhile nothing is added to it, so
 * it drains; otherwise one stall would leave a busy cluster with three transactions a task for good.
 */
const WAITS_BEHIND = 2;

export function askedForSlots(
  context: DispatcherContext,
  state: DispatcherState,
  { executionIds, waitMs, types }: Extract<SlotRequest, { type: 'reserve-slots' }>,
): void {
  const question = {
    replyTo: context.replyTo(),
    executionIds,
    types: types ?? null,
    untilMs: context.nowMs() + waitMs,
  };
  if (!noteQuestion(state, question.replyTo)) return;
  if (!isReady(state)) return refuse(context, question, ELSEWHERE_MS);
  if (state.slotQuestions.length === 0 && reserve(context, state, question)) return;
  // A question that only some workers fit would keep those behind it from the slots of the others.
  const mayWait = waitMs > 0 && state.roster.workers.every((worker) => takesAll(worker, question));
  if (!mayWait || !isSlotNear(context, state)) return refuse(context, question, BUSY_MS);
  state.slotQuestions.push(question);
  answerSlotQuestions(context, state);
}

function takesAll(worker: KnownWorker, { types }: SlotQuestion): boolean {
  return types === null ? worker.plainTypes === null : types.every((type) => takesPlain(worker, type));
}

/** False for a question that comes twice, or late: nobody would hear the answer, and its slots would lie idle. */
function noteQuestion({ lastQuestions }: DispatcherState, replyTo: ReplyTo): boolean {
  const last = lastQuestions.get(replyTo.to);
  if (last?.toIncarnation === replyTo.toIncarnation && last.questionId >= replyTo.questionId) return false;
  lastQuestions.set(replyTo.to, replyTo);
  return true;
}

/** Gives free slots to the doors that wait, in their order, and lets go of those whose time is over. */
export function answerSlotQuestions(context: DispatcherContext, state: DispatcherState): void {
  const { slotQuestions } = state;
  if (slotQuestions.length === 0) return;
  const nowMs = context.nowMs();
  for (const question of slotQuestions.splice(0)) {
    if (slotQuestions.length === 0 && reserve(context, state, question)) continue;
    if (question.untilMs > nowMs && isReady(state)) slotQuestions.push(question);
    else refuse(context, question, isReady(state) && isSlotNear(context, state) ? ASK_AGAIN : IN_VAIN_MS);
  }
  if (slotQuestions.length === 0) return context.cancelTimer('slot-questions');
  const untilMs = Math.min(...slotQuestions.map((question) => question.untilMs));
  context.setTimer('slot-questions', Math.ceil(untilMs - nowMs), { type: 'answer-slot-questions' });
}

function refuse(context: DispatcherContext, { replyTo }: SlotQuestion, pauseMs: number): void {
  context.answer(replyTo, { type: 'slots-reserved', reserved: [], pauseMs });
}

/** Answers with the slots that are free; false, and no answer, where there is none. */
function reserve(context: DispatcherContext, state: DispatcherState, question: SlotQuestion): boolean {
  const { replyTo, executionIds } = question;
  const { office, options } = state;
  if (office === null) return false;
  // The door has given up by then.
  const untilMs = context.nowMs() + options.store.giveUpMs;
  const left = [...executionIds];
  const reserved: Slots[] = [];
  for (const [{ name, entry, announcement }, count] of takeSlots(state, question)) {
    for (const executionId of left.splice(0, count)) state.reserved.set(executionId, { worker: name, untilMs });
    const guards = [office.guard, isUnchanged(entry.key, entry.modRevision)];
    reserved.push({ count, worker: name, session: announcement.session, token: office.token, guards });
  }
  if (reserved.length === 0) return false;
  context.answer(replyTo, { type: 'slots-reserved', reserved, pauseMs: 0 });
  // While the executions are being made.
  if (context.faultPoint('dispatcher.resign-early')) context.setTimer('resign', 1, { type: 'resign-now' });
  return true;
}

/** Keeps count of the slots that have become free of late. */
export function countFreed(context: DispatcherContext, { freed }: DispatcherState, changes: readonly Change[]): void {
  const count = changes.filter(({ after }) => after === undefined).length;
  const atMs = context.nowMs();
  while (freed[0] !== undefined && freed[0].atMs < atMs - SLOT_WAIT_MS) freed.shift();
  if (count > 0) freed.push({ atMs, count });
}

/** Whether, at the pace of the last moment, all that is due has begun before a door has to stop waiting. */
function isSlotNear(context: DispatcherContext, state: DispatcherState): boolean {
  const sinceMs = context.nowMs() - SLOT_WAIT_MS;
  const expected = state.freed.reduce((sum, { atMs, count }) => (atMs < sinceMs ? sum : sum + count), 0);
  if (expected === 0 || !state.isBehind) return expected > 0;
  const looked = Math.min(WAITS_BEHIND * expected, Math.floor(state.options.dueInMemory / 2));
  const beyond = firstEntries(state.store, MIRRORS.due, looked)[looked - 1];
  const timeMs = clusterMs(context, state);
  return state.queues.heads.blocks.length === 0 && (beyond === undefined || dueMsOf(beyond.key) > timeMs);
}

/** How many slots each worker gives, up to as many as are asked for. What is due already comes first. */
function takeSlots(state: DispatcherState, question: SlotQuestion): ReadonlyMap<FreeWorker, number> {
  const workers = state.isBehind ? [] : findFreeWorkers(state).filter((worker) => takesAll(worker, question));
  const asker = nodeOf(question.replyTo.to);
  // Of workers that are equally free, the one beside the door is known to live, and nearest to who waits for a result.
  workers.sort((left, right) => Number(right.name === asker) - Number(left.name === asker));
  const counts = new Map<FreeWorker, number>();
  for (let taken = 0; taken < question.executionIds.length; taken++) {
    const worker = takeSlot(workers);
    if (worker === undefined) break;
    counts.set(worker, (counts.get(worker) ?? 0) + 1);
  }
  return counts;
}

/** A door has no use for a slot. Once all of its batch are back, they go to whoever waits. */
export function giveBackSlot(context: DispatcherContext, { reserved }: DispatcherState, executionId: string): void {
  if (reserved.delete(executionId)) context.setTimer('slots-back', 0, { type: 'dispatch-now' });
}

export function withdrawQuestion(
  context: DispatcherContext,
  state: DispatcherState,
  { incarnation, questionId, executionIds }: Extract<SlotRequest, { type: 'slots-unwanted' }>,
): void {
  const door = context.sender;
  noteQuestion(state, { to: door, toIncarnation: incarnation, questionId });
  const at = state.slotQuestions.findIndex(({ replyTo }) => replyTo.to === door && replyTo.questionId === questionId);
  if (at >= 0) state.slotQuestions.splice(at, 1);
  for (const executionId of executionIds) giveBackSlot(context, state, executionId);
}

/** Forgets slots that were not used in time. */
export function forgetReserved(context: DispatcherContext, { reserved }: DispatcherState): void {
  const nowMs = context.nowMs();
  for (const [executionId, { untilMs }] of reserved) if (untilMs <= nowMs) reserved.delete(executionId);
}
