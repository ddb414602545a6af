import { reportLines } from '../../../../sim/races/operations/report/report.js';
import { hasFailedPair, hasPassed } from '../../../../sim/races/operations/report/result.js';
import { select } from '../../../../sim/races/operations/selection.js';
import { exitCodeOf } from '../../../../terminal/exit-code.js';
import type { Output } from '../../../../terminal/output.js';
import { UsageError } from '../../../../terminal/usage-error.js';
import { rerunLines } from '../../../../testing/test-report.js';
import type { OutputFiles } from '../../../files/output-files.js';
import type { HuntFlags } from '../flags.js';
import type { OperationsDocument } from './document.js';

/** @throws UsageError if the command line has an option that only a hunt of seeds takes. */
export function requireOperationsOptions({ given = [] }: HuntFlags, supported: readonly string[]): void {
  const other = given.find((option) => !supported.includes(option));
  if (other !== undefined)
    throw new UsageError(`${other} does not apply here. With operations, the options are ${supported.join(', ')}.`);
}

/** Prints the result of a test with `operations`, writes its JSON, and returns the exit code. */
export function reportOperations(
  document: OperationsDocument,
  flags: HuntFlags,
  { output, files }: { readonly output: Output; readonly files: OutputFiles },
  wasInterrupted = false,
): number {
  const { shard, only, stoppedAt, findings, gaps, warnings, checks, coverage } = document;
  const isPart = shard !== undefined || only !== undefined;
  // An entry may match in a check that has not run here.
  const shown = isPart ? { ...document, unusedEntries: [] } : document;
  if (stoppedAt !== undefined) output.print(`The hunt was stopped at ${stoppedAt}, so the rest is not checked.`);
  for (const line of [...reportLines(shown), ...(only === undefined ? rerunLines(shown, document.test) : [])])
    output.print(line);
  // A test has `pay interrupted` only with `faults`, for example.
  const named = select(checks, { only });
  const lacksCheck = only !== undefined && named.length === 0;
  if (lacksCheck) output.print(`--only ${only}: this test has no such check, so it was not run.`);
  // Shards number the checks differently if an operation crashes, or is accepted, in only some of them.
  const due = stoppedAt === undefined ? select(named, { shares: shard ? [shard] : [] }) : [];
  const missing = due.filter((name) => !Object.hasOwn(coverage, name) && !hasFailedPair(name, [...findings, ...gaps]));
  if (missing.length > 0)
    output.print(`Not checked: ${missing.join(', ')}. Run all shards with the same options and environment.`);
  files.write(flags.json, () => `${JSON.stringify(document, null, 1)}\n`);
  const hasWarnings = flags.failOnWarnings === true && warnings.length + shown.unusedEntries.length > 0;
  return files.exitCode(
    exitCodeOf({
      nondeterministic: false,
      failed: findings.length > 0,
      vacuous:
        gaps.length + missing.length > 0 || hasWarnings || ((lacksCheck || !hasPassed(document)) && !wasInterrupted),
      interrupted: wasInterrupted,
    }),
  );
}
