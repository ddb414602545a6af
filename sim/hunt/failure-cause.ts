import { isJudgedAtEnd } from '../explanation/evidence.js';
import type { PlannedFault } from '../faults/plan.js';
import { partsToTry } from '../minimise/delta-debugging.js';
import { findTarget } from '../minimise/run-case.js';
import type { Violation } from '../properties/property.js';
import type { RunResult, RunSettings } from '../run.js';

/** Carries the failing run out with only these of its faults. */
type RunWith = (faults: readonly PlannedFault[], settings: RunSettings) => Promise<RunResult>;

const RUNS_MAX = 60;

/**
 * Names the cause of a failure: the property, the handler in which it broke, and the kinds of faults without which the run passes. It takes
 * up to 60 runs; faults that were not tried by then count as needed.
 * @returns such as `movedOnce in account: deposit, needs crash`.
 */
export async function causeOf(failed: RunResult, target: Violation, runWith: RunWith): Promise<string> {
  let needed = failed.plan.faults;
  const search = partsToTry(needed);
  for (let runs = 1, trial = search.next(); trial.done !== true && runs < RUNS_MAX; runs++) {
    const fails = findTarget((await runWith(trial.value, {})).violations, target) !== undefined;
    if (fails) needed = trial.value;
    trial = search.next(fails);
  }
  const kinds = [...new Set(needed.map(({ fault }) => fault))].sort();
  const where = placeOf(await runWith(needed, { keepTrace: true }), target);
  return `${target.property}${where}, needs ${kinds.join(' + ') || 'no fault'}`;
}

function placeOf(result: RunResult, target: Violation): string {
  const violation = findTarget(result.violations, target) ?? target;
  if (isJudgedAtEnd(violation, result)) return ' at the end';
  // What the simulator itself judges, such as a recovery, happens between turns.
  if (violation.kind === 'crash' && result.failures?.some(({ actor }) => actor !== '') !== true) return '';
  const turn = result.trace?.findLast((one) => one.kind === 'step' && `${one.node}:${one.step}` === violation.step);
  return turn?.kind === 'step' ? ` in ${turn.what}` : '';
}
