import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { Coordinator } from '../../../protocols/coordinator/index.js';
import { etcdCoordinator } from '../../../protocols/etcd/index.js';
import { gossipCoordinator } from '../../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../../protocols/lease/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../../scheduler/index.js';
import { schedulerRaftScenario } from '../../../props/scenarios/scheduler/basic.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { huntOn, type ScenarioReport } from '../../../sim/hunt/hunt.js';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import type { RunSummary } from '../../../sim/hunt/outcomes/seed-outcome.js';
import type { HuntPool } from '../../../sim/hunt/pool.js';
import { comparisonPage } from '../../../web/report/page.js';
import type { Comparison, CoordinatorFigures, PlacementCheck } from '../../../web/report/comparison.js';
import type { CompareFlags } from './flags.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import { writeFailure } from '../../../sim/saved-run/failure-artifact.js';
import { reportArtifact, reportFailure } from '../hunt/report.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { openScenario } from '../../runs/open-run.js';
import { formatCount, type Output } from '../../../terminal/output.js';
import { openOutputs, type OutputFiles } from '../../files/output-files.js';
import { checkOutputFolder } from '../../files/output-path.js';
import { progressDisplay } from '../../../terminal/progress.js';
import { orreryCommand } from '../../../terminal/orrery-command.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { coordinatorFigures } from '../../../props/trials/compare/coordinator-figures.js';
import { rerunOn, type Rerun } from '../../../props/trials/compare/rerun.js';
import { PlacementChecker } from '../../../props/trials/compare/placement-check.js';
import { printComparison, printPlacementChecks } from './print-comparison.js';
import { tasksTooLong } from './tasks-too-long.js';
import { workerCountOf } from './workers.js';
import { pictureWorstSeed, type TracedSeed } from './worst-seed.js';

const FAILURES_SHOWN = 5;
const LIMITS = Object.freeze({ timeoutMs: 120_000 });
const COORDINATORS = Object.freeze([raftCoordinator, leaseCoordinator, etcdCoordinator, gossipCoordinator]);

interface Contestant {
  readonly coordinator: Coordinator;
  readonly scenario: OpenedScenario;
}

/** The simulation results for all coordinators that are being compared. */
interface Hunted {
  readonly reports: readonly ScenarioReport[];
  readonly runsOf: ReadonlyMap<string, readonly RunSummary[]>;
  readonly rerun: Rerun;
}

/** Runs `orrery compare` and returns the exit code. */
export async function runCompare(flags: CompareFlags, pool: HuntPool): Promise<number> {
  checkOutputFolder('--out', flags.out);
  const { output, files } = openOutputs({ '--json': flags.json, '--report': flags.report });
  const params = readParams(flags.tasks);
  const contestants: Contestant[] = [];
  for (const coordinator of COORDINATORS.filter(({ name }) => flags.coordinators.includes(name))) {
    const scenario = await openScenario(`scheduler-${coordinator.name}`);
    contestants.push({ coordinator, scenario: { ...scenario, reference: { ...scenario.reference, params } } });
  }
  return interruptible(async (signal) => {
    const hunted = await huntAll(pool, contestants, flags, output, files, signal);
    const figures = hunted.reports.map((report, index) =>
      coordinatorFigures(contestants[index]!.coordinator, report, hunted.runsOf.get(report.scenario.name) ?? []),
    );
    printComparison(output, figures);
    const { placements, traced } = await rerunSeeds(contestants, hunted, flags, output, signal);
    const different = placements.filter(({ inline, threads }) => inline !== threads);
    const nondeterministic = different.length > 0 || traced.some((seed) => !seed.isDeterministic);
    printPlacementChecks(output, nondeterministic ? different : placements);
    const reported = figures.map((each) => withTracedFailure(each, traced));
    const worst = traced.map(({ picture }) => picture);
    writeResults(flags, { ...comparisonOf(flags, reported), placements, worst }, output, files);
    const code = exitCodeOf({
      nondeterministic,
      failed: figures.some(({ failedSeeds }) => failedSeeds.length > 0),
      interrupted: signal.aborted,
    });
    return files.exitCode(code);
  });
}

function isTraced({ report, json }: CompareFlags): boolean {
  return report !== undefined || json !== undefined;
}

/** A seed that ran differently when it was traced counts as failed, as it does in a hunt. */
function withTracedFailure(figures: CoordinatorFigures, traced: readonly TracedSeed[]): CoordinatorFigures {
  const failed = traced.find(
    ({ picture, isDeterministic }) => !isDeterministic && picture.coordinator === figures.coordinator,
  );
  return failed ? { ...figures, failedSeeds: [...new Set([...figures.failedSeeds, failed.picture.seed])] } : figures;
}

/** How many times each non-cron task is submitted. */
const COPIES = 3;
const MEMBERS = 3;

function readParams(tasksFile: string | undefined): Plain {
  if (tasksFile === undefined) return {};
  const tasks = readDefinitionsFile(tasksFile, createCalendar());
  const { healMs } = schedulerRaftScenario;
  const found = tasksTooLong(tasks, { healMs, copies: COPIES, slots: MEMBERS * DEFAULT_SCHEDULER_OPTIONS.slots });
  if (found.length > 0) throw new UsageError(found.map((reason) => `${tasksFile}: ${reason}`).join('\n'));
  return { tasks: tasks, copies: COPIES };
}

async function huntAll(
  pool: HuntPool,
  contestants: readonly Contestant[],
  flags: CompareFlags,
  output: Output,
  files: OutputFiles,
  signal: AbortSignal,
): Promise<Hunted> {
  const seeds = parseSeedRange(flags.seeds);
  const display = progressDisplay();
  const runsOf = new Map<string, RunSummary[]>(contestants.map(({ scenario }) => [scenario.name, []]));
  const scenarioOf = new Map(contestants.map(({ scenario }) => [scenario.name, scenario]));
  const madeBy = madeByThis();
  let reported = 0;
  const reports = await huntOn(pool, {
    seeds,
    scenarios: contestants.map(({ scenario }) => scenario),
    placement: { kind: 'inline' },
    workers: workerCountOf(flags),
    failuresWanted: Infinity,
    // Of ten seeds or fewer, the hunt would repeat only the first, and tracing repeats a whole seed anyway.
    verify: isTraced(flags) && flags.threadSeeds > 0 && countSeeds(seeds) <= 10 ? 'none' : 'tenth',
    isGuarded: true,
    limits: LIMITS,
    signal,
    onOutcome: ({ name }, outcome) => {
      const { run, details } = outcome;
      runsOf.get(name)?.push(run);
      const scenario = scenarioOf.get(name);
      if (run.verdict === 'passed' || scenario === undefined || ++reported > FAILURES_SHOWN) return;
      display.clear();
      reportFailure(output, scenario, run);
      const artifact =
        details === undefined
          ? undefined
          : files.attempt(flags.out, () =>
              writeFailure(flags.out, scenario, { placement: 'inline' }, madeBy, run, details),
            );
      reportArtifact(output, artifact, `${orreryCommand()} replay ${artifact ?? `${name} --seed ${run.seed}`}`);
    },
    onProgress: ({ scenario, seedsWanted, totals }) => {
      const { seeds: done, simulatedMs, failed, nondeterministic } = totals;
      display.show({ label: scenario, done, wanted: seedsWanted, failures: failed + nondeterministic, simulatedMs });
    },
    onScenario: () => display.clear(),
  });
  return { reports, runsOf, rerun: rerunOn(pool, LIMITS) };
}

/** Reruns each coordinator's first seeds with a thread per node, and its worst seed with tracing. */
async function rerunSeeds(
  contestants: readonly Contestant[],
  { runsOf, rerun }: Hunted,
  flags: CompareFlags,
  output: Output,
  signal: AbortSignal,
): Promise<{ readonly placements: readonly PlacementCheck[]; readonly traced: readonly TracedSeed[] }> {
  const placements: PlacementCheck[] = [];
  const traced: TracedSeed[] = [];
  const checker = new PlacementChecker(rerun, flags.threadMs);
  const check = async ({ scenario }: Contestant, runs: readonly RunSummary[]): Promise<void> => {
    const chosen = runs.filter(({ verdict }) => verdict === 'passed').slice(0, flags.threadSeeds);
    if (signal.aborted || chosen.length === 0) return;
    output.note(`${scenario.name}: rerunning ${formatCount(chosen.length, 'seed')} with one thread per node`);
    for (const run of chosen) placements.push(await checker.check(scenario, run));
  };
  const trace = async ({ coordinator, scenario }: Contestant, runs: readonly RunSummary[]): Promise<void> => {
    if (!isTraced(flags)) return;
    const worst = await pictureWorstSeed(coordinator.name, scenario, runs, { folder: flags.out, rerun, output });
    if (worst !== undefined) traced.push(worst);
  };
  const forAll = async (job: typeof check): Promise<void> => {
    for (const contestant of contestants) await job(contestant, runsOf.get(contestant.scenario.name) ?? []);
  };
  try {
    // A threaded run mostly waits for one node at a time, which leaves a core for tracing.
    await Promise.all([forAll(check), forAll(trace)]);
  } finally {
    await checker.close();
  }
  return { placements, traced };
}

function comparisonOf(
  flags: CompareFlags,
  figures: readonly CoordinatorFigures[],
): Omit<Comparison, 'placements' | 'worst'> {
  const { first, last } = parseSeedRange(flags.seeds);
  return {
    tasksFile: flags.tasks ?? 'built-in tasks',
    firstSeed: first,
    lastSeed: last,
    figures,
    nodeVersion: process.version,
    zoneDataVersion: createCalendar().zoneDataVersion,
  };
}

function writeResults(flags: CompareFlags, comparison: Comparison, output: Output, files: OutputFiles): void {
  const isReported = files.write(flags.report, () => comparisonPage(comparison));
  if (flags.report !== undefined && isReported) output.print(`report: ${flags.report}`);
  files.write(flags.json, () => comparisonDocument(comparison));
}

/**
 * Formats the comparison as JSON. Traces are left out. To recreate a trace, run the replay command for the
 * coordinator's worst seed.
 */
function comparisonDocument(comparison: Comparison): string {
  const worst = comparison.worst.map((one) => ({ ...one, trace: undefined }));
  return `${JSON.stringify({ schemaVersion: 1, ...comparison, worst }, null, 1)}\n`;
}
