import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { ExecutionState } from '../scheduler/index.js';
import { abortingOnClose } from '../runtime/node/requests/signals.js';
import type { Plain } from '../runtime/schema/data.js';
import {
  droppedSignals,
  hasLooseEnds,
  fannedStepOf,
  findNotKept,
  isRememberedKey,
  reasonOf,
  stepRunId,
  unreadSignalsNote,
  whyNotKept,
  type RunRecord,
  type StoredValue,
  type TypedResult,
} from '../scheduler/model/index.js';
import type { AnySignals, PayloadOf, SignalArguments, SignalName } from './replay/signal-types.js';
import type { Clock } from './clock.js';
import type { Connection } from './connection.js';
import { sendSignal, type SignalOptions } from './durable/signals.js';
import { ResultNotKept, TaskFailed } from './errors.js';
import { validInput } from './input.js';
import { retryRun, unwrapReply, type Accepted, type RetryRunOptions } from './requests.js';
import type { LogOptions, RunLogLine } from './reporting/run-logs.js';
import { requireKnown } from './task-options.js';
import { readWholeInbox } from '../service/client/replies.js';
import { decodedResult, decodeValue } from '../service/values/decode.js';

/** The latest value that a handler passed to `context.progress`. */
export interface RunProgress<Value = Plain> {
  readonly value: Value;
  /** The attempt that reported it, starting at 1. */
  readonly attempt: number;
  readonly at: Date;
}

/** `PENDING` covers a run that is delayed, or is waiting for a worker, a limit or its next attempt. */
export type RunState = ExecutionState;

/** A handle to one run of a task or workflow. The run may have been submitted by any process in the cluster. */
export interface Run<Result, Signals = AnySignals> {
  /** The run id. Pass it to `Scheduler.run` to get the run back, in any process of the cluster. */
  readonly id: string;
  /**
   * True if a run with the same `key` already existed when `submit` was called. No new run was created, and this handle
   * refers to the existing run, which may have finished. It can also be true for the first submission of a key, if a
   * failover caused the request to be resent. For `retry`, it is true if the run had already been retried.
   */
  readonly isDuplicate: boolean;
  /**
   * The current state of the run. Undefined if there is no such run, or if it has been removed from the history.
   * Rejects with `SchedulerUnavailable`.
   */
  state(): Promise<RunState | undefined>;
  /**
   * Waits for the run to succeed, and resolves with the handler's result.
   * @throws ResultNotKept if the run has succeeded, but its result could not be stored or has expired.
   * @throws TaskFailed if the run fails, is cancelled or does not exist.
   * @throws SchedulerUnavailable if the scheduler is closed first.
   */
  result(): Promise<Result>;
  /**
   * The latest stored progress of the run, or of one `step` of a workflow. Undefined if there is none, or if there is
   * no such run. Rejects with `SchedulerUnavailable`.
   */
  progress<Value = Plain>(step?: string): Promise<RunProgress<Value> | undefined>;
  /**
   * Explains in one sentence why a due run, or one `step` of a workflow, has not started, or what a durable run or
   * a workflow's compensation is waiting for. Undefined if it is not waiting, or is only waiting for a free worker
   * slot. This call may read every run in progress, so do not poll it. Rejects with `SchedulerUnavailable`.
   */
  heldBack(step?: string): Promise<string | undefined>;
  /**
   * Yields the lines that the run has logged or printed, attempt by attempt. A workflow's log includes its steps.
   * Rejects with `TaskRejected` if there is no such run, and with `SchedulerUnavailable`.
   */
  logs(options?: LogOptions): AsyncGenerator<RunLogLine, void>;
  /**
   * Cancels the run. The signal of a running attempt is aborted, but its side effects may already have happened.
   * In a run with an `undo`, running steps first get 30 s to finish.
   * Resolves with false if the run had already finished, or is a workflow that is compensating. Rejects with
   * `SchedulerUnavailable`.
   *
   * A durable run that has started first runs its compensations, so it ends later, and may still succeed. With `force`,
   * it ends immediately, without compensating or cancelling its children, and its parent does not compensate either.
   */
  cancel(options?: { readonly force?: boolean }): Promise<boolean>;
  /**
   * Sends a signal to a durable run. The signal is buffered until the function calls `waitFor` with this name. Resolves
   * once the signal is stored. Its payload can be as large as an input; see `Stored`.
   * @throws TaskRejected if the run has ended, does not exist or is not durable, or has 1,000 buffered signals.
   * @throws SchedulerUnavailable if the scheduler is not running or does not respond.
   */
  signal<Name extends SignalName<Signals>>(
    name: Name,
    ...rest: SignalArguments<PayloadOf<Signals, Name>, SignalOptions>
  ): Promise<void>;
  /**
   * Retries a finished run as a new run. A run that failed or was cancelled is continued: finished steps are kept, and
   * only work that was undone gets new idempotency keys. If a compensation has failed, the new run only resumes it.
   * With `fresh` or a new input, the new run starts from the top with new keys. A run that succeeded needs `fresh`.
   *
   * A run has at most one retry. Repeating the call returns it, with `isDuplicate` set. If it fails too, retry it.
   * @throws TaskRejected if the run is unfinished or no longer stored, is a child, already has a different retry, or if
   * continuing it could repeat an effect.
   */
  retry(options?: RetryRunOptions): Promise<Run<Result, Signals>>;
  /** The run that retries this one. Undefined if there is none in the history. Rejects with `SchedulerUnavailable`. */
  retriedBy(): Promise<Run<Result, Signals> | undefined>;
}

/** Creates `Run` handles. */
export class Runs {
  /** The schemas that this process knows, by task name. They apply to the new input of a retry. */
  readonly schemas = new Map<string, StandardSchemaV1>();

  constructor(
    private readonly client: () => Connection,
    private readonly clock: Clock,
  ) {}

  /** Like `of`, for an id from the application. Throws TypeError. */
  byId<Result>(id: string): Run<Result> {
    if (typeof id === 'string') return this.of(id);
    throw new TypeError(`run: ${String(id)} is not a run id; pass the id of a Run, as a string`);
  }

  /** Returns a handle to the run with this id. Sends no request. */
  of<Result>(id: string, isDuplicate = false): Run<Result> & { toJSON(): object } {
    return {
      toJSON: withoutMethods,
      id,
      isDuplicate,
      result: () => this.#result(id, isDuplicate) as Promise<Result>,
      state: async () => (await this.#find(id))?.state,
      progress: (step) => this.#progress(runOrStepIdOf(id, step)),
      heldBack: async (step) => this.client().heldBack(runOrStepIdOf(id, step)),
      logs: (options = {}) => this.#logs(id, options),
      cancel: async (options) => {
        const request = { type: 'cancel', executionId: id, ...(options?.force === true && { force: true }) } as const;
        return unwrapReply(await this.client().ask(request)).type === 'cancelled';
      },
      signal: (...signal) => sendSignal(this.client, id, signal),
      retry: async (options = {}) => {
        requireKnown(options, { input: true, fresh: true, repeat: true, keepOthers: true, fromFailedStep: true });
        const input = options.input === undefined ? undefined : await this.#inputOfRetry(id, options.input);
        return this.submitted(await retryRun(this.client, id, input, options));
      },
      retriedBy: () => this.#retriedBy(id),
    };
  }

  /** Returns the handle of a run that was just submitted. */
  submitted<Result>({ executionId, isDuplicate }: Accepted): Run<Result> {
    return this.of(executionId, isDuplicate);
  }

  /** Validates the input as `submit` does, and removes the fields that the task's schema strips. */
  async #inputOfRetry(id: string, input: unknown): Promise<StoredValue> {
    const executor = this.schemas.size === 0 ? undefined : (await this.#find(id))?.task.executor;
    const schema = executor?.kind === 'function' ? this.schemas.get(executor.name) : undefined;
    // The worker adds the defaults. One that is drawn here would make a repeated call look like another retry.
    return validInput(id, schema, input, { defaults: 'for-each-run', mustBeStable: false });
  }

  async #result(id: string, isDuplicate: boolean): Promise<unknown> {
    const ended = await this.client().ended(id);
    // A response with `type` holds only the result of a success. Any other is the run's whole record.
    if (ended !== null && 'type' in ended) return keptResult(id, ended);
    // The run's outcome matters more than the note.
    if (ended !== null) return resultOf(ended, await this.#unreadNote(ended).catch(() => ''));
    if (isDuplicate) throw new ResultNotKept(`${id} has ended, and has been removed from the history`, id);
    throw new TaskFailed(`there is no run ${id}, or it has been removed from the history`, id, 'FAILED');
  }

  /** Names the unread signals of a run that was ended without its function, which would have named them itself. */
  async #unreadNote(run: RunRecord): Promise<string> {
    const { executionId, task, state } = run;
    if (task.durable !== true || state === 'SUCCEEDED' || run.undo?.state === 'UNDONE' || hasLooseEnds(whyFailed(run)))
      return '';
    const messages = await readWholeInbox((request) => this.client().ask(request).then(unwrapReply), executionId);
    const cancellation = messages.find(({ body }) => body.kind === 'cancel');
    const cancelSequence = cancellation?.sequence ?? (state === 'CANCELLED' ? Infinity : 0);
    return unreadSignalsNote(droppedSignals(messages, cancelSequence));
  }

  #logs(id: string, options: LogOptions): AsyncGenerator<RunLogLine, void> {
    const closed = new AbortController();
    return abortingOnClose(this.#logLines(id, options, closed.signal), closed);
  }

  async *#logLines(id: string, options: LogOptions, closed: AbortSignal): AsyncGenerator<RunLogLine, void> {
    yield* (await import('./reporting/run-logs.js')).readRunLogs(this.client, this.clock, id, options, closed);
  }

  async #retriedBy<Result>(id: string): Promise<Run<Result> | undefined> {
    const { findRetry } = await import('../service/client/find-retry.js');
    const run = await this.#find(id);
    const retry = run && (await findRetry((runId) => this.#find(runId), run));
    return retry === null ? undefined : this.of(retry.executionId);
  }

  async #progress<Value>(runId: string): Promise<RunProgress<Value> | undefined> {
    const progress = (await this.#find(runId))?.progress;
    if (progress === undefined) return undefined;
    const { value, types, attempt, atMs } = progress;
    return { value: decodeValue(value, types) as Value, attempt, at: new Date(atMs) };
  }

  async #find(executionId: string): Promise<RunRecord | null> {
    const response = unwrapReply(await this.client().ask({ type: 'show', executionId }));
    return response.type === 'shown' ? response.execution : null;
  }
}

/** The `toJSON` of a `Run`. It drops the methods, so that a step or a handler can return a run as its result. */
function withoutMethods(this: object): object {
  return Object.fromEntries(Object.entries(this).filter(([, field]) => typeof field !== 'function'));
}

function runOrStepIdOf(runId: string, step: string | undefined): string {
  return step === undefined ? runId : stepRunId(runId, step);
}

/** Says why a run failed. That is usually the reason of its last attempt. */
export function whyFailed(run: RunRecord): string {
  if (isRememberedKey(run)) return run.reason ?? 'the reason is no longer stored';
  const last = run.history.at(-1);
  return last === undefined ? 'no attempt was made' : reasonOf(last);
}

function keptResult(runId: string, stored: TypedResult): unknown {
  const reason = whyNotKept(stored.result);
  if (reason !== undefined) throw notKept(runId, reason);
  return decodedResult(stored);
}

function notKept(runId: string, reason: string): ResultNotKept {
  return new ResultNotKept(`${runId} succeeded, but its result was not kept: ${reason}`, runId);
}

/** The result of a finished run. Throws TaskFailed, which ends with `note`, unless the run succeeded, and ResultNotKept. */
export function resultOf(run: RunRecord, note = ''): unknown {
  const { executionId, task, state, steps } = run;
  if (state === 'SUCCEEDED') {
    if (steps === undefined) return keptResult(executionId, run);
    for (const { id, result } of steps) {
      const reason = findNotKept(result);
      if (reason !== undefined) throw notKept(executionId, `step ${id}: ${reason}`);
    }
    // A sharded or broadcast task is stored as a workflow with one step.
    if (fannedStepOf(task) !== undefined) return decodedResult(steps[0] ?? { result: null });
    return Object.fromEntries(steps.map((step) => [step.id, decodedResult(step)]));
  }
  // The message of a cancellation has a detail only if something is left to settle, or the run has a `reason`.
  const hasReason = run.reason !== undefined || hasLooseEnds(whyFailed(run) + note);
  const cancelDetail = hasReason ? `: ${whyFailed(run)}` : '';
  const why = state === 'CANCELLED' ? `was cancelled${cancelDetail}` : `failed: ${whyFailed(run)}`;
  throw new TaskFailed(`${executionId} ${why}${note}`, executionId, state === 'CANCELLED' ? state : 'FAILED');
}
