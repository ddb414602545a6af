import type { Change } from '../../../protocols/recipes/client/mirror.js';
import type { RunRecord } from '../../model/run/records.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import { ownLimitsOf, type StartLimit } from '../../model/start-limit.js';
import type { TaskDefinition } from '../../model/task.js';
import { isOrderQueue, isQueueOfClass, isQueueOfRetries, pausedTaskKey, retriesOfLimit } from '../../store/keys.js';
import { functionNamesOf, knownPausesOf } from '../../store/paused-tasks.js';
import { budgetWaitMs } from '../breakers/budgets.js';
import { findShardGate } from '../limits/counts.js';
import { breakerWaitMs, limitWaitMs } from '../limits/limits.js';
import { findOrderGate } from '../limits/order-keys.js';
import { knowsQuotas, quotaAsLimit, QUOTAS_UNREAD } from '../limits/quotas.js';
import type { DispatcherContext } from '../messages.js';
import { releaseQueues, type Queues } from '../queues/heads.js';
import { firstRun } from '../queues/queues.js';
import type { LeaderState } from '../state.js';
import { awaitWorkers, candidatesFor, matches, noteMissingHandler, type FreeWorker } from '../workers/roster.js';
import { hasSlot } from '../workers/slots.js';
import { findRoomGate } from '../room/reserve.js';

/**
 * Checks whether a queue's first run may start. If not, returns a string that names the obstacle (a "gate", see
 * `queues/heads.ts`).
 */
export function findGate(
  context: DispatcherContext,
  state: LeaderState,
  prefix: string,
  workers: readonly FreeWorker[],
): string | undefined {
  const run = firstRun(state.leadership.queues, prefix);
  if (run === undefined) return undefined;
  const { task } = run;
  const orderGate = findOrderGate(context, state, prefix);
  if (orderGate !== undefined || task.executor.kind === 'workflow') return orderGate;
  const pauses = knownPausesOf(state.store, task);
  // A paused run must leave a shared queue promptly, so do not make it wait for its limits first.
  if (pauses.length > 0) return findPauseGate(pauses, run, prefix);
  for (const limit of ownLimitsOf(task)) {
    const limitGate = findBudgetGate(context, state, prefix, limit) ?? findLimitGate(context, state, limit);
    if (limitGate !== undefined) return limitGate;
  }
  if (!isQueueOfClass(prefix)) return undefined;
  const gate =
    findQuotaGate(context, state, namespaceOf(task.id)) ?? findWorkerGate(state, task, workers, context.nowMs());
  // In any other queue, a run without room would block runs of other kinds. It is moved when it is taken.
  const waitsHere = run.room?.awaits !== undefined || isOrderQueue(prefix);
  return gate ?? (waitsHere ? findRoomGate(state, prefix, run) : undefined);
}

/** Returns `gate` and sets a timer to unblock its queues after `waitMs`. Returns undefined if `waitMs` is 0. */
function closedFor(context: DispatcherContext, gate: string, waitMs: number): string | undefined {
  if (waitMs === 0) return undefined;
  if (waitMs < Infinity)
    context.setTimer(`limit/${gate}`, Math.ceil(waitMs), { type: 'release-limit', limitKey: gate });
  return gate;
}

/**
 * Checks the retry budget. First attempts refill the budget, so retries wait in separate queues and never block them.
 */
function findBudgetGate(
  context: DispatcherContext,
  state: LeaderState,
  queue: string,
  { key, retryBudget }: StartLimit,
): string | undefined {
  if (retryBudget === undefined || !isQueueOfRetries(queue)) return undefined;
  const waitMs = budgetWaitMs(state.leadership.budgets, key, retryBudget, context.nowMs());
  return closedFor(context, retriesOfLimit(key), waitMs);
}

function findLimitGate(context: DispatcherContext, state: LeaderState, limit: StartLimit): string | undefined {
  const waitMs = Math.max(limitWaitMs(state, limit, context.nowMs()), breakerWaitMs(context, state, limit));
  return closedFor(context, limit.key, waitMs);
}

function findQuotaGate(context: DispatcherContext, state: LeaderState, namespace: string): string | undefined {
  if (namespace === '') return undefined;
  if (!knowsQuotas(context, state.store)) return QUOTAS_UNREAD;
  return findLimitGate(context, state, quotaAsLimit(state.store, namespace));
}

function findWorkerGate(
  { leadership: { roster, counts } }: LeaderState,
  task: TaskDefinition,
  workers: readonly FreeWorker[],
  nowMs: number,
): string | undefined {
  if (task.route?.shard === undefined && workers.some((worker) => hasSlot(worker) && matches(worker, task)))
    return undefined;
  const candidates = candidatesFor(roster, task);
  const [first] = candidates;
  if (first === undefined) noteMissingHandler(roster, task, nowMs);
  const free = workers.filter(hasSlot);
  // Mark the queue as blocked only if some worker is free but none of the free workers can take this task.
  const blocksOthers = free.length > 0 && !free.some(({ name }) => candidates.includes(name));
  if (first === undefined || blocksOthers) return awaitWorkers(roster, candidates);
  const shardGate = findShardGate(counts, task, first);
  // The shard's previous owner may still be running attempts. It can become the owner again, so recheck when workers
  // join or leave.
  return shardGate === undefined ? undefined : awaitWorkers(roster, [], shardGate);
}

/*
 * Pausing a task does not rewrite its waiting runs. A queue that holds only paused runs is simply blocked. In a queue
 * shared with other tasks, each paused run is moved to a separate queue for its task when it reaches the front.
 */

/**
 * Call when a queue's first run is paused. Returns a gate (blocking condition) if the whole queue is paused. Otherwise
 * returns undefined. All runs in a routed queue have the same namespace and handler function.
 */
function findPauseGate(pauses: readonly string[], run: RunRecord, queue: string): string | undefined {
  if (!isQueueOfClass(queue)) return undefined;
  const shared = run.hasOwnQueue === true || isOrderQueue(queue) ? pauses : functionNamesOf(run.task);
  const name = pauses.find((paused) => shared.includes(paused));
  return name === undefined ? undefined : pausedTaskKey(name);
}

export function pausesChanged(queues: Queues, changes: readonly Change[]): void {
  for (const { key } of changes) releaseQueues(queues, [key]);
}
