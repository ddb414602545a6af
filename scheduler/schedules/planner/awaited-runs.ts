import { closeMirror, entriesOf, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { openKey } from '../../store/keys.js';
import type { PlannerContext, PlannerState } from './state.js';

/*
 * A tick may have to wait for its schedule's latest run to end. The planner normally retries the tick periodically. A
 * planner that may sleep watches the run instead. The watch cache is named after the run's key.
 */

/** The store client searches its watch caches for every event, so further schedules poll. */
const WATCHED_MAX = 64;

/** Starts watching a run, and returns false if the planner must poll instead. */
export function watchRun(context: PlannerContext, state: PlannerState, taskId: string, executionId: string): boolean {
  const { store, awaited } = state;
  const key = openKey(executionId);
  if (store.mirrors.has(key)) return true;
  if (store.maySleep !== true || awaited.size >= WATCHED_MAX) return false;
  awaited.set(executionId, taskId);
  openMirror(context, store, key, key);
  return true;
}

/** Call when a watch cache has changed. If it watches a run that has ended, closes it and returns the run's id. */
export function endedRunOf(
  context: PlannerContext,
  { store, awaited }: PlannerState,
  mirror: string,
): string | undefined {
  const executionId = [...awaited.keys()].find((id) => openKey(id) === mirror);
  if (executionId === undefined || entriesOf(store, mirror).has(mirror)) return undefined;
  closeMirror(context, store, mirror);
  return executionId;
}

export function unwatchRuns(context: PlannerContext, { store, awaited }: PlannerState): void {
  for (const executionId of awaited.keys()) closeMirror(context, store, openKey(executionId));
  awaited.clear();
}
