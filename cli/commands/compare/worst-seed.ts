import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { factOf } from '../../../props/scheduler/index.js';
import type { Rerun } from '../../../props/trials/compare/rerun.js';
import type { RunSummary } from '../../../sim/hunt/outcomes/seed-outcome.js';
import type { RunResult, TraceRecord } from '../../../sim/run.js';
import type { WorstSeed } from '../../../web/report/comparison.js';
import { writeFailure } from '../../../sim/saved-run/failure-artifact.js';
import { madeByThis } from '../../../sim/artifact/made-by.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import type { Output } from '../../../terminal/output.js';
import { OutputFiles } from '../../files/output-files.js';
import { orreryCommand } from '../../../terminal/orrery-command.js';

const TWO_PLANNERS = 'two members both believed that they were the leader';

/**
 * A sort key that ranks seeds by how bad their results are. The most significant field is the number of violations.
 * Next come lost tasks, duplicate effects, duplicate executions, time with two leaders, and the slowest recovery.
 */
function badness({ violations, figures = {} }: RunSummary): readonly number[] {
  const sum = (name: string): number => (figures[name] ?? []).reduce((total, value) => total + value, 0);
  return [
    violations.length,
    sum('tasksLost'),
    sum('effectsTwice'),
    sum('executedTwice'),
    sum('splitBrainMs'),
    Math.max(0, ...(figures['recoverMs'] ?? [])),
  ];
}

function isWorse(a: RunSummary, b: RunSummary): boolean {
  const [left, right] = [badness(a), badness(b)];
  const at = left.findIndex((value, index) => value !== right[index]);
  return at >= 0 && left[at]! > right[at]!;
}

export interface TracedSeed {
  readonly picture: WorstSeed;
  /** Whether the traced run had the fingerprint of the first run. */
  readonly isDeterministic: boolean;
}

/**
 * Picks a coordinator's worst seed and reruns it with tracing, for the diagram in the HTML report. The diagram is
 * centred on the worst event, such as a violation. This function also finds the time of that event.
 */
export async function pictureWorstSeed(
  coordinator: string,
  scenario: OpenedScenario,
  runs: readonly RunSummary[],
  { folder, rerun, output }: { readonly folder: string; readonly rerun: Rerun; readonly output: Output },
): Promise<TracedSeed | undefined> {
  // A seed that hung or ended its thread would do so again.
  const [first, ...rest] = runs.filter(({ verdict }) => verdict !== 'died');
  if (first === undefined) return undefined;
  const worst = rest.reduce((found, run) => (isWorse(run, found) ? run : found), first);
  output.note(`${scenario.name}: tracing the worst seed (${worst.seed})`);
  const { reference } = scenario;
  const result = await rerun(reference, { seed: worst.seed, params: reference.params }, { keepTrace: true });
  const isDeterministic = result.fingerprint === worst.fingerprint;
  if (!isDeterministic) {
    const fingerprints = `fingerprint ${worst.fingerprint}, then ${result.fingerprint}`;
    output.print(output.colours.red(`${scenario.name}, seed ${worst.seed} is not deterministic: ${fingerprints}`));
  }
  const trace = result.trace ?? [];
  const artifact = new OutputFiles(output).attempt(folder, () =>
    writeFailure(folder, scenario, { placement: 'inline' }, madeByThis(), worst, result),
  );
  const { why, atMs } = momentOf(result, trace);
  const picture = {
    coordinator,
    seed: worst.seed,
    why,
    atMs,
    endMs: result.simulatedMs,
    nodes: result.setup.nodes.map(({ id }) => id),
    trace,
    replayCommand: `${orreryCommand()} replay ${artifact ?? `${scenario.name} --seed ${worst.seed}`}`,
  };
  return { picture, isDeterministic };
}

interface Moment {
  readonly why: string;
  readonly atMs: number;
}

function momentOf({ violations, figures = {} }: RunResult, trace: readonly TraceRecord[]): Moment {
  const violation = violations[0];
  if (violation !== undefined)
    return { why: `${violation.property} failed: ${violation.message}.`, atMs: violation.atMs };
  const records = trace.flatMap((line) => (line.kind === 'observation' ? [line.record] : []));
  return doubledEffect(records) ?? splitBrain(records) ?? slowestRecovery(records, figures['recoverMs'] ?? []);
}

function doubledEffect(records: readonly ObservedRecord[]): Moment | undefined {
  const applied = new Set<string>();
  for (const record of records) {
    const effect = factOf(record, 'effect-applied');
    if (effect === undefined) continue;
    const { executionId } = effect;
    if (applied.has(executionId))
      return { why: `The effect of ${executionId} was applied twice.`, atMs: record.atUs / 1000 };
    applied.add(executionId);
  }
  return undefined;
}

function splitBrain(records: readonly ObservedRecord[]): Moment | undefined {
  const planning = new Set<string>();
  for (const record of records) {
    const { node, atUs } = record;
    if (factOf(record, 'planner-active') !== undefined) planning.add(node);
    if (factOf(record, 'planner-inactive', 'node-crashed', 'node-paused', 'node-halted') !== undefined)
      planning.delete(node);
    if (planning.size > 1)
      return {
        why: `Starting at ${(atUs / 1e6).toFixed(3)} s, ${TWO_PLANNERS} (${[...planning].join(', ')}).`,
        atMs: atUs / 1000,
      };
  }
  return undefined;
}

function slowestRecovery(records: readonly ObservedRecord[], recoverMs: readonly number[]): Moment {
  const slowestMs = Math.max(0, ...recoverMs);
  const crashes = records.filter((record) => factOf(record, 'node-crashed') !== undefined);
  const ends = records.filter((record) => factOf(record, 'attempt-reported')?.outcome === 'succeeded');
  for (const { node, atUs } of crashes) {
    const next = ends.find((end) => end.atUs > atUs);
    if (next === undefined || Math.abs((next.atUs - atUs) / 1000 - slowestMs) > 1) continue;
    return {
      why: `After ${node} crashed, the next task took ${(slowestMs / 1000).toFixed(1)} s to complete.`,
      atMs: atUs / 1000,
    };
  }
  const first = records.find((record) => factOf(record, 'planner-active') !== undefined);
  return { why: 'No seed stood out. The diagram shows the first leader election.', atMs: (first?.atUs ?? 0) / 1000 };
}
