import type { PlannedFault } from '../../faults/plan.js';
import { faultFamilies } from '../../faults/registry.js';
import { partsToTry } from '../../minimise/delta-debugging.js';
import { findTarget } from '../../minimise/run-case.js';
import type { Violation } from '../../properties/property.js';
import type { RunResult, RunSettings } from '../../run.js';

/** Reruns the failing run with a subset of its faults. */
type RunWith = (faults: readonly PlannedFault[], settings: RunSettings) => Promise<RunResult>;

const RUNS_MAX = 60;

/**
 * Describes each fault by its visible effect, for the name of a failure group. A fault is looked up by its kind
 * (`wipe`) and then by its family (`disk`). Faults with no entry only drop or delay messages.
 */
const HARMS: Readonly<Record<string, string | undefined>> = Object.freeze({
  process: 'a restart',
  clock: 'a wrong clock',
  disk: 'a faulty disk',
  code: 'a fault point',
  duplicate: 'a repeated message',
  replay: 'a repeated message',
  failover: 'a failover',
  wipe: 'a lost disk',
  replace: 'a lost disk',
  'switch-program': 'another build',
  'rolling-upgrade': 'another build',
});
/**
 * Faults that only slow a node down. They are listed here so that they do not get the description of their family in
 * `HARMS`.
 */
const DELAYS = Object.freeze(['pause', 'slow-node', 'slow-disk', 'stalled-disk']);

/**
 * Describes the cause of a failure. The description names the property, the handler where it failed, and the effects of
 * the necessary faults. Up to 60 reruns determine which faults are necessary. Any fault that has not been ruled out by
 * then counts as necessary.
 * @returns For example, `movedOnce in account: deposit, needs a restart`.
 */
export async function causeOf(failed: RunResult, target: Violation, runWith: RunWith): Promise<string> {
  let needed = failed.plan.faults;
  const search = partsToTry(needed);
  for (let runs = 1, trial = search.next(); trial.done !== true && runs < RUNS_MAX; runs++) {
    const fails = findTarget((await runWith(trial.value, {})).violations, target) !== undefined;
    if (fails) needed = trial.value;
    trial = search.next(fails);
  }
  const harms = [...new Set(needed.flatMap((fault) => harmOf(fault) ?? []))].sort();
  const where = placeOf(await runWith(needed, { keepTrace: true }), target);
  return `${target.property}${where}, needs ${harms.join(' and ') || 'only timing or loss'}`;
}

/**
 * Describes the effect of a fault. Returns undefined for faults that only drop or delay messages. Such faults are
 * interchangeable, so naming them would put almost every seed in a failure group of its own.
 */
function harmOf({ fault }: PlannedFault): string | undefined {
  if (DELAYS.includes(fault)) return undefined;
  const family = faultFamilies.find(({ entries }) => entries.some(({ name }) => name === fault));
  return HARMS[fault] ?? HARMS[family?.name ?? ''];
}

function placeOf(result: RunResult, target: Violation): string {
  const violation = findTarget(result.violations, target) ?? target;
  if (violation.foundAtEnd === 'last-step') return ' at the end';
  // The simulator's own checks, such as the recovery check, do not run inside an actor's handler.
  if (violation.kind === 'crash' && result.failures?.some(({ actor }) => actor !== '') !== true) return '';
  const turn = result.trace?.findLast((one) => one.kind === 'step' && `${one.node}:${one.step}` === violation.step);
  return turn?.kind === 'step' ? ` in ${turn.what}` : '';
}
