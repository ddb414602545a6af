import { readLimited } from '../../../sim/artifact/limited-file.js';
import type { HuntDocument } from '../../../sim/hunt/files/document.js';
import { mergeDocuments, readDocuments } from '../../../sim/hunt/files/merge-documents.js';
import { Reduction } from '../../../sim/hunt/outcomes/reduction.js';
import { huntPage } from '../../../web/report/hunt-page.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import type { HuntFlags } from './flags.js';
import { failsOnWarning, hasIdleCheck, reportFailure, reportScenario } from './report.js';
import { textOfDocuments } from './run-hunt.js';
import { processOutput, type Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { checkOutputFile } from '../../files/output-path.js';
import { UsageError } from '../../../terminal/usage-error.js';

const BYTES_MAX = 500_000_000;

/** The maximum number of failures to print. Further failures are only counted. */
const FAILURES_SHOWN = 20;

/** Runs `orrery hunt --merge`. The exit code is the same as if one hunt had run all the seeds. */
export function runMerge(names: readonly string[], files: readonly string[], flags: HuntFlags): number {
  if (names.length > 0) {
    throw new UsageError(
      `--merge ${files.join(' ')}: the files already name their scenarios. Remove ${names.join(' ')} from the command.`,
    );
  }
  checkOutputFile('--json', flags.json);
  checkOutputFile('--report', flags.report);
  const output = processOutput(flags.json, flags.report);
  const read = files.map((file) => ({ file, documents: readDocuments(file, readLimited(file, BYTES_MAX)) }));
  const merged = mergeDocuments(read);
  for (const one of merged) report(output, flags, one);
  const written = new OutputFiles(output);
  written.write(flags.json, () => textOfDocuments(merged.length === 1, merged));
  written.write(flags.report, () => huntPage(merged));
  const has = (verdicts: readonly string[]): boolean =>
    merged.some(({ runs }) => runs.some(({ verdict }) => verdicts.includes(verdict)));
  const code = exitCodeOf({
    nondeterministic: has(['nondeterministic']),
    failed: has(['failed', 'died']),
    vacuous: merged.some(
      ({ isBuiltIn = false, seeds, missing, ruledOut = [], warnings = [], runs }) =>
        missing.length + ruledOut.length > 0 ||
        failsOnWarning(flags, { warnings }) ||
        runs.length === 0 ||
        hasIdleCheck(isBuiltIn, sumOf(seeds, runs).totals),
    ),
    interrupted: merged.some(({ ending }) => ending === 'interrupted'),
  });
  return written.exitCode(code);
}

function sumOf(seeds: HuntDocument['seeds'], runs: HuntDocument['runs']): Reduction {
  const sum = new Reduction(seeds, Infinity, () => undefined);
  for (const run of runs) sum.add({ run });
  sum.flush();
  return sum;
}

function report(
  output: Output,
  flags: HuntFlags,
  { scenario, workers, seeds, runs, groups, missing, ending, confidence, ...rest }: HuntDocument,
): void {
  const { totals, reached } = sumOf(seeds, runs);
  const failures = runs.filter(({ verdict }) => verdict !== 'passed');
  for (const run of failures.slice(0, FAILURES_SHOWN)) reportFailure(output, { name: scenario }, run);
  if (failures.length > FAILURES_SHOWN) output.print(`and ${failures.length - FAILURES_SHOWN} more failed seeds`);
  if (failures.length > 0) output.note('the artifacts are on the machines that ran the shards, in their --out folders');
  const { faults = {}, ruledOut = [], warnings = [], races, isBuiltIn = false } = rest;
  const summary = { name: scenario, workers, totals, groups, reached, missing, faults, ruledOut, warnings, ending };
  const estimate = confidence === undefined ? {} : { confidence };
  reportScenario(
    output,
    { ...summary, isBuiltIn, ...estimate, ...(races && { races }) },
    flags,
    rest.failuresWanted ?? Infinity,
  );
}
