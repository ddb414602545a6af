import type { SchedulerAnswer } from '../../../scheduler/requests/index.js';
import type { ControlRequestBody } from '../../../service/control/control-protocol.js';
import type { StepSummary } from '../../../service/journal/describe-journal.js';
import { readSteps, type RunSteps } from '../../../service/journal/read-steps.js';
import { jsonOf } from '../../../service/values/json.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import { stripControls } from '../../client/format.js';
import type { NodeClient } from '../../client/with-node.js';

const DETAIL_LENGTH = 80;

export function fetchSteps(client: NodeClient, runId: string): Promise<RunSteps | string> {
  return readSteps(
    ({ type: verb, ...fields }) => client.ask({ verb, ...fields } as ControlRequestBody) as Promise<SchedulerAnswer>,
    runId,
  );
}

/** Prints the last `count` steps of a durable run, and its buffered signals. */
export function printSteps(output: Output, { steps, signals, hasMoreSignals }: RunSteps, count: number): void {
  const hidden = Math.max(0, steps.length - count);
  if (hidden > 0) output.print(`  the last ${count} of ${steps.length} steps; use --steps ${steps.length} to see all`);
  if (steps.length > 0) {
    const heads = ['STEP', 'KIND', 'STATE', 'STARTED', 'TOOK', 'ATTEMPTS', 'DETAIL'];
    printTable(output, heads, steps.slice(hidden).map(rowOf), [4, 5]);
  }
  for (const { name, payload, sentMs } of signals)
    output.print(`  buffered signal ${oneLine(name)}, sent at ${timeOf(sentMs)}: ${oneLine(jsonOf(payload))}`);
  if (hasMoreSignals) output.print('  later signals are not shown');
}

function rowOf(step: StepSummary): readonly string[] {
  const { name, kind, state, startedMs, endedMs, untilMs, attempts, result, error, childRunId } = step;
  const until = untilMs === undefined ? undefined : `until ${timeOf(untilMs)}`;
  const outcome = error ?? (result === undefined ? undefined : jsonOf(result));
  return [
    stripControls(name),
    kind,
    state,
    timeOf(startedMs),
    endedMs === undefined ? '' : formatDuration(Math.max(0, endedMs - startedMs)),
    String(attempts ?? ''),
    [childRunId, until, outcome && oneLine(outcome)].filter(Boolean).join('; '),
  ];
}

function timeOf(atMs: number): string {
  return new Date(atMs).toISOString();
}

function oneLine(text: string): string {
  const line = stripControls(text).replace(/\s+/g, ' ');
  return line.length <= DETAIL_LENGTH ? line : `${line.slice(0, DETAIL_LENGTH - 1).toWellFormed()}…`;
}
