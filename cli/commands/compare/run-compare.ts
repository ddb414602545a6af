import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { COMPARED_COORDINATORS } from '../../../props/trials/cluster/coordinators.js';
import { EXPERIMENT, HEAL_MS, PROBES } from '../../../props/trials/compare/experiment.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import type { HuntPool } from '../../../sim/hunt/pool.js';
import { countSeeds, parseSeedRange } from '../../../sim/hunt/seed-range.js';
import { exitCodeOf } from '../../../terminal/exit-code.js';
import { interruptible } from '../../../terminal/interruptible.js';
import { orreryCommand } from '../../../terminal/orrery-command.js';
import { progressDisplay } from '../../../terminal/progress.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { SITUATION_NAMES, SITUATIONS } from '../../../web/report/compare/descriptions.js';
import { comparisonPage } from '../../../web/report/compare/page.js';
import { rankingOf } from '../../../web/report/compare/ranking.js';
import type { Comparison, SituationName, SituationResult } from '../../../web/report/comparison.js';
import { openOutputs } from '../../files/output-files.js';
import { checkOutputFolder } from '../../files/output-path.js';
import { openScenario } from '../../runs/open-run.js';
import { reportArtifact, reportFailure } from '../hunt/report.js';
import { Contestant } from './contestant.js';
import type { CompareFlags } from './flags.js';
import { printComparison, printDeterminism } from './print-comparison.js';
import { rerun, type Session } from './reruns.js';
import { tasksTooLong } from './tasks-too-long.js';
import { workerCountOf } from './workers.js';

const FAILURES_SHOWN = 5;

/** Runs `orrery compare` and returns the exit code. */
export async function runCompare(flags: CompareFlags, pool: HuntPool): Promise<number> {
  checkOutputFolder('--out', flags.out);
  const { output, files } = openOutputs({ '--json': flags.json, '--report': flags.report });
  const params = readParams(flags.tasks);
  const names = SITUATION_NAMES.filter((name) => flags.situations?.includes(name) ?? true);
  if (names.join() === 'store-dies' && !flags.coordinators.some((name) => name === 'lease' || name === 'etcd'))
    throw new UsageError(
      '--situations store-dies needs a coordinator with a store. Add lease or etcd to --coordinators.',
    );
  const contestants: Contestant[] = [];
  for (const name of COMPARED_COORDINATORS.filter((one) => flags.coordinators.includes(one)))
    contestants.push(new Contestant(name, await openScenario(`compare-${name}`), params, pool));
  return interruptible(async (signal) => {
    signal.addEventListener('abort', () => pool.interrupt());
    const session = { flags, output, files, signal };
    await runSeeds(contestants, names, session);
    reportFailures(contestants, session);
    const situations = resultsOf(contestants, names);
    if (situations.length > 0) printComparison(output, { situations, figures: contestants.map((one) => one.figures) });
    const reruns = await rerun(contestants, session);
    const { first, last } = parseSeedRange(flags.seeds);
    const comparison: Comparison = {
      tasksFile: flags.tasks ?? 'built-in tasks',
      firstSeed: first,
      lastSeed: last,
      situations,
      figures: contestants.map((one) => one.figures),
      ...reruns,
      nodeVersion: process.version,
      zoneDataVersion: createCalendar().zoneDataVersion,
    };
    const isReported = files.write(flags.report, () => comparisonPage(comparison));
    if (flags.report !== undefined && isReported) output.print(`report: ${flags.report}`);
    files.write(flags.json, () => comparisonDocument(comparison));
    const nondeterministic = contestants.some((one) => one.nondeterministic.size > 0);
    printDeterminism(output, comparison, !nondeterministic);
    const failed = comparison.figures.some(({ failedSeeds }) => failedSeeds.length > 0);
    return files.exitCode(exitCodeOf({ nondeterministic, failed, interrupted: signal.aborted }));
  });
}

function readParams(tasksFile: string | undefined): Plain {
  if (tasksFile === undefined) return {};
  const tasks = readDefinitionsFile(tasksFile, createCalendar());
  const probeIds = Object.values(PROBES).map(({ definition }) => definition.id);
  const found = [
    ...tasksTooLong(tasks, { healMs: HEAL_MS, slots: EXPERIMENT.slots }),
    ...tasks.filter(({ id }) => probeIds.includes(id)).map(({ id }) => `${id}: a probe has this id. Rename the task.`),
  ];
  if (found.length > 0) throw new UsageError(found.map((reason) => `${tasksFile}: ${reason}`).join('\n'));
  return { tasks };
}

/** The coordinators take turns, so that an interrupted comparison has about the same seeds for each. */
async function runSeeds(
  contestants: readonly Contestant[],
  situations: readonly SituationName[],
  { flags, signal }: Session,
): Promise<void> {
  const seeds = parseSeedRange(flags.seeds);
  const jobs = (function* () {
    for (let seed = seeds.first; seed <= seeds.last && !signal.aborted; seed++)
      for (const contestant of contestants) yield { seed, contestant };
  })();
  const display = progressDisplay();
  let [ended, simulatedMs] = [0, 0];
  const show = (): void => {
    const done = Math.floor(ended / contestants.length);
    const failures = contestants.reduce((sum, { failedSeeds }) => sum + failedSeeds.length, 0);
    display.show({ label: 'compare', done, wanted: countSeeds(seeds), failures, simulatedMs });
  };
  const lane = async (): Promise<void> => {
    for (const { seed, contestant } of jobs) {
      const seedMs = await contestant.runSeed(seed, situations, signal);
      simulatedMs += seedMs;
      ended++;
      show();
    }
  };
  show();
  await Promise.all(Array.from({ length: workerCountOf(flags) }, lane)).finally(() => display.clear());
}

function reportFailures(contestants: readonly Contestant[], { flags, output, files }: Session): void {
  for (const contestant of contestants) {
    const { name } = contestant.scenario;
    for (const [seed, reason] of [...contestant.unfinished].slice(0, FAILURES_SHOWN))
      output.print(output.colours.red(`${name}: seed ${seed} has no result: ${reason}`));
    const failures = contestant.runs.flatMap(({ situation, failure }) => (failure ? [{ situation, failure }] : []));
    for (const { situation, failure } of failures.slice(0, FAILURES_SHOWN)) {
      reportFailure(output, { name: `${name} (${SITUATIONS[situation].label})` }, failure);
      const artifact = files.attempt(flags.out, () => contestant.save(flags.out, failure));
      if (artifact !== undefined) reportArtifact(output, artifact, `${orreryCommand()} replay ${artifact}`);
    }
  }
}

/** Leaves out a situation that no coordinator has run. */
function resultsOf(
  contestants: readonly Contestant[],
  situations: readonly SituationName[],
): readonly SituationResult[] {
  const results = situations.map((situation) => ({
    situation,
    coordinators: contestants.map(({ coordinator, runs }) => ({
      coordinator,
      samples: runs.filter((run) => run.situation === situation).map(({ sample }) => sample),
    })),
  }));
  return results.filter(({ coordinators }) => coordinators.some(({ samples }) => samples.length > 0));
}

/** Formats the comparison as JSON, with the rankings and without the timelines. */
function comparisonDocument(comparison: Comparison): string {
  const situations = comparison.situations.map((result) => ({ ...result, ranking: rankingOf(result) }));
  const withoutTimelines = (key: string, value: unknown): unknown => (key === 'timeline' ? undefined : value);
  return `${JSON.stringify({ schemaVersion: 2, ...comparison, situations }, withoutTimelines, 1)}\n`;
}
