import type { Plain } from '../runtime/schema/data.js';
import { customOptionsOf, type Shard } from '../scheduler/model/index.js';
import { HANDLER, WORK } from '../service/executors/function/context-keys.js';
import type { FunctionContext, TaskFunction } from '../service/executors/function/function-executor.js';
import { withSignal } from '../service/executors/function/lazy-signal.js';
import type { ProgressContext } from '../service/executors/progress.js';
import type { RunLogger } from '../service/executors/run-logger.js';
import type { LogFields } from '../service/log/log.js';
import { definitionOf, type TaskOptions } from './task-options.js';

/** What a handler knows about its attempt. `Checkpoint` is the type of the values that the handler passes to `progress`. */
export interface TaskContext<Checkpoint = Plain> extends ProgressContext<Checkpoint> {
  /**
   * Aborted when the attempt times out, is cancelled, or loses its lease. The handler should then stop. A handler that
   * ignores the signal keeps its slot and its limit until it returns, for at most `abortGraceMs`.
   */
  readonly signal: AbortSignal;
  /** The same for every attempt of a run. Pass it to services that accept an idempotency key. */
  readonly idempotencyKey: string;
  /**
   * Increases with every attempt. A resource that stores the highest token it has seen, and rejects lower ones, is safe
   * from stale attempts. See `orrery/guards`.
   */
  readonly fencingToken: number;
  /** The attempt number, starting at 1. With `prefetch`, earlier attempts may never have started. */
  readonly attempt: number;
  /** For a run started by a schedule, the time when it was due. Otherwise undefined. */
  readonly dueAt: Date | undefined;
  /** For a sharded task: this shard's index, starting at 0, and the number of shards. */
  readonly shard?: Shard | undefined;
}

/**
 * The second argument of a handler. `log` is not part of `TaskContext`, so a test can build a `TaskContext` without a
 * logger.
 */
export interface HandlerContext<Checkpoint = Plain> extends TaskContext<Checkpoint> {
  /** Writes to the log of the run. */
  readonly log: RunLogger;
}

/**
 * The function that does a task's work. Its return value is stored as the result. If it throws, the attempt fails and
 * is retried according to `retry`. See `Stored` for which inputs and results can be stored.
 *
 * A handler must be idempotent. If the process dies before the result is stored, the handler is called again with the
 * same input.
 */
export type Handler<Input, Result, Checkpoint = Plain> = (
  input: Input,
  context: TaskContext<Checkpoint>,
) => Result | Promise<Result>;

/** A `Handler` that may also use `log`. */
export type LoggingHandler<Input, Result, Checkpoint = Plain> = (
  input: Input,
  context: HandlerContext<Checkpoint>,
) => Result | Promise<Result>;

/** Checks at run time what TypeScript checks at compile time, for applications written in JavaScript. */
export function requireHandler(name: string, handler: unknown): void {
  if (typeof handler !== 'function') throw new TypeError(`"${name}" needs a function as its handler`);
}

/** Adapts a handler to the function executor, which calls it for each attempt. */
export function taskFunctionOf(handler: LoggingHandler<never, unknown, never>): TaskFunction {
  return (input, context) => handler(input as never, taskContextOf(context, handler) as HandlerContext<never>);
}

/** The public part of the executor's context. `handler` is noted, so that `inThread` can tell whether it is wrapped. */
export function taskContextOf(context: FunctionContext, handler: unknown): HandlerContext {
  context[HANDLER] = handler;
  const { idempotencyKey, fencingToken, attempt, nominalMs } = context;
  const fields = {
    idempotencyKey,
    fencingToken,
    attempt,
    progress: context.progress,
    heartbeat: context.heartbeat,
    checkpoint: context.checkpoint,
    log: context.log,
    dueAt: nominalMs === 0 ? undefined : new Date(nominalMs),
    shard: context.shard,
  };
  return withSignal(fields, context);
}

/** These options apply only to a submission with a key. */
const KEY_OPTIONS = ['dedupeForMs', 'dedupeWhileOpen'];

/**
 * A run has the options that its producer gave it. This wraps a handler, so that it warns once about each option that
 * was registered with the handler, but that a run lacks.
 */
export function checkingOptions(
  name: string,
  options: TaskOptions,
  work: TaskFunction,
  warn: (fields: LogFields) => void,
): TaskFunction {
  let unreported = declaredNames(name, options);
  if (unreported.length === 0) return work;
  return (input, context) => {
    const { details, stepsBefore } = context[WORK] ?? {};
    // Some options of a sharded task belong to the whole run, and not to its shards.
    const runOptions = stepsBefore === undefined ? details?.options : undefined;
    const isLacking = (option: string): boolean =>
      runOptions?.includes(option) === false && (!KEY_OPTIONS.includes(option) || runOptions.includes('key'));
    if (unreported.some(isLacking)) {
      warn({
        task: name,
        execution: context.executionId,
        options: unreported.filter(isLacking).join(', '),
        reason: 'the handler was registered with these options, but the run was submitted without them',
        remedy: 'share the options between producer and worker with defineTask()',
      });
      unreported = unreported.filter((option) => !isLacking(option));
    }
    return work(input, context);
  };
}

/** The names of the options that a task's runs would have if they were submitted with `options`. */
function declaredNames(name: string, options: TaskOptions): string[] {
  try {
    const definition = definitionOf(name, name, { value: null }, { kind: 'now' }, options, 'any');
    return customOptionsOf(definition).filter((option) => option !== 'key');
  } catch {
    // `submit` reports an invalid option.
    return [];
  }
}
