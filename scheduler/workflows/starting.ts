import { plainSizeBytes } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/data.js';
import type { Step } from '../definitions/task.js';
import { newExecution } from '../store/execution.js';
import { stepExecutionId, stepTaskId } from '../store/keys.js';
import type { Execution } from '../store/records.js';
import type { StepEnd, StepRun } from './steps.js';
import { heartbeatOf } from '../definitions/heartbeat.js';

/** A run after a move, and the executions of the steps that begin with it: to be written in one transaction. */
export interface Progress {
  readonly run: Execution;
  readonly started: readonly Execution[];
}

/** With its own writes, a transaction of so many stays within what travels together; the next one has the others. */
const STARTED_AT_ONCE = 16;
const STARTED_BYTES = 256 * 1024;

/** The executions that begin with one move of a run. */
export class Started {
  readonly executions: Execution[] = [];
  #bytes = 0;

  get isFull(): boolean {
    return this.executions.length === STARTED_AT_ONCE || this.#bytes > STARTED_BYTES;
  }

  add(execution: Execution): void {
    this.#bytes += plainSizeBytes(execution);
    this.executions.push(execution);
  }
}

/** What is done within a run: a step, or what undoes one. */
export interface Part {
  /** Its own within the run. */
  readonly name: string;
  readonly work: Pick<Step, 'executor' | 'retry' | 'timeoutMs' | 'heartbeatMs' | 'leaseMs' | 'simulate'>;
  readonly canBeUndone: boolean;
  /** The steps of which it is told how they ended. */
  readonly before: readonly StepRun[];
  readonly notBeforeMs: number;
  /** Of the list of a step that runs for each. */
  readonly element?: Plain;
  /** Where others know it under another id than its own. */
  readonly idempotencyKey?: string;
}

export function executionOf(run: Execution, part: Part, nowMs: number): Execution {
  const { name, work, canBeUndone, before, notBeforeMs, element, idempotencyKey } = part;
  const { executor, retry, timeoutMs, leaseMs, simulate } = work;
  const { executionId, task, generation, nominalMs } = run;
  const execution = newExecution({
    executionId: stepExecutionId(executionId, name),
    task: {
      id: stepTaskId(task.id, name),
      description: '',
      schedule: { kind: 'now' },
      executor,
      retry,
      timeoutMs,
      ...heartbeatOf(work),
      leaseMs,
      dedupeKey: '',
      simulate,
      // What is said of the whole holds for each step.
      ...(task.priority === undefined ? {} : { priority: task.priority }),
      ...(task.limit === undefined ? {} : { limit: task.limit }),
    },
    generation,
    nominalMs,
    createdMs: nowMs,
    notBeforeMs,
  });
  const ends = before.map(({ id, state, result, reason }): [string, StepEnd] => [id, { state, result, reason }]);
  return {
    ...execution,
    stepsBefore: Object.fromEntries(ends),
    ...(run.trace === undefined ? {} : { trace: run.trace }),
    ...(canBeUndone ? { canBeUndone } : {}),
    ...(element === undefined ? {} : { element }),
    ...(idempotencyKey === undefined || idempotencyKey === execution.executionId ? {} : { idempotencyKey }),
  };
}
