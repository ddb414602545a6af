// Registers the generated application with a scheduler.
import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import {
  batched,
  inThread,
  Snooze,
  type BatchContext,
  type HandlerContext,
  type RunFailure,
  type Scheduler,
  type Task,
  type TaskOptions,
} from '../../../../tasks/index.js';
import { itemAt, required } from '../../../required.js';
import { MANY_ATTEMPTS, type Release, type TaskSpec } from '../../application/application.js';
import { compare, report } from '../../application/observations.js';
import { describe } from '../../application/values.js';
import { application } from '../environment.js';
import { cart, Interpreter } from './durable.js';
import { handle, readInput, type Input } from './work.js';
import { defineWorkflow } from './workflow.js';

/** Stands for any class instance that a schema returns. */
class Money {
  readonly cents = 5;
}

/** Makes a Standard Schema that rejects an input if `parse` returns undefined. */
export function schemaOf<T>(parse: (value: unknown) => T | undefined): StandardSchemaV1<unknown, T> {
  const validate = async (given: unknown): Promise<StandardSchemaV1.Result<T>> => {
    // A schema may be asynchronous, so two calls can end in either order.
    if (Math.random() < 0.3) await new Promise((resolve) => setTimeout(resolve, 2));
    const value = parse(given);
    return value === undefined ? { issues: [{ message: 'is invalid', path: [{ key: 'path' }, 0] }] } : { value };
  };
  return { '~standard': { version: 1, vendor: 'product', validate } };
}

/** A task's options, with the schema that its specification names. */
export function optionsOf({ options, schema }: TaskSpec): TaskOptions {
  // `random` and `instance` add values that a second parse would not repeat, or that cannot be stored.
  const generated = (): unknown[] => [randomUUID(), ...(schema === 'instance' ? [new Money(), { pattern: /a/ }] : [])];
  const parse = (input: unknown): unknown =>
    schema === 'plain' ? input : { ...(input as Input), generated: generated() };
  return { ...options, ...(schema !== undefined && { schema: schemaOf(parse) }) };
}

/** The seed's generated tasks, and a few fixed ones for probes and operations. */
export class Tasks {
  readonly cart: Task<null, unknown>;
  /** Returns its input, which defaults to 30. */
  readonly days: Task<unknown, number>;
  readonly hostName: Task<null, string>;
  readonly #generated = new Map<string, Task<Input, unknown>>();

  constructor(
    private readonly scheduler: Scheduler,
    private readonly release: Release,
  ) {
    const retry = { maxAttempts: MANY_ATTEMPTS, maxMs: 1_000 };
    for (const task of application.tasks) this.#generated.set(task.name, this.#register(task));
    this.cart = scheduler.durable('cart', cart, { dedupeWhileOpen: true, retry });
    this.days = scheduler.handle('days', (days) => days, {
      retry,
      schema: schemaOf((days = 30) => (days === 'many' ? undefined : Number(days))),
    });
    this.hostName = scheduler.handle('host-name', (_input: null) => hostname(), { retry });
    scheduler.handle('alert', ({ runId }: RunFailure, { idempotencyKey: key }) =>
      report({ type: 'alerted', runId, key }),
    );
    for (const event of ['completed', 'retrying', 'failed', 'stepFailed'] as const)
      scheduler.on(event, ({ runId, attempt, result }) =>
        report({ type: 'event-emitted', event, runId, attempt, result: describe(result) }),
      );
  }

  readonly named = (name: string): Task<Input, unknown> => required(this.#generated.get(name), `the task ${name}`);

  #register(task: TaskSpec): Task<Input, unknown> {
    const { scheduler, release } = this;
    const { name, kind, hasRollout } = task;
    const options = optionsOf(task);
    // The jobs of a workflow use only the methods that it shares with a task.
    if (kind === 'workflow') return defineWorkflow(scheduler, task, options) as never;
    if (kind === 'thread')
      return scheduler.handle(name, inThread<typeof handle>(new URL('./work.js', import.meta.url), 'handle'), options);
    if (kind === 'batch') return scheduler.handle(name, batched(handleBatch, { maxSize: 3, maxWaitMs: 900 }), options);
    if (kind === 'handler') {
      const versions = hasRollout && [
        { name: 'next', run: scheduler.handle(`${name}-next`, handle), when: { plan: 'beta' } },
      ];
      return scheduler.handle(name, handle, {
        ...options,
        ...(versions && { rollout: { versions, rollBack: { window: 4, failures: 2 } } }),
      });
    }
    // Only a durable function may have a schema whose output varies.
    if (release === 'plain') return scheduler.handle(name, waitForNextRelease, task.options);
    return scheduler.durable(
      name,
      (input: Input, run) => new Interpreter(input, run, release, this.named).result(),
      options,
    );
  }
}

function handleBatch(inputs: Input[], { runs, signal }: BatchContext): Promise<unknown>[] {
  compare('whether a batch is within its size', inputs.length <= 3, true);
  compare('the number of aborted runs in a new batch', runs.filter((run) => run.signal.aborted).length, 0);
  signal.addEventListener('abort', () =>
    compare('the number of live runs in an aborted batch', runs.filter((run) => !run.signal.aborted).length, 0),
  );
  return inputs.map((input, index) => handle(input, itemAt(runs, index)).catch((error: unknown) => error));
}

/** Stands in for a durable function in the release `plain`. It must never get a run that has started, and the next release must fail the runs that it gets. */
function waitForNextRelease(input: Input, { dueAt }: HandlerContext): never {
  report({ type: 'plain-handler-called', path: readInput(input, dueAt).path });
  throw new Snooze({ ms: 2_000 });
}
