import type { Plain } from '../../../runtime/schema/data.js';
import type { WorkResult } from '../../../runtime/ports.js';
import { t, type Infer } from '../../../runtime/schema/schema.js';
import { executorType, simulateType, type Executor, type TaskDefinition } from '../task.js';
import { contextFields, type RunRecord } from '../run/records.js';
import { reportsLostCompensation } from '../run/run.js';
import { withFieldsInBody } from './body-template.js';
import { handlerOptionsType, type Amendment, type HandlerOptions } from '../handler-options.js';
import type { RetryAdvice } from '../retry/backoff.js';
import type { ValueTypes } from '../values/value-types.js';
import { durableWorkType, type DurableEnd } from '../durable/protocol.js';
import { attemptTimeoutMs, durableWorkOf, isUnstarted } from '../durable/durable-run.js';

/**
 * The executor normally ends a timed-out attempt and reports its output. The worker actor waits this much longer for
 * that report, then ends the attempt itself.
 */
export const OVERDUE_GRACE_MS = 1_000;

/**
 * An executor's report of an attempt. A saga compensates a failed step only if `mayHaveHappened` is true. The field is
 * false if the step never started, never connected, or threw `PermanentFailure`.
 */
export type AttemptResult = WorkResult &
  RetryAdvice & {
    /** Set if the executor ended the attempt, for example because heartbeats stopped or the node is shutting down. */
    readonly outcome?: 'timed-out' | 'handed-over' | 'lost';
    /**
     * How long a standalone node was suspended or blocked during the attempt. This time is excluded from `timeoutMs`.
     */
    readonly stalledMs?: number;
    /**
     * The attempt was aborted but has not stopped. It is not retried, unless its worker stopped during the grace period.
     * Then `retryAfterMs` is the rest of that period.
     */
    readonly isStillRunning?: true;
    /** The function's error does not show that its request has ended. */
    readonly isCutOff?: boolean;
    /** The handler has not failed, but wants to be run again after this delay. */
    readonly snoozeMs?: number;
    /** Goes with a snooze: the handler was not called, and the run must first get these options or this input. */
    readonly amendment?: Amendment;
    /** The input with a placeholder for each field that the handler's schema strips. It replaces the input if the run ends. */
    readonly strippedInput?: NonNullable<Amendment['input']>;
    /** The durable function has compensated a step, or a child of it has failed. See `RunRecord.isKeptLonger`. */
    readonly hasCompensated?: boolean;
    /** Set if a durable function has not returned. */
    readonly durable?: DurableEnd;
    /** The last progress that the attempt reported. */
    readonly progress?: Plain;
    /** The types of `value` and `progress`. */
    readonly types?: ValueTypes;
    readonly progressTypes?: ValueTypes;
  };

export type AttemptFailure = Extract<AttemptResult, { readonly ok: false }>;

/**
 * How long a saga that stops lets running work finish before it aborts that work. Aborting a request does not stop its
 * server, so the compensation could arrive before the effect.
 */
export function finishingMs(abortGraceMs: number): number {
  return Math.min(30_000, abortGraceMs);
}

export function afterGrace(abortGraceMs: number): string {
  return `after \`abortGraceMs\` (${abortGraceMs})`;
}

/** Adds a note to the first line of a failure message, saying that the attempt ignored the abort signal. */
export function stillRunning<Failure extends { readonly error: string }>(
  failure: Failure,
  when: string,
  retryAfterMs?: number,
): Failure & { readonly isStillRunning: true } {
  const retry = retryAfterMs === undefined ? 'is not retried' : `is not retried for ${retryAfterMs} ms`;
  const note = `; it ignored the abort signal and was still running ${when}, so it may still be running and ${retry}`;
  const error = failure.error.replace(/$/m, note);
  return { ...failure, error, isStillRunning: true, ...(retryAfterMs !== undefined && { retryAfterMs }) };
}

/** What a function's worker learns about a run. */
export const runDetailsType = t.object({
  /** The result of `customOptionsOf`. */
  options: t.array(t.string),
  /** For a durable run: no earlier attempt has executed its current journal. */
  isUnstarted: t.optional(t.bool),
});
export type RunDetails = Infer<typeof runDetailsType>;

function runDetailsOf(run: RunRecord, sent: HandlerOptions): RunDetails {
  const options = customOptionsOf(run.task, sent);
  return run.task.durable === true ? { options, isUnstarted: isUnstarted(run) } : { options };
}

/** The names of the options that do not have their default values. `sent` has those that a worker may see. */
function customOptionsOf({ dedupeKey, limit, onFailure, rollout }: TaskDefinition, sent: HandlerOptions): string[] {
  const names = Object.keys(sent);
  if (onFailure !== undefined) names.push('onFailure');
  if (rollout !== undefined) names.push('rollout');
  if (dedupeKey !== '') names.push('key');
  if (limit?.breaker !== undefined) names.push('limit.breaker');
  if (limit?.retryBudget !== undefined) names.push('limit.retryBudget');
  return names;
}

/** The input of an executor. The task should send the fencing token with each of its side effects. */
export const workInputType = t.object({
  executionId: t.string,
  taskId: t.string,
  attempt: t.int,
  fencingToken: t.int,
  nominalMs: t.int,
  timeoutMs: t.int,
  heartbeatMs: t.optional(t.int),
  /** The last progress that an earlier attempt reported. */
  checkpoint: t.optional(t.plain),
  checkpointTypes: t.optional(t.plain),
  /** Set if the run is durable. */
  durable: t.optional(durableWorkType),
  /** For a durable run: see `RunRecord.isInSaga`. */
  isInSaga: t.optional(t.bool),
  /** For a durable run: it has passed a point of no return before it continued as new. */
  isFinal: t.optional(t.bool),
  /** See `RunRecord.graphId`. Absent if the member cannot amend a run. */
  graphId: t.optional(t.string),
  details: t.optional(runDetailsType),
  /** For a function: the run's own options, except `OF_OTHER_WORK`. Absent if the member cannot amend a run. */
  options: t.optional(handlerOptionsType),
  executor: executorType,
  simulate: simulateType,
  ...contextFields,
});
export type WorkInput = Infer<typeof workInputType>;

/** `startedMs` is in cluster time. Only a durable run needs it. */
export function workInput(run: RunRecord, fencingToken: number, startedMs = 0, options?: HandlerOptions): WorkInput {
  const { executionId, attempt, nominalMs, task } = run;
  const { id: taskId, executor, simulate } = task;
  const timeoutMs = attemptTimeoutMs(run);
  const details = options && runDetailsOf(run, options);
  // Lists the fields twice, because V8 is much slower at spreading an object and then adding a field.
  let input: WorkInput =
    details === undefined || options === undefined
      ? { executionId, taskId, attempt, fencingToken, nominalMs, timeoutMs, executor, simulate }
      : { executionId, taskId, attempt, fencingToken, nominalMs, timeoutMs, executor, simulate, details, options };
  if (run.retryOf !== undefined) input = { ...input, idempotencyKey: run.retryOf };
  if (task.durable === true) input = { ...input, durable: durableWorkOf(run, startedMs) };
  if (task.durable === true && run.isInSaga === true) input = { ...input, isInSaga: true };
  if (run.past?.isFinal === true) input = { ...input, isFinal: true };
  if (run.graphId !== undefined && options !== undefined) input = { ...input, graphId: run.graphId };
  if (task.heartbeatMs !== undefined) input = { ...input, heartbeatMs: task.heartbeatMs };
  if (run.progress !== undefined) input = { ...input, checkpoint: run.progress.value };
  if (run.progress?.types !== undefined) input = { ...input, checkpointTypes: run.progress.types };
  const { defaults } = run;
  const failure =
    run.failure && reportsLostCompensation(run.failure.reason) ? { ...run.failure, keepsEffects: true } : run.failure;
  if (defaults !== undefined) input = { ...input, defaults };
  if (failure !== undefined) input = { ...input, executor: reporting(executor, failure), failure };
  const { stepsBefore, element, idempotencyKey, trace } = run;
  if (stepsBefore === undefined && trace === undefined) return input;
  return {
    ...input,
    ...(trace === undefined ? {} : { trace }),
    ...(stepsBefore === undefined ? {} : { stepsBefore }),
    ...(element === undefined ? {} : { element }),
    ...(run.elementTypes === undefined ? {} : { elementTypes: run.elementTypes }),
    ...(run.shard === undefined ? {} : { shard: run.shard }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
  };
}

/** The run that a failure notification reports. */
export type RunFailure = {
  /** One sentence that names the run and the reason. */
  readonly text: string;
  /** The id of the task or schedule. */
  readonly task: string;
  readonly runId: string;
  /** How the last attempt ended: `failed`, `timed-out`, `lost`, `handed-over` or `cancelled`. */
  readonly outcome: string;
  readonly reason: string;
  readonly attempts: number;
  /** Milliseconds since the epoch. */
  readonly endedMs: number;
  /** The last 4,000 characters of the last attempt's output, or the stack trace of a handler. */
  readonly output: string;
  /** Set if Orrery has chosen not to compensate the run, which may be a good order. Do not refund it. */
  readonly keepsEffects?: boolean;
};

/** Passes the failure to a function as its input, and to an HTTP request in its body. */
function reporting(executor: Executor, failure: RunFailure): Executor {
  if (executor.kind === 'function') return { ...executor, input: failure };
  return executor.kind === 'http' ? { ...executor, ...withFieldsInBody(executor, failure) } : executor;
}
