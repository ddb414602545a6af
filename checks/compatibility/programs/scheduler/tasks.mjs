// `orrery/tasks`: keys, delays, retries, progress, limits, quotas, versions, schedules, services, events, errors and reopening.
import { writeFileSync } from 'node:fs';
import {
  inThread,
  PermanentFailure,
  RetryLater,
  Scheduler,
  SchedulerUnavailable,
  Schedules,
  Task,
  TaskFailed,
  TaskRejected,
} from 'orrery/tasks';
import { inKit } from '../../support/files.mjs';
import { all, isText, pick, say } from '../../support/values.mjs';
import { inTime, until } from '../../support/waiting.mjs';

const classOf = (error) =>
  [TaskRejected, TaskFailed, SchedulerUnavailable, TypeError, RangeError].find((kind) => error instanceof kind)?.name ??
  error.stack;
const thrown = async (act) => {
  try {
    await act();
    return 'nothing';
  } catch (error) {
    return classOf(error);
  }
};
const result = async (run) => inTime('a result', (await run).result());
const failure = async (run) =>
  result(run).then(
    () => 'none',
    async (error) => [error.name, error instanceof TaskFailed, error.state, error.runId === (await run).id],
  );
const aborted = (signal) =>
  new Promise((_done, fail) =>
    signal.aborted ? fail(signal.reason) : signal.addEventListener('abort', () => fail(signal.reason)),
  );
// With such a lease no attempt is lost when the machine is busy.
const calm = { leaseMs: 60_000, timeoutMs: 600_000 };
const quick = (retry) => ({ ...calm, retry: { initialMs: 10, ...retry } });

say('no settings', await thrown(() => new Scheduler({})));
const scheduler = new Scheduler({
  folder: 'data',
  slots: 8,
  labels: ['gpu'],
  queues: ['default', 'video'],
  log: () => undefined,
});
const events = [];
for (const name of ['completed', 'retrying', 'failed'])
  scheduler.on(name, ({ runId, attempt, outcome }) => events.push([runId, `${name} ${attempt} ${outcome}`]));
const eventsOf = ({ id }, count) =>
  until('events', () => {
    const own = events.filter(([runId]) => runId === id);
    return own.length >= count && own.map(([, what]) => what);
  });
const echo = scheduler.handle('echo', (input) => input, calm);
say(
  'made',
  echo instanceof Task,
  echo.name,
  scheduler.schedules instanceof Schedules,
  await thrown(() => scheduler.handle('echo', () => 0)),
  await thrown(() => scheduler.handle('x', () => 0, { noSuchOption: 1 })),
);
say('before the start', await echo.submit(1).catch((error) => [classOf(error), error.mayHaveHappened]));
await scheduler.start();
await until('a scheduler that serves', async () => (await scheduler.setQuota('acme', { atOnce: 0, open: 2 }), true));

say(
  'plain data',
  await result(echo.submit({ text: 'Grüße 🌍', list: [1.5, null, true], bytes: new Uint8Array([0, 255]) })),
);
say(
  'undefined',
  await result(scheduler.handle('nothing', () => undefined, calm).submit(null)),
  await result(scheduler.handle('holes', () => ({ a: 1, b: undefined }), calm).submit(null)),
);
say('a long result', (await result(scheduler.handle('long', (n) => 'x'.repeat(n), calm).submit(60_000))).length);
say('many', await Promise.all((await echo.submitMany(new Set([1, 2, 3]), { priority: 9 })).map(result)));
say(
  'refused',
  await thrown(() => echo.submit({ f() {} })),
  await thrown(() => echo.submit(1, { priority: 'high' })),
  await thrown(() => echo.submitMany([1], { key: 'k' })),
  await thrown(() => echo.schedule('s', { cron: 'nonsense' }, 1)),
);
const [keyed, twice] = [
  await echo.submit('first', { key: 'order-17' }),
  await echo.submit('second', { key: 'order-17' }),
];
say('key', keyed.id, twice.id, await result(twice), await result(scheduler.run(keyed.id)));
const clock = scheduler.handle('clock', (sinceMs) => Date.now() - sinceMs >= 250, calm);
say(
  'not too early',
  await result(clock.submit(Date.now(), { delayMs: 300 })),
  await result(clock.submit(Date.now(), { at: new Date(Date.now() + 300) })),
  await result(echo.submit('past', { at: new Date(0) })),
);

const contexts = [];
const third = await scheduler
  .handle(
    'third',
    (_input, context) => {
      contexts.push({
        ...pick(context, 'attempt idempotencyKey fencingToken dueAt checkpoint'),
        isSignal: context.signal instanceof AbortSignal,
      });
      context.heartbeat();
      context.progress({ page: context.attempt });
      if (context.attempt === 1) throw new Error('not yet');
      if (context.attempt === 2) throw new RetryLater('busy', 20);
      return 'at last';
    },
    quick(),
  )
  .submit(null);
say(
  'retries',
  await result(third),
  contexts.map((one) => [one.attempt, one.checkpoint ?? null, one.dueAt ?? null, one.isSignal]),
  await eventsOf(third, 3),
);
say(
  'one key, rising tokens',
  new Set(contexts.map((one) => one.idempotencyKey)).size,
  contexts.every((one, n) => n === 0 || one.fencingToken > contexts[n - 1].fencingToken),
);
const picky = scheduler.handle(
  'picky',
  (input) => {
    if (input === 'for good') throw new PermanentFailure('card-17');
    if (input === 'by class') throw Object.assign(new Error('card-17'), { code: 'E_CARD' });
    if (input === 'always') throw new Error('card-17');
    return input;
  },
  quick({ maxAttempts: 2, never: ['E_CARD'] }),
);
const failing = await picky.submitMany(['always', 'by class', 'for good']);
for (const run of failing) say('fails', await failure(run), await eventsOf(run, run === failing[0] ? 2 : 1));
const dead = await until('dead letters', async () => {
  const runs = await all(scheduler.runs({ state: 'FAILED', task: 'picky' }));
  return runs.length === 3 && runs;
});
say(
  'dead letters',
  dead
    .map((run) => [run.input, run.task, run.attempts, run.reason.includes('card-17'), run.endedAt instanceof Date])
    .sort(),
);
const mended = await failing[0].retry({ input: 'mended' });
say('retry', await result(mended), mended.id !== failing[0].id, new RetryLater('x', 5).retryAfterMs);
const slow = await scheduler
  .handle('slow', (_input, { signal }) => aborted(signal), {
    leaseMs: 60_000,
    timeoutMs: 200,
    retry: { maxAttempts: 1 },
  })
  .submit(null);
say('time-out', await failure(slow), await eventsOf(slow, 1));

let wasTold = false;
const endless = scheduler.handle(
  'endless',
  (input, { signal, progress }) =>
    input === 'short' ? input : (progress({ page: 7 }), aborted(signal).finally(() => (wasTold = true))),
  { ...calm, limit: { key: 'crm', atOnce: 1 } },
);
const holder = await endless.submit('long');
const progress = await until('progress', () => holder.progress());
const held = await endless.submit('short');
say('progress', progress.value, progress.attempt, progress.at instanceof Date, await thrown(() => holder.retry()));
say(
  'limit',
  isText(await until('the limit', () => held.heldBack())),
  await holder.heldBack(),
  (await all(scheduler.runs({ state: 'PENDING', task: 'endless' }))).map(({ input }) => input),
);
say(
  'cancel',
  await holder.cancel(),
  await failure(holder),
  await until('the signal', () => wasTold),
  await holder.cancel(),
  await result(held),
);

const tenants = [await echo.submit(1, { namespace: 'acme' }), await echo.submit(2, { namespace: 'acme' })];
const quotas = async () =>
  (await all(scheduler.quotas())).map(({ namespace, quota, openNow }) => [
    namespace,
    pick(quota, 'atOnce open'),
    openNow,
  ]);
await until('two that are open', async () => (await quotas())[0][2] === 2);
say(
  'quota',
  await quotas(),
  isText(await until('the quota', () => tenants[0].heldBack())),
  await thrown(() => echo.submit(3, { namespace: 'acme' })),
  await thrown(() => scheduler.setQuota('acme', { atOnce: -1 })),
);
await scheduler.setQuota('acme', {});
say('lifted', await Promise.all(tenants.map(result)), await quotas());

const early = await scheduler.task('late', { ...calm, route: { queue: 'video', labels: ['gpu'] } }).submit('film');
await until('a task without a handler to wait', () => early.heldBack());
scheduler.handle('late', (file) => `${file}.mp4`);
say('a handler that comes later', await result(early));
const where = scheduler.handle(
  'where',
  (_input, { shard }) => (shard === undefined ? 'here' : `${shard.index}/${shard.count}`),
  calm,
);
say(
  'shards and broadcast',
  await result(where.sharded(3).submit(null)),
  Object.values(await result(where.broadcast().submit(null))),
);
say(
  'thread',
  await result(
    scheduler
      .handle('square', inThread(inKit('programs/data/threads.mjs'), 'square', { heapMegabytes: 64 }), calm)
      .submit(9),
  ),
);
const next = scheduler.handle('next', () => 'new', calm);
const versioned = scheduler.handle('versioned', () => 'old', {
  ...calm,
  rollout: {
    versions: [
      { name: 'v2', run: next, when: { region: ['eu'] } },
      { name: 'v3', run: next, hash: { of: 'customer', to: 49 } },
    ],
    rollBack: 'never',
  },
});
const versionFor = (attributes) => result(versioned.submit(null, { attributes }));
say('versions', await versionFor({ region: 'eu' }), await versionFor({ region: 'us' }));
say(
  'a customer keeps a version',
  await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map((n) => versionFor({ customer: `c${n}` }))),
);
await until('counts', async () =>
  (await versioned.versions.list()).some(({ name, attempts }) => name === 'v2' && attempts === 1),
);
await versioned.versions.rollBack('v2');
say('rolled back', await versionFor({ region: 'eu' }));
await versioned.versions.resume('v2');
say('resumed', await until('the new version', async () => (await versionFor({ region: 'eu' })) === 'new'));

const { schedules, services } = scheduler;
const report = scheduler.handle('report', (input, { dueAt }) => [input, dueAt?.toISOString() ?? null], calm);
const standing = async (id) => pick(await schedules.get(id), 'id cron timeZone isPaused nextAt');
const yearly = () =>
  report.schedule(
    'yearly',
    {
      cron: '0 9 1 1 *',
      timeZone: 'Etc/GMT-9',
      start: new Date('2900-06-01T00:00Z'),
      misfire: 'skip',
      overlap: 'queue-one',
    },
    'year',
  );
await yearly();
await schedules.pause('yearly');
await yearly();
say('paused', await standing('yearly'));
await schedules.resume('yearly');
say('resumed', await standing('yearly'), (await result(schedules.run('yearly')))[0]);
await report.schedule('acme:daily', { cron: '0 0 12 * * * 2020,2900', overlap: 'allow' }, 'day');
say(
  'backfill',
  await schedules.backfill('acme:daily', { from: new Date('2020-03-01T00:00Z'), to: new Date('2020-03-02T12:00Z') }),
);
await until(
  'the backfill',
  async () => (await all(scheduler.runs({ state: 'SUCCEEDED', task: 'acme:daily' }))).length === 2,
);
say(
  'its results',
  (await Promise.all((await all(scheduler.runs({ state: 'SUCCEEDED', task: 'acme:daily' }))).map(result))).sort(),
);
await report.schedule('often', { cron: '@every 1s' }, 'second');
const tick = await until('a tick', async () =>
  (await schedules.ticks('often')).find(({ outcome }) => outcome === 'ran'),
);
say('tick', (await result(scheduler.run(tick.runId)))[1] === tick.dueAt.toISOString());
await schedules.remove('often');
say(
  'list',
  (await all(schedules.list())).map(({ id }) => id),
  (await all(schedules.list({ namespace: 'acme' }))).map(({ id }) => id),
  await schedules.get('often'),
  await thrown(() => schedules.pause('nothing')),
);
writeFileSync(
  'tasks.yaml',
  "version: 1\ntasks: [{ id: fresh, schedule: { every: 1h }, run: { function: echo } }, { id: yearly, schedule: { cron: '@yearly' }, run: { function: report } }]\n",
);
say('diff', (await schedules.diff('tasks.yaml')).map(({ taskId, change }) => `${taskId} ${change}`).sort());

await services.register({
  service: 'billing',
  instance: 'b1',
  url: 'http://127.0.0.1:8080',
  ttlMs: 600_000,
  load: () => 3,
});
for await (const instances of services.watch('billing')) if (instances.length > 0) break;
say(
  'services',
  pick(await services.choose('billing', { hashKey: 'c7' }), 'service instance url health load'),
  (await services.list()).length,
  await services.choose('nothing'),
);
await services.deregister('billing', 'b1');
await until('no instance', async () => (await services.list('billing')).length === 0);

say(
  'a folder in use',
  await new Scheduler({ folder: 'data', log: () => undefined }).start().then(
    () => 'started',
    (error) => error instanceof Error,
  ),
);
const tomorrow = await echo.submit('tomorrow', { delayMs: 86_400_000 });
const interrupted = await endless.submit('long');
await until('progress', () => interrupted.progress());
const waitedFor = thrown(() => tomorrow.result());
await scheduler.close({ graceMs: 0 });
say('closed', await waitedFor, await thrown(() => echo.submit(1)), await thrown(() => scheduler.start()));

const reopened = new Scheduler({ folder: 'data', log: () => undefined });
const echoAgain = reopened.handle('echo', (input) => input, calm);
reopened.handle('endless', (input, { checkpoint }) => [input, checkpoint]);
await reopened.start();
say(
  'reopened',
  await result(reopened.run(interrupted.id)),
  await result(echoAgain.submit('third', { key: 'order-17' })),
  await failure(reopened.run(holder.id)),
);
say(
  'still there',
  (await all(reopened.runs({ state: 'PENDING' }))).map(({ id, input }) => [id === tomorrow.id, input]),
  (await all(reopened.schedules.list())).map(({ id }) => id),
);
// The process has to end by itself after this.
await reopened.close();
