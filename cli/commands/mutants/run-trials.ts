import { EXIT } from '../../../terminal/exit-code.js';
import type { MutantsFlags } from './flags.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { openOutputs } from '../../files/output-files.js';
import { UsageError } from '../../../terminal/usage-error.js';
import {
  readTestedCorpus,
  regressionCorporaUnder,
  simulatorCorpusUnder,
  type TestedBug,
} from '../../../props/mutation/corpus.js';
import { findProjectRoot } from '../../../props/mutation/project-root.js';
import { selectBugs, writeDocument } from './selection.js';
import { readReplayedBugs, tryReplay, type ReplayedBug } from '../../../props/mutation/replay-trial.js';
import { ScratchSources } from '../../../props/mutation/scratch-sources.js';
import { TestTrials, type TrialResult } from '../../../props/mutation/test-trial.js';

type Bug = TestedBug | ReplayedBug;
type Report = Bug & TrialResult & { readonly wallMs: number };

/**
 * Runs `orrery mutants --simulator` or `--regressions`, where one test or saved run must catch each bug. Returns the
 * exit code.
 */
export async function runTrials(flags: MutantsFlags): Promise<number> {
  const isSimulator = flags.simulator === true;
  if (flags.minimise === true) {
    const mode = isSimulator ? '--simulator' : '--regressions';
    throw new UsageError(`--minimise cannot be combined with ${mode}, which runs tests instead of hunts`);
  }
  const { output, files } = openOutputs({ '--json': flags.json });
  const root = findProjectRoot('mutants');
  const all: readonly Bug[] = isSimulator
    ? readTestedCorpus(flags.corpus ?? [simulatorCorpusUnder(root)])
    : [...readReplayedBugs(root), ...readTestedCorpus([regressionCorporaUnder(root).tested])];
  const bugs = selectBugs(all, flags);
  if (flags.list === true) {
    const rows = bugs.map((bug) => [bug.name, checkOf(bug), bug.expects, bug.source]);
    printTable(output, ['mutation', 'test', 'expects', 'source'], rows);
    writeDocument(files, flags.json, bugs);
    return files.exitCode(EXIT.fine);
  }
  const reports = await tryAll(bugs, root, output);
  printReports(output, reports);
  const caught = reports.filter(({ verdict }) => verdict === 'caught').length;
  const summary = isSimulator
    ? 'simulator bugs were caught by the expected test'
    : 'regressions fail with their bug and pass without it';
  output.print(`${caught} of ${reports.length} ${summary}`);
  writeDocument(files, flags.json, reports);
  return files.exitCode(caught === reports.length ? EXIT.fine : EXIT.propertyFailed);
}

function checkOf(bug: Bug): string {
  return 'test' in bug ? bug.test : `a saved run of ${bug.scenario}`;
}

async function tryAll(bugs: readonly Bug[], projectRoot: string, output: Output): Promise<readonly Report[]> {
  const scratch = new ScratchSources(projectRoot);
  const reports: Report[] = [];
  try {
    const tests = new TestTrials(
      scratch,
      bugs.filter((bug) => 'test' in bug),
    );
    for (const bug of bugs) {
      output.note(`planting ${bug.name} (${reports.length + 1} of ${bugs.length}), running ${checkOf(bug)}`);
      const startedMs = performance.now();
      const result = await ('test' in bug ? tests.try(bug) : tryReplay(scratch, bug));
      const wallMs = performance.now() - startedMs;
      reports.push({ ...bug, ...result, wallMs });
      output.note(`  ${result.verdict} in ${formatDuration(wallMs)}`);
    }
  } finally {
    scratch.remove();
  }
  return reports;
}

function printReports(output: Output, reports: readonly Report[]): void {
  const { green, red } = output.colours;
  const rows = reports.map((report) => [
    report.name,
    checkOf(report),
    report.expects,
    report.verdict === 'caught' ? green(report.verdict) : red(report.verdict.toUpperCase()),
    String(report.failed.length),
    formatDuration(report.wallMs),
  ]);
  printTable(output, ['mutation', 'test', 'expected to fail', 'verdict', 'failed', 'time'], rows, [4, 5]);
}
