import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { PROCESS_ACTOR } from '../../../sim/process-nodes.js';
import {
  isBetweenProcesses,
  nodesWithProcess,
  processStepsOf,
} from '../../../sim/explanation/process/process-steps.js';
import { stepSummary } from '../../../sim/explanation/process/step-lines.js';
import type { RunResult, TraceRecord } from '../../../sim/run.js';
import { formatMs } from '../../../sim/trace/trace-lines.js';
import { formatCount, printTable, type Output } from '../../../terminal/output.js';

export interface ConsoleLine {
  readonly atMs: number;
  readonly step: string;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** The lines that processes have printed, also in the handlers of their actors. */
export function consoleOf(narration: readonly ObservedRecord[]): readonly ConsoleLine[] {
  return narration.flatMap(({ node, step, atUs, observation }) => {
    if (observation.type !== 'process-output') return [];
    const { stream, text } = observation as unknown as Pick<ConsoleLine, 'stream' | 'text'>;
    const lines = text.replace(/\n$/, '').split('\n');
    return lines.map((line) => ({ atMs: atUs / 1000, step: `${node}:${step}`, stream, text: line }));
  });
}

/** Prints the last lines that the processes wrote to their consoles. */
export function reportConsole(output: Output, { narration = [] }: RunResult, count: number): void {
  const lines = consoleOf(narration);
  if (lines.length === 0 || count === 0) return;
  const rows = lines.slice(-count).map(({ atMs, step, stream, text }) => [formatMs(atMs * 1000), step, stream, text]);
  printTable(output, ['ms', 'step', '', 'console output'], rows, [0]);
  if (lines.length > count)
    output.print(
      output.colours.dim(`Use --console to see all ${formatCount(lines.length, 'line')} of console output.`),
    );
}

/** Describes each step of a process by what the program did. Leaves out TCP segments and the steps without effect. */
export function readableTrace({ trace = [], narration = [] }: RunResult): readonly TraceRecord[] {
  const [steps, nodes] = [processStepsOf(narration), nodesWithProcess(narration)];
  return trace.flatMap((record): readonly TraceRecord[] => {
    if (record.kind === 'delivery' && isBetweenProcesses(record, nodes)) return [];
    if (record.kind !== 'step' || !nodes.has(record.node) || !record.what.startsWith(`${PROCESS_ACTOR}: `))
      return [record];
    const step = steps.get(`${record.node}:${record.step}`);
    return step === undefined ? [] : [{ ...record, what: stepSummary(step) }];
  });
}
