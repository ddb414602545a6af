import type { Plain } from '../../runtime/schema/data.js';
import type { PlaceInList } from '../../scheduler/requests/index.js';
import type { Execution, ExecutionState } from '../../scheduler/index.js';
import { EXECUTION_STATES, isTerminal, runIdOf } from '../../scheduler/model/index.js';
import { sendRequest, type SubmittingClient } from './requests.js';
import { TaskRejected } from './errors.js';
import { whyFailed, type Run, type Runs } from './runs.js';
import { requireKnown } from './task-options.js';
import { decodeValue } from '../values/decode.js';

/** Selects the runs that `Scheduler.runs` lists. */
export interface RunFilter {
  /** Use `FAILED` to list dead letters. */
  readonly state: ExecutionState;
  /** The name of a task or workflow, or the id of a schedule. */
  readonly task?: string;
  readonly namespace?: string;
}

/** A run, with a snapshot of its details at the time it was listed. */
export interface ListedRun<Input = Plain> extends Run<unknown> {
  readonly task: string;
  /** The run's input. Undefined for a workflow, and for a task that does not call a function. */
  readonly input: Input | undefined;
  /** The number of attempts that were assigned to a worker. */
  readonly attempts: number;
  /** Why the run failed, if it did. */
  readonly reason: string | undefined;
  readonly endedAt: Date | undefined;
}

const PAGE = 200;

export async function* listRuns(
  client: () => SubmittingClient,
  runs: Runs,
  filter: RunFilter,
): AsyncGenerator<ListedRun, void> {
  requireKnown(filter, { state: true, task: true, namespace: true });
  if (!EXECUTION_STATES.includes(filter.state))
    throw new TaskRejected(`state: expected one of ${EXECUTION_STATES.join(', ')}`);
  let before: PlaceInList | undefined;
  do {
    const request = { type: 'list', limit: PAGE, ...filter, ...(before && { before }) } as const;
    const { open, done, next } = await sendRequest(client(), request, 'listed');
    const whole = [...open, ...done].filter(({ executionId }) => runIdOf(executionId) === executionId);
    for (const execution of whole) yield { ...runs.of(execution.executionId), ...detailsOf(execution) };
    before = next;
  } while (before !== undefined);
}

function detailsOf(execution: Execution): Omit<ListedRun, keyof Run<unknown>> {
  const { task, state, attempt, finishedMs } = execution;
  return {
    task: task.id,
    input:
      task.executor.kind === 'function'
        ? (decodeValue(task.executor.input, task.executor.inputTypes) as Plain)
        : undefined,
    attempts: attempt,
    reason: state === 'FAILED' ? whyFailed(execution) : undefined,
    endedAt: isTerminal(state) ? new Date(finishedMs) : undefined,
  };
}
