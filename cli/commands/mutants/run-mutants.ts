import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EXIT } from '../../../terminal/exit-code.js';
import type { MutantsFlags } from './flags.js';
import { formatDuration, formatNumber, printTable, type Output } from '../../../terminal/output.js';
import { openOutputs } from '../../files/output-files.js';
import { corpusFilesUnder, readCorpus, type PlantedBug } from '../../../props/mutation/corpus.js';
import { huntMutant, type MutantOutcome } from '../../../props/mutation/mutant-hunt.js';
import { isSmallEnough, minimiseMutant, type MinimisedMutant } from '../../../props/mutation/minimised-mutant.js';
import { findProjectRoot } from '../../../props/mutation/project-root.js';
import { ScratchBuild } from '../../../props/mutation/scratch-build.js';
import { selectBugs, writeDocument } from './selection.js';
import { CleanSeeds, verifyMutant, type Verification } from '../../../props/mutation/verification.js';

interface MutantReport extends MutantOutcome, Verification {
  /** Set if `--minimise` was given and the bug was found. */
  readonly minimised?: MinimisedMutant;
}

/** Injects each known bug, searches for a failing seed, and replays that seed. Returns the exit code. */
export async function runMutants(flags: MutantsFlags): Promise<number> {
  const { output, files } = openOutputs({ '--json': flags.json });
  const projectRoot = findProjectRoot('mutants');
  const bugs = selectBugs(readCorpus(flags.corpus ?? corpusFilesUnder(projectRoot)), flags).map((bug) =>
    flags.ignoreFoundAt === true ? { ...bug, foundAt: undefined } : bug,
  );
  if (flags.list === true) {
    printCorpus(output, bugs);
    writeDocument(files, flags.json, bugs);
    return files.exitCode(EXIT.fine);
  }
  const reports = await reportAll(bugs, projectRoot, flags, output);
  printReports(output, reports);
  const documents = reports.map(({ bug, ...rest }) => ({ ...bug, ...rest }));
  writeDocument(files, flags.json, documents);
  if (flags.minimise === true) printMinimised(output, reports);
  const isDone = (report: MutantReport): boolean =>
    isProven(report) && (flags.minimise !== true || isSmallEnough(report.bug, report.minimised));
  return files.exitCode(reports.every(isDone) ? EXIT.fine : EXIT.propertyFailed);
}

function printCorpus(output: Output, bugs: readonly PlantedBug[]): void {
  const rows = bugs.map((bug) => [bug.name, bug.scenario, bug.expects, bug.source]);
  printTable(output, ['bug', 'scenario', 'expects', 'source'], rows);
}

async function reportAll(
  bugs: readonly PlantedBug[],
  projectRoot: string,
  flags: MutantsFlags,
  output: Output,
): Promise<readonly MutantReport[]> {
  const scratch = new ScratchBuild(projectRoot);
  const outDirectory = mkdtempSync(join(tmpdir(), 'orrery-mutants-out-'));
  const budget = { lastSeed: flags.seeds, wallMs: flags.budget * 1000 };
  const cleanSeeds = new CleanSeeds(join(projectRoot, 'dist/cli/main.js'), outDirectory);
  const reports: MutantReport[] = [];
  try {
    for (const bug of bugs) {
      output.note(
        `planting ${bug.name} (${reports.length + 1} of ${bugs.length}), hunting ${bug.scenario} for ${bug.expects}`,
      );
      const remove = await scratch.plant(bug);
      const ownDirectory = join(outDirectory, bug.name);
      const outcome = await huntMutant(scratch.cli, bug, budget, ownDirectory);
      // Minimise before verifying. Verification repeats the same seed and overwrites its artifact.
      const minimised = flags.minimise === true ? await minimiseMutant(scratch.cli, outcome, ownDirectory) : undefined;
      const verification = await verifyMutant(outcome, scratch.cli, cleanSeeds);
      remove();
      const report = { ...outcome, ...verification, ...(minimised === undefined ? {} : { minimised }) };
      reports.push(report);
      output.note(`  ${describe(report)}`);
    }
  } finally {
    scratch.remove();
    rmSync(outDirectory, { recursive: true, force: true });
  }
  return reports;
}

function isProven({ found, isReplayed, isCleanPassing }: MutantReport): boolean {
  return found && isReplayed && isCleanPassing;
}

function describe(report: MutantReport): string {
  const spent = `${formatNumber(report.seedsRun)} seeds, ${formatDuration(report.wallMs)}`;
  if (!report.found) return `not found in ${spent}`;
  const warnings = [
    report.isReplayed ? '' : 'but the replay differs',
    report.isCleanPassing ? '' : 'but the unmodified build also fails',
  ];
  return [
    `found at seed ${report.seed}, step ${report.step}, in ${spent}`,
    ...warnings.filter((warning) => warning !== ''),
    ...describeMinimised(report.minimised),
  ].join(', ');
}

function describeMinimised(minimised: MinimisedMutant | undefined): readonly string[] {
  if (minimised === undefined) return [];
  const { faults, faultsFound, wallMs } = minimised;
  return [`minimised from ${faultsFound} to ${faults} faults in ${formatDuration(wallMs)}`];
}

function printReports(output: Output, reports: readonly MutantReport[]): void {
  const { green, red } = output.colours;
  const rows = reports.map((report) => [
    report.bug.name,
    report.bug.expects,
    report.found ? green('found') : red('NOT FOUND'),
    report.seed === undefined ? '' : String(report.seed),
    report.step ?? '',
    formatNumber(report.steps),
    formatDuration(report.wallMs),
    report.found ? (report.isReplayed ? 'same' : red('DIFFERENT')) : '',
    report.found ? (report.isCleanPassing ? 'passes' : red('FAILS')) : '',
  ]);
  const heads = ['bug', 'property', 'verdict', 'seed', 'step', 'steps run', 'time', 'replay', 'unmodified build'];
  printTable(output, heads, rows, [3, 5, 6]);
  const found = reports.filter(isProven).length;
  output.print(
    `${found} of ${reports.length} planted bugs were caught by the expected property, replayed, and absent from the unmodified build`,
  );
}

function printMinimised(output: Output, reports: readonly MutantReport[]): void {
  const { green, red } = output.colours;
  const rows = reports.map(({ bug, found, minimised }) => {
    const { faultsFound, faults, requests, nodes } = minimised ?? {};
    const counts = [faultsFound, faults, bug.leastFaults, requests, nodes].map((count) => String(count ?? ''));
    const effort =
      minimised === undefined ? ['', ''] : [formatNumber(minimised.runs), formatDuration(minimised.wallMs)];
    const verdict = isSmallEnough(bug, minimised) ? green('small') : red(minimised ? 'TOO LARGE' : 'NOT MINIMISED');
    return [bug.name, ...counts, ...effort, found ? verdict : ''];
  });
  const heads = ['bug', 'original faults', 'faults', 'fewest known', 'requests', 'nodes', 'runs', 'time', 'verdict'];
  printTable(output, heads, rows, [1, 2, 3, 4, 5, 6, 7]);
}
