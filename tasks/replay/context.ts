import type { Retry } from '../../scheduler/index.js';
import type { Shard } from '../../scheduler/model/index.js';
import type { RunLogger } from '../../service/executors/run-logger.js';
import type { Stored } from '../../service/values/stored.js';
import type { AnySignals, PayloadOf, SignalName } from './signal-types.js';

/** Tells a step or a compensation about its attempt. */
export interface StepContext {
  /**
   * Aborted when the attempt times out, the run is cancelled or ends, or the worker loses the run. Pass it to
   * everything that the step awaits.
   */
  readonly signal: AbortSignal;
  /**
   * The same for every attempt of this step on any worker, and different for every other step and run id. Pass it to
   * services that accept an idempotency key. A compensation's key is the step's key followed by `+undo`.
   */
  readonly idempotencyKey: string;
  /**
   * Increases with every attempt of a step or its compensation. A resource that stores the highest token it has seen,
   * and rejects lower ones, is safe from an attempt that has timed out or lost its run. See `orrery/guards`.
   */
  readonly fencingToken: number;
  /** The attempt number, starting at 1. An attempt that a crash interrupted is repeated with the same number. */
  readonly attempt: number;
  /** Writes to the log of the run. */
  readonly log: RunLogger;
}

/** The argument of a step's function, and the second argument of its `undo`. A test can build a `StepContext` alone. */
export interface RunningStepContext extends StepContext {
  /** Reports the progress of the run, as a handler does. `Run.progress` returns the latest value from any step. */
  progress(this: void, value: unknown): void;
}

/** How a step or a compensation is retried, and how long each attempt may take. */
export interface AttemptOptions {
  /**
   * When and how often a failed attempt is retried. Default: 5 attempts, with a backoff from 500 ms to 30 s. During a
   * backoff of more than a second, the run holds no worker slot. `never`, `later` and `immediately` list error names or
   * codes. A `PermanentFailure` is never retried.
   */
  readonly retry?: Partial<Omit<Retry, 'atOnce'>> & { readonly immediately?: readonly string[] };
  /** An attempt that takes longer than this many milliseconds is aborted and fails. Default 60,000. */
  readonly timeoutMs?: number;
}

/** How a step or a child run is compensated. */
export interface UndoOptions<Result> {
  /**
   * Reverses the effect if the run fails or is cancelled. Compensations run one at a time, newest first. A step whose
   * failure the function catches, or that has lost a race, is compensated even if the run succeeds. `'harmless'`
   * declares that the step needs no compensation and relies on no other step, such as an alert.
   *
   * `'impossible'` declares a point of no return, such as a shipment. Once the step may have had its effect, neither a
   * failure nor a cancellation compensates the run or its parents.
   *
   * `result` is undefined if the step has failed, because it may still have had its effect. Only a step that threw
   * `PermanentFailure` in every attempt is not compensated. A compensation must be idempotent, and must succeed when
   * the step had no effect.
   */
  readonly undo?: ((result: Result | undefined, context: RunningStepContext) => unknown) | 'harmless' | 'impossible';
  /** Overrides the `retry` and `timeoutMs` that the compensation inherits from its step. */
  readonly undoOptions?: AttemptOptions;
}

/** The options of `run.step`. */
export interface DurableStepOptions<Result = unknown> extends AttemptOptions, UndoOptions<Result> {}

/** A task or durable function that `run.call` can start, or a task from `defineTask`. */
export type Callable<Input, Result> =
  | { readonly name: string; submit(input: Input): Promise<{ result(): Promise<Result> }> }
  | { readonly name: string; readonly types?: { readonly input: Input; readonly result: Result } };

/** The options of `run.call`. The child is retried according to its own task's options. */
export interface CallOptions<Result = unknown> extends UndoOptions<Result> {
  /** Overrides the task's priority for the child run. */
  readonly priority?: number;
  /** Overrides the task's fairness key. A child without one gets its parent's key and weight. */
  readonly fairnessKey?: string;
  /** Overrides the task's order key. Children with the same key run one at a time, in the order of their calls. */
  readonly orderKey?: string;
}

/**
 * The second argument of a durable function. Its methods record their results in the run's journal.
 *
 * After a crash or a wait, the function is called again from the top, and each recorded call returns its recorded
 * result. So the code between these calls must do the same every time:
 *
 * - Put all I/O and other side effects in `step`, and await only promises that come from these methods.
 * - Use `now`, `random` and `uuid` instead of `Date.now()`, `Math.random()` and `randomUUID()`.
 * - Get data out of a step by returning it. A variable that a step assigns is not assigned in a replay.
 *
 * Loops, `try`/`catch`, helper functions, `Promise.all` and `Promise.race` work as usual. A call is identified by its
 * name and by the number of earlier calls with that name. If the code no longer matches the journal, the run pauses
 * until matching code is deployed.
 *
 * `Signals` maps the name of each signal to the type of its payload. By default, every name is accepted.
 */
export interface DurableContext<Signals = AnySignals> {
  /** The id of this run. A retry from a failed step keeps the id of the first run, and gets its signals. */
  readonly id: string;

  /** For a run started by a schedule, the time when it was due. Otherwise undefined. */
  readonly dueAt?: Date | undefined;

  /** For a sharded task: this shard's index, starting at 0, and the number of shards. */
  readonly shard?: Shard | undefined;

  /** Writes to the log of the run. It is silent during a replay, so a line is repeated only after a crash. */
  readonly log: RunLogger;

  /**
   * Calls `work` and records its result. A recorded step never runs again. If the worker dies before the result is
   * recorded, the step does run again, so pass `idempotencyKey` to the services that it calls. With
   * `maxAttempts: 1`, it fails with the error name `OutcomeUnknown` instead.
   *
   * @param name Up to 120 characters. In a loop, include the element's id, as in `mail-${user.id}`.
   * @param work Cannot call the methods of `run`. Its result can be as large as an input.
   * @returns A copy of the result, as it is stored. See `Stored`.
   * @throws StepFailed if the last attempt fails, or the result cannot be stored.
   * @example
   * ```ts
   * const charge = await run.step('charge', ({ idempotencyKey }) => payments.charge(order, idempotencyKey), {
   *   retry: { maxAttempts: 10, never: ['CardDeclined'] },
   *   undo: (_charge, { idempotencyKey }) => payments.refund(order.id, idempotencyKey),
   * });
   * ```
   */
  step<Result>(
    name: string,
    work: (context: RunningStepContext) => Result,
    options?: DurableStepOptions<Stored<Awaited<Result>>>,
  ): Promise<Stored<Awaited<Result>>>;

  /**
   * Waits for `ms` milliseconds, or until a time. The deadline is recorded, so a restart does not move it, and the
   * sleep never ends early. A run that is only waiting holds no worker slot.
   *
   * @example
   * ```ts
   * await run.sleep('trial', { ms: 14 * 86_400_000 });
   * ```
   */
  sleep(name: string, duration: { readonly ms: number } | { readonly until: Date }): Promise<void>;

  /**
   * Waits for the next signal with this name, and returns its payload. A signal that was sent earlier is buffered.
   * Each signal goes to one call, oldest first. A signal without a payload returns null.
   *
   * A call that loses a `Promise.race` takes no signal until it is awaited again. If the function returns without
   * having read a signal, the run fails. See `allowUnread`.
   */
  waitFor<Payload = unknown, Name extends SignalName<Signals> = SignalName<Signals>>(
    name: Name,
  ): Promise<Stored<PayloadOf<Signals, Name, Payload>>>;
  /**
   * Waits for the next signal with this name. Returns its payload, or undefined if no signal is sent within
   * `timeoutMs`. A signal that is sent later stays buffered for the next call. A negative timeout counts as 0.
   *
   * @example
   * ```ts
   * const review = await run.waitFor<Review>('review', { timeoutMs: 86_400_000 });
   * if (review === undefined) return 'expired';
   * ```
   */
  waitFor<Payload = unknown, Name extends SignalName<Signals> = SignalName<Signals>>(
    name: Name,
    options: { readonly timeoutMs?: number },
  ): Promise<Stored<PayloadOf<Signals, Name, Payload>> | undefined>;

  /**
   * Lets the run succeed although signals with this name are unread, or have only reached a listener. It records
   * nothing, so a deploy can add the call anywhere.
   *
   * @example
   * ```ts
   * run.allowUnread('cancel');
   * ```
   */
  allowUnread(name: SignalName<Signals>): void;

  /**
   * Gives the signals with this name a compensation. If the run is compensated, `undo` is called for each such signal
   * that the run has accepted, read or not, with an idempotency key of its own. It must be idempotent.
   *
   * Make this the first call of the function, once for each name. It is recorded like a step, so guard a new call with `patched`.
   *
   * @example
   * ```ts
   * await run.undoSignal<Payment>('paid', (payment) => payments.refund(payment.id));
   * ```
   */
  undoSignal<Payload = unknown, Name extends SignalName<Signals> = SignalName<Signals>>(
    name: Name,
    undo: (payload: Stored<PayloadOf<Signals, Name, Payload>>, context: RunningStepContext) => unknown,
    options?: AttemptOptions,
  ): Promise<void>;

  /**
   * Starts a child run exactly once, and waits for its result without holding a worker slot. A child that is still
   * running when this run ends or is cancelled is cancelled.
   *
   * @throws StepFailed if the child fails or is cancelled, its input is rejected, or its result cannot be stored.
   * @example
   * ```ts
   * const labels = await Promise.all(parcels.map((parcel) => run.call(`ship-${parcel.id}`, ship, parcel)));
   * ```
   */
  call<Input, Result>(
    name: string,
    task: Callable<Input, Result>,
    input: NoInfer<Input>,
    options?: CallOptions<NoInfer<Result>>,
  ): Promise<Result>;

  /** The time at which the latest step or wait ended. A replay returns the same time at the same place. */
  now(): Date;

  /** A random number that is at least 0 and less than 1. A replay returns the same number. */
  random(): number;

  /** A random version 4 UUID, which is safe to use as a secret token. A replay returns the same UUID. */
  uuid(): string;

  /**
   * Guards a change to the function, so that unfinished runs survive the deploy. Returns false in a run that may
   * have passed this place with the old code, and true otherwise. A run always gets the same answer for a name.
   * A run that gets true pauses on a worker with the old code. To remove the patch, use `deprecatePatch`.
   *
   * @example
   * ```ts
   * if (run.patched('fraud-check')) await run.step('check', () => fraud.check(order));
   * ```
   */
  patched(name: string): boolean;

  /**
   * Replaces `patched` once no run needs the old branch. Delete this call too when the runs that `patched` returned
   * true for have ended.
   */
  deprecatePatch(name: string): void;

  /**
   * True once the journal has 10,000 records or 4 million characters of JSON. A run fails at 50,000 records or 16
   * million characters. A step takes one record, and a wait or a child takes two.
   */
  readonly shouldContinueAsNew: boolean;

  /**
   * Starts the function again with `input` and an empty journal. Use it in a function that loops forever. Buffered
   * signals are kept. Running steps and children are cancelled, and earlier steps can no longer be compensated. The
   * promise never settles.
   *
   * Pass `input` as you would to `submit`, because a `schema` parses it again. The run pauses if the schema could
   * transform a value twice.
   *
   * @throws TypeError if `input` cannot be stored, or is too large.
   * @example
   * ```ts
   * if (run.shouldContinueAsNew) return run.continueAsNew({ cursor });
   * ```
   */
  continueAsNew(input: unknown): Promise<never>;
}

/** A function whose progress survives crashes and deploys. See `DurableContext` for the rules that it must follow. */
export type DurableFunction<Input, Result, Signals = AnySignals> = (
  input: Input,
  run: DurableContext<Signals>,
) => Result | Promise<Result>;
