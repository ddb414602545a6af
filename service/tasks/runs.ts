import { ShortLivedMap } from '../../runtime/collections/short-lived-map.js';
import { isTerminal, schedulerObservation, type Execution, type ExecutionState } from '../../scheduler/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { clearTimeout, inVirtualTime, setImmediate, setTimeout } from '../../runtime/node/real-time.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { fannedStepOf, reasonOf, stepExecutionId } from '../../scheduler/model/index.js';
import { readHeldBack, type Ask } from '../control/held-back.js';
import { SchedulerUnavailable, TaskFailed } from './errors.js';
import type { SchedulerHost } from './host.js';
import { retryRun, unwrapReply, type Accepted, type SubmittingClient } from './requests.js';
import { requireKnown } from './task-options.js';
import { decodedResult, decodeValue } from '../values/decode.js';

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
export interface Run<Result> {
  /** The run id. Pass it to `Scheduler.run` to get the run back, in any process of the cluster. */
  readonly id: string;
  /**
   * True if a run with the same `key` already existed when `submit` was called. No new run was created, and this handle
   * refers to the existing run, which may have finished. It can also be true for the first submission of a key, if a
   * failover caused the request to be resent.
   */
  readonly isDuplicate: boolean;
  /**
   * The current state of the run. Undefined if there is no such run, or if it has been removed from the history.
   * Rejects with `SchedulerUnavailable`.
   */
  state(): Promise<RunState | undefined>;
  /**
   * Waits for the run to succeed, and resolves with the handler's result. If the handler succeeded but its result could
   * not be stored, resolves with `{ notKept }`, which gives the reason.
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
   * Explains in one sentence why a due run, or one `step` of a workflow, has not started. Undefined if it is not
   * waiting, or is only waiting for a free worker slot. This call may read every run in progress, so do not poll it.
   * Rejects with `SchedulerUnavailable`.
   */
  heldBack(step?: string): Promise<string | undefined>;
  /**
   * Cancels the run. The signal of a running attempt is aborted, but its side effects may already have happened.
   * Resolves with false if the run had already finished. Rejects with `SchedulerUnavailable`.
   */
  cancel(): Promise<boolean>;
  /**
   * Repeats a finished run as a new run with a new idempotency key. Pass `input` to replace the input. A workflow
   * continues from the step that failed. Rejects with `TaskRejected` if the run is unfinished or no longer stored.
   */
  retry(changes?: { readonly input?: unknown }): Promise<Run<Result>>;
}

/** This process is not notified when another process finishes a run, so it polls with exponential backoff. */
const POLL_MIN_MS = 20;
const POLL_MAX_MS = 2_000;

/** Creates `Run` handles, and wakes the callers that wait for results. */
export class Runs {
  /** The wake-up callbacks of waiting callers, by run id. */
  readonly #waiting = new ShortLivedMap<string, Set<() => void>>();
  /** The ids of runs submitted in this event loop iteration. `result()` skips its first store read for them. */
  readonly #new = new Set<string>();
  #isClosed = false;

  constructor(
    private readonly client: () => SubmittingClient,
    private readonly askNode: Ask,
    private readonly host: SchedulerHost,
  ) {}

  of<Result>(id: string, isDuplicate = false): Run<Result> {
    return {
      id,
      isDuplicate,
      result: () => this.#result(id) as Promise<Result>,
      state: async () => (await this.#find(id))?.state,
      progress: (step) => this.#progress(executionIdOf(id, step)),
      heldBack: (step) => this.#heldBack(executionIdOf(id, step)),
      cancel: async () =>
        unwrapReply(await this.client().ask({ type: 'cancel', executionId: id })).type === 'cancelled',
      retry: async (changes = {}) => {
        requireKnown(changes, { input: true });
        return this.of(await retryRun(this.client, id, changes.input));
      },
    };
  }

  /**
   * Returns the handle of a run that was just submitted. Without a deduplication key the run is certainly new, so
   * `result()` need not check first whether it has already finished.
   */
  submitted<Result>({ executionId, isDuplicate }: Accepted, hasKey: boolean): Run<Result> {
    if (!hasKey) {
      if (this.#new.size === 0) inVirtualTime(this.host.time, () => setImmediate(() => this.#new.clear()));
      this.#new.add(executionId);
    }
    return this.of(executionId, isDuplicate);
  }

  /** Wakes the waiting callers immediately when a run finishes in this process. */
  observed(record: ObservedRecord): void {
    const report = schedulerObservation(record, 'attempt-reported', 'execution-changed');
    if (report !== undefined && isTerminal(report.state)) this.#wake(report.executionId);
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#waiting.keys()) this.#wake(id);
  }

  #result(id: string): Promise<unknown> {
    const result = inVirtualTime(this.host.time, () => this.#ended(id));
    return this.host.awaitResult?.(id, result) ?? result;
  }

  async #ended(id: string): Promise<unknown> {
    const { maxPollMs = POLL_MAX_MS } = this.host;
    for (let pauseMs = POLL_MIN_MS; !this.#isClosed; pauseMs = Math.min(2 * pauseMs, maxPollMs)) {
      // Register the wake-up callback before reading the run, so that a run that finishes in between is not missed.
      const pause = this.#pause(id, pauseMs);
      try {
        const execution = this.#new.delete(id) ? undefined : await this.#show(id);
        if (execution !== undefined && isTerminal(execution.state)) return resultOf(execution);
        await pause.over;
      } finally {
        pause.forget();
      }
    }
    throw new SchedulerUnavailable(`the scheduler was closed before ${id} finished`, false);
  }

  #pause(id: string, pauseMs: number): { readonly over: Promise<void>; forget(): void } {
    let wake = (): void => undefined;
    const over = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, pauseMs).unref();
    const waiting = this.#waiting.get(id) ?? new Set();
    this.#waiting.set(id, waiting.add(wake));
    const forget = (): void => {
      clearTimeout(timer);
      waiting.delete(wake);
      if (waiting.size === 0) this.#waiting.delete(id);
    };
    return { over, forget };
  }

  #wake(id: string): void {
    this.#new.delete(id);
    for (const wake of this.#waiting.get(id) ?? []) wake();
  }

  async #show(executionId: string): Promise<Execution | undefined> {
    const reply = await this.client().ask({ type: 'show', executionId });
    if (!reply.ok || reply.result.type !== 'shown') return undefined;
    const { execution } = reply.result;
    if (execution === null)
      throw new TaskFailed(
        `there is no run ${executionId}, or it has been removed from the history`,
        executionId,
        'FAILED',
      );
    return execution;
  }

  async #progress<Value>(executionId: string): Promise<RunProgress<Value> | undefined> {
    const progress = (await this.#find(executionId))?.progress;
    if (progress === undefined) return undefined;
    const { value, types, attempt, atMs } = progress;
    return { value: decodeValue(value, types) as Value, attempt, at: new Date(atMs) };
  }

  async #heldBack(executionId: string): Promise<string | undefined> {
    const execution = await this.#find(executionId);
    if (execution === null) return undefined;
    return (await readHeldBack(this.askNode, [execution], this.host.time?.wallMs() ?? Date.now())).get(executionId);
  }

  async #find(executionId: string): Promise<Execution | null> {
    const response = unwrapReply(await this.client().ask({ type: 'show', executionId }));
    return response.type === 'shown' ? response.execution : null;
  }
}

function executionIdOf(runId: string, step: string | undefined): string {
  return step === undefined ? runId : stepExecutionId(runId, step);
}

export function whyFailed({ history }: Execution): string {
  const last = history.at(-1);
  return last === undefined ? 'no attempt was made' : reasonOf(last);
}

/** The result of a finished run. Throws TaskFailed unless the run succeeded. */
export function resultOf(execution: Execution): unknown {
  const { executionId, task, state, steps } = execution;
  if (state === 'SUCCEEDED') {
    if (steps === undefined) return decodedResult(execution);
    if (fannedStepOf(task) !== undefined) return decodedResult(steps[0] ?? { result: null });
    return Object.fromEntries(steps.map((step) => [step.id, decodedResult(step)]));
  }
  const leftover = execution.undo?.state === 'UNDO_FAILED' ? `: ${whyFailed(execution)}` : '';
  const why = state === 'CANCELLED' ? `was cancelled${leftover}` : `failed: ${whyFailed(execution)}`;
  throw new TaskFailed(`${executionId} ${why}`, executionId, state === 'CANCELLED' ? state : 'FAILED');
}
