import { inspect } from 'node:util';
import type { StepSummary } from '../../service/journal/describe-journal.js';
import type { Callable } from '../../tasks/replay/context.js';
import type { Scheduler } from '../../tasks/scheduler.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';

/**
 * Records a side effect of a fake service, such as `effect('charged order 7', idempotencyKey)`. Like a real service,
 * it ignores an idempotency key that it has seen before. Returns whether the effect was recorded.
 */
export type Effect = (description: string, idempotencyKey?: string) => boolean;

/**
 * Registers a durable function and the tasks that it calls, and returns the durable function. It is called once for
 * each trial, so create your fake services inside it.
 */
export type DefineDurable<Input, Result> = (
  scheduler: Scheduler,
  effect: Effect,
) => Callable<Input, Result> | Promise<Callable<Input, Result>>;

/** A place at which the worker stops. Journal writes are counted from 1, over the run and its children. */
export type CrashPoint = `${'before' | 'after'} write ${number}`;

/** A signal that a test sends. */
export interface TestSignal {
  readonly name: string;
  readonly payload?: unknown;
  /** When it is sent, in milliseconds after the submission. Default 0. */
  readonly atMs?: number;
}

/** The outcome of one trial, that is, one run of the durable function in a test. */
export interface TrialOutcome<Result = unknown> {
  /** `PENDING` means that the run was still waiting or paused when the trial ended. */
  readonly state: 'SUCCEEDED' | 'FAILED' | 'CANCELLED' | 'PENDING';
  readonly result: Result | undefined;
  /** Why the run failed, was cancelled or is pending. */
  readonly reason: string | undefined;
  /** Set if compensations have run. */
  readonly undo: 'UNDONE' | 'UNDO_FAILED' | undefined;
  /** The descriptions that were passed to `effect`, in order. */
  readonly effects: readonly string[];
  /** The steps of the run's latest journal. */
  readonly steps: readonly StepSummary[];
  /** Each signal of the test. `isDelivered` is true if a `waitFor` took it. */
  readonly signals: readonly (TestSignal & { readonly atMs: number; readonly isDelivered: boolean })[];
}

/** The run that `checkCrashes`, `searchRaces` and `checkDeploy` repeat. */
export interface DurableTest<Input, Result> {
  /** The run's input. Default null. */
  readonly input?: NoInfer<Input>;
  readonly signals?: readonly TestSignal[];
  /** Cancels the run this many milliseconds after the submission. */
  readonly cancelAtMs?: number;
  /** Ends each trial after this many virtual milliseconds, and accepts an unfinished run. By default the run must end. */
  readonly durationMs?: number;
  /** The time at which each trial starts. Default: the start of 2026. */
  readonly now?: Date | string | number;
  /** Called after each trial. The trial fails if it throws or returns false. */
  readonly check?: (outcome: TrialOutcome<NoInfer<Result>>) => unknown;
}

const TEST_OPTIONS = ['input', 'signals', 'cancelAtMs', 'durationMs', 'now', 'check'];

/**
 * Validates the options of a test. Throws TypeError. `functions` and `others` name the options that only this tool has.
 */
export function requireTest(tool: string, test: object, functions: readonly string[], others: readonly string[]): void {
  const refuse = (name: string, expected: string, value: unknown): never => {
    throw new TypeError(`${tool}: ${name} must be ${expected}, got ${inspect(value, { depth: 0 })}`);
  };
  if (typeof test !== 'object' || (test as unknown) === null) refuse('the argument', 'an object of options', test);
  const known = [...functions, ...TEST_OPTIONS, ...others];
  const unknown = validateOptionNames(test, known);
  if (unknown !== undefined) throw new TypeError(`${tool}: ${unknown}`);
  const given = test as Readonly<Record<string, unknown>> & DurableTest<unknown, unknown>;
  for (const name of [...functions, ...['check', 'compare'].filter((one) => given[one] !== undefined)]) {
    if (typeof given[name] !== 'function') refuse(name, 'a function', given[name]);
  }
  const { signals = [] } = given;
  if (!Array.isArray(signals)) refuse('signals', 'an array', signals);
  const numbers = new Map(['cancelAtMs', 'durationMs', 'seeds', 'seed'].map((name) => [name, given[name]]));
  signals.forEach((signal: TestSignal | undefined, index) => {
    if (typeof signal?.name !== 'string') refuse(`signals[${index}]`, 'an object with a name', signal);
    numbers.set(`signals[${index}].atMs`, signal?.atMs);
  });
  for (const [name, value] of numbers) {
    const min = name === 'seeds' ? 1 : 0;
    if (value !== undefined && !(Number.isSafeInteger(value) && (value as number) >= min))
      refuse(name, `a whole number of at least ${min}`, value);
  }
}
