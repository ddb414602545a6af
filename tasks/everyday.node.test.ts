import { once } from 'node:events';
import { setTimeout as wait } from 'node:timers/promises';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import type { AttemptEvent } from './index.js';
import { temporaryFolder, testScheduler } from './open-schedulers.fixture.js';
import { configOf } from './embedded/node-config.js';

/** A short handler, and the peak number of its concurrent calls. */
function overlapping() {
  const counts = { now: 0, most: 0 };
  const handler = async () => {
    counts.most = Math.max(counts.most, ++counts.now);
    await wait(20);
    counts.now--;
  };
  return { counts, handler };
}

test('any string of up to 1 KiB is a key, and a repeated one is reported as a duplicate', async () => {
  const { scheduler } = testScheduler();
  const task = scheduler.handle('task', (key: string) => key);
  const flow = scheduler.workflow<string>('flow').step('a', [], (key) => key);
  await scheduler.start();
  const keys = [
    'ann+news@example.org',
    'ann news@example.org',
    'https://example.org/a?b=1',
    '注文/7',
    '\n',
    '-',
    'k'.repeat(1_024),
  ];
  for (const isDuplicate of [false, true]) {
    const runs = await Promise.all(
      keys.map((key) => task.submit(key, { key, namespace: 'acme', limit: { key, atOnce: 1 } })),
    );
    expect(runs.map((run) => run.isDuplicate)).toEqual(keys.map(() => isDuplicate));
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(keys);
    expect(await flow.submit('', { key: keys[0]! })).toMatchObject({ isDuplicate });
  }
  expect((await task.submit('', { limit: { key: 'k'.repeat(128), atOnce: 1 }, namespace: 'acme' })).isDuplicate).toBe(
    false,
  );
  await expect(task.submit('', { key: 'é'.repeat(513) })).rejects.toThrow('key: has 1026 bytes, and the limit is 1024');
  await expect(task.submit('', { limit: { key: '', atOnce: 1 } })).rejects.toThrow('limit.key: is empty; give a key');
  await expect(task.submit('', { key: 7 as never })).rejects.toThrow('key: expected a string, got number');
});

test("options may hold Dates and objects of another realm, as Node's own APIs return them under jest", async () => {
  const foreign = (source: string): never => runInNewContext(`(${source})`) as never;
  const { scheduler } = testScheduler();
  const task = scheduler.handle('one', () => 1, foreign('{ attributes: { region: "uk" }, priority: undefined }'));
  await scheduler.start();
  const run = await task.submit(null, foreign('{ at: new Date(0), limit: { atOnce: 1, starts: undefined } }'));
  expect(await run.result()).toBe(1);
  await task.schedule('daily', foreign('{ cron: "@daily", start: new Date("2090-01-01T12:00Z") }'), null);
  expect((await scheduler.schedules.get('daily'))?.nextAt).toEqual(new Date('2090-01-02'));
});

test('with dedupeWhileOpen a key is free once its run was cancelled, has failed or has succeeded', async () => {
  const { scheduler } = testScheduler();
  const options = { dedupeWhileOpen: true, retry: { maxAttempts: 1 } };
  const remind = scheduler.handle('remind', (fails: boolean) => (fails ? Promise.reject(new Error('no')) : 1), options);
  await scheduler.start();
  const key = 'meeting 17';
  const first = await remind.submit(false, { key, delayMs: 3_600_000 });
  expect(await remind.submit(false, { key })).toMatchObject({ id: first.id, isDuplicate: true });
  expect(await first.state()).toBe('PENDING');
  await first.cancel();
  const runs = [first];
  for (const fails of [true, false, false]) {
    runs.push(await remind.submit(fails, { key }));
    await runs
      .at(-1)!
      .result()
      .catch(() => undefined);
  }
  expect(runs.map((run) => run.isDuplicate)).toEqual([false, false, false, false]);
  expect(await Promise.all(runs.map((run) => run.state()))).toEqual(['CANCELLED', 'FAILED', 'SUCCEEDED', 'SUCCEEDED']);
  expect(await scheduler.run('remind=unknown').state()).toBeUndefined();
});

test('concurrency sets the slots, and a limit without a key belongs to its task', async () => {
  const [all, limited] = [overlapping(), overlapping()];
  const { scheduler } = testScheduler({ folder: temporaryFolder(), concurrency: 2 });
  const tasks = [
    scheduler.handle('all', all.handler),
    scheduler.handle('one', limited.handler, { limit: { atOnce: 1 } }),
  ];
  await scheduler.start();
  for (const task of tasks) await Promise.all((await task.submitMany([1, 2, 3, 4, 5, 6])).map((run) => run.result()));
  expect(all.counts.most).toBeLessThanOrEqual(2);
  expect(limited.counts.most).toBe(1);
});

test('history is honoured', () => {
  expect(configOf({ folder: temporaryFolder(), history: { hours: 72 } }).history).toMatchObject({ hours: 72 });
});

test.each([
  [{ concurrency: '1' }, /^concurrency: /],
  [{ concurrency: 1, slots: 2 }, /^concurrency: is another name/],
  [{ concurency: 1 }, /^concurency: .*did you mean "concurrency"/],
  [{ token: 'secret' }, /^token: there is no such option with a folder/],
  [{ history: { count: 1 } }, /^history.count: /],
  [{ history: { days: 3 } }, /^history: .*days/],
  [{ history: 72 }, /^history: /],
  [{ folder: undefined, url: '', prefetch: 8 }, /^prefetch: there is no such option with a url/],
])('start rejects the settings %j', async (settings, message) => {
  const { scheduler } = testScheduler({ folder: temporaryFolder(), ...settings } as never);
  await expect(scheduler.start()).rejects.toThrow(message);
});

test('a colon in a name is rejected if it splits a limit', async () => {
  const { scheduler } = testScheduler();
  const limit = { key: 'smtp', atOnce: 1 };
  const split = scheduler.handle('mail:welcome', () => 1, { limit });
  const bySubmission = scheduler.handle('news:weekly', () => 1);
  const flow = scheduler.workflow('shop:order', { limit }).step('a', [], () => 1);
  const intended = scheduler.handle('acme:mail', () => 1, { limit: { key: 'acme:smtp', atOnce: 1 } });
  await scheduler.start();
  for (const task of [bySubmission, intended]) await task.submit(null);
  for (const task of [split, flow]) await expect(task.submit(null)).rejects.toThrow(/^limit.key: the colon/);
  await expect(bySubmission.submit(null, { limit })).rejects.toThrow('rename the task to "news.weekly"');
  await expect(split.schedule('daily', { cron: '@daily' }, null)).rejects.toThrow(/^limit.key: the colon/);
});

const refused = new Error('connect ECONNREFUSED 127.0.0.1:8080');
const circular = new Error('outer', { cause: refused });
Object.assign(refused, { cause: circular });

test.each([
  [new TypeError('fetch failed', { cause: refused }), 'fetch failed: connect ECONNREFUSED'],
  [
    new TypeError('fetch failed', { cause: new AggregateError([refused]) }),
    'fetch failed: AggregateError: connect ECONNREFUSED',
  ],
  [runInNewContext('new Error("query", { cause: new Error("deadlock") })') as Error, 'query: deadlock'],
])('the cause of an error is part of the reason: %#', async (error, reason) => {
  const { scheduler, warnings } = testScheduler();
  const task = scheduler.handle('task', () => Promise.reject(error), { retry: { maxAttempts: 1 } });
  await scheduler.start();
  await expect((await task.submit(null)).result()).rejects.toThrow(reason);
  expect(JSON.stringify(warnings)).toContain(reason);
});

test('events have the task, the input, and the result or the error', async () => {
  const { scheduler } = testScheduler();
  const error = new RangeError('busy');
  const retry = { maxAttempts: 2, initialMs: 1 };
  const flaky = scheduler.handle('flaky', (_at: Date, { attempt }) => (attempt === 1 ? Promise.reject(error) : 7), {
    retry,
  });
  const slow = scheduler.handle('slow', (_at: Date, { signal }) => once(signal, 'abort'), { retry, timeoutMs: 20 });
  const events: [string, object][] = [];
  for (const name of ['completed', 'retrying', 'failed'] as const)
    scheduler.on(name, (event: object) => events.push([name, event]));
  await scheduler.start();
  const input = new Date(1);
  await (await flaky.submit(input, { namespace: 'acme' })).result();
  await expect((await slow.submit(input)).result()).rejects.toThrow('took longer');
  await expect.poll(() => events.length).toBe(4);
  const timeout = {
    task: 'slow',
    input,
    outcome: 'timed-out',
    error: { message: expect.stringContaining('20 ms') as unknown },
  };
  expect(events).toMatchObject([
    ['retrying', { task: 'flaky', input, attempt: 1 }],
    ['completed', { task: 'flaky', input, attempt: 2, result: 7 }],
    ['retrying', timeout],
    ['failed', timeout],
  ]);
  expect((events[0]![1] as AttemptEvent).error).toBe(error);
});
