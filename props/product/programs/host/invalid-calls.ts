// Mistakes that a programmer can make. Each must be refused with the documented class of error.
import { batched, Scheduler, SchedulerUnavailable, type DurableContext, type Task } from '../../../../tasks/index.js';
import { compare } from '../../application/observations.js';

type Mistakes = readonly (() => unknown)[];

/** Gets a value past the type checker. */
const wrong = (value: unknown): never => value as never;
const nothing = (): null => null;

/** Reports the mistakes that do not throw an error with this name. */
export async function expectErrors(name: string, mistakes: Mistakes): Promise<void> {
  const others: string[] = [];
  for (const [index, mistake] of mistakes.entries()) {
    let thrown = 'nothing';
    try {
      await mistake();
    } catch (error) {
      if (error instanceof SchedulerUnavailable) throw error;
      thrown = (error as Error).name;
    }
    if (thrown !== name) others.push(`${index}: ${thrown}`);
  }
  compare(`the list of mistakes that do not throw ${name}`, others, []);
}

export function misuseDurableContext(run: DurableContext): Promise<void> {
  const stepOptions = [
    null,
    { retries: 1 },
    { timeoutMs: 'long' },
    { retry: { maxAttempts: 0 } },
    { retry: { never: [1] } },
    { undo: 1 },
  ];
  const durations = [5, { ms: NaN }, { until: new Date(NaN) }, { ms: 1, until: new Date(0) }];
  return expectErrors('TypeError', [
    ...['', 'a\n', 'x'.repeat(121), nothing, {}].map((name) => () => run.step(wrong(name), nothing)),
    ...stepOptions.map((options) => () => run.step('wrong', nothing, wrong(options))),
    ...durations.map((duration) => () => run.sleep('wrong', wrong(duration))),
    () => run.waitFor('wrong', wrong({ timeout: 1 })),
    () => run.call('wrong', wrong('name'), null),
    () => run.step('nested', () => run.step('inner', nothing)),
  ]);
}

// Each element of these lists has one mistake: a misspelt name, a wrong type or range, or options that conflict.
const SUBMIT_OPTIONS = [
  { delay: 1 },
  { delayMs: NaN },
  { at: 'noon' },
  { priority: 10 },
  { key: 'x'.repeat(2_000) },
  { namespace: 'A B' },
  { orderKey: 'a', delayMs: 5 },
  { limit: { concurrency: 0 } },
  { limit: { starts: 1 } },
  { route: { lables: [] } },
  { transaction: {} },
  { limit: 5 },
  { limit: { key: '', concurrency: 1 } },
  { orderKey: '' },
  { key: null },
  { key: 5 },
  { at: new Date('2900') },
  { transaction: () => [], priority: 10 },
];

const TASK_OPTIONS = [
  { retries: 1 },
  { retry: 3 },
  { retry: { maxAttempts: 0 } },
  { timeoutMs: -1 },
  { schema: {} },
  { onFailure: {} },
  { dedupeForMs: 1_000, dedupeWhileOpen: true },
  { rollout: { versions: [] } },
  { rollout: { versions: 1 } },
  { rollout: { versions: [{ name: 'a', run: 'b' }], rollBack: 'never' } },
  { retry: { immediately: [1] } },
  { retry: { immediately: ['A'], atOnce: ['B'] } },
];

const SCHEDULES = [
  {},
  { cron: 'often' },
  { crontab: 5 },
  { cron: '@daily', enabled: 'no' },
  { cron: '@daily', crontab: '* * * * *' },
  { cron: '@daily', timeZone: 'BST' },
  { cron: '@daily', start: 'now' },
];

const SETTINGS = [
  {},
  { url: 'proxy' },
  { url: [] },
  { url: 'http://proxy', token: 'secret' },
  { url: 'http://a:b@proxy' },
  ...[{ token: '' }, { allowPlaintext: 1 }, { requestTimeoutMs: 1 }, { leaseMs: 'long' }].map((given) => ({
    url: 'http://proxy',
    ...given,
  })),
  ...[{ abortGraceMs: -1 }, { archive: { megabytes: 0 } }, { http: {} }, { http: '0.0.0.0:80' }, { prefetch: -1 }].map(
    (given) => ({ folder: '/unused', ...given }),
  ),
];

/**
 * Makes each mistake with the scheduler's API. `task` must be the task `days`, whose schema rejects the input `many`.
 */
export async function misuseScheduler(scheduler: Scheduler, task: Task<unknown, unknown>): Promise<void> {
  const filters = [{ state: 'DONE' }, { name: '' }, { attributes: { a: 1 } }, { since: 5 }, { onGap: 1 }];
  const unknown = scheduler.run('days=unknown');
  const unstarted = new Scheduler({ folder: '/unused' });
  await expectErrors('TaskRejected', [
    ...['many', nothing, 'x'.repeat(1_000_000), { a: /b/ }].map((input) => () => task.submit(input)),
    ...SUBMIT_OPTIONS.map((options) => () => task.submit(1, wrong(options))),
    ...TASK_OPTIONS.map((options) => () => scheduler.task('wrong', wrong(options)).submit(wrong(1), { key: 'k' })),
    ...SCHEDULES.map((when) => () => task.schedule('wrong', wrong(when), 1)),
    ...filters.map((filter) => () => scheduler.runs(wrong(filter)).next()),
    () => task.submitMany([1], wrong({ key: 'k' })),
    () => task.submitMany(['many']),
    () => task.sharded(0).submit(1),
    ...[{ undo: 1 }, { undoOptions: {} }, { priority: 1 }].map(
      (options) => () => unstarted.workflow('wrong').step('a', [], nothing, wrong(options)),
    ),
    ...[1, { step: 'a' }].map(
      (condition) => () => unstarted.workflow('wrong').stepIf('b', [], wrong(condition), nothing),
    ),
    () => unstarted.workflow('wrong').workflow('child', [], unstarted.workflow<null>('urgent', { priority: 9 })),
    () => scheduler.schedules.diff(wrong(1)),
    () => unknown.signal('approve'),
    () => unknown.retry(),
    () => unknown.logs({ tail: 0 }).next(),
    () => unknown.logs().next(),
    () => scheduler.schedules.run('unknown'),
    () => scheduler.schedules.pause('unknown'),
    () => scheduler.setQuota('acme', wrong({ open: 'few' })),
    () => scheduler.relay(() => [], { pollMs: 1 }),
    () => unstarted.durable('wrong', nothing, wrong({ heartbeatMs: 500 })),
    () => unstarted.workflow('wrong').workflow('child', [], wrong(task)),
  ]);
  await expectErrors('TypeError', [
    ...SETTINGS.map((given) => () => new Scheduler(wrong(given)).start()),
    () => scheduler.handle(task.name, nothing),
    () => scheduler.handle('wrong', wrong(1)),
    () => scheduler.run(wrong(1)),
    () => batched(wrong(1), { maxSize: 1, maxWaitMs: 1 }),
  ]);
  await expectErrors('RangeError', [() => batched(() => [], { maxSize: 0, maxWaitMs: 1 })]);
  await expectErrors('TaskFailed', [() => unknown.result()]);
}
