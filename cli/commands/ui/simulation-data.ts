import { existsSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { packageLinesOf } from '../../../sim/explanation/process/process-steps.js';
import { runInline, type InlineOptions, type RunResult, type RunSpec } from '../../../sim/index.js';
import { loadScenario } from '../../../sim/loading/load-scenario.js';
import { within } from '../../../sim/placement/run-within.js';
import { timingOf } from '../../../sim/timing.js';
import { packRun, type NodeRunner, type PageData, type SimulatorBundle } from '../../../web/debugger/file/page-data.js';
import { bundleSimulator } from '../../../web/debugger/file/simulator-bundle.js';
import {
  showSimulatedRun,
  WITNESSED_STEPS_MAX,
  type FinishedRun,
} from '../../../web/debugger/timeline/simulated-run.js';
import { EVENTS_MAX } from '../../../web/debugger/timeline/timeline.js';
import { TraceTimeline } from '../../../web/debugger/timeline/trace-timeline.js';
import type { OpenedScenario } from '../../../sim/loading/opened-scenario.js';
import { openSavedRun, openScenario } from '../../runs/open-run.js';
import { quoted } from '../../../terminal/orrery-command.js';
import { formatDuration, type Output } from '../../../terminal/output.js';
import { causeOfRun } from '../../runs/run-cause.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { fromEventLoop } from '../../../sim/process/microtasks.js';
import { describeSeed } from '../../../sim/minimise/describe-seed.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import { processNodes } from '../../../sim/process-nodes.js';
import { withRecordedSteps } from '../../../web/debugger/replay/step-recording.js';
import type { ShownRun } from '../../../web/debugger/timeline/shown-run.js';
import type { UiFlags } from './flags.js';
import type { Rerun } from './serve-page.js';
import type { FaultPlan } from '../../../sim/faults/plan.js';
import type { SavedRun } from '../../../sim/saved-run/saved-run.js';
import { isFinding } from '../../../sim/explanation/story/finding.js';
import { differenceFrom } from './difference.js';

/**
 * The timeout for the simulation. It leaves enough time for the largest supported simulation, even on a busy machine.
 */
const RUN_MAX_MS = 600_000;
const PROGRESS_EVERY_MS = 3000;

interface NamedRun {
  readonly opened: OpenedScenario;
  readonly spec: RunSpec;
  readonly saved?: SavedRun;
}

/** The debugger's data. If the browser cannot run the scenario, `rerun` runs it with another fault plan. */
export interface DebuggerData {
  readonly data: PageData;
  readonly rerun?: Rerun;
}

type RunOnce = (run: RunSpec, options: Partial<InlineOptions>) => RunResult;

/**
 * Runs an artifact, or a scenario with a seed, and returns the debugger's data. Throws `UsageError` or `BadInputError`.
 */
export async function simulationData(what: string, { seed, html }: UiFlags, output: Output): Promise<DebuggerData> {
  const { opened, spec, saved } = await openRun(what, seed);
  const artifact = saved?.artifact;
  const scenario = await loadScenario(opened.reference);
  const calendar = createCalendar();
  const maxSteps = Math.min(artifact?.limits?.maxSteps ?? Infinity, EVENTS_MAX);
  const runOnce: RunOnce = (run, options) => {
    const outcome = within(() => runInline(scenario, run, { maxSteps, ...options, calendar }), RUN_MAX_MS, false);
    if (typeof outcome === 'object') return outcome.ended;
    throw new UsageError(
      `${what}: the run did not finish within ${formatDuration(RUN_MAX_MS)}. Use \`orrery replay\` to see where it hangs.`,
    );
  };
  const property = saved?.violation?.property;
  const show = async (wanted: RunSpec): Promise<ReturnType<typeof showRun> & { readonly result: RunResult }> => {
    const trace = new TraceTimeline();
    const options = { keepTrace: true, onArrival: trace.onArrival, onSend: progressNotes(output) };
    const result = await fromEventLoop(() => runOnce(wanted, options));
    const { setup, plan, violations, fingerprint } = result;
    const runCase = { ...wanted, setup, plan };
    const target = violations.find((violation) => violation.property === property) ?? violations[0];
    const cause = target && (await causeOfRun({ scenario: opened, artifact, target }, runCase, fingerprint, output));
    const finished = { scenario, runCase, property, result, cause, timeline: trace.finish(result) };
    return { ...(await fromEventLoop(() => showRun(finished, runOnce, output))), result };
  };
  output.note('running the simulation');
  const { run, runCase, hasProcesses, result } = await show(spec);
  const difference = saved && differenceFrom(saved, opened, result);
  if (difference !== undefined) output.note(`warning: ${difference}`);
  const isSmall = artifact?.minimised !== undefined || result.violations.some(isFinding);
  if (artifact !== undefined && !isSmall && run.verdict === 'failed') {
    output.note(`a minimised run is easier to read: try \`orrery minimise ${quoted(what)}\``);
  }
  output.note('building the debugger');
  const replayCommand = `npx orrery replay ${quoted(what)}${seed === undefined ? '' : ` --seed ${seed}`}`;
  const runner = hasProcesses
    ? { sources: sourcesOf(run), isServed: html === undefined }
    : await bundleOf(opened, output);
  const simulation = { order: { runCase, maxSteps, property }, timing: timingOf(scenario), runner, replayCommand };
  const data: PageData = {
    title: `${opened.name}, ${describeSeed(spec.seed, artifact?.minimised?.original.seed)}${difference === undefined ? '' : ' (differs from the recorded run)'}`,
    ...(difference !== undefined && { difference }),
    axis: 'time',
    run,
    simulation,
  };
  // An edited plan runs to the end, as it does in the browser. The run validates it.
  const { cutAtMs: _cut, ...uncut } = runCase;
  const rerun: Rerun = async (plan) => packRun((await show({ ...uncut, plan: plan as FaultPlan })).run);
  return hasProcesses ? { data, rerun } : { data };
}

function showRun(
  finished: FinishedRun,
  runOnce: RunOnce,
  output: Output,
): { readonly run: ShownRun; readonly runCase: RunCase; readonly hasProcesses: boolean } {
  const { scenario, runCase, result } = finished;
  const run = showSimulatedRun(finished, runOnce);
  if (processNodes(scenario, result.setup).size === 0) return { run, runCase, hasProcesses: false };
  if (result.steps <= WITNESSED_STEPS_MAX)
    return { run: withRecordedSteps(run, scenario, runCase, runOnce), runCase, hasProcesses: true };
  output.note(`warning: the run has more than ${WITNESSED_STEPS_MAX} steps, so their details are not recorded`);
  return { run: { ...run, steps: {} }, runCase, hasProcesses: true };
}

/** The files of the lines that the steps show. */
function sourcesOf({ steps = {} }: ShownRun): NodeRunner['sources'] {
  const lines = Object.values(steps).flatMap(({ process, lines: ofActor = [] }) =>
    process === undefined ? ofActor : [...process.lines, ...packageLinesOf(process)],
  );
  const names = new Set(lines.map(({ place }) => place.slice(0, place.lastIndexOf(':'))));
  return [...names].filter((name) => existsSync(name)).map((name) => ({ name, text: readFileSync(name, 'utf8') }));
}

/** Periodically prints the progress of a long run. */
function progressNotes(output: Output): InlineOptions['onSend'] {
  let printedMs = performance.now();
  return ({ sentAtUs }) => {
    if (performance.now() - printedMs < PROGRESS_EVERY_MS) return;
    printedMs = performance.now();
    output.note(`  ${formatDuration(sentAtUs / 1000)} simulated`);
  };
}

async function openRun(what: string, seed: number | undefined): Promise<NamedRun> {
  if (what.endsWith('.json') === (seed !== undefined)) {
    throw new UsageError(
      `ui ${what}: specify an artifact (.json) without --seed, a scenario with --seed N, a history with --model, or folders with journals`,
    );
  }
  if (seed !== undefined) {
    const opened = await openScenario(what);
    return { opened, spec: { seed, params: opened.reference.params } };
  }
  const saved = openSavedRun(what);
  saved.requireFinished();
  return { opened: await saved.openScenario(), spec: saved.spec, saved };
}

async function bundleOf({ origin, reference }: OpenedScenario, output: Output): Promise<SimulatorBundle> {
  const file = origin.kind === 'file' ? origin.sourceFile : fileURLToPath(reference.module);
  const { bundle, nodeModules } = await bundleSimulator(file, reference.export);
  if (nodeModules.length > 0) {
    output.note(
      `warning: ${nodeModules.join(', ')} cannot be loaded in a browser. If the scenario needs that to run, the debugger will show events and causes, but not actor states.`,
    );
  }
  return bundle;
}
