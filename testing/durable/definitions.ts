import type { AttemptOptions, DurableFunction } from '../../service/durable/context.js';
import { declaredTasks } from '../../service/tasks/declared-tasks.js';
import { stepDefaultsOf } from '../../service/tasks/durable/register.js';
import type { LoggingHandler, HandlerContext } from '../../service/tasks/handler.js';
import { parsingInput, validInput } from '../../service/tasks/input.js';
import type { Scheduler } from '../../service/tasks/scheduler.js';
import type { TaskOptions } from '../../service/tasks/task-options.js';
import { readTask, type AnySpec } from '../../service/tasks/task-spec.js';
import type { Definition } from './memory-worker.js';
import type { DefineDurable, Effect } from './options.js';

/** One version of the application. */
export interface Deployment {
  /** The name of the durable function under test. */
  readonly main: string;
  readonly definitions: ReadonlyMap<string, Definition>;
}

/** Calls `define` with a scheduler that records handlers and accepts submissions, and keeps it open during `use`. */
export async function withDeployment<Input, Result>(
  define: DefineDurable<Input, unknown>,
  effect: Effect,
  use: (deployment: Deployment) => Promise<Result>,
): Promise<Result> {
  let result: Result;
  await declaredTasks(async (scheduler) => {
    const definitions = new Map<string, Definition>();
    const durables = new Set<string>();
    record(scheduler, 'handle', (name, handler, base, options) => {
      definitions.set(name, {
        ...base,
        isTask: true,
        durable: asDurable(name, handler as LoggingHandler<unknown, unknown>, options),
      });
    });
    record(scheduler, 'durable', (name, durable, base, stepDefaults) => {
      durables.add(name);
      definitions.set(name, { ...base, durable: durable as DurableFunction<unknown, unknown>, stepDefaults });
    });
    const main = ((await define(scheduler, effect)) as { readonly name: string } | undefined)?.name;
    if (main === undefined || !durables.has(main))
      throw new TypeError('the function that defines the tasks must return the result of scheduler.durable()');
    result = await use({ main, definitions });
  });
  return result!;
}

type Recorder = (name: string, code: unknown, base: Omit<Definition, 'durable'>, options: AttemptOptions) => void;

function record(scheduler: Scheduler, method: 'handle' | 'durable', recorder: Recorder): void {
  const register = Reflect.get(scheduler, method) as (...args: unknown[]) => unknown;
  Reflect.set(scheduler, method, (task: string | AnySpec, code: unknown, given?: TaskOptions) => {
    const registered = register.call(scheduler, task, code, given);
    const { name, options, schema } = readTask(task, given);
    const parse = parsingInput(schema, (input) => input) as (input: unknown) => unknown;
    recorder(name, code, { store: (input) => validInput(name, schema, input), parse }, stepDefaultsOf(options));
    return registered;
  });
}

/** A task behaves like a durable function with one step: it has the same retries, timeout and cancellation. */
function asDurable(
  name: string,
  handler: LoggingHandler<unknown, unknown>,
  options: AttemptOptions,
): Definition['durable'] {
  const ignore = (): void => undefined;
  const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };
  const unused = { log, progress: ignore, heartbeat: ignore, checkpoint: undefined, dueAt: undefined };
  return (input, run) =>
    run.step(name, (step) => handler(input, { ...step, ...unused } satisfies HandlerContext), options);
}
