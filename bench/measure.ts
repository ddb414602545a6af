import { createCalendar } from '../runtime/node/calendar.js';
import type { Plain } from '../runtime/schema/data.js';
import { runInline, type RunResult, type Scenario } from '../sim/index.js';

const calendar = createCalendar();
const STEPS_MAX = 1_000_000_000;

export interface Measured {
  readonly runs: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly wallMs: number;
}

/**
 * Simulates one seed in this thread. The simulation includes hashing the run into its fingerprint, which cannot be
 * turned off. Throws if the run fails, because the timing of a failed run means nothing.
 */
export function runOnce(scenario: Scenario, seed: number, params?: Plain): RunResult {
  const spec = { seed, ...(params === undefined ? {} : { params }) };
  const result = runInline(scenario, spec, { calendar, maxSteps: STEPS_MAX });
  if (result.verdict === 'passed') return result;
  throw new Error(
    `${scenario.name}, seed ${seed}, failed: ${result.violations[0]?.message ?? 'no violation reported'}`,
  );
}

/**
 * Measures the speed of a scenario. A warm-up for the JIT comes first and lasts half of `wallMs`. The measurement then
 * lasts at least `wallMs` and covers at least two seeds. The totals exclude the warm-up, because it is negligible in a
 * long search.
 */
export function measureSeeds(scenario: Scenario, wallMs: number, params?: Plain): Measured {
  let seed = 1;
  const startedAtMs = performance.now();
  while (seed === 1 || performance.now() - startedAtMs < wallMs / 2) runOnce(scenario, seed++, params);
  let [runs, steps, simulatedMs] = [0, 0, 0];
  const startedMs = performance.now();
  let elapsedMs = 0;
  for (; runs < 2 || elapsedMs < wallMs; seed++) {
    const result = runOnce(scenario, seed, params);
    runs++;
    steps += result.steps;
    simulatedMs += result.simulatedMs;
    elapsedMs = performance.now() - startedMs;
  }
  return { runs, steps, simulatedMs, wallMs: elapsedMs };
}

/**
 * Returns a copy of the scenario that lasts 60 simulated seconds: 45 s with faults, then 15 s without faults in which
 * the cluster recovers.
 */
export function lastingAMinute(scenario: Scenario): Scenario {
  return { ...scenario, faultMs: 45_000, healMs: 15_000 };
}
