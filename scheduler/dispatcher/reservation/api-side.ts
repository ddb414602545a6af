import type { Compare } from '../../../protocols/coordinator/index.js';
import { markedIfDurable } from '../../model/durable/durable-run.js';
import type { Settled, StoreClient, Transaction } from '../../../protocols/recipes/client/client.js';
import type { Question } from '../../../runtime/actor/actor.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { assert } from '../../../runtime/assert.js';
import { hasRoom } from '../../capacity/gate.js';
import { clusterMs, type KnowsTime } from '../../clock/cluster-time-user.js';
import type { RunRecord } from '../../model/run/records.js';
import { DEFAULT_PRIORITY } from '../../model/fields.js';
import { workTypeOf } from '../../model/routing/offer.js';
import { isRouted } from '../../model/routing/route-class.js';
import type { TaskDefinition } from '../../model/task.js';
import { observe } from '../../observations.js';
import type { SchedulerOptions } from '../../options.js';
import { type IdKeys } from '../../store/keys.js';
import { isNotPaused } from '../../store/paused-tasks.js';
import { claimOf, isBaseCurrent, placeClaimed, positionOf, POSITIONS, type Assigns } from '../../store/places.js';
import {
  ASK_AGAIN,
  dispatcherNode,
  dispatcherOf,
  reservableLimit,
  SLOT_WAIT_MS,
  type SlotAnswer,
  type SlotRequest,
  type Slots,
} from './protocol.js';

/*
 * The API actor's side of slot reservation; see `protocol.ts`. Submissions wait for worker slots in in-memory queues
 * (`SlotLine`). Each priority above the default has its own queue, so urgent submissions never wait behind others.
 * The conductor uses this module for steps.
 */

/** If the dispatcher's response is this much overdue, the dispatcher is considered down or overloaded. */
const RESPONSE_TIMEOUT_MS = 100;
/** After a timeout, wait this long before asking the dispatcher again. */
const BACKOFF_MS = 1_000;
/**
 * How long a submission may wait in memory for a worker slot while slots keep being freed. A shorter time would reduce
 * throughput, because a run that is queued in the store needs three transactions instead of two.
 */
const IN_LINE_MS = 500;
/**
 * A high-priority slot request is sent again after this long. Each request covers a fixed set of submissions. Without
 * frequent requests, newer submissions could lose slots to lower priorities.
 */
const URGENT_WAIT_MS = 10;
/** The maximum number of slots per request. */
const REQUEST_SIZE_MAX = 256;
/** While slots are scarce, each request asks for twice the size of the last grant. This is the minimum. */
const REQUEST_SIZE_MIN = 16;

/** The submissions of one priority that wait for slots. Times are monotonic. */
export interface SlotLine<S extends Submission = Submission> {
  /** Submissions below the default priority wait together with those at the default priority. */
  readonly priority: number;
  /** The waiting submissions, in arrival order. */
  readonly wanted: { readonly continuation: S; readonly untilMs: number }[];
  /** The destination of the slot request in flight, or null. Each priority has at most one request in flight. */
  askedNode: NodeId | null;
  /** The maximum number of slots in the next request. */
  askedMax: number;
  /** No slots are requested before this time. */
  noneUntilMs: number;
  /** From the dispatcher's last refusal. */
  setAsideTypes: readonly string[];
}

type Submission = { readonly execution: RunRecord };
type ApiContext = Pick<
  Context<{ readonly type: 'ask-for-slots' }>,
  'node' | 'incarnation' | 'nowMs' | 'wallMs' | 'send' | 'ask' | 'answerTag' | 'setTimer' | 'cancelTimer' | 'observe'
>;

/** The fields of the API actor's state that this module uses. */
interface ApiState<S extends Submission = Submission> extends KnowsTime, Assigns {
  readonly options: SchedulerOptions;
  readonly store: StoreClient;
  readonly slotLines: Map<number, SlotLine<S>>;
  readonly given: { count: number; token: number };
}

/** A reserved slot. `node` is the node of the dispatcher that granted it. */
export type Slot = { readonly slots: Slots; readonly node: NodeId; readonly limitGuard: Compare | undefined };

/** Creates a submission's run. With a reserved slot, the run goes straight to a worker. Otherwise it is queued. */
export type Create<S> = (submission: S, slot?: Slot) => void;

/** Buffers a submission until the dispatcher responds. Returns false if the run must be queued in the store instead. */
export function awaitSlot<S extends Submission>(context: ApiContext, state: ApiState<S>, continuation: S): boolean {
  const { task } = continuation.execution;
  const line = mayAskFor(state, task) && mayBypassGate(state) ? lineOf(state, task) : undefined;
  if (line === undefined || context.nowMs() < line.noneUntilMs) return false;
  const count = line.wanted.push({ continuation, untilMs: context.nowMs() + IN_LINE_MS });
  if (count === 1) context.setTimer('slots', 0, { type: 'ask-for-slots' });
  return true;
}

/**
 * Whether the dispatcher would move this run to a separate queue. Creating it there saves writing it twice. Runs with
 * a limit or an order key are excluded, because a later run in a second queue could overtake an earlier one.
 */
export function wouldBeSetAside(state: ApiState, task: TaskDefinition): boolean {
  if ((task.limit ?? task.orderKey) !== undefined || !mayAskFor(state, task)) return false;
  return lineOf(state, task).setAsideTypes.includes(workTypeOf(task.executor));
}

/**
 * The dispatcher applies the capacity gate only to runs that it takes from the store. Slots that it has already granted
 * are still used, so the runs that bypass a closed gate are limited by the free slots.
 */
function mayBypassGate({ store }: ApiState): boolean {
  return hasRoom(store, 'start');
}

function mayAskFor({ options }: ApiState, task: TaskDefinition): boolean {
  const { executor, rollout, limit } = task;
  // A workflow needs no worker; only its steps do. Routes and rollout versions are resolved by the dispatcher.
  if (!options.assigns || executor.kind === 'workflow' || rollout !== undefined || isRouted(task)) return false;
  return limit === undefined || (task.outerLimit === undefined && reservableLimit(limit) !== null);
}

function lineOf<S extends Submission>({ slotLines }: ApiState<S>, task: TaskDefinition): SlotLine<S> {
  const priority = Math.max(task.priority ?? DEFAULT_PRIORITY, DEFAULT_PRIORITY);
  const line = slotLines.get(priority) ?? {
    priority,
    wanted: [],
    askedNode: null,
    askedMax: REQUEST_SIZE_MAX,
    noneUntilMs: 0,
    setAsideTypes: [],
  };
  slotLines.set(priority, line);
  return line;
}

/** Requests slots for each priority that has waiting submissions and no request in flight, highest priority first. */
export function askForSlots(context: ApiContext, state: ApiState): void {
  context.cancelTimer('slots');
  const lines = [...state.slotLines.values()].sort((left, right) => right.priority - left.priority);
  for (const line of lines) askInLine(context, state, line);
}

function askInLine(context: ApiContext, { store }: ApiState, line: SlotLine): void {
  const { priority, wanted } = line;
  if (wanted[0] === undefined || line.askedNode !== null) return;
  const runs = wanted.slice(0, line.askedMax).map(({ continuation }) => continuation.execution);
  const leftMs = wanted[0].untilMs - context.nowMs();
  const waitMs = Math.max(0, Math.min(SLOT_WAIT_MS, leftMs));
  const types = [...new Set(runs.map(({ task }) => workTypeOf(task.executor)))];
  const isLimited = runs.some(({ task }) => task.limit !== undefined);
  const request: SlotRequest = {
    type: 'reserve-slots',
    executionIds: runs.map(({ executionId }) => executionId),
    waitMs: priority > DEFAULT_PRIORITY ? Math.min(waitMs, URGENT_WAIT_MS) : waitMs,
    waitedMs: Math.max(0, Math.round(IN_LINE_MS - leftMs)),
    types,
    ...(priority > DEFAULT_PRIORITY && { priority }),
    ...(isLimited && { limits: runs.map(({ task }) => reservableLimit(task.limit)) }),
  };
  line.askedNode = dispatcherNode(store) ?? context.node;
  context.ask(dispatcherOf(line.askedNode), request, { timeoutMs: waitMs + RESPONSE_TIMEOUT_MS, tag: priority });
}

/**
 * Handles the dispatcher's response. If slots were granted or are expected, requests more for the remaining
 * submissions. Otherwise queues their runs in the store.
 */
export function slotsAnswered<S extends Submission>(
  context: ApiContext,
  state: ApiState<S>,
  { reserved, pauseMs, heldBack = [], limitGuard, setAsideTypes = [] }: SlotAnswer,
  create: Create<S>,
): void {
  const line = typeof context.answerTag === 'number' ? state.slotLines.get(context.answerTag) : undefined;
  if (line === undefined || line.askedNode === null) return;
  const { wanted, askedNode: node } = line;
  if (reserved.length === 0) line.setAsideTypes = setAsideTypes;
  if (reserved.length === 0 && pauseMs !== ASK_AGAIN) return queueAll(line, context.nowMs() + pauseMs, create);
  const places = new Set(heldBack);
  const answered = wanted.splice(0, places.size + reserved.reduce((sum, { count }) => sum + count, 0));
  const given = answered.filter((_, place) => !places.has(place));
  for (const slots of reserved) {
    for (const { continuation } of given.splice(0, slots.count)) create(continuation, { slots, node, limitGuard });
  }
  for (const place of places) create(answered[place]!.continuation);
  line.askedNode = null;
  // Above the default priority, always request the maximum, because any slots left over would go to less urgent runs.
  const mayAskLess = wanted.length > 0 && line.priority === DEFAULT_PRIORITY;
  line.askedMax = mayAskLess
    ? Math.min(REQUEST_SIZE_MAX, Math.max(REQUEST_SIZE_MIN, 2 * answered.length))
    : REQUEST_SIZE_MAX;
  const isOverdue = wanted[0] !== undefined && wanted[0].untilMs <= context.nowMs();
  if (isOverdue || !mayBypassGate(state)) queueAll(line, context.nowMs(), create);
  else askInLine(context, state, line);
}

/** Handles the timeout of a slot request. Withdraws the request, because the slots may have been granted anyway. */
export function slotsTimedOut<S extends Submission>(
  context: ApiContext,
  state: ApiState<S>,
  { tag, questionId }: Question,
  create: Create<S>,
): void {
  const line = typeof tag === 'number' ? state.slotLines.get(tag) : undefined;
  if (line === undefined || line.askedNode === null) return;
  const { priority, wanted, askedNode } = line;
  context.send(dispatcherOf(askedNode), {
    type: 'slots-unwanted',
    incarnation: context.incarnation,
    questionId,
    executionIds: wanted.slice(0, REQUEST_SIZE_MAX).map(({ continuation }) => continuation.execution.executionId),
    ...(priority > DEFAULT_PRIORITY && { priority }),
  });
  queueAll(line, context.nowMs() + BACKOFF_MS, create);
}

/** Requests no slots for a while. */
export function backOff(context: ApiContext, { slotLines }: ApiState): void {
  for (const line of slotLines.values()) line.noneUntilMs = context.nowMs() + BACKOFF_MS;
}

function queueAll<S extends Submission>(line: SlotLine<S>, untilMs: number, create: Create<S>): void {
  line.askedNode = null;
  line.askedMax = REQUEST_SIZE_MAX;
  line.noneUntilMs = untilMs;
  for (const { continuation } of line.wanted.splice(0)) create(continuation);
}

/** Builds the transaction that creates a run and assigns it to the reserved slot's worker. */
export function claimSlot(
  context: ApiContext,
  state: ApiState,
  run: RunRecord,
  { slots, limitGuard }: Slot,
  keys: IdKeys,
): Pick<Transaction, 'compare' | 'then'> {
  const { limit } = run.task;
  const guards = [...slots.guards, ...isNotPaused(run.task), ...isBaseCurrent(state)];
  if (limit !== undefined) {
    assert(limitGuard !== undefined, 'a slot reserved under a limit must have a limit guard');
    guards.push(limitGuard);
  }
  // Runs in one batch share a revision, so consecutive positions keep their fencing tokens distinct.
  state.position = (state.position + 1) % POSITIONS;
  const marked = markedIfDurable(run, slots.durableTypes);
  const { compare, then } = placeClaimed(marked, claimOf(slots, clusterMs(context, state)), positionOf(state), keys);
  return { compare: [...compare, ...guards], then };
}

/**
 * Call with each submission's result. Reports the number of assigned runs per batch, and releases unused slots. A slot
 * stays unused after a duplicate submission or a failed transaction condition. It also stays unused if the task's
 * schedule had to be removed first.
 */
export function countGiven(
  context: ApiContext,
  state: ApiState,
  { execution, slotFrom }: Submission & { readonly slotFrom: { readonly node: NodeId; readonly token: number } | null },
  settled: Settled,
): void {
  const { given } = state;
  if (slotFrom !== null && settled.kind === 'done') {
    given.count++;
    // All slots in one transaction come from the same dispatcher, because the transaction checked its leadership.
    given.token = slotFrom.token;
  } else if (slotFrom !== null) {
    context.send(dispatcherOf(slotFrom.node), { type: 'slot-unused', executionId: execution.executionId });
  }
  if (settled.left > 0 || given.count === 0) return;
  const { token, count } = given;
  if (settled.kind !== 'failed')
    observe(context, { type: 'executions-assigned', token, revision: settled.revision, count });
  given.count = 0;
}
