import { isMainThread } from 'node:worker_threads';
import {
  findTarget,
  Minimiser,
  type Phase,
  type RunCase,
  type TargetViolation,
  type Trial,
} from '../minimise/index.js';
import type { Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { ScenarioReference } from '../scenario.js';
import { loadScenario } from '../loading/load-scenario.js';
import { PlacedRun } from '../placement/placed-run.js';
import { runWithin, timeoutWithinBudgetMs } from '../placement/run-within.js';
import { isInputError } from '../loading/input-error.js';
import { fromEventLoop } from '../process/microtasks.js';

export interface MinimiseOptions {
  readonly scenario: ScenarioReference;
  readonly original: RunCase;
  readonly target: TargetViolation;
  /** The step limit of the original run, if it had one. */
  readonly maxSteps?: number;
  /** The maximum number of runs. The same limit gives the same result, unless the time budget runs out first. */
  readonly runsMax: number;
  /**
   * No new run starts once the runs have taken this many steps in total. Like `runsMax`, this limit is deterministic.
   */
  readonly budgetSteps?: number;
  readonly budgetMs: number;
  /** Stops the search early. The result is the smallest failing run found so far. */
  readonly signal?: AbortSignal;
  onProgress?(progress: MinimiseProgress): void;
}

export interface MinimiseProgress {
  readonly phase: Phase;
  readonly runs: number;
  readonly elapsedMs: number;
  readonly budgetMs: number;
  readonly faults: number;
  readonly requests: number;
  readonly nodes: number;
}

/** The smallest failing run that the minimiser found and verified by a rerun, and the reason why the search ended. */
export interface MinimisedRun {
  readonly runCase: RunCase;
  /** Has a trace. */
  readonly result: RunResult;
  readonly violation: Violation;
  readonly runs: number;
  readonly wallMs: number;
  /** `minimal` if nothing more can be removed. Otherwise, the reason why the search stopped early. */
  readonly ending: 'minimal' | 'runs' | 'time' | 'interrupted';
}

/** A failure that cannot be minimised, because it does not reproduce or is nondeterministic. */
export type NotMinimised =
  | { readonly ending: 'passes'; readonly message: string }
  | { readonly ending: 'nondeterministic'; readonly message: string };

/**
 * A candidate run counts as hung if it takes longer than HANG_MS, and also longer than HANG_FACTOR times the original
 * run.
 */
const HANG_MS = 10_000;
const HANG_FACTOR = 50;
/**
 * A run counts as expensive if `budgetSteps` would not pay for this many runs of its length. The minimiser then skips
 * its optional passes, such as retrying with other seeds.
 */
const AMPLE_RUNS = 100;

const PROGRESS_EVERY_MS = 50;

/**
 * Minimises a failing run. All runs execute in this thread, which is fastest and gives the same results as using worker
 * threads. Rejects if the scenario is invalid.
 */
export async function minimiseFailure(options: MinimiseOptions): Promise<MinimisedRun | NotMinimised> {
  // The nondeterminism guard is not needed here. The failure was found with the guard enabled, and a smaller version of
  // the same run makes no new nondeterministic calls.
  const scenario = await loadScenario(options.scenario);
  const placed = PlacedRun.inline(scenario, false);
  const { original, target, runsMax } = options;
  const params = original.params === undefined ? { params: options.scenario.params } : {};
  const costlySteps = (options.budgetSteps ?? Infinity) / AMPLE_RUNS;
  const minimiser = new Minimiser(scenario, { ...original, ...params }, target, { runsMax, costlySteps });
  const startedMs = performance.now();
  const stopped = await searchFor(minimiser, placed, options, startedMs);
  if (minimiser.bestResult === undefined) return passes(target);
  const { result } = await placed.run(minimiser.best, { keepTrace: true, maxSteps: options.maxSteps });
  const isSame = result.fingerprint === minimiser.bestResult.fingerprint;
  const violation = findTarget(result.violations, target);
  if (!isSame || result.trace === undefined || violation === undefined) {
    return { ending: 'nondeterministic', message: 'two executions of the same run gave different results' };
  }
  const ending = stopped ?? (minimiser.isExhausted ? 'runs' : 'minimal');
  const { runs, best } = minimiser;
  return {
    runCase: best,
    result,
    violation,
    runs,
    ending,
    wallMs: performance.now() - startedMs,
  };
}

function passes({ property, kind }: TargetViolation): NotMinimised {
  return { ending: 'passes', message: `the run does not violate ${property} (${kind}) here` };
}

/** Returns the reason why the search stopped early, or undefined if it completed. */
async function searchFor(
  minimiser: Minimiser,
  placed: PlacedRun,
  options: MinimiseOptions,
  startedMs: number,
): Promise<'runs' | 'time' | 'interrupted' | undefined> {
  const { budgetMs, budgetSteps = Infinity, signal } = options;
  const search = minimiser.search();
  let reportedMs = startedMs;
  let originalMs = 0;
  let steps = 0;
  let step = search.next();
  while (step.done !== true) {
    const nowMs = performance.now();
    if (signal?.aborted === true) return 'interrupted';
    if (nowMs - startedMs >= budgetMs && minimiser.bestResult !== undefined) return 'time';
    if (steps >= budgetSteps && minimiser.bestResult !== undefined) return 'runs';
    const isOriginal = minimiser.bestResult === undefined;
    const leftMs = timeoutWithinBudgetMs(step.value.runCase, budgetMs - (nowMs - startedMs));
    const hangMs = isOriginal
      ? Math.max(HANG_MS, leftMs)
      : Math.min(leftMs, Math.max(HANG_MS, HANG_FACTOR * originalMs));
    const maxSteps = Math.min(step.value.maxSteps, options.maxSteps ?? Infinity);
    const trial = { ...step.value, maxSteps };
    const result = await fromEventLoop(() => execute(placed, trial, isOriginal, hangMs));
    if (result === 'interrupted') return 'interrupted';
    if (isOriginal) originalMs = performance.now() - nowMs;
    steps += result?.steps ?? 0;
    step = search.next(result);
    if (nowMs - reportedMs < PROGRESS_EVERY_MS) continue;
    reportedMs = nowMs;
    options.onProgress?.(progressOf(minimiser, options, nowMs - startedMs));
  }
  return undefined;
}

function execute(
  placed: PlacedRun,
  { runCase, keepTrace, maxSteps }: Trial,
  isOriginal: boolean,
  hangMs: number,
): RunResult | 'interrupted' | undefined {
  const settings = { keepTrace, maxSteps: Number.isFinite(maxSteps) ? maxSteps : undefined };
  try {
    const came = runWithin(placed, runCase, settings, hangMs, { abortsOnSigint: isMainThread });
    // A candidate that hangs does not reproduce the violation.
    return came === 'hang' ? undefined : came === 'interrupted' ? came : came.ended.result;
  } catch (error) {
    // Skip a candidate whose smaller cluster or plan is invalid for the scenario.
    if (isInputError(error) && !isOriginal) return undefined;
    throw error;
  }
}

function progressOf(minimiser: Minimiser, options: MinimiseOptions, elapsedMs: number): MinimiseProgress {
  const { best, phase, runs } = minimiser;
  const { budgetMs } = options;
  return {
    phase,
    runs,
    elapsedMs,
    budgetMs,
    faults: best.plan.faults.length,
    requests: best.setup.workload.length,
    nodes: best.setup.nodes.length,
  };
}
