import type { Cause } from '../../../sim/races/access/cause.js';
import { formatArtifact } from '../../../sim/artifact/artifact.js';
import { orreryCommand, quoted, shortest } from '../../../terminal/orrery-command.js';
import type { Output } from '../../../terminal/output.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import type { OutputFiles } from '../../files/output-files.js';
import { causeOfRun } from '../../runs/run-cause.js';
import { reportCause } from '../../runs/story-report.js';
import { openSavedRun } from '../../runs/open-run.js';

/** Finds the cause of a saved failure, adds it to the artifact and prints it. */
export async function addCause(
  file: string,
  scenario: OpenedScenario,
  output: Output,
  files: OutputFiles,
  budgetMs: number | undefined,
): Promise<Cause | undefined> {
  const { artifact, spec } = openSavedRun(file);
  const failure = { scenario, artifact, target: artifact.violations[0]! };
  const cause = await causeOfRun(failure, spec, artifact.fingerprint, output, budgetMs);
  if (cause === undefined) return undefined;
  files.write(file, () => formatArtifact({ ...artifact, cause }));
  output.print(`${scenario.name}, seed ${artifact.seed}:`);
  reportCause(output, cause, '  ');
  output.print(`  explain   ${output.colours.cyan(`${orreryCommand()} explain ${quoted(shortest(file))}`)}`);
  return cause;
}
