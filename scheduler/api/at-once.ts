import { PACKING_VERSION } from '../../protocols/coordinator/index.js';
import type { Question } from '../../runtime/actor.js';
import { addressOf, type Address, type NodeId } from '../../runtime/address.js';
import type { Settled } from '../../protocols/recipes/client/client.js';
import { transactTogether } from '../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { DEFAULT_PRIORITY } from '../definitions/task.js';
import {
  ASK_AGAIN,
  DISPATCHER_ACTOR,
  SLOT_WAIT_MS,
  type SlotRequest,
  type Slots,
} from '../dispatcher/slot-messages.js';
import { dispatcherNode } from '../dispatcher/whereabouts.js';
import { observed } from '../observations.js';
import { workTypeOf } from '../routing/offer.js';
import { isRouted } from '../routing/route-class.js';
import { scheduleKey } from '../store/keys.js';
import { isAbsent } from '../store/operations.js';
import { claimOf, placeClaimed, POSITIONS } from '../store/places.js';
import { hasReached } from '../upgrade/cluster-version.js';
import { ROUTING_VERSION } from '../upgrade/versions.js';
import type { ApiContext, ApiState, SubmissionPurpose } from './messages.js';
import { create, readingsFor } from './creating.js';

/*
 * What is to run now is made where a worker finds it, if the dispatcher has a slot free: it reaches the disk once before
 * it begins, not twice.
 */

/** A dispatcher that answers so much too late is not there, or has too much to do. */
const ANSWER_MS = 100;
/** So long it is not asked again then. */
const SILENCE_MS = 1_000;
/**
 * So long a submission waits in line while slots keep coming. To give up makes the line slower: each task that waits
 * in the store costs a third transaction.
 */
const IN_LINE_MS = 300;
/** Slots that one question asks for. */
const ASKED_MAX = 256;
const SLOTS_TAG = 'slots';

/** Creates an execution, with a worker if there is one for it. */
export function createNow(context: ApiContext, state: ApiState, purpose: SubmissionPurpose): void {
  const { execution } = purpose;
  // A workflow needs no worker: its steps do.
  const needsWorker = execution.task.executor.kind !== 'workflow';
  // How many run under a limit, and where a route leads, only the dispatcher can say, who gives out what waits.
  // It also gives each attempt its version.
  const isFree = (execution.task.limit ?? execution.task.rollout) === undefined && !isRouted(execution.task);
  const mayAsk = needsWorker && isFree && state.options.assigns && hasReached(state.store, PACKING_VERSION);
  if (!mayAsk || context.nowMs() < state.slots.noneUntilMs) return create(context, state, purpose);
  const { slots } = state;
  // The question under way may wait, and what is urgent does not queue behind it.
  if (slots.askedNode !== null && isUrgent(purpose)) return create(context, state, purpose);
  const count = slots.wanted.push({ purpose, untilMs: context.nowMs() + (isUrgent(purpose) ? 0 : IN_LINE_MS) });
  if (count === 1) context.setTimer('slots', 0, { type: 'ask-for-slots' });
}

function isUrgent({ execution }: SubmissionPurpose): boolean {
  return (execution.task.priority ?? DEFAULT_PRIORITY) > DEFAULT_PRIORITY;
}

/** Asks once for all that has come since the last question. */
export function askForSlots(context: ApiContext, { slots, store }: ApiState): void {
  if (slots.wanted.length === 0 || slots.askedNode !== null) return;
  const first = slots.wanted.slice(0, ASKED_MAX);
  const executionIds = first.map(({ purpose }) => purpose.execution.executionId);
  const nowMs = context.nowMs();
  const waitMs = Math.max(0, Math.min(SLOT_WAIT_MS, ...first.map(({ untilMs }) => untilMs - nowMs)));
  slots.askedNode = dispatcherNode(store) ?? context.node;
  const options = { timeoutMs: waitMs + ANSWER_MS, tag: SLOTS_TAG };
  const request = { type: 'reserve-slots', executionIds, waitMs } as const;
  const types = [...new Set(first.map(({ purpose }) => workTypeOf(purpose.execution.task.executor)))];
  context.ask(
    dispatcherOf(slots.askedNode),
    hasReached(store, ROUTING_VERSION) ? { ...request, types } : request,
    options,
  );
}

function dispatcherOf(node: NodeId): Address<SlotRequest> {
  return addressOf<SlotRequest>(node, DISPATCHER_ACTOR);
}

/** The dispatcher has answered. Where it had some slots or expects some, it is asked for more; else all wait in the store. */
export function slotsAnswered(
  context: ApiContext,
  state: ApiState,
  { reserved, pauseMs }: { readonly reserved: readonly Slots[]; readonly pauseMs: number },
): void {
  const { wanted, askedNode } = state.slots;
  if (context.answerTag !== SLOTS_TAG || askedNode === null) return;
  if (reserved.length === 0 && pauseMs !== ASK_AGAIN) return doWithoutSlots(context, state, pauseMs);
  for (const slots of reserved) {
    for (const { purpose } of wanted.splice(0, slots.count)) createWith(context, state, purpose, slots, askedNode);
  }
  state.slots.askedNode = null;
  const isOverdue = wanted[0] !== undefined && wanted[0].untilMs <= context.nowMs();
  if (isOverdue) doWithoutSlots(context, state, 0);
  else askForSlots(context, state);
}

/** Goes on without an answer, where the question was one for slots. They may have been given all the same. */
export function slotsTimedOut(context: ApiContext, state: ApiState, { tag, questionId }: Question): void {
  const { wanted, askedNode } = state.slots;
  if (tag !== SLOTS_TAG || askedNode === null) return;
  const executionIds = wanted.slice(0, ASKED_MAX).map(({ purpose }) => purpose.execution.executionId);
  const { incarnation } = context;
  context.send(dispatcherOf(askedNode), { type: 'slots-unwanted', incarnation, questionId, executionIds });
  doWithoutSlots(context, state, SILENCE_MS);
}

function doWithoutSlots(context: ApiContext, state: ApiState, pauseMs: number): void {
  const { slots } = state;
  slots.askedNode = null;
  slots.noneUntilMs = context.nowMs() + pauseMs;
  for (const { purpose } of slots.wanted.splice(0)) create(context, state, purpose);
}

function createWith(
  context: ApiContext,
  state: ApiState,
  purpose: SubmissionPurpose,
  slots: Slots,
  node: NodeId,
): void {
  const { token, guards } = slots;
  const claim = claimOf(slots, clusterMs(context, state));
  // Those that travel together are neighbours, so their positions differ.
  state.position = (state.position + 1) % POSITIONS;
  const { compare, then } = placeClaimed(purpose.execution, claim, state.position, guards);
  const key = scheduleKey(purpose.execution.task.id);
  const transaction = { compare: [...compare, isAbsent(key)], then, else: readingsFor(purpose.execution) };
  transactTogether(context, state.store, 'submissions', transaction, { ...purpose, slotFrom: { node, token } });
}

/**
 * Tells how many executions a batch has given to workers, and the dispatcher of a slot that was not used: there was a
 * repetition, or a schedule to end, or the slot was no longer to be had.
 */
export function countGiven(
  context: ApiContext,
  state: ApiState,
  { execution, slotFrom }: SubmissionPurpose,
  settled: Settled,
): void {
  const { given } = state;
  if (slotFrom !== null && settled.kind === 'done') {
    given.count++;
    // All that one transaction gives is given by one dispatcher: his guard held.
    given.token = slotFrom.token;
  } else if (slotFrom !== null) {
    context.send(dispatcherOf(slotFrom.node), { type: 'slot-unused', executionId: execution.executionId });
  }
  if (settled.left > 0 || given.count === 0) return;
  if (settled.kind !== 'failed') {
    context.observe(observed.executionsAssigned(given.token, settled.revision, given.count));
  }
  given.count = 0;
}
