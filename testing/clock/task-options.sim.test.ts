import { describe, expect, test, vi } from 'vitest';
import { FunctionExecutor } from '../../service/executors/function/function-executor.js';
import { batched, TaskRejected, type StepContext, type TaskOptions } from '../../tasks/index.js';
import { TASK_OPTIONS } from '../../tasks/task-options.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

/* Tries every task option on every kind of work. The option must have its effect, or be reported by its name. */

type Work = (input: number, context: Pick<StepContext, 'signal'>) => unknown;
/** Starts one run. Only a submission can have a key. */
type Start = (input: number, key?: string) => Promise<unknown>;
type Define = (scheduler: TestScheduler, name: string, work: Work, options: TaskOptions) => Start;

const submitting =
  (task: { submit(input: number, options: object): Promise<unknown> }): Start =>
  (input, key) =>
    task.submit(input, { key });

const KINDS = {
  handler: (scheduler, name, work, options) => submitting(scheduler.handle(name, work, options)),
  batch(scheduler, name, work, options) {
    const handler = batched((inputs: number[], { runs }) => inputs.map(async (input, at) => work(input, runs[at]!)), {
      maxSize: 2,
      maxWaitMs: 0,
    });
    return submitting(scheduler.handle(name, handler, options));
  },
  workflow: (scheduler, name, work, options) =>
    submitting(
      scheduler.workflow<number>(name, options).step('only', [], (input, _results, context) => work(input, context)),
    ),
  durable: (scheduler, name, work, options) =>
    submitting(
      scheduler.durable(name, (input: number, run) => run.step('only', (context) => work(input, context)), options),
    ),
  child(scheduler, name, work, options) {
    const child = scheduler.handle(name, work, options);
    const parent = scheduler.durable(`${name}-parent`, (input: number, run) => run.call('only', child, input), {
      priority: 9,
    });
    return (input) => parent.submit(input);
  },
  scheduled(scheduler, name, work, options) {
    const task = scheduler.handle(name, work, options);
    return (input) =>
      task.schedule(
        `${name}-${input}`,
        { cron: `@at ${new Date(+scheduler.now + 1_000).toISOString().slice(0, 19)}` },
        input,
      );
  },
  'run submitted by name'(scheduler, name, work, options) {
    const byName = scheduler.task(name);
    scheduler.handle(name, work, options);
    return async (input, key) => (await scheduler.advance(0), byName.submit(input, { ...(key && { key }) }));
  },
  'scheduled by name'(scheduler, name, work, options) {
    const byName = scheduler.task(name);
    scheduler.handle(name, work, options);
    const soon = (): string => new Date(+scheduler.now + 1_000).toISOString().slice(0, 19);
    return (input) => byName.schedule(`${name}-${input}`, { cron: `@at ${soon()}` }, input);
  },
} satisfies Record<string, Define>;
type Kind = keyof typeof KINDS;

class Cell {
  /** The input of each call of the work. */
  readonly calls: number[] = [];
  #tasks = 0;

  constructor(
    readonly scheduler: TestScheduler,
    readonly kind: Kind,
  ) {}

  /** Defines a task, and starts a run for each input, one second apart. */
  async start(options: TaskOptions, inputs: readonly number[], work: Work = () => 1, key?: string): Promise<void> {
    const noting: Work = (input, context) => (this.calls.push(input), work(input, context));
    const start: Start = KINDS[this.kind](this.scheduler, `task${++this.#tasks}`, noting, options);
    for (const input of inputs) {
      await start(input, key);
      await this.scheduler.advance('1s');
    }
  }

  async callsAfter(duration: string): Promise<number[]> {
    await this.scheduler.advance(duration);
    return this.calls;
  }

  /** Lets the runs of two tasks queue up behind a limit, and returns the order in which they start. */
  async compete(first: TaskOptions, second: TaskOptions): Promise<number[]> {
    const limit = { key: 'shared', concurrency: 1 };
    await this.scheduler.handle('blocker', () => delay(30_000), { limit }).submit(null);
    await this.start({ ...first, limit }, [1, 2, 3]);
    await this.start({ ...second, limit }, [4, 5, 6]);
    return this.callsAfter('1m');
  }

  async isAborted(options: TaskOptions): Promise<boolean> {
    const signals: AbortSignal[] = [];
    await this.start(options, [1], (_input, { signal }) => (signals.push(signal), delay(30_000, signal)));
    await this.scheduler.advance('5s');
    return signals[0]?.aborted === true;
  }

  async takesVersion(options: TaskOptions, choice: object): Promise<boolean> {
    const next = vi.fn();
    const versions = [{ name: 'v2', run: this.scheduler.handle('next', next), ...choice }];
    await this.start({ ...options, rollout: { versions } }, [1]);
    return (await this.callsAfter('1s')).length === 0 && next.mock.calls.length === 1;
  }
}

interface Row {
  readonly observe: (cell: Cell) => Promise<unknown>;
  readonly expected: unknown;
  /** The kinds of work that report the option instead. */
  readonly reportedBy?: readonly Kind[];
  /** The result on the kinds of work that take no key. */
  readonly withoutKey?: unknown;
  /** The option that is reported, if this one only modifies another. */
  readonly partOf?: string;
}

const slow: Work = () => delay(2_500);
const down: Work = () => fail('down');
const calls =
  (duration: string, ...args: Parameters<Cell['start']>) =>
  (cell: Cell) =>
    cell.start(...args).then(() => cell.callsAfter(duration));

const ROWS: Readonly<Record<string, Row>> = {
  retry: { observe: calls('5m', { retry: { maxAttempts: 2 } }, [1], down), expected: [1, 1], reportedBy: ['workflow'] },
  timeoutMs: { observe: (cell) => cell.isAborted({ timeoutMs: 2_000 }), expected: true },
  heartbeatMs: {
    observe: (cell) => cell.isAborted({ heartbeatMs: 2_000 }),
    expected: true,
    reportedBy: ['workflow', 'durable'],
  },
  leaseMs: {
    // A single node never loses a lease, so this reads the lease that the worker was given.
    async observe(cell) {
      let options: readonly string[] | undefined;
      const original = Object.getOwnPropertyDescriptor(FunctionExecutor.prototype, 'run')!
        .value as FunctionExecutor['run'];
      const spy = vi.spyOn(FunctionExecutor.prototype, 'run').mockImplementation(function (
        this: FunctionExecutor,
        work,
        ...rest
      ) {
        if (!work.taskId.endsWith('parent')) options = work.details?.options;
        return original.call(this, work, ...rest);
      });
      await cell.start({ leaseMs: 9_000 }, [1]).finally(() => spy.mockRestore());
      return options;
    },
    expected: ['leaseMs'],
    reportedBy: ['workflow'],
  },
  priority: { observe: async (cell) => (await cell.compete({}, { priority: 8 })).indexOf(5) < 3, expected: true },
  fairnessKey: {
    observe: async (cell) => (await cell.compete({ fairnessKey: 'a' }, { fairnessKey: 'b' })).indexOf(4) < 2,
    expected: true,
  },
  fairnessWeight: {
    observe: async (cell) =>
      (await cell.compete({ fairnessKey: 'a' }, { fairnessKey: 'b', fairnessWeight: 9 })).slice(-2),
    expected: [2, 3],
  },
  orderKey: {
    observe: calls('1s', { orderKey: 'account' }, [1, 2, 3], slow),
    expected: [1, 2],
    reportedBy: ['scheduled'],
  },
  limit: { observe: calls('1s', { limit: { concurrency: 1 } }, [1, 2, 3], slow), expected: [1, 2] },
  'limit.starts': {
    observe: calls('30s', { limit: { starts: 1, perMs: 20_000 } }, [1, 2, 3]),
    expected: [1, 2],
    partOf: 'limit',
  },
  'limit.breaker': {
    observe: calls('5m', { limit: { breaker: { failures: 2, pauseMs: 600_000 } } }, [1], down),
    expected: [1, 1],
  },
  'limit.retryBudget': {
    observe: calls('30s', { limit: { retryBudget: { percent: 100, floor: 1, perMs: 600_000 } } }, [1], down),
    expected: [1, 1],
  },
  route: { observe: calls('1m', { route: { labels: ['gpu'] } }, [1]), expected: [] },
  dedupeForMs: {
    observe: calls('1m', { dedupeForMs: 1_500 }, [1, 2, 3], slow, 'k'),
    expected: [1, 3],
    withoutKey: [1, 2, 3],
  },
  dedupeWhileOpen: {
    observe: calls('1m', { dedupeWhileOpen: true }, [1, 2, 3, 4], slow, 'k'),
    expected: [1, 4],
    withoutKey: [1, 2, 3, 4],
  },
  debounceMs: {
    observe: calls('1m', { debounceMs: 2_000 }, [1, 2, 3]),
    expected: [3],
    reportedBy: ['child', 'scheduled'],
  },
  debounceMaxWaitMs: {
    observe: calls('1m', { debounceMs: 2_000, debounceMaxWaitMs: 2_500 }, [1, 2, 3, 4]),
    expected: [3, 4],
    reportedBy: ['child', 'scheduled'],
    partOf: 'debounceMs',
  },
  rollout: {
    observe: (cell) => cell.takesVersion({}, { weight: 100 }),
    expected: true,
    reportedBy: ['workflow', 'durable'],
  },
  attributes: {
    observe: (cell) => cell.takesVersion({ attributes: { plan: 'beta' } }, { when: { plan: 'beta' } }),
    expected: true,
    reportedBy: ['workflow', 'durable'],
    partOf: 'rollout',
  },
  onFailure: {
    async observe(cell) {
      const alert = vi.fn();
      await calls('5m', { onFailure: { task: cell.scheduler.handle('alert', alert).name } }, [1], down)(cell);
      return alert.mock.calls.length;
    },
    expected: 1,
  },
};

test('every option has a row', () => {
  expect(Object.keys(TASK_OPTIONS).filter((option) => !(option in ROWS))).toEqual([]);
});

describe.each(Object.entries(ROWS))(
  '%s',
  (option, { observe, expected, reportedBy = [], withoutKey = expected, partOf = option }) => {
    test.each(Object.keys(KINDS) as Kind[])('on a %s', async (kind) => {
      const reports: string[] = [];
      const { scheduler } = await startedScheduler();
      scheduler.on(
        'failed',
        ({ error }) => void (error!.message.includes('a child cannot') && reports.push(error!.message)),
      );
      const observed = await observe(new Cell(scheduler, kind)).catch((error: unknown) => {
        if (!(error instanceof TaskRejected)) throw error;
        reports.push(error.message.split(';', 1)[0]!);
      });
      const hasKey = kind !== 'child' && !kind.startsWith('scheduled');
      if (reportedBy.includes(kind === 'scheduled by name' ? 'scheduled' : kind))
        expect(reports.join()).toMatch(new RegExp(`${option}|${partOf}`));
      else expect([observed, reports]).toEqual([hasKey ? expected : withoutKey, []]);
    });
  },
);

test('a durable run that has started goes on if a deploy gives its function an invalid option', async () => {
  const { scheduler } = await startedScheduler();
  const define = (owner: TestScheduler, options: TaskOptions) =>
    owner.durable('trial', (_input: null, run) => run.sleep('wait', { ms: 60_000 }).then(() => 'done'), options);
  const { id } = await define(scheduler, {}).submit(null);
  await scheduler.advance('1s');
  await scheduler.close();
  await using deployed = scheduler.reopen();
  define(deployed, { priority: -100 });
  await deployed.start();
  await deployed.advance('2m');
  expect(await deployed.run(id).result()).toBe('done');
});
