import { isDeepStrictEqual } from 'node:util';
import type { CrashReport } from './check-crashes.js';
import { crashPointsOf } from './crash-points.js';
import { requireTest, type CrashPoint, type DefineDurable, type DurableTest, type TrialOutcome } from './options.js';
import {
  awaitedSignals,
  countsOf,
  DurableTestFailed,
  problemsOf,
  problemsOfTrial,
  requirePassing,
  requireSignals,
  requireSteps,
  shown,
  times,
} from './report.js';
import type { TrialFailure } from './report.js';
import { runTrial } from './trial.js';

/** The options of `checkDeploy`. */
export interface DeployTest<Input, Result> extends DurableTest<Input, Result> {
  /** The code that is in production. */
  readonly from: DefineDurable<Input, unknown>;
  /** The code that replaces it. `check` applies to the runs that this code finishes. */
  readonly to: DefineDurable<Input, Result>;
  /** Deploys only at this point. A failure's report names its point. */
  readonly point?: CrashPoint;
  /**
   * Replaces the comparison with the outcomes of the two versions alone, for a deploy after which a mixed outcome is
   * correct. The trial fails if it throws or returns false.
   */
  readonly compare?: (
    outcome: TrialOutcome<NoInfer<Result>>,
    from: TrialOutcome,
    to: TrialOutcome<NoInfer<Result>>,
  ) => unknown;
}

/**
 * Checks that unfinished runs survive a deploy. It stops the old code before and after each journal write, and continues
 * the run with the new code. It runs in memory, on a virtual clock.
 *
 * @throws DurableTestFailed with each point at which the run would pause or never end, or have a state, a result or an
 * effect that only the deploy causes.
 * @throws TypeError if an option is invalid.
 * @example
 * ```ts
 * await checkDeploy({
 *   from: (scheduler, effect) => defineOrderV1(scheduler, fakePayments(effect)),
 *   to: (scheduler, effect) => defineOrder(scheduler, fakePayments(effect)),
 *   input: { id: 'a' },
 * });
 * ```
 */
export async function checkDeploy<Input, Result>(test: DeployTest<Input, Result>): Promise<CrashReport<Result>> {
  requireTest('checkDeploy', test, ['from', 'to'], ['point', 'compare']);
  const { to, compare } = test;
  const from = test.from as typeof to;
  const [old, current] = [await runTrial(from, test), await runTrial(to, test)];
  await requirePassing('checkDeploy', 'The old code alone:', old, {});
  await requirePassing('checkDeploy', 'The new code alone:', current, test);
  requireSteps('checkDeploy', old, test);
  requireSignals('checkDeploy', current, [old, current].flatMap(awaitedSignals));
  const points = crashPointsOf('checkDeploy', old, test.point);
  const failures: TrialFailure[] = [];
  for (const [point, place] of points) {
    const trial = await runTrial(from, test, { crashes: [point], next: to });
    const { outcome } = trial;
    const problems = await problemsOfTrial(trial, test);
    if (trial.problem === undefined && compare !== undefined) {
      problems.push(...(await problemsOf('compare', () => compare(outcome, old.outcome, current.outcome))));
    } else if (trial.problem === undefined && surprises(outcome, [old.outcome, current.outcome]).length > 0) {
      // The crash alone may explain the difference. So also compare with the old code after the same crash.
      const crashed = await runTrial(from, test, { crashes: [point] });
      problems.push(...surprises(outcome, [old.outcome, current.outcome, crashed.outcome]));
    }
    if (problems.length > 0) failures.push({ repeat: { point }, title: `Deploy ${place}:`, problems, outcome });
  }
  if (failures.length === 0) return { points: [...points.keys()], undisturbed: current.outcome };
  throw new DurableTestFailed(`checkDeploy: a deploy at ${failures.length} of ${points.size} points failed.`, failures);
}

/** Lists what happens with a deploy, but in none of the runs without one. */
function surprises(outcome: TrialOutcome, others: readonly TrialOutcome[]): string[] {
  const countsOfOthers = others.map(({ effects }) => countsOf(effects));
  const own = countsOf(outcome.effects);
  const onlyThen = 'only if the code changes while it runs';
  const found = [...own].flatMap(([effect, count]) => {
    const allowed = Math.max(...countsOfOthers.map((counts) => counts.get(effect) ?? 0));
    if (count <= allowed) return [];
    if (allowed === 0) return `The run has the effect ${shown(effect)} ${onlyThen}.`;
    return `The effect ${shown(effect)} happened ${times(count)}, but at most ${times(allowed)} without a deploy. Keep the name of its step, because the idempotency key depends on it.`;
  });
  if (others.every(({ state }) => state !== outcome.state))
    return [...found, `The run is ${outcome.state} ${onlyThen}.`];
  for (const effect of countsOfOthers[0]!.keys()) {
    if (countsOfOthers.every((counts) => (counts.get(effect) ?? 0) > (own.get(effect) ?? 0)))
      found.push(`The run lacks the effect ${shown(effect)} ${onlyThen}.`);
  }
  if (
    !isMixOf(
      outcome.result,
      others.map(({ result }) => result),
    )
  )
    found.push(`The run has its result ${onlyThen}.`);
  return found;
}

/** Whether each part of `value` comes from one of `sources`. A run that spans a deploy has results from both versions. */
function isMixOf(value: unknown, sources: readonly unknown[]): boolean {
  if (sources.some((source) => isDeepStrictEqual(value, source))) return true;
  const hasParts = (one: unknown): one is Record<string, unknown> =>
    typeof one === 'object' && one !== null && Object.keys(one).length > 0;
  const wholes = sources.filter(hasParts);
  if (!hasParts(value) || wholes.length === 0) return false;
  // Compare only the fields that all sources have, because a run that skipped a new step may have a default there. An
  // element of a list may come from any position, because a new step can shift it.
  const isShared = (name: string): boolean => wholes.every((whole) => name in whole);
  const partsAt = (name: string): unknown[] =>
    wholes.flatMap((whole) => (Array.isArray(value) ? Object.values(whole) : [whole[name]]));
  return Object.keys(wholes[0]!)
    .filter(isShared)
    .every((name) => isMixOf(value[name], partsAt(name)));
}
