import type { RunResult, RunSettings } from '../run.js';
import type { RunSpec, Scenario } from '../scenario.js';
import { splitOptions, type RunHooks } from './run-hooks.js';
import { RunInProgress } from './run-in-progress.js';

/** Settings and hooks of a run as one object. */
export interface InlineOptions extends RunSettings, RunHooks {}

/**
 * Runs a scenario once, synchronously, in this thread. Apart from `wallMs`, the same spec always gives the same result,
 * regardless of earlier runs or of how nodes are distributed over threads. Throws `InvalidRun` or `InvalidPlan` if the
 * spec is invalid. Failures during the run are reported in the result.
 */
export function runInline(scenario: Scenario, spec: RunSpec, options: InlineOptions): RunResult {
  const { settings, others: hooks } = splitOptions(options);
  return RunInProgress.begin(scenario, spec, settings, hooks).result();
}
