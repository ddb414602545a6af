import { existsSync, mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';
import { writeArtifact, type Artifact } from '../../../sim/artifact/artifact.js';
import { faultHitsOf, idleFaults, type FaultHits } from '../../../sim/artifact/fault-hits.js';
import { isFinding } from '../../../sim/explanation/story/finding.js';
import type { RunResult } from '../../../sim/run.js';
import { isSameFailure } from '../../../sim/properties/broken-property.js';
import { readRegressions, type KeptRegression } from '../../../sim/artifact/regressions.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { originOf } from '../../../sim/saved-run/failure-artifact.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { quoted } from '../../../terminal/orrery-command.js';
import { openOutputs } from '../../files/output-files.js';
import type { RegressionsFlags } from './flags.js';
import { checkRegression, type RegressionReport } from './check-regression.js';
import { describeMisses } from '../../../sim/saved-run/staleness.js';
import { describeVerdict } from '../../../sim/saved-run/verdict.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { applyOptions, describeFailures, describeWarnings, isVacuous } from '../../../sim/usage/findings.js';
import { acceptFlags } from '../../runs/accept-flag.js';
import { openSavedRun } from '../../runs/open-run.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';

const SCHEMA_VERSION = 1;
const NAME = /^[a-z0-9-]{3,80}$/;

/** Runs `orrery regressions` and returns the exit code. */
export async function runRegressions(given: string | undefined, flags: RegressionsFlags): Promise<number> {
  checkFlags(flags);
  const { output, files } = openOutputs({ '--json': flags.json });
  const folder = given ?? defaultFolder(output);
  if (flags.keep !== undefined) return keep(output, folder, flags.keep, flags);
  const all = selected(readRegressions(folder), flags.only);
  if (all.length === 0) throw new UsageError(`${folder} contains no artifacts. Add one with --keep ARTIFACT.`);
  if (flags.list === true) {
    const rows = all.map(({ name, artifact, broke }) => [name, artifact.scenario.name, faultsOf(artifact), broke]);
    printTable(output, ['regression', 'scenario', 'faults', 'original bug'], rows, [2]);
    return EXIT.fine;
  }
  const reports: RegressionReport[] = [];
  for (const kept of all) {
    const report = await checkRegression(kept, flags.seedTimeout);
    reports.push({ ...report, stale: applyOptions(report.stale, flags) });
  }
  print(output, reports);
  files.write(flags.json, () => documentOf(reports));
  return files.exitCode(exitCodeFor(reports));
}

function defaultFolder(output: Output): string {
  const root = dirname(createRequire(import.meta.url).resolve('orrery/package.json'));
  if (basename(dirname(root)) === 'node_modules')
    output.note(
      'warning: the default folder is in node_modules, so an install may delete it. Name your own: orrery regressions FOLDER',
    );
  return join(root, 'props/regressions');
}

function exitCodeFor(reports: readonly RegressionReport[]): number {
  if (reports.some(({ isFailing }) => isFailing)) return EXIT.propertyFailed;
  if (reports.some(({ stale }) => isVacuous(stale))) return EXIT.diverged;
  return reports.some(({ verdict }) => verdict?.kind === 'diverged') ? EXIT.diverged : EXIT.fine;
}

function checkFlags(flags: RegressionsFlags): void {
  if (flags.failOnWarnings === true && (flags.keep ?? flags.list) !== undefined)
    throw new UsageError('--fail-on-warnings cannot be used with --keep or --list');
  if (flags.keep !== undefined) return;
  for (const option of ['name', 'broke', 'planted'] as const) {
    if (flags[option] !== undefined) throw new UsageError(`--${option} requires --keep ARTIFACT`);
  }
}

function print(output: Output, reports: readonly RegressionReport[]): void {
  const { green, red, yellow } = output.colours;
  const rows = reports.map(({ kept, verdict, isFailing, hang, stale, wallMs }) => {
    const colour = isFailing ? red : verdict?.kind === 'diverged' || stale.length > 0 ? yellow : green;
    const ended = verdict === undefined ? (isFailing ? 'fails' : 'passes') : describeVerdict(verdict);
    const text = hang === undefined ? ended : 'hangs';
    return [kept.name, kept.artifact.scenario.name, faultsOf(kept.artifact), formatDuration(wallMs), colour(text)];
  });
  printTable(output, ['regression', 'scenario', 'faults', 'time', 'verdict'], rows, [2, 3]);
  for (const { kept, hang } of reports) if (hang !== undefined) output.print(red(`${kept.name}: ${hang}`));
  const unfailed = reports.filter(({ isFailing }) => !isFailing);
  const inconclusive = unfailed.filter(({ verdict }) => verdict?.kind === 'diverged').length;
  const staleCount = reports.filter(({ stale }) => stale.length > 0).length;
  const rest = [
    inconclusive === 0 ? '' : `, ${inconclusive} inconclusive`,
    staleCount === 0 ? '' : `, ${staleCount} possibly stale`,
  ].join('');
  output.print(`${unfailed.length - inconclusive} of ${reports.length} pass on this build${rest}`);
  const findings = reports
    .flatMap(({ stale }) => stale)
    .map((finding) => ({ ...finding, problem: `${finding.name} may be stale: ${finding.problem}` }));
  if (findings.length === 0) return;
  for (const warning of describeWarnings(findings)) output.print(yellow(`warning: ${warning}`));
  for (const line of describeFailures(findings, (names) => `pass ${acceptFlags(names)}`)) output.print(red(line));
  output.print(
    'A stale regression can pass although its bug is back. If a property fails later, look for the bug first.',
  );
  output.print('If a fault has moved, check that the regression still catches the bug when you put it back.');
  output.print('If it does, remove the bug again and update the file with --keep FILE.');
  output.print('Otherwise, correct the scenario, or replace the regression with a run from a new hunt.');
}

function faultsOf({ plan }: KeptRegression['artifact']): string {
  return String(plan.faults.length);
}

function selected(all: readonly KeptRegression[], only: readonly string[] | undefined): readonly KeptRegression[] {
  if (only === undefined) return all;
  const unknown = only.find((name) => !all.some((kept) => kept.name === name));
  if (unknown !== undefined) {
    throw new UsageError(`unknown regression ${unknown}. Replace --only with --list to see all names.`);
  }
  return all.filter(({ name }) => only.includes(name));
}

/**
 * Copies an artifact into the folder, making its scenario path relative to that folder, and records what its faults hit
 * on this build. A regression that is already in the folder is updated in place.
 */
async function keep(output: Output, folder: string, file: string, flags: RegressionsFlags): Promise<number> {
  const saved = openSavedRun(file);
  const { artifact } = saved;
  if (artifact.violations.some(isFinding))
    throw new UsageError(
      `${file} is a finding of operations, and cannot show that its race is fixed. Keep those operations in the test instead.`,
    );
  const { name, broke, planted } = { ...artifact.regression, ...flags };
  if (name === undefined || !NAME.test(name)) {
    const given = name === undefined ? '' : `, not ${JSON.stringify(name)}`;
    throw new UsageError(`--keep requires a --name of 3 to 80 lowercase letters, digits and "-"${given}`);
  }
  if (broke === undefined) throw new UsageError('--keep requires --broke, a one-sentence description of the bug');
  const target = join(folder, `${name}.json`);
  if (existsSync(target) && resolve(target) !== resolve(file))
    throw new UsageError(`--name ${name}: ${target} already exists. Choose another name.`);
  const scenario = await saved.openScenario();
  const result = await replayToKeep(output, saved, flags.seedTimeout);
  const hits = result && faultHitsOf(result);
  const then = saved.violation;
  const showsBug =
    then !== undefined && result?.violations.some((violation) => isSameFailure(violation, then)) === true;
  if (hits !== undefined && !showsBug) warnAboutMisses(output, artifact, hits);
  const { origin } = artifact.scenario;
  // The hash stays that of the code that produced the fingerprint. Otherwise `replay` would take a fix for nondeterminism.
  const moved = { ...originOf(scenario, target), ...(origin.kind === 'file' && { hash: origin.hash }) };
  mkdirSync(folder, { recursive: true });
  writeArtifact(target, {
    ...withoutOriginalDigest(artifact),
    scenario: { ...artifact.scenario, origin: moved },
    regression: { name, broke, ...(planted === undefined ? {} : { planted }), ...(hits && { hits }) },
  });
  output.print(`kept      ${target}`);
  output.print(
    showsBug
      ? `The run fails on this build. After you have fixed the bug, run: orrery regressions ${quoted(folder)}`
      : 'A fix can move the faults to other work. Put the bug back once, and check that this regression fails.',
  );
  return EXIT.fine;
}

/** A run that cannot be replayed here, for example without its database server, is still worth keeping. */
async function replayToKeep(
  output: Output,
  saved: SavedRun,
  timeoutS: number | undefined,
): Promise<RunResult | undefined> {
  const result = saved.hasDied ? 'the saved run did not finish' : await saved.tryRerun(timeoutS);
  if (typeof result !== 'string') return result;
  output.note(`warning: could not record what the faults hit: ${result}`);
  return undefined;
}

/** The fix itself can shift the timing. Later replays cannot notice that, because they compare with this one. */
function warnAboutMisses(output: Output, { plan, minimised, regression }: Artifact, hits: FaultHits): void {
  for (const miss of describeMisses(regression?.hits ?? {}, hits))
    output.note(`warning: ${miss}. The file now records what the fault hits on this build.`);
  const missed = idleFaults(plan, hits);
  if (missed.length === 0) return;
  output.note(`warning: these faults hit nothing on this build: ${missed.join(', ')}.`);
  output.note(
    minimised === undefined
      ? 'The failure may not need them. `orrery explain` saves a minimised artifact, which makes a better regression.'
      : 'If the regression no longer catches the bug, replace it with a run from a new hunt.',
  );
}

/**
 * A minimised artifact includes a digest of the original run's trace. The digest shows where a replay of the original
 * diverges. Regression tests replay only the minimised run, so this function drops the digest to save space.
 */
function withoutOriginalDigest(artifact: Artifact): Artifact {
  if (artifact.minimised === undefined) return artifact;
  const { digest: _digest, ...original } = artifact.minimised.original;
  return { ...artifact, minimised: { ...artifact.minimised, original } };
}

function documentOf(reports: readonly RegressionReport[]): string {
  const regressions = reports.map(({ kept, verdict, isFailing, hang, stale }) => ({
    name: kept.name,
    scenario: kept.artifact.scenario.name,
    faults: kept.artifact.plan.faults.length,
    comparison: verdict?.kind ?? null,
    divergedAt: verdict?.divergence?.step ?? null,
    verdict: isFailing ? 'failed' : 'passed',
    ...(hang === undefined ? {} : { hang }),
    stale: stale.map(({ problem }) => problem),
    broke: kept.broke,
  }));
  return `${JSON.stringify({ schemaVersion: SCHEMA_VERSION, regressions }, null, 1)}\n`;
}
