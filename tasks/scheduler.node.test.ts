import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, expectTypeOf, test } from 'vitest';
import { Scheduler, SchedulerUnavailable, TaskFailed, TaskRejected, type Run } from './index.js';

let folder: string;
let open: Scheduler[] = [];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'orrery-tasks-'));
});
afterEach(async () => {
  await Promise.all(open.map((scheduler) => scheduler.close({ graceMs: 0 })));
  open = [];
  rmSync(folder, { recursive: true, force: true });
});

function scheduler(): Scheduler {
  const made = new Scheduler({ folder });
  open.push(made);
  return made;
}

test('the result is the return value of the handler, with its type, for one run or many', async () => {
  const tasks = scheduler();
  const square = tasks.handle('square', (n: number) => ({ squared: n * n }));
  await tasks.start();
  const run = await square.submit(3);
  expectTypeOf(run).toEqualTypeOf<Run<{ squared: number }>>();
  expect(await run.result()).toEqual({ squared: 9 });
  const runs = await square.submitMany(Array.from({ length: 120 }, (_, n) => n));
  expect(await Promise.all(runs.map((one) => one.result()))).toEqual(runs.map((_, n) => ({ squared: n * n })));
  expect(await tasks.run(run.id).result()).toEqual({ squared: 9 });
});

test('a schedule supports an interval with days, jitter and an overlap policy, right after the first start', async () => {
  const tasks = scheduler();
  const runs: string[] = [];
  const beat = tasks.handle('beat', (name: string) => void runs.push(name));
  await tasks.start();
  const when = { cron: ['@every 1s', '@daily'], only: ['MON-SUN'], jitterMs: 10, overlap: 'replace' } as const;
  await beat.schedule('beats', when, 'interval');
  for (let tries = 0; tries < 200 && runs.length < 2; tries++) await wait(100);
  expect(runs.slice(0, 2)).toEqual(['interval', 'interval']);
  await expect(beat.schedule('never', { cron: '@every 1ms' }, 'never')).rejects.toThrow('use 1s to 366d');
});

test('retries with an increasing fencing token and the same idempotency key until no attempt is left', async () => {
  const tasks = scheduler();
  const seen: { readonly key: string; readonly token: number }[] = [];
  const events: string[] = [];
  const options = { retry: { maxAttempts: 3, initialMs: 10 } };
  const fail = tasks.handle(
    'fail',
    (_: null, { idempotencyKey: key, fencingToken: token }) => {
      seen.push({ key, token });
      throw new Error('no luck');
    },
    options,
  );
  for (const event of ['completed', 'retrying', 'failed'] as const) {
    tasks.on(event, ({ attempt }) => events.push(`${event} ${attempt}`));
  }
  await tasks.start();
  const run = await fail.submit(null);
  const failure = await run.result().catch((error: unknown) => error);
  expect(failure).toBeInstanceOf(TaskFailed);
  expect(failure).toMatchObject({ state: 'FAILED', runId: run.id, message: `${run.id} failed: no luck` });
  expect(new Set(seen.map(({ key }) => key))).toEqual(new Set([run.id]));
  expect(seen.map(({ token }) => token)).toEqual([...seen.map(({ token }) => token)].sort((a, b) => a - b));
  expect(new Set(seen.map(({ token }) => token)).size).toBe(3);
  expect(events).toEqual(['retrying 1', 'retrying 2', 'failed 3']);
});

test('a key deduplicates submissions, a delayed run can be cancelled, and a schedule ticks', async () => {
  const tasks = scheduler();
  const due: Date[] = [];
  const note = tasks.handle('note', (_: string, { dueAt }) => void (dueAt && due.push(dueAt)));
  await tasks.start();
  const [first, second] = [await note.submit('a', { key: 'k' }), await note.submit('b', { key: 'k' })];
  expect(second.id).toBe(first.id);
  const later = await note.submit('c', { at: new Date(Date.now() + 3_600_000) });
  expect(await later.cancel()).toBe(true);
  expect(await later.cancel()).toBe(false);
  await expect(later.result()).rejects.toMatchObject({ name: 'TaskFailed', state: 'CANCELLED' });
  await note.schedule('each-second', { cron: '* * * * * *' }, 'tick');
  for (let polls = 0; due.length < 2 && polls < 500; polls++) await wait(20);
  expect(due.length).toBeGreaterThanOrEqual(2);
  expect(due.every((at) => at.getMilliseconds() === 0)).toBe(true);
});

test('close waits for running attempts, and pending runs continue after the next start', async () => {
  const before = scheduler();
  let ended = 0;
  let started = (): void => undefined;
  const hasStarted = new Promise<void>((resolve) => (started = resolve));
  const slowly = before.handle('work', async (ms: number) => {
    started();
    await wait(ms);
    return ++ended;
  });
  await before.start();
  const running = await slowly.submit(300);
  await hasStarted;
  const waiting = await slowly.submit(1, { delayMs: 5_000 });
  const unfinished = waiting.result();
  const closed = expect(unfinished).rejects.toBeInstanceOf(SchedulerUnavailable);
  await before.close();
  await closed;
  expect(ended).toBe(1);
  await expect(slowly.submit(1)).rejects.toThrow('is closed');

  const after = scheduler();
  after.handle('work', () => 'done at last');
  await after.start();
  expect(await after.run(running.id).result()).toBe(1);
  expect(await after.run(waiting.id).result()).toBe('done at last');
});

test('during the grace period, a handler can still submit and its result still arrives', async () => {
  const before = scheduler();
  const next = before.handle('next', () => 'too early');
  let closing: Promise<void> | undefined;
  const first = before.handle('first', async () => {
    closing = before.close();
    await wait(100);
    return (await next.submit(null)).id;
  });
  await before.start();
  const nextId = await (await first.submit(null)).result();
  await closing;

  const after = scheduler();
  after.handle('next', () => 'in the next life');
  await after.start();
  expect(await after.run(nextId).result()).toBe('in the next life');
});

test('a failed start can be retried, and a start after close is rejected', async () => {
  const [first, second, unused] = [scheduler(), scheduler(), scheduler()];
  await first.start();
  await expect(second.start()).rejects.toThrow();
  await Promise.all([first.close(), unused.close()]);
  await expect(first.start()).rejects.toThrow('is closed');
  await expect(unused.start()).rejects.toThrow('is closed');
  await expect(second.start()).resolves.toBeUndefined();
});

test('a manual submission does not affect a schedule with the same name as its task', async () => {
  const tasks = scheduler();
  const runs: string[] = [];
  const report = tasks.handle('report', (why: string) => void runs.push(why), { dedupeForMs: 1_000 });
  await tasks.start();
  await report.schedule('report', { cron: '@every 1s' }, 'tick');
  for (const options of [{}, { key: 'monday' }]) await (await report.submit('by hand', options)).result();
  runs.length = 0;
  await expect.poll(() => runs.slice(0, 2), { timeout: 20_000 }).toEqual(['tick', 'tick']);
});

test('undefined fields of a result are dropped, and a circular reference is reported', async () => {
  const tasks = scheduler();
  const partial = tasks.handle('partial', () => ({ rows: [{ id: 1, note: undefined }], next: undefined }));
  const circle: Record<string, unknown> = { note: undefined };
  Object.assign(circle, { left: circle, right: circle });
  const endless = tasks.handle('endless', () => circle, { retry: { maxAttempts: 1 } });
  await tasks.start();
  expect(await (await partial.submit(null)).result()).toStrictEqual({ rows: [{ id: 1 }] });
  await expect((await endless.submit(null)).result()).rejects.toThrow('result.left: is a circular reference');
});

test('rejects invalid inputs and options with the path and the remedy', async () => {
  const tasks = scheduler();
  const any = tasks.handle('any', (input: unknown) => input === null);
  await expect(any.submit(null)).rejects.toThrow('call start() and await it');
  await tasks.start();
  await expect(any.submit({ when: Symbol('now') })).rejects.toThrow(TaskRejected);
  await expect(any.submit({ a: { b: () => 1 } })).rejects.toThrow('input.a.b: a function cannot be stored');
  await expect(any.submit(1, { key: 'k'.repeat(2_000) })).rejects.toThrow(TaskRejected);
  await expect(any.schedule('x', { cron: 'nonsense' }, 1)).rejects.toThrow(TaskRejected);
  expect(() => tasks.handle('any', () => 1)).toThrow('already has a handler');
  await expect(any.submit('x'.repeat(600_000))).rejects.toThrow('store large data elsewhere');
});

test('reports the mistakes that an untyped application can make', async () => {
  const tasks = scheduler();
  const any = tasks.handle('any', () => 1);
  await tasks.start();
  await expect(any.submit(null, { delay: 5_000 } as object)).rejects.toThrow(
    'delay: there is no such option; the options are delayMs',
  );
  await expect(any.submit(null, { delayMs: NaN })).rejects.toThrow(
    'delayMs: expected a number of milliseconds, got NaN',
  );
  await expect(any.submit(null, { at: new Date('noon'), delayMs: 5 })).rejects.toThrow('at: expected a valid Date');
  await expect(any.submit(null, { at: new Date('noon') })).rejects.toThrow('at: expected a valid Date');
  await expect(any.schedule('x', { pattern: '* * * * *' } as never, null)).rejects.toThrow(
    'pattern: there is no such option',
  );
  expect(() => tasks.handle('other', null as never)).toThrow('needs a function');
  expect(() => tasks.handle('other', () => 1, { attempts: 3 } as object)).toThrow('attempts: there is no such option');
  await expect(any.submit(null, { limit: { atOnce: '1' } } as never)).rejects.toThrow(/^any: limit.atOnce: /);
  await expect(any.submit(null, { at: new Date(Date.now() + 4e10) })).rejects.toThrow('at: is more than 366 days');
  await expect(any.submitMany([1, 2], { key: 'k' } as never)).rejects.toThrow('key: would deduplicate all inputs');
  await expect(any.schedule('x', '@daily' as never, null)).rejects.toThrow('options: expected an object, got @daily');
  await expect(any.schedule('x', { cron: '@daily', start: '2030' } as never, null)).rejects.toThrow(
    'start: expected a valid Date, got the string "2030"',
  );
  await expect(tasks.run('a=1').retry({ order: 18 } as never)).rejects.toThrow('order: there is no such option');
  expect(() => tasks.run(undefined as never)).toThrow('undefined is not a run id');
  expect(() => tasks.workflow('w', { timeout: 5 } as never)).toThrow('timeout: there is no such option');
  expect(() => tasks.workflow('w').step('a', [], undefined as never)).toThrow('"a" needs a function');
  expect(() => tasks.workflow('w').step('a', [], () => 1, { limit: { key: 'k', atOnce: 1 } } as never)).toThrow(
    'limit: applies to the whole run',
  );
  expect(() => new Scheduler({} as never)).toThrow("pass either a folder, as in { folder: 'data' }");
  await expect(new Scheduler({ folder: fileURLToPath(import.meta.url) }).start()).rejects.toThrow('is a file');
});
