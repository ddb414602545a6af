import type { TaskDefinition } from '../../scheduler/model/index.js';
import type { AttemptOptions } from '../replay/context.js';
import type { ChildRequest } from '../replay/port.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { TaskRejected } from '../errors.js';
import type { Submitter } from '../submittable.js';
import type { TaskOptions } from '../task-options.js';
import { readTask, type AnySpec } from '../task-spec.js';
import { Task } from '../task.js';
import type { DurableHandler, executeDurable } from './execute.js';

/** The options of a durable function. `retry` and `timeoutMs` are the defaults of its steps. */
export type DurableOptions = Omit<TaskOptions, keyof typeof UNSUPPORTED_OPTIONS>;

const UNSUPPORTED_OPTIONS = {
  heartbeatMs: 'a durable function sends no heartbeats; set timeoutMs on its steps instead',
  rollout: 'a durable run cannot switch between versions of its function; use run.patched() instead',
};

let execute: typeof executeDurable | undefined;

/** Loads the replay engine, which most applications never need. Afterwards an attempt starts synchronously. */
async function loadEngine(): Promise<typeof executeDurable> {
  execute ??= (await import('./execute.js')).executeDurable;
  return execute;
}

/** Provides the engine in advance. Virtual and simulated time cannot wait for a real import. */
export function useEngine(loaded: typeof executeDurable): void {
  execute = loaded;
}

/** Adapts a durable function to the function executor. Throws `TaskRejected` for an option that does not apply. */
export function durableFunctionOf(
  options: TaskOptions,
  submitter: Submitter,
  given: Pick<DurableHandler, 'durable' | 'schema' | 'stepFailed'>,
): TaskFunction {
  for (const [name, reason] of Object.entries(UNSUPPORTED_OPTIONS)) {
    if (name in options) throw new TaskRejected(`${name}: ${reason}`);
  }
  const handler: DurableHandler = {
    ...given,
    stepDefaults: stepDefaultsOf(options),
    defineChild: (request, parentId) => defineChild(request, parentId, submitter),
  };
  return (input, context) =>
    execute?.(handler, input, context) ?? loadEngine().then((loaded) => loaded(handler, input, context));
}

function stepDefaultsOf({ retry: given, timeoutMs }: TaskOptions): AttemptOptions {
  const { atOnce, ...own } = given ?? {};
  const retry = { ...own, ...(atOnce && { immediately: atOnce }) };
  return { ...(given && { retry }), ...(timeoutMs !== undefined && { timeoutMs }) };
}

/** Builds the definition of the child that `run.call` creates. Its target is a `Task`, or a spec from `defineTask`. */
async function defineChild(
  { target, input, options }: ChildRequest,
  parentId: string,
  submitter: Submitter,
): Promise<TaskDefinition> {
  if (target instanceof Task) return target.defineChild(input, options, parentId);
  if (!('returns' in target)) {
    throw new TaskRejected(
      `${target.name}: a child must be a task or a durable function; to start a workflow, submit it in a step`,
    );
  }
  const { name, options: own, schema } = readTask(target as AnySpec, undefined);
  return new Task(name, own, submitter, schema).defineChild(input, options, parentId);
}
