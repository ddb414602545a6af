import type { EventEmitter } from 'node:events';
import { nextTick } from '../runtime/node/real-time.js';
import type { AttemptOutcome } from '../scheduler/index.js';
import type { RunRecord, RunState } from '../scheduler/model/index.js';
import { settledWithin } from '../service/client/settled-within.js';
import { inCleanContext } from '../service/process/async-context.js';
import type { TaskFunction } from '../service/executors/function/function-executor.js';
import { ClassifiedFailure } from '../service/executors/function/function-result.js';
import { isError } from '../service/process/error-secrets.js';
import { thrownText } from '../service/process/user-code.js';
import { SchedulerUnavailable } from './errors.js';

/** Identifies a finished attempt and its outcome. */
export interface AttemptEnd {
  /** The run id. For a workflow step it is `<runId>+<stepId>`. */
  readonly runId: string;
  readonly attempt: number;
  readonly outcome: AttemptOutcome;
}

/** An attempt that ran in this process. It can also be a dead process's attempt, which this process marked `lost`. */
export interface AttemptEvent extends AttemptEnd {
  /** The name given to `Scheduler.handle`, or `<workflow>+<stepId>`. For a task without a handler, the task id. */
  readonly task: string;
  /** The input of the run. Undefined for a task that does not call a function, such as a shell command. */
  readonly input: unknown;
  /** In a `completed` event: the value that the handler returned. */
  readonly result?: unknown;
  /** In `retrying` and `failed` events: the handler's error, or an error for another cause, such as a timeout. */
  readonly error?: Error;
  /** In a `stepFailed` event: the step's id. For a compensation, `+undo` follows it. */
  readonly step?: string;
  /** In a `stepFailed` event: when the step is retried. Undefined after its last attempt. */
  readonly retryAt?: Date;
}

// The attempt events share one type. Otherwise TypeScript could not infer the argument of a listener for several of
// them.
export interface SchedulerEvents {
  /** A run or a workflow step has succeeded. */
  completed: [event: AttemptEvent];
  /** An attempt did not succeed, and the run will be retried. */
  retrying: [event: AttemptEvent];
  /** An attempt did not succeed, and the run will not be retried. */
  failed: [event: AttemptEvent];
  /** An attempt of a step of a durable function did not succeed. `attempt` counts the attempts of that step. */
  stepFailed: [event: AttemptEvent];
  /**
   * The scheduler cannot continue, for example after a disk error. It has closed itself and set `process.exitCode` to 1.
   * Without a listener, the error is uncaught and ends the process.
   */
  error: [error: Error];
}

export type AttemptDetails = Omit<AttemptEvent, keyof AttemptEnd>;

const EVENTS = ['completed', 'retrying', 'failed'] as const;
/**
 * Details are kept in memory for at most this many attempts, far more than a process has slots. Older ones are read
 * from the store.
 */
const DETAILS_MAX = 4_096;
/**
 * Details are kept for at most this many aborted attempts. `stored` never removes those of a cancelled attempt, and its
 * input and its result can each take a megabyte.
 */
const ABORTED_MAX = 16;
/**
 * `run.result()` waits at most this long for the run's event, because the store's response to the write can be lost.
 */
const REPORT_MS = 1_000;

/**
 * Emits an event each time this process writes an attempt's outcome to the store. Events are in write order.
 *
 * When a handler ends, `watching` keeps its input and its result or error. When the outcome is durable, the backend
 * calls `stored`, which emits the event with those details. `run.result()` resolves only after that event: see
 * `afterEventOf`.
 */
export class AttemptEvents {
  /** Event details by run id. An entry is kept from the time the handler ends until the outcome is durable. */
  readonly #details = new Map<string, { readonly attempt: number; readonly details: AttemptDetails }>();
  /** The latest attempts whose handlers ended after they were aborted, oldest first. */
  readonly #aborted: AttemptEnd[] = [];
  /** Set while an event waits for a store read. Later events are chained to this promise, to keep their order. */
  #queue: Promise<void> | undefined;
  /** By run id: the finished runs whose `afterEventOf` is waiting for a call of `stored`. */
  readonly #awaited = new Map<string, { readonly stored: Promise<void>; resolve(): void }>();

  constructor(private readonly emitter: EventEmitter<SchedulerEvents>) {}

  /** Wraps a handler to record its input and its result or error. They are included in the attempt's event later. */
  watching(task: string, work: TaskFunction): TaskFunction {
    return (input, context) => {
      if (!EVENTS.some((event) => this.emitter.listenerCount(event) > 0)) return work(input, context);
      const returned = new Promise((resolve) => resolve(work(input, context)));
      returned.then(
        (result) => this.#keep(context, { task, input, result }),
        (thrown: unknown) => {
          // A request to amend the run (see `handler.ts`) is not the handler's error. If the cluster refuses it, the
          // event takes its error from the run's record.
          if (ClassifiedFailure.resultIn(thrown)?.amendment === undefined)
            this.#keep(context, { task, input, error: errorOf(thrown) });
        },
      );
      return returned;
    };
  }

  /** A snoozed attempt emits no event. Its details are dropped, because the next call reuses the attempt number. */
  snoozed(runId: string): void {
    this.#details.delete(runId);
  }

  /**
   * Emits the event for an attempt whose outcome has been stored.
   * @param read Provides the details if the handler did not decide the outcome, as after a timeout.
   */
  stored(end: AttemptEnd, state: RunState, read: () => Promise<AttemptDetails>): void {
    const event = state === 'SUCCEEDED' ? 'completed' : state === 'FAILED' ? 'failed' : 'retrying';
    const kept = this.#take(end);
    this.#awaited.get(end.runId)?.resolve();
    // A cancelled run emits no event. Only a durable one gets here, because its attempt stores the cancellation.
    if (state === 'CANCELLED' || this.emitter.listenerCount(event) === 0) return;
    const emit = (details: AttemptDetails): void => this.emit(event, { ...end, ...details });
    if (kept !== undefined && this.#queue === undefined) return emit(kept);
    // Emit once the details have been read and all earlier events have been emitted.
    const details = kept ?? read();
    const queue: Promise<void> = Promise.all([details, this.#queue]).then(([found]) => {
      if (this.#queue === queue) this.#queue = undefined;
      emit(found);
    });
    this.#queue = queue;
  }

  /** Calls `then` after this process has emitted the event of a finished run, if the run has one here. */
  afterEventOf(run: RunRecord | null, then: () => void): void {
    const afterQueue = (): void => {
      if (this.#queue === undefined) then();
      else void this.#queue.then(then);
    };
    const last = run?.history.at(-1);
    const isDecidedByHandler = last?.outcome === 'succeeded' || last?.outcome === 'failed';
    if (run === null || !isDecidedByHandler || this.#details.get(run.executionId)?.attempt !== last.attempt)
      return afterQueue();
    // This process ran the last attempt and still has its details, so the event is yet to come. The caller has learned
    // that the run has finished before this process got the response to its own write.
    void this.#whenStored(run.executionId).then(afterQueue);
  }

  /** Resolves when `stored` is called for the run, or after `REPORT_MS`. */
  #whenStored(runId: string): Promise<void> {
    const awaited = this.#awaited.get(runId);
    if (awaited !== undefined) return awaited.stored;
    let resolve = (): void => undefined;
    const called = new Promise<void>((given) => (resolve = given));
    const stored = settledWithin(called, REPORT_MS).then(() => void this.#awaited.delete(runId));
    this.#awaited.set(runId, { resolve, stored });
    return stored;
  }

  /** Keeps the details of an attempt whose handler has ended, unless a later attempt of its run has already done so. */
  #keep({ executionId: runId, attempt, signal }: Parameters<TaskFunction>[1], details: AttemptDetails): void {
    if ((this.#details.get(runId)?.attempt ?? 0) > attempt) return;
    if (this.#details.size >= DETAILS_MAX) {
      const [oldestRunId] = this.#details.keys();
      if (oldestRunId !== undefined) this.#details.delete(oldestRunId);
    }
    this.#details.set(runId, { attempt, details });
    if (!signal.aborted) return;
    this.#aborted.push({ runId, attempt, outcome: 'lost' });
    const oldest = this.#aborted.length > ABORTED_MAX ? this.#aborted.shift() : undefined;
    // `#take` is called only to delete the oldest details, so the `outcome` above does not matter.
    if (oldest !== undefined) this.#take(oldest);
  }

  /**
   * Removes and returns an attempt's details. After a timeout or a lost lease, the handler's result or error is
   * ignored, because it did not decide the outcome.
   */
  #take({ runId, attempt, outcome }: AttemptEnd): AttemptDetails | undefined {
    const kept = this.#details.get(runId);
    if (kept?.attempt !== attempt) return undefined;
    this.#details.delete(runId);
    return outcome === ('error' in kept.details ? 'failed' : 'succeeded') ? kept.details : undefined;
  }

  /**
   * Emits `error` and sets the exit code. Without the code, a listener that only logs would let the process exit with
   * 0.
   */
  halted(reason: string): void {
    process.exitCode ||= 1;
    this.#notify(() =>
      this.emitter.emit('error', new SchedulerUnavailable(`the scheduler has halted: ${reason}`, false)),
    );
  }

  emit(event: Exclude<keyof SchedulerEvents, 'error'>, data: AttemptEvent): void {
    this.#notify(() => this.emitter.emit(event, data));
  }

  /** A listener's error becomes an uncaught exception, as with any emitter, but must not interrupt the node. */
  #notify(emit: () => void): void {
    inCleanContext(() => {
      try {
        emit();
      } catch (error) {
        nextTick(() => {
          throw error;
        });
      }
    });
  }
}

function errorOf(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(thrownText(thrown), { cause: thrown });
}
