import type { MinimisedRun } from '../../../sim/hunt/minimise-failure.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { minimiseWithProgress } from '../minimise/progress.js';
import { openOutputs } from '../../files/output-files.js';
import { failOnProcessExit } from '../../runs/unfinished-guard.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { recordedCause } from '../../../sim/artifact/artifact.js';
import { causeToShow, repeatArtifact } from './cause.js';
import { documentOf } from './document.js';
import { openFailingRun, type FailingRun } from './failing-run.js';
import type { ExplainFlags } from './flags.js';
import { investigate, type Effort } from './investigate.js';
import { saveMinimisedRun, reportCommands } from './save-run.js';
import { reportExplanation } from './report.js';

/**
 * Minimising may use these fractions of the time budget and the step budget. The rest is kept for analysing the
 * minimised run.
 */
const MINIMISING_SHARE = Object.freeze({ time: 0.5, steps: 0.75 });
const RUNS_MAX = 5000;

export async function runExplain(what: string, flags: ExplainFlags): Promise<number> {
  const { json, out, budgetS, budgetSteps } = flags;
  const { output, files } = openOutputs({ '--json': json, '--out': out });
  return failOnProcessExit('explanation', () =>
    interruptible(async (signal) => {
      const effort = { untilMs: performance.now() + budgetS * 1000, steps: budgetSteps, output, signal };
      const failing = await openFailingRun(what, flags);
      const { isSmall } = failing;
      if (out !== undefined && isSmall)
        throw new UsageError(`--out does not apply, because ${what} is already minimised`);
      const repetition = await repeatArtifact(failing);
      const { whyNoServer } = repetition;
      const small = isSmall || whyNoServer !== undefined ? undefined : await minimiseRun(failing, effort);
      if (small === 'nondeterministic') return EXIT.nondeterminism;
      const cause = await causeToShow(failing, small, repetition, effort);
      const kept = small === undefined ? undefined : saveMinimisedRun(failing, small, cause, out, { output, files });
      if (out !== undefined && small === undefined)
        output.note('warning: --out was not written, because the run could not be minimised');
      const steps = budgetSteps * (1 - MINIMISING_SHARE.steps);
      // Minimising can lead to another cause than the hunt has printed. The hunt's own run is explained then.
      const printed = recordedCause(failing.artifact, repetition.fingerprint, failing.target.property);
      const isOther = printed !== undefined && printed.kind !== 'unknown' && printed.summary !== cause?.summary;
      const shown = isOther
        ? { runCase: failing.runCase, cause: printed }
        : { runCase: (small ?? failing).runCase, cause };
      const explanation = await investigate(what, failing, { ...shown, whyNoServer }, { ...effort, steps });
      reportExplanation(output, explanation, flags);
      if (kept !== undefined && !isOther) {
        output.print(`Step numbers refer to the minimised run, saved as ${kept}`);
        reportCommands(output, [kept]);
      } else if (small === undefined || isOther) {
        reportCommands(output, flags.seed === undefined ? [what] : [what, '--seed', String(flags.seed)]);
      }
      files.write(json, () => documentOf(explanation, isOther ? what : kept));
      return files.exitCode(EXIT.fine);
    }),
  );
}

/**
 * Shrinks the failing run by removing the faults, requests and nodes that the failure does not need. Returns undefined
 * if the original run did not fail again or did not finish in time. The caller then passes the original run to
 * `investigate`, which reports the reason.
 */
async function minimiseRun(
  { scenario, runCase, target, artifact }: FailingRun,
  { untilMs, steps, output, signal }: Effort,
): Promise<MinimisedRun | 'nondeterministic' | undefined> {
  const maxSteps = artifact.limits?.maxSteps;
  output.note('minimising the run');
  const found = await minimiseWithProgress({
    scenario: scenario.reference,
    original: runCase,
    ...(maxSteps === undefined ? {} : { maxSteps }),
    target,
    runsMax: RUNS_MAX,
    budgetSteps: steps * MINIMISING_SHARE.steps,
    budgetMs: (untilMs - performance.now()) * MINIMISING_SHARE.time,
    signal,
  });
  if (found.ending === 'passes') return undefined;
  if (found.ending === 'nondeterministic') {
    output.print(output.colours.red(found.message));
    return 'nondeterministic';
  }
  if (found.ending === 'runs') output.note('a smaller run may exist; raise --budget-steps to search longer');
  if (found.ending === 'time') output.note('a smaller run may exist; raise --budget-s to search longer');
  return found;
}
