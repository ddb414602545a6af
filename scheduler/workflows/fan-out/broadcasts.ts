import type { Route } from '../../model/routing/route.js';
import type { Step } from '../../model/task.js';
import { fits, type Demand } from '../../model/routing/offer.js';
import { narrowed } from '../scope.js';
import {
  findFailure,
  hasFailed,
  isOpen,
  shortened,
  type ElementRun,
  type StepRun,
} from '../../model/workflow/steps.js';
import { branchesOf } from '../../model/workflow/tree.js';
import type { LiveWorkers, Turn } from '../turn.js';
import { objectOfResults, type TypedResult } from '../../model/values/value-types.js';
import { entriesOf, isFilled, openMirror } from '../../../protocols/recipes/client/mirror.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import { announcementType, decode } from '../../model/run/records.js';
import { WORKERS_MIRROR, type ConductorContext, type ConductorState } from '../state.js';

/** What a worker must support to run this step. For a sub-workflow, that includes all its steps. */
export function demandsOf({ executor }: Step, route: Route | undefined): readonly Demand[] {
  if (executor.kind !== 'workflow') return [{ executor, route }];
  return executor.steps.flatMap((step) => demandsOf(step, narrowed(route, step.route)));
}

/**
 * Tracks one worker of a broadcast. If the worker disappears and does not return within `graceMs`, its share of the
 * broadcast is cancelled.
 */
export function followWorker(
  element: ElementRun,
  live: ReadonlySet<string>,
  graceMs: number,
  { nowMs, timeouts }: Turn,
): ElementRun {
  if (!isOpen(element) || element.stopping !== undefined) return element;
  const { awaitedUntilMs = nowMs + graceMs, ...rest } = element;
  if (live.has(element.node ?? '')) return rest;
  return timeouts.isOver(awaitedUntilMs, graceMs) ? { ...rest, stopping: 'left' } : { ...rest, awaitedUntilMs };
}

/**
 * A broadcast covers only live workers, so it does not fail because a worker has left. It still fails if a step had
 * already failed on that worker.
 */
export function skippedIfLeft(element: ElementRun): ElementRun {
  const isOver = element.stopping === 'left' && (element.state === 'PENDING' || hasFailed(element));
  if (!isOver) return element;
  const failure = findFailure((element.steps ?? []).filter(holdsFailure));
  return failure === undefined
    ? { ...element, state: 'SKIPPED', reason: 'its worker has left' }
    : { ...element, state: 'FAILED', reason: shortened(failure) };
}

/** Cancelled steps do not count as failures. */
function holdsFailure(step: StepRun): boolean {
  return branchesOf([step]).some(({ state }) => state === 'FAILED');
}

/** The results of the workers that succeeded, by node id. */
export function resultsByNode(elements: readonly ElementRun[]): TypedResult {
  const done = elements.filter(({ state }) => state === 'SUCCEEDED');
  return objectOfResults(done.map((element) => [element.node ?? '', element]));
}

/**
 * Returns a function that lists the live workers for a workflow run. Once that function is called, the conductor checks
 * the run again whenever the workers change. The conductor watches the workers only while some run needs them.
 */
export function liveWorkersFor(context: ConductorContext, state: ConductorState, runId: string): LiveWorkers {
  const { store, broadcasting } = state;
  return (demands) => {
    broadcasting.add(runId);
    if (!store.mirrors.has(WORKERS_MIRROR)) openMirror(context, store, WORKERS_MIRROR, KEYS.workers);
    if (!isFilled(store, WORKERS_MIRROR)) return undefined;
    const nodes: string[] = [];
    for (const entry of entriesOf(store, WORKERS_MIRROR).values()) {
      const worker = decode(announcementType, entry)?.value;
      if (worker === undefined || worker.session === '') continue;
      // The worker has not published its capabilities yet, after a start. Wait instead of leaving it out.
      if (worker.offer === undefined) return undefined;
      const node = lastPartOf(entry.key);
      if (demands.every((demand) => fits(node, worker, { ...demand, id: runId }))) nodes.push(node);
    }
    return nodes.sort();
  };
}
