// A typed program of a user. It is compiled, never run. With `is` a type that has become `any` or `never` fails too.
import { createServer } from 'node:http';
import { actor, addressOf, combineMessages, messages, t } from 'orrery';
import {
  cachedView,
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  shardOfKey,
  viewAnswers,
  type Compare,
  type CoordinatorRequest,
  type KeyValue,
  type LocksParams,
  type Operation,
  type ViewParams,
} from 'orrery/coordinator';
import {
  attemptOfRequest,
  RedisGuard,
  SQL_GUARD_TABLES,
  SqlGuard,
  type GuardedAttempt,
  type RedisCommand,
  type SqlQuery,
} from 'orrery/guards';
import type { Scenario } from 'orrery/sim';
import {
  inThread,
  PermanentFailure,
  RetryLater,
  Scheduler,
  SchedulerUnavailable,
  TaskFailed,
  TaskRejected,
  type AttemptEnd,
  type Handler,
  type PlannedStep,
  type Quota,
  type Run,
  type ScheduleOptions,
  type SchedulerSettings,
  type SubmitOptions,
  type Task,
  type TaskContext,
  type TaskOptions,
} from 'orrery/tasks';
import { declaredTasks, nextTicks, simulateTasks, taskScenario, whatIf, type TaskSimulation } from 'orrery/testing';

declare function is<Wanted>(): <Given extends Wanted>(
  value: Given,
  ...none: 0 extends 1 & Given ? [never] : [Given] extends [never] ? [never] : []
) => void;
declare const query: SqlQuery;
declare const send: RedisCommand;

const settings: SchedulerSettings = {
  folder: 'data',
  slots: 4,
  prefetch: 8,
  labels: ['gpu'],
  queues: ['default'],
  scaling: {
    minSlots: 1,
    cpuPercent: { low: 70, high: 90 },
    memoryPercent: { low: 80, high: 90 },
    waiting: { low: 0, high: 1 },
    forSeconds: 3,
  },
  log: (level, message, fields) => console.error(level, message, fields),
};
await using scheduler = new Scheduler(settings);
is<readonly string[]>()(new Scheduler({ config: 'n1.yaml' }).reload().needRestart);

const options: TaskOptions = {
  retry: {
    maxAttempts: 3,
    initialMs: 10,
    maxMs: 100,
    multiplier: 2,
    jitterPercent: 0,
    never: ['TypeError'],
    later: ['429'],
    atOnce: ['ECONNRESET'],
  },
  timeoutMs: 1000,
  heartbeatMs: 500,
  leaseMs: 3000,
  priority: 9,
  dedupeForMs: 1000,
  attributes: { region: 'eu' },
  limit: { key: 'crm', atOnce: 1, starts: 10, perMs: 1000, breaker: { failures: 5, pauseMs: 1000 } },
  route: { labels: ['gpu'], queue: 'default', node: 'n1', shard: 'c7' },
};
const mail: Handler<{ to: string }, { sent: boolean }> = async ({ to }, context: TaskContext) => {
  is<AbortSignal>()(context.signal);
  is<Date | undefined>()(context.dueAt);
  is<number>()(context.attempt + context.fencingToken + (context.shard?.index ?? 0));
  context.progress({ to, after: context.checkpoint ?? null });
  context.heartbeat();
  if (to === '') throw new PermanentFailure('nobody');
  if (to === 'busy') throw new RetryLater('busy', 1000);
  const sql = new SqlGuard('postgresql', query);
  const redis = new RedisGuard(send, 1000);
  is<boolean[]>()([
    await sql.isNewest('row', context),
    await redis.ifFirst(context, ['INCR', 'sent']),
    await redis.ifNewest(context, ['SET', 'last', to]),
  ]);
  return { sent: await sql.isFirst(context) };
};
const next = scheduler.handle('mail-v2', mail);
const task: Task<{ to: string }, { sent: boolean }> = scheduler.handle('mail', mail, {
  ...options,
  rollout: {
    name: 'mail',
    stable: 'v1',
    versions: [
      { name: 'v2', run: next, weight: 10, when: { region: ['eu'] }, hash: { of: 'customer', from: 0, to: 9 } },
    ],
    rollBack: { window: 20, failures: 3, slow: 5, slowerThanMs: 100 },
  },
});
const heavy = scheduler.handle(
  'heavy',
  inThread<(n: number) => string>(new URL('file:///heavy.js'), 'heavy', { heapMegabytes: 64 }),
);
scheduler.on('completed', ({ runId, attempt, outcome }: AttemptEnd) =>
  console.log(runId, attempt, outcome === 'succeeded'),
);
scheduler.on('retrying', (end) => is<string>()(end.runId)).on('failed', (end) => is<number>()(end.attempt));

const copy = scheduler.workflow<string>('copy').step('rows', [], (table) => table.length);
const figures = scheduler
  .workflow<{ day: string }>('figures', {
    timeoutMs: 1000,
    priority: 5,
    dedupeForMs: 1000,
    route: {},
    limit: { key: 'k', atOnce: 2 },
  })
  .step('shops', [], async () => ['Berlin'], {
    undo: (input, answer) => console.log(input.day, answer?.length),
    undoOptions: { retry: { maxAttempts: 9 } },
  })
  .each('sales', 'shops', (shop, { day }) => ({ shop, day, sold: shop.length }), { atOnce: 2 })
  .step('total', ['sales'], (_input, { sales }) => sales.reduce((sum, { sold }) => sum + sold, 0))
  .stepIf('praise', ['total'], { step: 'total', above: 150 }, ({ day }, { total }) => `${total} on ${day}`)
  .join('end', ['praise'], (_input, { praise }) => praise ?? 'none')
  .onFailure('alert', ['total'], (_input, { total }) => (total.state === 'SUCCEEDED' ? total.result : total.reason))
  .always('tidy', ['total'], () => null)
  .eachWorkflow('copies', 'shops', copy)
  .workflow('one', 'end', copy)
  .step('plan', [], (): PlannedStep<{ copy: string }>[] => [{ id: 'users', use: 'copy', element: 'users', after: [] }])
  .planned('tables', 'plan', { copy })
  .sharded('parts', [], { count: 4, atOnce: 2 }, (_input, _before, { shard }) => shard.index)
  .broadcast('all', [], () => true, { graceMs: 1000 });

await scheduler.start();
const how: SubmitOptions = {
  delayMs: 1,
  key: 'k',
  priority: 1,
  namespace: 'acme',
  attributes: { a: 'b' },
  route: { shard: 's' },
  limit: { key: 'k', atOnce: 1 },
};
const run: Run<{ sent: boolean }> = await task.submit({ to: 'a' }, how);
is<{ sent: boolean }>()(await (await task.submitMany([{ to: 'a' }], { at: new Date() }))[0]!.result());
is<string>()(await (await heavy.submit(1)).result());
is<readonly { sent: boolean }[]>()(await (await task.sharded(2).submit({ to: 'a' })).result());
is<Readonly<Record<string, { sent: boolean }>>>()(
  await (await task.broadcast({ atOnce: 1 }).submit({ to: 'a' })).result(),
);
is<number>()(await (await scheduler.task<string, number>('elsewhere').submit('a')).result());
is<number>()(await scheduler.run<number>(run.id).result());
is<[boolean, string | undefined, Date | undefined]>()([
  await run.cancel(),
  await run.heldBack(),
  (await run.progress())?.at,
]);
const answers = await (await figures.submit({ day: 'Monday' })).result();
is<number>()(answers.total);
is<string | null>()(answers.praise);
is<{
  sales: readonly { sold: number }[];
  copies: readonly { rows: number }[];
  one: { rows: number };
  parts: readonly number[];
}>()(answers);
// @ts-expect-error: another input
await task.submit({ to: 1 });
// @ts-expect-error: no such step
figures.step('late', ['nothing'], () => 1);
// @ts-expect-error: no list
figures.each('digits', 'total', () => 1);

try {
  await (await run.retry({ input: { to: 'b' } })).result();
} catch (error) {
  if (error instanceof TaskFailed) is<string>()(error.state === 'CANCELLED' ? error.runId : error.state);
  else if (error instanceof SchedulerUnavailable) is<boolean>()(error.mayHaveHappened);
  else if (error instanceof TaskRejected) is<string>()(error.message);
}

const when: ScheduleOptions = {
  cron: ['30 2 * * *'],
  timeZone: 'Europe/Berlin',
  misfire: 'run-all',
  misfireGraceMs: 1,
  misfireWindowMs: 1,
  overlap: 'queue-one',
  start: new Date(),
  end: new Date(),
  jitterMs: 1,
  only: ['MON-FRI'],
  except: ['12-25'],
  skippedTimes: 'before',
  repeatedTimes: 'both',
};
await task.schedule('nightly', when, { to: 'a' });
await figures.schedule('weekly', { crontab: '0 4 * * 1' }, { day: 'Monday' });
for await (const one of scheduler.schedules.list({ namespace: 'acme' }))
  is<{ id: string; cron: string; timeZone: string; isPaused: boolean; nextAt: Date | undefined }>()(one);
for (const tick of await scheduler.schedules.ticks('nightly', 5))
  is<[Date, boolean, string | undefined]>()([tick.dueAt, tick.outcome === 'ran', tick.runId]);
for (const change of await scheduler.schedules.diff('tasks.yaml'))
  is<{ taskId: string; change: string; fields: readonly string[] }>()(change);
is<number>()(await scheduler.schedules.backfill('nightly', { from: new Date(), to: new Date() }));
for await (const dead of scheduler.runs({ state: 'FAILED', task: 'mail', namespace: 'acme' }))
  is<{ task: string; attempts: number; reason: string | undefined }>()(dead);
const quota: Quota = { atOnce: 1, starts: 10, perMs: 1000, open: 5 };
await scheduler.setQuota('acme', quota);
for await (const standing of scheduler.quotas()) is<{ namespace: string; quota: Quota; openNow: number }>()(standing);
for (const version of await task.versions.within('acme').list())
  is<{ name: string; attempts: number; failures: number }>()(version);
await task.versions.rollBack('v2', { force: true });
await scheduler.services.register({
  service: 's',
  instance: 'i',
  url: 'http://127.0.0.1:1',
  ttlMs: 1000,
  load: () => 0,
  check: { path: '/', everyMs: 1000 },
  onError: console.error,
});
is<string | undefined>()((await scheduler.services.choose('s', { balance: 'hash', hashKey: 'k' }))?.url);
for await (const instances of scheduler.services.watch('s', { signal: AbortSignal.timeout(1) }))
  is<boolean>()(instances.some(({ health }) => health === 'healthy'));
await scheduler.close({ graceMs: 0 });

createServer((request) =>
  is<GuardedAttempt | undefined>()(attemptOfRequest(request.headers) ?? attemptOfRequest(new Headers())),
);
is<string>()(SQL_GUARD_TABLES);

const simulation: TaskSimulation = {
  name: 'shop',
  coordinator: 'lease',
  workers: { n1: { labels: ['gpu'] } },
  slots: 2,
  submissions: 1,
  maxFaults: 2,
  faultMs: 1000,
  healMs: 1000,
  fromMs: 0,
  work: {
    mail: ({ chance, attempt }) => ({
      durationMs: attempt,
      fails: chance(20) && 'Declined',
      losesAnswer: false,
      result: null,
    }),
    other: { durationMs: 1 },
  },
  expect: {
    mail: ({ state, tookMs, undo }, step) =>
      (state === 'SUCCEEDED' && tookMs < 10) || undo === 'UNDONE' || step('a').effects.length === 0,
  },
};
const declared = await declaredTasks((declaring) =>
  declaring.handle('mail', mail).schedule('nightly', when, { to: 'a' }),
);
is<Scenario>()(taskScenario(declared, simulation));
is<readonly Date[] | undefined>()(nextTicks('tasks.yaml', { from: new Date(), count: 1 })['nightly']);
is<number | undefined>()(
  whatIf(declared, {
    workers: 1,
    slots: 1,
    work: { mail: { durationMs: 1 } },
    deadlinesMs: { nightly: 1 },
    forMs: 60_000,
  }).schedules['nightly']?.late.count,
);
await simulateTasks('tasks.yaml', { seeds: { first: 1, last: 2 }, out: 'out' });

const free: Compare = { key: 'k', target: 'version', operator: '=', operand: 0 };
const put: Operation = { kind: 'put', key: 'k', value: shardOfKey('k', 4), leaseId: '' };
const Prices = combineMessages(
  'prices',
  messages('prices', { set: { item: t.string } }),
  combineMessages('answers', coordinatorAnswers, viewAnswers),
);
export const prices = actor(Prices, {
  init: () => ({ revision: 0 }),
  on: {
    set(context, _state, { item }) {
      const txn: CoordinatorRequest = { type: 'txn', requestId: item, compare: [free], then: [put], else: [] };
      context.ask(addressOf(context.node, COORDINATOR_ACTOR), txn, { timeoutMs: 1000 });
    },
    'txn-done': (_context, state, { revision, succeeded }) => void (state.revision = succeeded ? revision : 0),
    'view-found': (_context, _state, { found }) => is<KeyValue | null | undefined>()(found),
  },
});
const view: ViewParams = { prefix: 'price/' };
export const locks: LocksParams = { name: 'locks', shards: 4 };
export const actors = [{ name: 'view', definition: cachedView, params: view }];
