import {
  idleReasonOf,
  isTerminal,
  reasonOf,
  tickMsOf,
  waitOf,
  type RunRecord,
} from '../../../scheduler/model/index.js';
import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import { durationOf } from '../../client/run-facts.js';
import type { ScheduleRow, TaskRow, WorkflowRow } from './response-schemas.js';

export function workflowRow(run: RunRecord): WorkflowRow {
  const { executor } = run.task;
  const steps = executor.kind === 'workflow' ? executor.steps.length : 0;
  const succeeded = (run.steps ?? []).filter(({ state }) => state === 'SUCCEEDED').length;
  return { ...taskRow(run), steps, succeeded };
}

/** Lists include only this many characters from the end of a run's output. Fetching one run returns all of it. */
const OUTPUT_LENGTH = 1_000;

export function taskRow(run: RunRecord): TaskRow {
  const { executionId, task, state, attempt, claim, createdMs, notBeforeMs, finishedMs, history } = run;
  const last = history.at(-1);
  const [, ...written] = (last?.detail ?? '').split('\n');
  const wait = waitOf(run);
  return {
    executionId,
    task: task.id,
    state,
    attempt,
    worker: claim?.worker ?? last?.worker ?? '',
    createdMs,
    dueMs: state === 'PENDING' ? notBeforeMs : null,
    startedMs: claim?.claimedMs ?? last?.startedMs ?? null,
    endedMs: isTerminal(state) ? finishedMs : null,
    durationMs: durationOf(run),
    reason: last === undefined ? '' : reasonOf(last),
    output: (written.join('\n') || outputIn(run.result)).slice(-OUTPUT_LENGTH),
    ...(wait && { wait: { reason: wait.reason, untilMs: wait.untilMs ?? null } }),
  };
}

/** Extracts the output from the result of a successful shell command. */
function outputIn(result: RunRecord['result']): string {
  const output = (result as { readonly output?: unknown } | null)?.output;
  return typeof output === 'string' ? output : '';
}

export function scheduleRow(known: KnownSchedule): ScheduleRow {
  const { task, isPaused, nextMs, lastExecutionId, lastResult = null, lastSuccess = null } = known;
  const { schedule } = task;
  const { expression, timeZone } = schedule.kind === 'cron' ? schedule : { expression: schedule.kind, timeZone: 'UTC' };
  return {
    task: task.id,
    when: expression,
    timeZone,
    isPaused,
    isDisabled: idleReasonOf(schedule) === 'disabled',
    nextMs,
    lastMs: tickMsOf(lastExecutionId) ?? null,
    lastExecutionId,
    lastResult,
    lastSuccess,
    consecutiveFailures: known.consecutiveFailures ?? 0,
  };
}
