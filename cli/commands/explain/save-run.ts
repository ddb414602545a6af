import { join } from 'node:path';
import { keepArtifact } from '../../../sim/artifact/artifact-folder.js';
import { formatArtifact, type Artifact } from '../../../sim/artifact/artifact.js';
import type { MinimisedRun } from '../../../sim/hunt/minimise-failure.js';
import { minimisedArtifact } from '../../../sim/saved-run/failure-artifact.js';
import { orreryCommand, quoted, shortest } from '../../../terminal/orrery-command.js';
import type { OutputFiles } from '../../files/output-files.js';
import type { Output } from '../../../terminal/output.js';
import { isStdout } from '../../../terminal/standard-output.js';
import { describeWriteError } from '../../user-error.js';
import type { FailingRun } from './failing-run.js';

/**
 * Minimised runs are saved in a subfolder, so that `orrery-out/*.json` matches only the files that `orrery hunt`
 * writes.
 */
const FOLDER = join('orrery-out', 'explained');

/**
 * Saves the minimised run, because the step numbers in the explanation do not apply to the original run.
 * @param out The value of `--out`. A write error changes the exit code only if this is set.
 * @returns The path, or undefined if there is no file to replay.
 */
export function saveMinimisedRun(
  failing: FailingRun,
  small: MinimisedRun,
  cause: Artifact['cause'],
  out: string | undefined,
  { output, files }: { readonly output: Output; readonly files: OutputFiles },
): string | undefined {
  const artifactFor = (file: string): Artifact => ({
    ...minimisedArtifact(failing.artifact, failing.scenario, file, failing.target, small),
    ...(cause && { cause }),
  });
  if (out !== undefined) {
    return files.write(out, () => formatArtifact(artifactFor(out))) && !isStdout(out) ? out : undefined;
  }
  try {
    return keepArtifact(FOLDER, failing.runCase.seed, artifactFor(join(FOLDER, 'any')));
  } catch (error) {
    output.note(`warning: the minimised run was not saved (use --out FILE): ${describeWriteError(error, FOLDER)}`);
    return undefined;
  }
}

/**
 * Prints the commands that replay and debug the explained run.
 * @param run An artifact, or a scenario followed by its `--seed`.
 */
export function reportCommands(output: Output, [what = '', ...options]: readonly string[]): void {
  const words = [what.endsWith('.json') ? shortest(what) : what, ...options].map(quoted).join(' ');
  for (const verb of ['replay', 'ui']) {
    output.print(`  ${verb.padEnd(10)}${output.colours.cyan(`${orreryCommand()} ${verb} ${words}`)}`);
  }
}
