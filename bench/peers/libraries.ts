import { createRequire } from 'node:module';
import type * as tasks from '../../tasks/index.js';
import type { SchedulerSettings } from '../../tasks/index.js';

/** The input of every task: when it was submitted, or 0 if its latency is not measured. */
export type Input = { readonly submittedMs: number; readonly items?: readonly object[] };

/** The operations that the benchmark needs from a task queue. Both resolve when the tasks are on disk. */
export interface Queue {
  submit(input: Input, options?: { readonly key: string }): Promise<unknown>;
  /** Submits a task and waits for its result. Absent if the queue has no results. */
  call?(input: Input): Promise<unknown>;
  submitMany(inputs: readonly Input[]): Promise<unknown>;
}

/** What one application process does. It is a worker if `slots` is above 0. */
export type Role = { readonly slots: number } & (
  | {
      readonly library: 'orrery';
      readonly settings: SchedulerSettings /** The URL of `orrery/tasks` in another build. */;
      readonly module?: string;
    }
  | { readonly library: 'bullmq' | 'graphile-worker' | 'dbos'; readonly port: number }
);

/** Connects to the queue, and calls `handle` for every task that this process runs. */
export type Open = (handle: (input: Input) => void) => Promise<Queue>;

const TASK = 'noop';

/** Orrery does not depend on the other queues, so they are installed in `bench/peers/node_modules`. */
export const requirePeer = createRequire(new URL('../../../bench/peers/package.json', import.meta.url));

/** Imports the library. Each library has its default settings, except where a comment gives a reason. */
export async function importLibrary(role: Role): Promise<Open> {
  if (role.library === 'orrery') return orrery(role.settings, role.slots, role.module);
  return role.library === 'bullmq' ? bullMq(role.port, role.slots) : graphileWorker(role.port, role.slots);
}

async function orrery(settings: SchedulerSettings, slots: number, module = '../../tasks/index.js'): Promise<Open> {
  const { Scheduler } = (await import(module)) as typeof tasks;
  return async (handle) => {
    const scheduler = new Scheduler(slots > 0 ? { ...settings, slots } : settings);
    const task = slots > 0 ? scheduler.handle(TASK, handle) : scheduler.task<Input, void>(TASK);
    await scheduler.start();
    return {
      submit: (input, options) => task.submit(input, options),
      call: async (input) => (await task.submit(input)).result(),
      submitMany: (inputs) => task.submitMany(inputs),
    };
  };
}

interface BullMq {
  readonly Worker: new (name: string, run: (job: { data: Input }) => Promise<void>, options: object) => object;
  readonly Queue: new (
    name: string,
    options: object,
  ) => {
    add(name: string, data: Input, options?: object): Promise<{ waitUntilFinished(events: object): Promise<unknown> }>;
    addBulk(jobs: readonly object[]): Promise<unknown>;
    setMaxListeners(count: number): void;
  };
  readonly QueueEvents: new (name: string, options: object) => object;
}

function bullMq(port: number, slots: number): Open {
  const { Queue, QueueEvents, Worker } = requirePeer('bullmq') as BullMq;
  const connection = { host: '127.0.0.1', port };
  return async (handle) => {
    // By default BullMQ keeps finished jobs forever. Orrery keeps 10,000.
    const queue = new Queue(TASK, { connection, defaultJobOptions: { removeOnComplete: { count: 10_000 } } });
    if (slots > 0) new Worker(TASK, async ({ data }) => handle(data), { connection, concurrency: slots });
    // Reading the events costs time, so it starts only when a caller waits. Every waiting caller adds a listener.
    let events: object | undefined;
    queue.setMaxListeners(0);
    return {
      submit: (input, options) => queue.add(TASK, input, options && { jobId: options.key }),
      async call(input) {
        events ??= new QueueEvents(TASK, { connection, lastEventId: `${Date.now()}-0` });
        return (await queue.add(TASK, input)).waitUntilFinished(events);
      },
      submitMany: (inputs) => queue.addBulk(inputs.map((data) => ({ name: TASK, data }))),
    };
  };
}

interface GraphileWorker {
  run(options: object): Promise<unknown>;
  makeWorkerUtils(options: object): Promise<{
    addJob(task: string, payload: Input, options?: object): Promise<unknown>;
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
      submit: (input, options) => utils.addJob(TASK, input, options && { jobKey: options.key }),
      submitMany: (inputs) => utils.addJobs(inputs.map((payload) => ({ identifier: TASK, payload }))),
    };
  };
}
