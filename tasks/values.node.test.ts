import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import {
  inThread,
  TaskRejected,
  type Handler,
  type PlannedStep,
  type Run,
  type Scheduler,
  type Stored,
  type Task,
  type TaskContext,
} from './index.js';
import { BACKENDS, temporaryFolder, testScheduler } from './open-schedulers.fixture.js';

const rich = {
  at: new Date(86_400_000),
  id: 2n ** 70n,
  file: Buffer.from('hello'),
  bytes: Uint8Array.of(1),
  totals: new Map([['eur', new Set([NaN])]]),
  link: new URL('https://example.org/a'),
};
const resultOf = async <Result>(submitted: Promise<Run<Result>>) => (await submitted).result();

test('inputs, results and checkpoints keep their types, also after a restart and in a retry', async () => {
  const folder = temporaryFolder();
  const first = testScheduler({ folder }).scheduler;
  await first.start();
  const { id } = await first.task('echo', { retry: { initialMs: 1 } }).submit(rich);
  await first.close();

  const { scheduler } = testScheduler({ folder });
  scheduler.handle('echo', (input: typeof rich, { attempt, progress, checkpoint }: TaskContext<typeof rich>) => {
    progress(input);
    if (attempt === 1) throw new Error('once');
    return { input, checkpoint };
  });
  await scheduler.start();
  const run = scheduler.run(id);
  expect(await run.result()).toStrictEqual({ input: rich, checkpoint: rich });
  expect((await run.progress())?.value).toStrictEqual(rich);
  for await (const { input } of scheduler.runs({ state: 'SUCCEEDED' })) expect(input).toStrictEqual(rich);
  const second = await run.retry({ fresh: true });
  expect(await second.result()).toMatchObject({ input: rich });
  const third = await second.retry({ input: 5n, fresh: true });
  expect(await third.result()).toEqual({ input: 5n, checkpoint: 5n });
  const fourth = third.retry({ input: { at: 'today' }, fresh: true });
  expect(await resultOf(fourth)).toMatchObject({ input: { at: 'today' } });
});

test('types follow values through every kind of step, shard, version and schedule', async () => {
  const { scheduler } = testScheduler();
  const compensated: unknown[] = [];
  const nextDay = scheduler.workflow<Date>('next-day').step('next', [], (day) => new Date(day.getTime() + 86_400_000));
  const flow = scheduler
    .workflow<typeof rich>('flow')
    .step('days', [], ({ at }) => [at, new Date(0)])
    .each('times', 'days', (day) => BigInt(day.getTime()))
    .eachWorkflow('later', 'days', nextDay)
    .step('first', ['days'], (_input, { days }) => days[0]!)
    .stepIf('matched', ['first'], { step: 'first', equals: rich.at }, ({ file }) => file)
    .workflow('child', 'first', nextDay)
    .step('plan', [], ({ at }): PlannedStep<{ nextDay: Date }>[] => [{ id: 'a', use: 'nextDay', element: at }])
    .planned('planned', 'plan', { nextDay })
    .broadcast('all', [], ({ link }) => link);
  const saga = scheduler
    .workflow<Date>('saga')
    .step('book', [], () => 1n, { undo: (input, booked) => void compensated.push(input, booked) })
    .step('pay', ['book'], () => Promise.reject(new Error('no')), { retry: { maxAttempts: 1 } });
  const echo = scheduler.handle('echo', (at: Date) => at);
  const rollout = { versions: [{ name: 'v2', run: echo, weight: 100 }] };
  const versioned = scheduler.handle('versioned', (_at: Date) => new Date(1), { rollout });
  await scheduler.start();

  const next = { next: new Date(2 * 86_400_000) };
  expect(await resultOf(flow.submit(rich))).toStrictEqual({
    days: [rich.at, new Date(0)],
    times: [86_400_000n, 0n],
    later: [next, { next: rich.at }],
    first: rich.at,
    matched: rich.file,
    child: next,
    plan: [{ id: 'a', use: 'nextDay', element: rich.at }],
    planned: { a: next },
    all: { n1: rich.link },
  });
  await expect(resultOf(saga.submit(rich.at))).rejects.toThrow('no');
  expect(compensated).toStrictEqual([rich.at, 1n]);
  expect(await resultOf(echo.sharded(2).submit(rich.at))).toStrictEqual([rich.at, rich.at]);
  expect(await resultOf(versioned.submit(rich.at))).toStrictEqual(rich.at);
  await echo.schedule('yearly', { cron: '@yearly' }, rich.at);
  expect(await resultOf(scheduler.schedules.run('yearly'))).toStrictEqual(rich.at);
});

test.each(BACKENDS)('a handler in a thread gets and returns the same types: %s', async (_, cluster) => {
  const { scheduler } = testScheduler(await cluster());
  const module = join(temporaryFolder(), 'work.mjs');
  writeFileSync(module, 'export const f = (a, c) => (c.progress(a.at), [a, a.file.toString("base64"), a.link.host]);');
  const threaded = scheduler.handle('threaded', inThread<(input: typeof rich) => unknown>(module, 'f'));
  await scheduler.start();
  const run = await threaded.submit(rich);
  expect(await run.result()).toStrictEqual([rich, 'aGVsbG8=', 'example.org']);
  expect((await run.progress())?.value).toStrictEqual(rich.at);
});

test('a result that cannot be stored is reported, and the work does not run again', async () => {
  const { scheduler, warnings } = testScheduler();
  const socket: Record<string, unknown> = {};
  socket.self = socket;
  const results = [
    { socket },
    { save: () => 1 },
    { toJSON: () => JSON.parse('{') as unknown },
    Buffer.alloc(900_000),
    Buffer.alloc(899_000),
  ];
  let calls = 0;
  const task = scheduler.handle('task', (index: number): unknown => (calls++, results[index]));
  await scheduler.start();
  const stored = await Promise.all(results.map((_, index) => resultOf(task.submit(index)).catch(String)));
  const reasons = [
    'result.socket.self: is a circular',
    'result.save: a function',
    'result: reading it threw',
    '900000',
  ];
  expect(stored.slice(0, -1)).toEqual(
    reasons.map((reason) => expect.stringMatching(`^ResultNotKept: .* succeeded, .*${reason}`) as unknown),
  );
  expect(Buffer.isBuffer(stored.at(-1))).toBe(true);
  expect(calls).toBe(results.length);
  expect(warnings.filter(({ event }) => event === 'result-not-kept')).toHaveLength(reasons.length);
  await expect(task.submit({ retry: () => 1 } as never)).rejects.toThrow(TaskRejected);
});

test('a schema validates at submission and parses for each attempt', async () => {
  const { scheduler } = testScheduler();
  const schema = z.object({ to: z.email(), lines: z.array(z.string().transform((text) => text.length)).default([]) });
  const mail = scheduler.handle('mail', ({ lines }) => lines, { schema });
  const count = scheduler.workflow<number>('count').step('n', [], (n) => n + 1);
  const flow = scheduler
    .workflow('flow', { schema })
    .step('first', [], ({ lines }) => lines[0]!)
    .workflow('child', 'first', count);
  const known = z
    .string()
    .refine((name) => Promise.resolve(name === 'ann'), 'unknown user')
    .optional();
  const greet = scheduler.handle('greet', (name) => name ?? 'nobody', { schema: known });
  await scheduler.start();
  expectTypeOf(mail).toEqualTypeOf<Task<{ to: string; lines?: string[] | undefined }, number[]>>();

  const input = { to: 'ann@example.org', lines: ['abc'] };
  expect(await resultOf(mail.submit(input))).toEqual([3]);
  expect(await resultOf(flow.submit(input))).toEqual({ first: 3, child: { n: 4 } });
  expect(await resultOf(greet.submit(undefined))).toBe('nobody');
  await expect(mail.submit({ to: 'ann', lines: [1 as never] })).rejects.toThrow(
    /^mail: input.to: .*; input.lines\[0\]: /,
  );
  await expect(flow.schedule('daily', { cron: '@daily' }, { to: '' })).rejects.toThrow(TaskRejected);
  await expect(greet.submit('bob')).rejects.toThrow('greet: input: unknown user');
  await expect(scheduler.task('mail', { schema }).submit({ to: '' })).rejects.toThrow(TaskRejected);
  expect(() => scheduler.task('other', { schema: {} as typeof schema })).toThrow('is not a Standard Schema');

  await expect(resultOf(scheduler.task('mail').submit({ to: 5 }))).rejects.toThrow('failed: input.to: ');
  for await (const { attempts } of scheduler.runs({ state: 'FAILED' })) expect(attempts).toBe(1);
});

test('the types describe stored values, and generic wrappers still compile', () => {
  class Money {
    constructor(readonly cents: number) {}
    format() {
      return `${this.cents / 100}`;
    }
  }
  const price = { toJSON: () => '1.50' };
  const { scheduler } = testScheduler();
  const task = scheduler.handle('task', (at: Date) => ({ at, price, sums: new Map([[1n, [new Money(1)]]]) }));
  expectTypeOf(task).toEqualTypeOf<
    Task<Date, { at: Date; price: string; sums: Map<bigint, { readonly cents: number }[]> }>
  >();
  // @ts-expect-error the handler would get an object without `format`
  scheduler.handle('lost', (money: Money) => money.format());
  scheduler.handle('declared', (money: Stored<Money>) => money.cents);
  scheduler
    .workflow<Money>('flow')
    // @ts-expect-error the input has no `format`
    .step('a', [], (money) => new Money(Number(money.format)))
    // @ts-expect-error nor has the result of the step before
    .step('b', ['a'], (_money, { a }) => typeof a.format);

  const define = <I, R>(on: Scheduler, handler: Handler<I, R>): Task<I, Awaited<R>> => on.handle('any', handler);
  // Applications call their handlers in tests, with a context that has only the members of the second release.
  expectTypeOf<keyof Parameters<Handler<null, void>>[1]>().toEqualTypeOf<
    | 'signal'
    | 'idempotencyKey'
    | 'fencingToken'
    | 'attempt'
    | 'dueAt'
    | 'shard'
    | 'progress'
    | 'heartbeat'
    | 'checkpoint'
  >();
  const refer = <I, R>(on: Scheduler): Task<I, { rows: R[] }> => on.task<I, { rows: R[] }>('any');
  const find = <R>(on: Scheduler, id: string): Run<R> => on.run<R>(id);
  const chain = <I, R>(on: Scheduler, first: (input: I) => R, second: (found: Awaited<R>) => string) =>
    on
      .workflow<I>('chain')
      .step('a', [], (input) => first(input))
      .step('b', ['a'], (_input, { a }) => second(a));
  expect([define(scheduler, () => 1).name, refer(scheduler).name, find(scheduler, 'id').id]).toEqual([
    'any',
    'any',
    'id',
  ]);
  expect(chain(scheduler, String, String).name).toBe('chain');
});
