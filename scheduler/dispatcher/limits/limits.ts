import type { KeyValue } from '../../../protocols/coordinator/index.js';
import type { Outcome, Part, Settled } from '../../../protocols/recipes/client/client.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { awaitsRetry } from '../../model/run/hand-over.js';
import type { RunRecord } from '../../model/run/records.js';
import { namespaceOf } from '../../model/namespaces/names.js';
import { isRouted } from '../../model/routing/route-class.js';
import { ownLimitsOf, type StartLimit } from '../../model/start-limit.js';
import type { TaskDefinition } from '../../model/task.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { headOf, mayHaveLimit, namesOnlyLimit } from '../../store/packed-run.js';
import { decodePlaced, placeIn, type Placed } from '../../store/places.js';
import { assignmentOf, isOutdated } from '../assign/assignments.js';
import { mirrorRevision, MIRRORS } from '../base-state.js';
import { countRetry } from '../breakers/budgets.js';
import { countProbe, untilProbeMs } from '../breakers/circuits.js';
import { knowsBreakers } from '../breakers/stored-breakers.js';
import type { Continuation, DispatcherContext } from '../messages.js';
import type { Reservations } from '../reservation/state.js';
import type { LeaderState } from '../state.js';
import { countRunning, forgetRunning, runningUnder, shardKeys, type Counts } from './counts.js';
import { notePendingStart, noteStartTime, paceOf } from './pace.js';
import { limitsOf, namespaceGate } from './quotas.js';
import { inheritedStartMs } from './stored-rates.js';

/*
 * Enforces concurrency and rate limits. A run with a limit starts only with the dispatcher's permission. The dispatcher
 * counts active runs from two sources. Its watch cache lists the runs that are stored under a worker. It adds its own
 * recent assignments, which the cache may not show yet.
 */

/** Returns the limits of a stored run. The record is decoded only if the run has a limit, which most runs do not. */
export function limitsIn(entry: KeyValue): readonly StartLimit[] {
  const { value } = entry;
  if (typeof value === 'string' && !mayHaveLimit(value)) return [];
  const placed = typeof value === 'string' ? decodePlaced(entry)?.value : (value as Partial<Placed> | null);
  return ownLimitsOf(placed?.execution?.task ?? {});
}

/** The time until another run may start. 0 means now. Infinity means that a run or an assignment must finish first. */
export function limitWaitMs(state: LeaderState, limit: StartLimit, nowMs: number): number {
  const { counts, rates } = state.leadership;
  const { key, atOnce = Infinity } = limit;
  if (runningUnder(counts, key) >= atOnce) return Infinity;
  const pace = paceOf(limit);
  if (pace === undefined) return 0;
  const lastMs = rates.recent.get(key)?.times.at(-pace.count) ?? inheritedStartMs(state, key, pace.everyMs);
  return Math.max(0, lastMs + pace.everyMs - nowMs);
}

/** Like `limitWaitMs`, for the limit's circuit breaker. */
export function breakerWaitMs(context: DispatcherContext, state: LeaderState, limit: StartLimit): number {
  const { key, breaker, atOnce = Infinity } = limit;
  if (breaker === undefined) return 0;
  const { circuits, unread } = state.leadership.breakers;
  const inFlight = runningUnder(state.leadership.counts, key) + (unread.get(key) ?? 0);
  if (!knowsBreakers(context, state, key) || inFlight >= atOnce) return Infinity;
  return untilProbeMs(circuits.get(key), breaker, inFlight, context.nowMs());
}

/** An attempt counts against its limit, its namespace and its shard. Returns the counter keys for these. */
function keysOf(task: TaskDefinition, worker: string): readonly string[] {
  const namespace = namespaceOf(task.id);
  return [
    ...ownLimitsOf(task).map(({ key }) => key),
    ...(namespace === '' ? [] : [namespaceGate(namespace)]),
    ...shardKeys(task, worker),
  ];
}

const NO_KEYS: readonly string[] = Object.freeze([]);

/**
 * Like `keysOf`, for the store entry of an assigned run. Avoids decoding the entry in the two common cases: the run has
 * no limit, or its only limit is already known from its slot reservation.
 */
function keysIn({ limited }: Reservations, runId: string, entry: KeyValue): readonly string[] {
  const { value } = entry;
  if (typeof value === 'string' && namespaceOf(runId) === '' && !headOf(value).includes('"shard":')) {
    const named = limited.get(runId)?.key;
    if (named !== undefined && namesOnlyLimit(value, named)) return [named];
    if (!mayHaveLimit(value)) return NO_KEYS;
  }
  const run = (typeof value === 'string' ? decodePlaced(entry)?.value : (value as Partial<Placed> | null))?.execution;
  return run === undefined ? NO_KEYS : keysOf(run.task, run.claim?.worker ?? '');
}

/** Call before sending an assignment. Returns whether the run is subject to a rate limit, breaker or retry budget. */
export function countStart(
  state: LeaderState,
  run: RunRecord,
  worker: string,
  part: Part<Continuation>,
  nowMs: number,
): boolean {
  const { executionId, task } = run;
  const limits = ownLimitsOf(task);
  if (limits.length === 0 && !isRouted(task)) return false;
  const { counts, rates, breakers, budgets } = state.leadership;
  const pacedKeys: string[] = [];
  for (const bound of limitsOf(state.store, task)) {
    const pace = paceOf(bound);
    if (pace === undefined) continue;
    notePendingStart(rates, bound.key, pace);
    pacedKeys.push(bound.key);
  }
  const keys = keysOf(task, worker);
  countRunning(counts, keys, executionId);
  // If the run's previous attempt is still counted as starting, stop counting it. That attempt has already ended.
  forgetRunning(counts, counts.starting.get(executionId)?.keys ?? NO_KEYS, executionId);
  counts.starting.set(executionId, { keys, pacedKeys, shownFrom: 0, isInDoubt: false, part });
  for (const { key, breaker, retryBudget } of limits) {
    if (breaker !== undefined) countProbe(breakers.circuits, key, nowMs);
    if (retryBudget !== undefined && awaitsRetry(run)) countRetry(budgets, key, retryBudget, nowMs);
  }
  return pacedKeys.length > 0 || limits.some(({ breaker, retryBudget }) => (breaker ?? retryBudget) !== undefined);
}

/**
 * If an assignment's outcome is unknown, returns its transaction so that the caller can resend it. At most one copy can
 * succeed, so the run starts only once.
 */
export function unsettledStart(counts: Counts, runId: string, settled: Outcome): Part<Continuation> | undefined {
  if (settled.kind !== 'failed') return undefined;
  const start = counts.starting.get(runId);
  if (start === undefined) return undefined;
  start.isInDoubt ||= settled.mayHaveHappened;
  // A resend that did not reach the store says nothing about the earlier copies.
  return settled.mayHaveHappened || (start.isInDoubt && settled.error === 'unavailable') ? start.part : undefined;
}

/**
 * Whether the store rejected a resent assignment for a temporary reason, such as a pause. An earlier copy may still
 * be on its way, and could then succeed. It cannot succeed once the run or the worker's registration has changed.
 */
export function mayStartLater(state: LeaderState, settled: Settled<Continuation>): boolean {
  if (settled.kind === 'done' || settled.continuation.kind !== 'assign') return false;
  const { executionId } = settled.continuation;
  const { counts, assignments } = state.leadership;
  const start = counts.starting.get(executionId);
  if (start?.isInDoubt !== true || start.keys.length === 0) return false;
  if (settled.kind === 'failed') return !settled.mayHaveHappened && settled.error !== 'unavailable';
  const assignment = assignmentOf(assignments, executionId);
  if (assignment === undefined || isOutdated(state, assignment)) return false;
  const [indexEntry] = settled.results.map(foundIn);
  return indexEntry?.modRevision === assignment.fromRevision;
}

/** Call when an assignment has definitely succeeded or failed. Returns the limit keys whose queues can be unblocked. */
export function startSettled(state: LeaderState, runId: string, settled: Outcome, nowMs: number): readonly string[] {
  const start = state.leadership.counts.starting.get(runId);
  if (start === undefined) return [];
  start.shownFrom =
    settled.kind === 'failed' ? 1 : settled.kind === 'done' ? settled.revision : assignedRevision(settled);
  const paced = start.pacedKeys.filter((key) => noteStartTime(state.leadership.rates, key, nowMs));
  return [...startsShown(state), ...paced];
}

/**
 * A resent assignment is rejected if the original succeeded and only its response was lost. If the run is running, this
 * returns the revision of the original write. Otherwise it returns 1, which every watch has already passed.
 */
function assignedRevision({ results }: Extract<Outcome, { kind: 'lost' }>): number {
  const [indexEntry] = results.map(foundIn);
  const isRunning = indexEntry !== undefined && placeIn(indexEntry)?.startsWith(KEYS.work) === true;
  return isRunning ? indexEntry.modRevision : 1;
}

/**
 * Updates the concurrency counts after the set of assigned runs has changed. Returns the limit keys whose count
 * dropped.
 */
export function countShown(state: LeaderState, changes: readonly Change[]): readonly string[] {
  const { counts, reservations } = state.leadership;
  const freed: string[] = [];
  for (const { key, after } of changes) {
    const runId = lastPartOf(key);
    const keys = after === undefined ? NO_KEYS : keysIn(reservations, runId, after);
    const before = counts.shown.get(key) ?? NO_KEYS;
    if (keys.length > 0) counts.shown.set(key, keys);
    else if (!counts.shown.delete(key)) continue;
    countRunning(counts, keys, runId);
    freed.push(...forgetRunning(counts, before, runId));
  }
  return [...freed, ...startsShown(state)];
}

function startsShown({ store, leadership: { counts } }: LeaderState): readonly string[] {
  if (counts.starting.size === 0) return [];
  const shown = mirrorRevision(store, MIRRORS.work);
  const freed: string[] = [];
  for (const [runId, { keys, shownFrom }] of counts.starting) {
    if (shownFrom === 0 || shownFrom > shown) continue;
    counts.starting.delete(runId);
    freed.push(...forgetRunning(counts, keys, runId));
  }
  return freed;
}
