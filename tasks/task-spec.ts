import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { AnySignals } from './replay/signal-types.js';
import { splitSchema, type SchemaOption } from './input.js';
import { checkedOptions, type TaskOptions } from './task-options.js';

/**
 * A task's name, types and options, without its handler. Created by `defineTask`. `Parsed` is the input as the handler
 * receives it.
 */
export interface TaskSpec<Input, Result, Parsed = Input, Signals = AnySignals> {
  readonly name: string;
  readonly options: TaskOptions & Partial<SchemaOption<StandardSchemaV1>>;
  /** Carries the types. It is never set. */
  readonly types?: {
    readonly input: Input;
    readonly parsed: Parsed;
    readonly result: Result;
    readonly signals?: Signals;
  };
  /** Sets the type of the result, for a task whose input type comes from a schema. */
  returns<NewResult>(): TaskSpec<Input, NewResult, Parsed, Signals>;
  /** Sets the names and payload types of a durable function's signals, as in `signals<{ review: boolean }>()`. */
  signals<NewSignals>(): TaskSpec<Input, Result, Parsed, NewSignals>;
}

/**
 * Defines a task whose input type comes from `schema`. Throws `TaskRejected` if an option is unknown.
 * @example
 * ```ts
 * export const mail = defineTask('mail', { schema: z.object({ to: z.email() }) }).returns<{ id: string }>();
 * ```
 */
export function defineTask<Schema extends StandardSchemaV1>(
  name: string,
  options: TaskOptions & SchemaOption<Schema>,
): TaskSpec<StandardSchemaV1.InferInput<Schema>, unknown, StandardSchemaV1.InferOutput<Schema>>;
/**
 * Defines a task in a module that producers and workers share. Pass it to `task` to submit runs, and to `handle` to
 * run them. Throws `TaskRejected` if an option is unknown.
 * @example
 * ```ts
 * export const mail = defineTask<{ to: string }, { id: string }>('mail', { retry: { maxAttempts: 5 } });
 * ```
 */
export function defineTask<Input = unknown, Result = unknown>(
  name: string,
  options?: TaskOptions,
): TaskSpec<Input, Result>;
export function defineTask(name: string, options: TaskOptions = {}): AnySpec {
  readTask(name, options);
  const spec: AnySpec = Object.freeze({ name, options, returns: () => spec as never, signals: () => spec });
  return spec;
}

export type AnySpec = TaskSpec<unknown, unknown>;

interface ReadTask {
  readonly name: string;
  readonly options: TaskOptions;
  readonly schema: StandardSchemaV1 | undefined;
}

/** Validates a spec, or a name with its options. Throws `TaskRejected`, or TypeError if a spec comes with options. */
export function readTask(task: string | AnySpec, given: TaskOptions | undefined): ReadTask {
  const isSpec = typeof task === 'object' && (task as unknown) !== null;
  if (isSpec && given !== undefined)
    throw new TypeError(`"${task.name}" has a shared definition; pass its options to defineTask()`);
  const [schema, options] = splitSchema(isSpec ? task.options : given === undefined ? {} : given);
  return { name: isSpec ? task.name : (task as string), options: checkedOptions(options), schema };
}
