import { exitCodeOf } from '../../../terminal/exit-code.js';
import type { Output } from '../../../terminal/output.js';
import type { Verdict } from './trial.js';

/** Prints the failures of the tests on real processes and returns the exit code. */
export function reportVerdicts(output: Output, verdicts: readonly Verdict[], interrupted: boolean): number {
  const failed = verdicts.filter(({ failures }) => failures.length > 0);
  for (const { failures, folder } of failed) {
    for (const failure of failures) output.print(`${output.colours.red('FAILED')} ${failure}`);
    if (folder !== undefined) output.print(`logs, journals and data are in ${folder}`);
  }
  return exitCodeOf({ failed: failed.length > 0, interrupted, nondeterministic: false });
}

export function trialDocument(fields: object): string {
  return `${JSON.stringify({ schemaVersion: 1, ...fields }, null, 1)}\n`;
}
