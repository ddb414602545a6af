import { isDeepStrictEqual } from 'node:util';
import { OUTCOME_UNKNOWN } from '../../tasks/replay/launcher.js';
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
import { runTrial, type Trial } from './trial.js';

/** The options of `checkCrashes`. */
export interface CrashTest<Input, Result> extends DurableTest<Input, Result> {
  readonly define: DefineDurable<Input, Result>;
  /** Tries only this crash. A failure's report names its point. */
  readonly point?: CrashPoint;
  /**
   * Replaces the comparison with the undisturbed run, for a function that has several correct outcomes. The trial fails
   * if it throws or returns false. By default the state and the result must be equal, and each effect must happen
   * equally often.
   */
  readonly compare?: (outcome: TrialOutcome<NoInfer<Result>>, undisturbed: TrialOutcome<NoInfer<Result>>) => unknown;
}

/** With one worker that keeps its suspended functions in memory, a run never replays its journal. */
const WITHOUT_REPLAY = { resumingWorkers: 1 };

/** What `checkCrashes` or `checkDeploy` has tried. */
export interface CrashReport<Result> {
  readonly points: readonly CrashPoint[];
  /** The outcome without a crash. For `checkDeploy`, it is the outcome of the new code. */
  readonly undisturbed: TrialOutcome<Result>;
}

/**
 * Runs a durable function once without any replay, and then once for each crash before and after a journal write. Each
 * trial must have the same result and effects as the first. It runs in memory, on a virtual clock.
 *
 * @throws DurableTestFailed with each crash point that changes the outcome or pauses the run.
 * @throws TypeError if an option is invalid.
 * @example
 * ```ts
 * await checkCrashes({
 *   define: (scheduler, effect) => defineOrder(scheduler, { charge: (id, key) => effect(`charged ${id}`, key) }),
 *   input: { id: 'a' },
 * });
 * ```
 */
export async function checkCrashes<Input, Result>(test: CrashTest<Input, Result>): Promise<CrashReport<Result>> {
  requireTest('checkCrashes', test, ['define'], ['point', 'compare']);
  const { define, compare } = test;
  const first = await runTrial(define, test, WITHOUT_REPLAY);
  await requirePassing('checkCrashes', 'Without a crash or a replay:', first, test);
  const undisturbed = first.outcome;
  const problemsIn = async (trial: Trial<Result>): Promise<string[]> => {
    // A crash just before `run.patched` is recorded sends the run down the old branch. Its outcome may then differ, so
    // only a repeated effect is a problem.
    if (trial.problem === undefined && trial.tookOldBranch)
      return compare ? [] : repeatedEffects(trial.outcome, undisturbed);
    // A step with a single attempt is never repeated, so a crash during it fails it with an unknown outcome. That is
    // correct, although the run then ends differently. So apply only `check`, and look for repeated effects.
    if (
      compare === undefined &&
      trial.records.some((one) => 'error' in one && one.error?.name === OUTCOME_UNKNOWN.name)
    )
      return (await problemsOfTrial(trial, test)).concat(repeatedEffects(trial.outcome, undisturbed));
    const own = await problemsOfTrial(trial, test);
    if (trial.problem !== undefined) return own;
    const { outcome } = trial;
    return own.concat(
      compare ? await problemsOf('compare', () => compare(outcome, undisturbed)) : differences(outcome, undisturbed),
    );
  };
  const requireSame = async (trial: Trial<Result>, summary: string, title: string): Promise<void> => {
    const failure = { repeat: {}, title, problems: await problemsIn(trial), outcome: trial.outcome };
    if (failure.problems.length > 0) throw new DurableTestFailed(`checkCrashes: ${summary}`, [failure]);
  };
  await requireSame(
    await runTrial(define, test, WITHOUT_REPLAY),
    'two undisturbed runs differ. Use run.random() and run.uuid(), and create the fakes inside define, or pass compare.',
    'The second undisturbed run:',
  );
  requireSteps('checkCrashes', first, test);
  requireSignals('checkCrashes', first, awaitedSignals(first));
  // The crash points are the journal writes of a trial that replays after each wait, as the crashing trials do.
  const replayed = await runTrial(define, test);
  await requireSame(replayed, 'a replay changes the outcome.', 'Without a crash, but with a replay after each wait:');
  const points = crashPointsOf('checkCrashes', replayed, test.point);
  const failures: TrialFailure[] = [];
  for (const [point, place] of points) {
    let trial = await runTrial(define, test, { crashes: [point] });
    let problems = await problemsIn(trial);
    if (problems.length === 0 && trial.readsTime && compare === undefined) {
      // Repeat the crash with a later time in the steps, to find idempotency keys that depend on the time. A step may
      // return the time, so only a repeated effect is a problem.
      trial = await runTrial(define, test, { crashes: [point], skewsSteps: true });
      problems = repeatedEffects(trial.outcome, undisturbed).map(
        (problem) => `${problem} Its key depends on the time.`,
      );
    }
    if (problems.length > 0)
      failures.push({ repeat: { point }, title: `Crash ${place}:`, problems, outcome: trial.outcome });
  }
  if (failures.length === 0) return { points: [...points.keys()], undisturbed };
  throw new DurableTestFailed(`checkCrashes: ${failures.length} of ${points.size} crash points failed.`, failures);
}

/** Describes each effect for which `isWrong` rejects its count, given its count in the undisturbed run. */
function effectProblems(
  outcome: TrialOutcome,
  undisturbed: TrialOutcome,
  isWrong: (count: number, expected: number) => boolean,
): string[] {
  const [counts, expected] = [countsOf(outcome.effects), countsOf(undisturbed.effects)];
  return [...new Set([...expected.keys(), ...counts.keys()])].flatMap((effect) => {
    const [count = 0, expectedCount = 0] = [counts.get(effect), expected.get(effect)];
    if (!isWrong(count, expectedCount)) return [];
    return `The effect ${shown(effect)} happened ${times(count)}, but ${times(expectedCount)} in the undisturbed run.`;
  });
}

/** Describes the effects that the undisturbed run has too, but less often. */
function repeatedEffects(outcome: TrialOutcome, undisturbed: TrialOutcome): string[] {
  return effectProblems(outcome, undisturbed, (count, expected) => expected > 0 && count > expected);
}

/** Describes how a trial differs from the undisturbed run: in its effects, state, result or compensation. */
function differences(outcome: TrialOutcome, undisturbed: TrialOutcome): string[] {
  const found = effectProblems(outcome, undisturbed, (count, expected) => count !== expected);
  if (outcome.state !== undisturbed.state) found.push(`The undisturbed run is ${undisturbed.state}.`);
  else if (!isDeepStrictEqual(outcome.result, undisturbed.result))
    found.push(`The undisturbed run has the result ${shown(undisturbed.result)}.`);
  if (outcome.undo === 'UNDO_FAILED' && undisturbed.undo !== 'UNDO_FAILED') found.push('A compensation failed.');
  return found;
}
