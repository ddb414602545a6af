import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { STORE_NODE, type Incident } from '../../../props/recorded/incident-scenario.js';
import { workloadOfIncident } from '../../../props/recorded/incident-workload.js';
import { historyOf, isCutShort, type IncarnationHistory } from '../../../props/recorded/incarnation-history.js';
import type { PlainObject } from '../../../runtime/schema/data.js';
import type { IncarnationHeader } from '../../../runtime/recording/events.js';
import { SCHEDULER_ACTOR } from '../../../scheduler/index.js';
import { UPGRADER_ACTOR } from '../../../scheduler/upgrade/index.js';
import { isRecordedProgram, type RecordedProgram } from '../../../service/recording/recorded-program.js';
import type { FaultPlan } from '../../../sim/index.js';
import { trafficOf, type Span } from '../../../sim/recording/incarnation-traffic.js';
import { planOfIncident } from '../../../sim/recording/recorded-faults.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { orreryCommand, quoted } from '../../../terminal/orrery-command.js';
import { formatCount, formatDuration, processOutput, printTable, type Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { describeDifference } from './describe-difference.js';
import type { ScenarioFlags } from './flags.js';
import { Recordings } from './recordings.js';

const DEFAULT_SPAN_US = 120_000_000;
/**
 * Time added before the recorded events. A simulated cluster starts empty, and needs this long to elect a leader, raise
 * its cluster version and register schedules.
 */
const LEAD_IN_MS = 10_000;
const FAULTS_SHOWN = 12;

/** Runs `orrery recording scenario` and returns the exit code. */
export async function makeScenario(directories: readonly string[], flags: ScenarioFlags): Promise<number> {
  const output = processOutput();
  const recordings = await Recordings.open(directories);
  const headers = recordings.incarnations.map(({ header }) => header);
  const { cluster, store } = clusterOf(headers);
  const histories = recordings.map('reading', historyOf);
  const span = spanOf(histories, flags);
  const replays = recordings.map('replaying', (incarnation) => ({
    incarnation,
    ...trafficOf(incarnation, recordings.actorsOf(incarnation)),
  }));
  for (const { incarnation, difference } of replays) {
    if (difference === undefined) continue;
    output.note(output.colours.red(describeDifference(incarnation, difference)));
    return EXIT.nondeterminism;
  }
  const incarnations = replays.map(({ traffic }) => traffic);
  const plan = withSimulatedStore(planOfIncident(incarnations, span, LEAD_IN_MS), store);
  const workload = workloadOfIncident(
    histories,
    incarnations.flatMap(({ work }) => work),
    span,
    LEAD_IN_MS,
  );
  const spanMs = Math.ceil((span.toUs - span.fromUs) / 1000);
  const incident: Incident = { version: 1, ...cluster, faultMs: LEAD_IN_MS + spanMs, workload };
  const source = `import { incidentScenario } from 'orrery/props';\n\nexport default incidentScenario(${JSON.stringify(incident, null, 2)});\n`;
  const hunt = `${orreryCommand()} hunt ${writePrivately(flags.out, 'scenario.ts', source)}`;
  const planFile = writePrivately(flags.out, 'plan.json', `${JSON.stringify(plan, null, 2)}\n`);
  const counts = `${formatCount(workload.length, 'request')}, ${formatCount(plan.faults.length, 'fault')}`;
  output.print(
    `${formatDuration(spanMs)} starting at ${timeOf(span.fromUs)} (${formatDuration(LEAD_IN_MS)} into the simulation): ${counts}`,
  );
  printFaults(output, plan);
  output.print(`hunt with these faults:  ${hunt} --plan ${planFile}`);
  output.print(`hunt with other faults:  ${hunt}`);
  return EXIT.fine;
}

/**
 * Derives the configuration of the simulated cluster from the headers of the recordings. If the members had different
 * options, those in the last recording are used.
 */
function clusterOf(headers: readonly IncarnationHeader[]): {
  readonly cluster: Omit<Incident, 'version' | 'faultMs' | 'workload'>;
  readonly store: string | undefined;
} {
  const ofMembers = headers.filter(({ program }) => isRecordedProgram(program) && program.isMember);
  const header = ofMembers.at(-1);
  if (header === undefined)
    throw new UsageError(
      "none of these nodes ran the scheduler. Specify the data directories of the cluster's members.",
    );
  const { coordinator, coordinatorOptions, stores, members: founders } = header.program as RecordedProgram;
  const members = [...new Set([...founders, ...ofMembers.map(({ node }) => node)])];
  if (stores.length > 1 || stores.some((store) => members.includes(store))) {
    throw new UsageError(
      'the simulator supports only a single lease store on its own node. You can still use "recording check" and "recording state".',
    );
  }
  const paramsOf = (actor: string): PlainObject =>
    header.actors.find(({ name }) => name === actor)?.params as PlainObject;
  // Drop `offer`, which lists the kinds of tasks that the worker can run, because simulated members can run every kind.
  const { offer: _offer, ...scheduler } = paramsOf(SCHEDULER_ACTOR);
  const options = { scheduler, coordinator: coordinatorOptions };
  const newestVersion = Number(paramsOf(UPGRADER_ACTOR)['newest']);
  return { cluster: { coordinator, members, options, newestVersion }, store: stores[0] };
}

/**
 * Chooses the time span to simulate: `--from` to `--to`, or by default the last two recorded minutes. A node may have
 * kept running after its recording ended. The span then ends no later than that recording, because the missing data
 * would look like a crash.
 */
function spanOf(incarnations: readonly IncarnationHistory[], { from, to = Infinity }: ScenarioFlags): Span {
  const firstUs = Math.min(...incarnations.map(({ startUs }) => startUs));
  const cutsUs = incarnations.filter((incarnation) => isCutShort(incarnation, incarnations)).map(({ endUs }) => endUs);
  const lastUs = Math.min(Math.max(...incarnations.map(({ endUs }) => endUs)), ...cutsUs);
  const toUs = Math.min(lastUs, to * 1000);
  const fromUs = Math.max(firstUs, from === undefined ? toUs - DEFAULT_SPAN_US : from * 1000);
  if (fromUs < toUs) return { fromUs, toUs };
  throw new UsageError(
    `--from and --to must select a span within the recordings, which run from ${timeOf(firstUs)} to ${timeOf(lastUs)}`,
  );
}

function withSimulatedStore({ faults }: FaultPlan, store: string | undefined): FaultPlan {
  const named = (node: string): string => (node === store ? STORE_NODE : node);
  return {
    faults: faults.map(({ target, ...fault }) => ({
      ...fault,
      target: {
        ...target,
        ...(target.kind === 'node' && { node: named(target.node) }),
        ...(target.kind === 'links' && { from: target.from.map(named), to: target.to.map(named) }),
      },
    })),
  };
}

function printFaults(output: Output, { faults }: FaultPlan): void {
  const longest = faults.toSorted((a, b) => (b.forMs ?? 0) - (a.forMs ?? 0)).slice(0, FAULTS_SHOWN);
  const rows = faults
    .filter((fault) => longest.includes(fault))
    .map(({ at, fault, target, forMs = 0 }) => [
      'ms' in at ? formatDuration(at.ms) : '',
      fault,
      target.kind === 'links' ? `${target.from.join()} to ${target.to.join()}` : 'node' in target ? target.node : '',
      formatDuration(forMs),
    ]);
  if (rows.length > 0) printTable(output, ['at', 'fault', 'target', 'duration'], rows, [0, 3]);
  if (faults.length > rows.length) output.print(`and ${formatCount(faults.length - rows.length, 'shorter fault')}`);
}

/** Writes a file that only its owner can read. Returns the shell-quoted path. */
function writePrivately(folder: string, name: string, text: string): string {
  const file = join(folder, name);
  mkdirSync(folder, { recursive: true });
  rmSync(file, { force: true });
  writeFileSync(file, text, { mode: 0o600, flag: 'wx' });
  return quoted(file);
}

function timeOf(atUs: number): string {
  return new Date(atUs / 1000).toISOString();
}
