import type { Cause } from '../../../sim/races/access/cause.js';
import { formatArtifact, readArtifact } from '../../../sim/artifact/artifact.js';
import { runSpecOf } from '../../../sim/artifact/regressions.js';
import { orreryCommand, quoted, shortest } from '../../../terminal/orrery-command.js';
import type { Output } from '../../../terminal/output.js';
import type { OpenedScenario } from '../../../testing/simulate/open-scenario.js';
import type { OutputFiles } from '../../files/output-files.js';
import { causeOfRun } from '../../runs/run-cause.js';
import { reportCause } from '../../runs/story-report.js';

/** Finds the cause of a saved failure, adds it to the artifact and prints it. */
export async function addCause(
  file: string,
  scenario: OpenedScenario,
  output: Output,
  files: OutputFiles,
  budgetMs: number | undefined,
): Promise<Cause | undefined> {
  const artifact = readArtifact(file);
  const failure = { scenario, artifact, target: artifact.violations[0]! };
  const cause = await causeOfRun(failure, runSpecOf(artifact), artifact.fingerprint, output, budgetMs);
  if (cause === undefined) return undefined;
  files.write(file, () => formatArtifact({ ...artifact, cause }));
  output.print(`${scenario.name}, seed ${artifact.seed}:`);
  reportCause(output, cause, '  ');
  output.print(`  explain   ${output.colours.cyan(`${orreryCommand()} explain ${quoted(shortest(file))}`)}`);
  return cause;
}
