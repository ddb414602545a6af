import { transact } from '../../../protocols/recipes/client/client.js';
import { closeMirror, entriesOf, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import type { Cursor, Stored } from '../../model/run/records.js';
import { cancelled } from '../../model/run/run.js';
import { marksStopping } from '../../store/end-run.js';
import { openKey, scheduleKey } from '../../store/keys.js';
import { isUnchanged } from '../../store/operations.js';
import { cronOf } from '../../store/schedule.js';
import { isReplacing } from './plan-ticks.js';
import type { LeaderState, PlannerContext, PlannerState, Planning } from './state.js';
import { cancelLast, REPLACED } from './transaction.js';

/*
 * A tick may have to wait for its schedule's latest run to end. The planner normally retries the tick periodically. A
 * planner that may sleep watches the run instead. The watch cache is named after the run's key.
 */

/** The store client searches its watch caches for every event, so further schedules poll. */
const WATCHED_MAX = 64;

/** Starts watching a run, and returns false if the planner must poll instead. */
export function watchRun(context: PlannerContext, state: PlannerState, taskId: string, runId: string): boolean {
  const { store, awaited } = state;
  const key = openKey(runId);
  if (store.mirrors.has(key)) return true;
  if (store.maySleep !== true || awaited.size >= WATCHED_MAX) return false;
  awaited.set(runId, taskId);
  openMirror(context, store, key, key);
  return true;
}

/** Call when a watch cache has changed. If it watches a run that has ended, closes it and returns the run's id. */
export function endedRunOf(
  context: PlannerContext,
  { store, awaited }: PlannerState,
  mirror: string,
): string | undefined {
  const runId = [...awaited.keys()].find((id) => openKey(id) === mirror);
  if (runId === undefined || entriesOf(store, mirror).has(mirror)) return undefined;
  closeMirror(context, store, mirror);
  return runId;
}

export function unwatchRuns(context: PlannerContext, { store, awaited }: PlannerState): void {
  for (const runId of awaited.keys()) closeMirror(context, store, openKey(runId));
  awaited.clear();
}

/**
 * Cancels the latest run before the tick that replaces it, which then waits like a queued tick. A durable run needs that,
 * because its compensations could reverse the next run's work. With `cancel-running`, so does any running handler, because
 * it may ignore its signal. Returns true if it has sent the cancellation.
 */
export function stopsFirst(
  context: PlannerContext,
  state: LeaderState,
  planning: Planning,
  cursor: Stored<Cursor>,
): boolean {
  const { toReplace } = planning;
  const schedule = cronOf(cursor.value);
  if (toReplace === undefined || !isReplacing(schedule)) return false;
  const last = toReplace.value.execution;
  const awaitsHandler = schedule.overlap === 'cancel-running' && last.state === 'RUNNING' && marksStopping(state);
  const after = cancelled(last, clusterMs(context, state), REPLACED);
  const { transaction: request, isRequested } = cancelLast(state, planning, toReplace, after);
  if (!isRequested && !awaitsHandler) return false;
  const { task, lastExecutionId: stoppingId } = cursor.value;
  const compare = [...request.compare, state.leadership.guard, isUnchanged(scheduleKey(task.id), cursor.revision)];
  transact(context, state.store, { ...request, compare }, { kind: 'last-waits', taskId: task.id, stoppingId });
  return true;
}
