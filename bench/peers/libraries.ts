import { createRequire } from 'node:module';
import type { SchedulerSettings } from '../../service/tasks/index.js';

/** The input of every task: when it was submitted, or 0 if its latency is not measured. */
export type Input = { readonly submittedMs: number };

/** The operations that the benchmark needs from a task queue. Both resolve when the tasks are on disk. */
export interface Queue {
  submit(input: Input): Promise<unknown>;
  submitMany(inputs: readonly Input[]): Promise<unknown>;
}

/** What one application process does. It is a worker if `slots` is above 0. */
export type Role = { readonly slots: number } & (
  | { readonly library: 'orrery'; readonly settings: SchedulerSettings }
  | { readonly library: 'bullmq' | 'graphile-worker' | 'dbos'; readonly port: number }
);

/** Connects to the queue, and calls `handle` for every task that this process runs. */
export type Open = (handle: (input: Input) => void) => Promise<Queue>;

const TASK = 'noop';

/** Orrery does not depend on the other queues, so they are installed in `bench/peers/node_modules`. */
export const requirePeer = createRequire(new URL('../../../bench/peers/package.json', import.meta.url));

/** Imports the library. Each library has its default settings, except where a comment gives a reason. */
export async function importLibrary(role: Role): Promise<Open> {
  if (role.library === 'orrery') return orrery(role.settings, role.slots);
  return role.library === 'bullmq' ? bullMq(role.port, role.slots) : graphileWorker(role.port, role.slots);
}

async function orrery(settings: SchedulerSettings, slots: number): Promise<Open> {
  const { Scheduler } = await import('../../service/tasks/index.js');
  return async (handle) => {
    const scheduler = new Scheduler(slots > 0 ? { ...settings, slots } : settings);
    const task = slots > 0 ? scheduler.handle(TASK, handle) : scheduler.task<Input, void>(TASK);
    await scheduler.start();
    return task;
  };
}

interface BullMq {
  readonly Worker: new (name: string, run: (job: { data: Input }) => Promise<void>, options: object) => object;
  readonly Queue: new (
    name: string,
    options: object,
  ) => { add(name: string, data: Input): Promise<unknown>; addBulk(jobs: readonly object[]): Promise<unknown> };
}

function bullMq(port: number, slots: number): Open {
  const { Queue, Worker } = requirePeer('bullmq') as BullMq;
  const connection = { host: '127.0.0.1', port };
  return async (handle) => {
    // By default BullMQ keeps finished jobs forever. Orrery keeps 10,000.
    const queue = new Queue(TASK, { connection, defaultJobOptions: { removeOnComplete: { count: 10_000 } } });
    if (slots > 0) new Worker(TASK, async ({ data }) => handle(data), { connection, concurrency: slots });
    return {
      submit: (input) => queue.add(TASK, input),
      submitMany: (inputs) => queue.addBulk(inputs.map((data) => ({ name: TASK, data }))),
    };
  };
}

interface GraphileWorker {
  run(options: object): Promise<unknown>;
  makeWorkerUtils(options: object): Promise<{
    addJob(task: string, payload: Input): Promise<unknown>;
    addJobs(jobs: readonly object[]): Promise<unknown>;
  }>;
  readonly Logger: new (factory: () => () => void) => object;
}

function graphileWorker(port: number, slots: number): Open {
  const library = requirePeer('graphile-worker') as GraphileWorker;
  // The default logger prints a line for every job.
  const logger = new library.Logger(() => () => undefined);
  const common = { connectionString: `postgres://postgres@127.0.0.1:${port}/postgres`, logger };
  // Batching is off by default, and graphile-worker is several times as fast with it.
  const preset = { worker: { localQueue: { size: 500 }, completeJobBatchDelay: 0 } };
  return async (handle) => {
    await library.run({ ...common, preset, concurrency: slots, noHandleSignals: true, taskList: { [TASK]: handle } });
    const utils = await library.makeWorkerUtils(common);
    return {
      submit: (input) => utils.addJob(TASK, input),
      submitMany: (inputs) => utils.addJobs(inputs.map((payload) => ({ identifier: TASK, payload }))),
    };
  };
}
