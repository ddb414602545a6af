import type { Artifact } from '../../../sim/artifact/artifact.js';
import { sourceLocationOf, UNKNOWN_PLACE } from '../../../sim/guard/source-location.js';
import { mistakenLetters } from '../../../sim/hunt/outcomes/dead-letter-totals.js';
import { isOwnFrame } from '../../../sim/loading/own-frame.js';
import type { Story } from '../../../sim/explanation/index.js';
import type { GuardedResult } from '../../../sim/placement/placed-run.js';
import type { Violation } from '../../../sim/properties/property.js';
import { causingStepOf, describePlace } from '../../../sim/properties/violation-place.js';
import type { RunResult, TraceRecord } from '../../../sim/run.js';
import type { TraceDifference } from '../../../sim/trace/first-difference.js';
import { aroundStep, describeMoment, describeTarget, formatMs, traceLine } from '../../../sim/trace/trace-lines.js';
import { reportDeadLetters } from '../../runs/dead-letter-report.js';
import { formatCount, formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { reportStory } from '../../runs/story-report.js';
import { describeSteps, describeVerdict, type ReplayVerdict } from '../../../sim/saved-run/verdict.js';
import { readableTrace, reportConsole } from './processes.js';
import { describeSeed } from '../../../sim/minimise/describe-seed.js';
import { nodesWithProcess } from '../../../sim/explanation/process/process-steps.js';

const LINES = 25;
const LINES_AFTER = 3;

export interface Shown {
  /** The number of trace lines. Defaults to 25. */
  readonly lines?: number;
  /** Print all console output of the processes, and not only its last lines. */
  readonly console?: true;
  /** For a minimised run: the seed that was first reported as failing. */
  readonly originalSeed?: number | undefined;
  readonly until?: string;
  /** True if the run was cut short. */
  readonly isPart?: boolean;
  /** The chain of events that caused the violation. If set, it is printed instead of the faults and the trace. */
  readonly story?: Story | undefined;
}

/** Prints a run: its summary, its faults in time order, and the events before the violation. */
export function reportRun(output: Output, scenario: string, { result, escapes }: GuardedResult, shown: Shown): void {
  const { colours } = output;
  const { seed, setup, steps, simulatedMs, fingerprint, violations, progressNotOwed } = result;
  const requests = setup.workload.length === 0 ? '' : `, ${formatCount(setup.workload.length, 'request')}`;
  const size = `${formatCount(setup.nodes.length, 'node')}${requests}`;
  output.print(colours.bold(`${scenario}, ${describeSeed(seed, shown.originalSeed)}: ${size}`));
  output.print(`${formatCount(steps, 'step')}, ${formatDuration(simulatedMs)} simulated, fingerprint ${fingerprint}`);
  const hasOnlyProcesses = nodesWithProcess(result.narration ?? []).size === setup.nodes.length;
  if (setup.storage !== undefined && !hasOnlyProcesses)
    output.print(`write-ahead logs: ${describeSizes(setup.storage)}`);
  if (shown.story === undefined) {
    reportFaults(output, result);
    reportTrace(output, result, shown);
  } else {
    reportStory(output, shown.story);
    output.print(colours.dim(`Use --lines ${LINES} to see all faults and the end of the trace.`));
  }
  reportConsole(output, result, shown.console === true ? Infinity : (shown.lines ?? LINES));
  for (const escape of escapes) output.print(colours.red(`nondeterministic: ${escape}`));
  for (const { node, actor, step, text, place } of result.failures ?? []) {
    // The violation and the console output already describe the failure of a process.
    if (place !== undefined) continue;
    output.print(colours.yellow(`${node}/${actor} failed at step ${node}:${step}: ${describeThrown(text)}`));
  }
  reportDeadLetters(output, mistakenLetters(result.deadLetters), () => '');
  for (const violation of violations) reportViolation(output, violation);
  const isWhole = shown.until === undefined && shown.isPart !== true;
  if (progressNotOwed !== undefined && isWhole)
    output.print(colours.yellow(`liveness was not checked: ${progressNotOwed}`));
  if (violations.length === 0 && isWhole) output.print(colours.green('all properties held'));
}

/**
 * Formats an error with its location in the user's code. Frames inside the runtime are skipped because they do not show
 * the cause.
 */
function describeThrown(stack: string): string {
  const lines = stack.split('\n');
  const frames = lines.filter((line) => line.startsWith('    at '));
  const message = lines
    .slice(0, lines.length - frames.length)
    .join(' ')
    .trim();
  const place = sourceLocationOf(['', ...frames].join('\n'), isOwnFrame);
  return place === UNKNOWN_PLACE ? message : `${message} (${place})`;
}

function describeSizes(storage: NonNullable<RunResult['setup']['storage']>): string {
  const sizes = Object.entries(storage).map(([name, bytes]) => `${name} ${bytes}`);
  return sizes.length === 0 ? 'default sizes' : sizes.join(', ');
}

export function reportViolation(output: Output, violation: Violation): void {
  const { property, step, atMs, message } = violation;
  const place = step === '' ? '' : ` ${describePlace(violation)}`;
  const when = atMs === 0 ? '' : `, ${formatMs(atMs * 1000)} ms`;
  output.print(output.colours.red(`violated: ${property}${place}${when}: ${message}`));
}

function reportFaults(output: Output, { plan, trace }: RunResult): void {
  const planned = new Map(plan.faults.map((fault) => [fault.name, fault]));
  const happened = (trace ?? []).filter((record) => record.kind === 'fault');
  const seen = new Set(happened.map(({ name }) => name));
  // Only the record of a fault's start names the node that triggered it.
  const triggers = new Map(happened.filter(({ what }) => what === 'do').map((one) => [one.name, one.triggeredBy]));
  const rows = happened.map(({ atUs, name, fault, what }) => {
    const fromPlan = planned.get(name);
    return [
      formatMs(atUs),
      name,
      fault,
      what === 'do' ? 'starts' : 'ends',
      fromPlan === undefined ? '' : describeTarget(fromPlan, triggers.get(name)),
    ];
  });
  for (const fault of plan.faults) {
    if (!seen.has(fault.name)) {
      rows.push(['-', fault.name, fault.fault, `did not start (${describeMoment(fault)})`, describeTarget(fault)]);
    }
  }
  if (rows.length === 0) return output.print('no faults');
  printTable(output, ['ms', 'fault', 'kind', 'event', 'target'], rows, [0]);
}

function reportTrace(output: Output, result: RunResult, { lines = LINES, until }: Shown): void {
  if (result.trace === undefined || lines === 0) return;
  const trace = readableTrace(result);
  const step = result.violations[0] && causingStepOf(result.violations[0]);
  const isAtEnd = step === undefined || until !== undefined;
  const shown = isAtEnd ? trace.slice(-lines) : aroundStep(trace, step, lines, LINES_AFTER);
  const { colours } = output;
  const rows = shown.map((record) => {
    const line = traceLine(record);
    const text =
      line.kind === 'fault'
        ? colours.yellow(line.text)
        : line.kind === 'observation'
          ? colours.cyan(line.text)
          : line.text;
    return [line.atMs, line.step, line.kind, line.step === step && step !== '' ? colours.bold(text) : text];
  });
  printTable(output, ['ms', 'step', '', isAtEnd ? 'last lines of the trace' : `trace around ${step}`], rows, [0]);
}

export function reportVerdict(output: Output, artifact: Artifact, result: RunResult, verdict: ReplayVerdict): void {
  const { colours } = output;
  const { kind, then, now, divergence } = verdict;
  const colour = kind === 'no-longer-fails' ? colours.green : kind === 'diverged' ? colours.yellow : colours.red;
  output.print(colour(describeVerdict(verdict)));
  if (kind === 'reproduces') return;
  const describe = (violation: typeof now): string =>
    violation === undefined ? 'no violation' : `${violation.property} at step ${violation.step}`;
  const rows = [
    ['violation', describe(then), describe(now)],
    ['fingerprint', artifact.fingerprint, result.fingerprint],
    ['steps', String(artifact.steps), String(result.steps)],
  ];
  printTable(output, ['', 'recorded', 'now'], rows);
  if (divergence === undefined) return;
  const { atMs, then: recorded, now: done } = divergence;
  const when = atMs === undefined ? 'which this run did not reach' : `at ${formatMs(atMs * 1000)} ms`;
  output.print(`first difference at ${describeSteps(divergence)}, ${when}`);
  for (const line of recorded) output.print(`  recorded  ${line}`);
  for (const line of done) output.print(`  now       ${line}`);
}

/** For an artifact without a violation, prints whether the fingerprint matches. */
export function reportFingerprint(output: Output, artifact: Artifact, result: RunResult): void {
  const { colours } = output;
  if (artifact.fingerprint === result.fingerprint) output.print(colours.green('as recorded: the same fingerprint'));
  else
    output.print(
      colours.yellow(`not as recorded: the fingerprint is ${result.fingerprint} and was ${artifact.fingerprint}`),
    );
}

/** Prints whether a second run was identical, or where it first differed. */
export function reportDifference(
  output: Output,
  isEqual: boolean,
  difference: TraceDifference | undefined,
  first: string,
  second: string,
): void {
  const { colours } = output;
  if (isEqual) return output.print(colours.green(`run twice: every step is the same, fingerprint ${first}`));
  output.print(colours.red(`run twice: the runs differ, fingerprints ${first} and ${second}`));
  if (difference === undefined)
    return output.print('the traces are identical, so the difference is in a message body or on a disk');
  const row = (which: string, record: TraceRecord | undefined): readonly string[] => {
    const line = record === undefined ? undefined : traceLine(record);
    return [which, line?.atMs ?? '', line?.step ?? '', line?.text ?? 'the run has ended'];
  };
  const rows = [row('first', difference.first), row('second', difference.second)];
  const place = difference.step === '' ? 'a fault' : `step ${difference.step}`;
  printTable(output, ['run', 'ms', 'step', `first difference: ${place}`], rows);
}
