import type { CrashReport } from './check-crashes.js';
import { crashPointsOf } from './crash-points.js';
import { requireTest, type CrashPoint, type DefineDurable, type DurableTest, type TrialOutcome } from './options.js';
import { countsOf, DurableTestFailed, problemsOfTrial, requirePassing, shown, times } from './report.js';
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
}

/**
 * Checks that unfinished runs survive a deploy. It stops the old code before and after each journal write, and continues
 * the run with the new code. It runs in memory, on a virtual clock.
 *
 * @throws DurableTestFailed with each point at which the run would pause, fail, never end or repeat an effect.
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
  requireTest('checkDeploy', test, ['from', 'to'], ['point']);
  const { to } = test;
  const from = test.from as typeof to;
  const [old, current] = [await runTrial(from, test), await runTrial(to, test)];
  await requirePassing('checkDeploy', 'The old code alone:', old, {});
  await requirePassing('checkDeploy', 'The new code alone:', current, test);
  const points = crashPointsOf('checkDeploy', old, test.point);
  const failures: TrialFailure[] = [];
  for (const [point, place] of points) {
    const trial = await runTrial(from, test, { crashes: [point], next: to });
    const { outcome } = trial;
    const problems = await problemsOfTrial(trial, test);
    // What a crash does to the old code by itself is not caused by the deploy.
    if (trial.problem === undefined && surprises(outcome, [old.outcome, current.outcome]).length > 0) {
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
  const repeats = [...countsOf(outcome.effects)].flatMap(([effect, count]) => {
    const allowed = Math.max(1, ...countsOfOthers.map((counts) => counts.get(effect) ?? 0));
    if (count <= allowed) return [];
    return `The effect ${shown(effect)} happened ${times(count)}, but at most ${times(allowed)} without a deploy. Keep the name of its step, because the idempotency key depends on it.`;
  });
  const isNewState = others.every(({ state }) => state !== outcome.state);
  return isNewState ? [...repeats, `The run is ${outcome.state} only if the code changes while it runs.`] : repeats;
}
