import { FILE_BYTES_MAX, readLimited } from '../../../sim/artifact/limited-file.js';
import type { HuntDocument } from '../../../sim/hunt/files/document.js';
import { mergeDocuments, parseJson, readDocuments } from '../../../sim/hunt/files/merge-documents.js';
import { Reduction } from '../../../sim/hunt/outcomes/reduction.js';
import { huntPage } from '../../../web/report/hunt-page.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import type { HuntFlags } from './flags.js';
import { mergeShards } from './operations/document.js';
import { reportOperations, requireOperationsOptions } from './operations/report.js';
import { reportFailure, reportScenario, type HuntSummary } from './report.js';
import { isVacuous } from '../../../sim/usage/findings.js';
import { textOfDocuments } from './run-hunt.js';
import type { Output } from '../../../terminal/output.js';
import { openOutputs } from '../../files/output-files.js';
import { UsageError } from '../../../terminal/usage-error.js';

/** The maximum number of failures to print. Further failures are only counted. */
const FAILURES_SHOWN = 20;

/** Runs `orrery hunt --merge`. The exit code is the same as if one hunt had run all the seeds. */
export function runMerge(names: readonly string[], files: readonly string[], flags: HuntFlags): number {
  if (names.length > 0) {
    throw new UsageError(
      `--merge ${files.join(' ')}: the files already name their scenarios. Remove ${names.join(' ')} from the command.`,
    );
  }
  const { output, files: written } = openOutputs({ '--json': flags.json, '--report': flags.report });
  const parsed = files.map((file) => ({ file, data: parseJson(file, readLimited(file, FILE_BYTES_MAX)) }));
  if (parsed.some(({ data }) => 'operations' in Object(data))) {
    requireOperationsOptions(flags, ['--merge', '--json', '--fail-on-warnings']);
    return reportOperations(mergeShards(parsed), flags, { output, files: written });
  }
  const read = parsed.map(({ file, data }) => ({ file, documents: readDocuments(file, data) }));
  const merged = mergeDocuments(read, flags);
  for (const one of merged) report(output, one);
  written.write(flags.json, () => textOfDocuments(merged.length === 1, merged));
  written.write(flags.report, () => huntPage(merged));
  const has = (verdicts: readonly string[]): boolean =>
    merged.some(({ runs }) => runs.some(({ verdict }) => verdicts.includes(verdict)));
  const code = exitCodeOf({
    nondeterministic: has(['nondeterministic']),
    failed: has(['failed', 'died']),
    vacuous: merged.some(({ findings }) => isVacuous(findings)),
    interrupted: merged.some(({ ending }) => ending === 'interrupted'),
  });
  return written.exitCode(code);
}

function report(output: Output, document: HuntDocument): void {
  const failures = document.runs.filter(({ verdict }) => verdict !== 'passed');
  for (const run of failures.slice(0, FAILURES_SHOWN)) reportFailure(output, { name: document.scenario }, run);
  if (failures.length > FAILURES_SHOWN) output.print(`and ${failures.length - FAILURES_SHOWN} more failed seeds`);
  if (failures.length > 0) output.note('the artifacts are on the machines that ran the shards, in their --out folders');
  reportScenario(output, summaryOf(document), document.failuresWanted ?? Infinity);
}

function summaryOf({ scenario, workers, seeds, runs, groups, missing, ending, ...rest }: HuntDocument): HuntSummary {
  const sum = new Reduction(seeds, Infinity, () => undefined);
  for (const run of runs) sum.add({ run });
  sum.flush();
  const { totals, reached } = sum;
  const { faults = {}, findings = [], races, confidence } = rest;
  const summary = { name: scenario, workers, totals, groups, reached, missing, faults, findings, ending };
  return { ...summary, ...(confidence && { confidence }), ...(races && { races }) };
}
