import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import { EXIT } from '../../terminal/exit-code.js';
import { interruptible } from '../../terminal/interruptible.js';
import { processOutput } from '../../terminal/output.js';
import { reportVerdicts } from '../../props/trials/cluster/report.js';
import { Trial } from '../../props/trials/cluster/trial.js';

export function drillCommand(name: string): Command {
  return new Command(`npm run demo -- ${name}`)
    .allowExcessArguments(false)
    .showHelpAfterError()
    .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? EXIT.fine : EXIT.wrongUse));
}

export function mainOf(clone: string): string {
  const main = resolve(clone, 'dist/cli/main.js');
  if (existsSync(main)) return main;
  throw new InvalidArgumentError(`${main} does not exist; run "npm ci" in that clone.`);
}

/** Runs a drill as a trial, prints its verdict and sets the exit code. */
export async function runDrill(drill: (trial: Trial) => Promise<void>): Promise<void> {
  const output = processOutput();
  await interruptible(async (signal) => {
    process.exitCode = reportVerdicts(output, [await Trial.run(signal, drill)], signal.aborted);
    if (process.exitCode === EXIT.fine) output.print('PASSED');
  });
}

export const COORDINATOR_OPTION = new Option('--coordinator <name>', 'the coordinator that the nodes use')
  .choices(['raft', 'etcd'])
  .default('raft');
