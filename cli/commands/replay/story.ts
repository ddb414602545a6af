import { heapLimitBytes } from '../../../runtime/node/heap/heap-limits.js';
import { recordedCause } from '../../../sim/artifact/artifact.js';
import { explainRun, type Story } from '../../../sim/explanation/index.js';
import type { GuardedResult, PlacedOptions, PlacedRun } from '../../../sim/placement/placed-run.js';
import { runWithin } from '../../../sim/placement/run-within.js';
import { endedWithin } from '../explain/deadline.js';
import type { RunSpec } from '../../../sim/scenario.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';

const STEPS_MAX = 200_000;
/** The heap that the traces and the recorded turns need for each step, with room to spare. */
const STEP_BYTES = 5_000;

/** The causes of a failure are traced only if the run has at most this many steps. Longer runs must be minimised first. */
export function storyStepsMax(): number {
  return Math.min(STEPS_MAX, Math.floor(heapLimitBytes() / STEP_BYTES));
}

/**
 * Repeats a simulation run to find the causes of its first violation. Returns undefined if nothing failed, the run is
 * too long, or the repeat behaves differently.
 */
export function storyOfReplay(
  placed: PlacedRun,
  { spec, expected }: { readonly spec: RunSpec; readonly expected?: SavedRun },
  { result, escapes }: GuardedResult,
  options: PlacedOptions,
  timeoutMs: number,
): Story | undefined {
  const [target] = result.violations;
  if (target === undefined || escapes.length > 0 || result.steps > storyStepsMax()) return undefined;
  const { setup, plan, fingerprint } = result;
  const traced = explainRun(
    placed.scenario,
    { ...spec, setup, plan },
    target,
    (runCase, hooks) => {
      const outcome = runWithin(placed, runCase, { maxSteps: options.maxSteps, ...hooks }, timeoutMs);
      return typeof outcome === 'object' ? outcome.ended.result : undefined;
    },
    (work) => endedWithin(work, timeoutMs),
    recordedCause(expected?.artifact, fingerprint, target.property),
  );
  return traced?.result.fingerprint === fingerprint ? traced.story : undefined;
}
