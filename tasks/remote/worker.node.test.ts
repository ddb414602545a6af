import { once } from 'node:events';
import { isDeepStrictEqual } from 'node:util';
import { afterAll, beforeAll, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { TaskRejected } from '../errors.js';
import { testScheduler } from '../open-schedulers.fixture.js';
import type { Scheduler } from '../scheduler.js';
import { defineTask } from '../task-spec.js';
import { proxyTo } from './proxy.fixture.js';
import { WorkerSession } from './worker-session.js';

const WAIT = { timeout: 30_000 };
const node = new ServedNode();

beforeAll(() => node.start());
afterAll(() => node.remove());

const connect = (settings: object = {}): Scheduler =>
  testScheduler({ url: node.url(), token: tokenOf('operator'), ...settings }).scheduler;

async function started(settings?: object): Promise<Scheduler> {
  const scheduler = connect(settings);
  await scheduler.start();
  return scheduler;
}

test('a shared definition gives the producer and the worker the same types and options', async () => {
  const schema = z.object({ day: z.iso.date().transform((day) => new Date(day)) });
  const due = defineTask('due', { schema, retry: { maxAttempts: 2, initialMs: 1 } }).returns<Date>();
  const worker = connect({ token: tokenOf('worker') });
  worker.handle(due, ({ day }, { attempt }) => (attempt === 1 ? Promise.reject(new Error('not yet')) : day));
  const events = Promise.all([once(worker, 'retrying'), once(worker, 'completed')]);
  await worker.start();

  const task = (await started({ token: tokenOf('producer') })).task(due);
  const result = await (await task.submit({ day: '2030-01-02' })).result();
  expectTypeOf(result).toEqualTypeOf<Date>();
  expect(result).toEqual(new Date('2030-01-02'));
  expect((await events).flat()).toMatchObject([
    { task: 'due', attempt: 1, error: new Error('not yet') },
    { task: 'due', attempt: 2, input: { day: '2030-01-02' }, result },
  ]);
  // @ts-expect-error The day must be a string.
  await expect(task.submit({ day: 2 })).rejects.toThrow(TaskRejected);
  // @ts-expect-error The handler must return a Date.
  connect().handle(due, () => 'today');
});

test('a workflow can be added after the start, and submitted by a process without slots', async () => {
  const define = (scheduler: Scheduler, name: string) =>
    scheduler
      .workflow<number>('double')
      .step('first', [], (n) => [n, n + 1])
      .each('second', 'first', (n) => `${name} ${2 * n}`);
  const run = await define(await started({ slots: 0 }), 'producer').submit(1);
  define(await started(), 'worker');
  expect(await run.result()).toEqual({ first: [1, 2], second: ['worker 2', 'worker 4'] });
});

test('a step pauses on a worker whose workflow has another graph', async () => {
  const define = (scheduler: Scheduler) => scheduler.workflow('grown').step('first', [], () => 1);
  const run = await define(await started({ slots: 0 })).submit(null);
  define(await started()).step('second', [], () => 2);
  await vi.waitFor(async () => expect(await run.heldBack('first')).toContain('acceptedGraphs'), WAIT);
  await run.cancel();
});

test('labels, queues, shards and broadcasts choose among remote workers', async () => {
  const offers = { plain: {}, gpu: { labels: ['gpu'] }, video: { queues: ['video'] } };
  for (const [name, offer] of Object.entries(offers)) {
    const worker = connect({ name, ...offer });
    worker.handle('where', (_: null, { shard }) => shard?.index ?? name);
    await worker.start();
  }
  const where = (await started()).task<null, string | number>('where');
  const runs = await Promise.all([
    where.submit(null, { route: { labels: ['gpu'] } }),
    where.submit(null, { route: { queue: 'video' } }),
    where.sharded(3).submit(null),
  ]);
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual(['gpu', 'video', [0, 1, 2]]);
  const everywhere = await (await where.broadcast().submit(null)).result();
  expect(Object.values(everywhere).sort()).toEqual(['gpu', 'plain']);
});

test('progress, cancellation and timeouts reach across the connection', async () => {
  const worker = connect();
  const aborted = vi.fn();
  const slow = worker.handle('slow', async (input: string, { progress, signal }) => {
    progress(7);
    await once(signal, 'abort').then(aborted);
    return input;
  });
  await worker.start();
  const run = await slow.submit('cancelled');
  await expect.poll(() => run.progress(), WAIT).toMatchObject({ value: 7, attempt: 1 });
  await run.cancel();
  await expect.poll(() => aborted, WAIT).toHaveBeenCalledOnce();

  const failed = once(worker, 'failed');
  await worker.task('slow', { timeoutMs: 50, retry: { maxAttempts: 1 } }).submit('late');
  expect(await failed).toMatchObject([
    { outcome: 'timed-out', input: 'late', error: new Error('took longer than 50 ms') },
  ]);
});

test('a running attempt survives the loss of its address, and close() waits for it', async () => {
  const proxies = [await proxyTo(node.url()), await proxyTo(node.url())];
  const worker = connect({ url: proxies.map(({ url }) => url).join() });
  let finish: (() => void) | undefined;
  worker.handle('long', (_: null, { attempt }) => new Promise((resolve) => (finish = () => resolve(attempt))));
  await worker.start();
  const run = await (await started()).task('long').submit(null);
  await vi.waitUntil(() => finish, WAIT);
  const other = proxies.find(({ open }) => open === 0)!;
  proxies.find((proxy) => proxy !== other)!.close();
  await vi.waitUntil(() => other.open > 0, WAIT);
  const closed = worker.close({ graceMs: 60_000 });
  const { requests } = other;
  await vi.waitUntil(() => other.requests > requests, WAIT);
  finish!();
  await closed;
  expect(await run.state()).toBe('SUCCEEDED');
  expect(await run.result()).toBe(1);
});

test('an attempt that outlasts the grace period goes to another worker', async () => {
  const first = connect();
  const handler = vi.fn((_: null, { signal }: { signal: AbortSignal }) => once(signal, 'abort'));
  first.handle('handed-over', handler);
  await first.start();
  const second = await started();
  const run = await second.task('handed-over').submit(null);
  await expect.poll(() => handler, WAIT).toHaveBeenCalledOnce();
  const retrying = once(first, 'retrying');
  await first.close({ graceMs: 0 });
  expect(await retrying).toMatchObject([{ outcome: 'handed-over' }]);
  second.handle('handed-over', () => 'second');
  expect(await run.result()).toBe('second');
});

test('start() rejects if the token may not work, or a setting is invalid', async () => {
  const producer = connect({ token: tokenOf('producer') });
  producer.handle('forbidden', () => null);
  await expect(producer.start()).rejects.toThrow(TaskRejected);
  await expect(started({ labels: ['a b'] })).rejects.toThrow('labels: "a b" is not valid');
  await expect(started({ leaseMs: 5 })).rejects.toThrow('leaseMs: expected a whole number from 1000');
});

test('several of the largest results arrive together', async () => {
  const values = ['字'.repeat(290_000), Buffer.alloc(600_000, 200), '\u0001'.repeat(140_000)];
  const worker = connect();
  const large = worker.handle('large', (index: number) => values[index % values.length]);
  await worker.start();
  const results = await Promise.all((await large.submitMany([0, 1, 2, 3, 4, 5])).map((run) => run.result()));
  expect(results.map((result, index) => isDeepStrictEqual(result, values[index % values.length]))).not.toContain(false);
});

test("a handler's options and defaults apply to runs that a producer submits by name", async () => {
  const producer = await started({ token: tokenOf('producer') });
  const early = await producer.task('transfer').submit({});
  const worker = connect({ token: tokenOf('worker') });
  const ids: number[] = [];
  const schema = z.object({ id: z.number().default(Math.random) });
  const retry = { maxAttempts: 2, initialMs: 1 };
  worker.handle('transfer', ({ id }) => Promise.reject(new Error(String(ids.push(id)))), { schema, retry });
  worker.handle('reindex', (revision: number) => revision, { debounceMs: 60_000 });
  await worker.start();

  await expect(early.result()).rejects.toThrow();
  expect(ids).toEqual([ids[0], ids[0]]);
  await producer.task('reindex').submit(1);
  expect((await producer.task('reindex').submit(2)).isDuplicate).toBe(true);
});

test("a worker's token cannot make a failure send a request", async () => {
  const worker = connect({ token: tokenOf('worker') });
  const handler = vi.fn();
  worker.handle('alarming', handler, { onFailure: { http: node.url().href } });
  await worker.start();
  const run = await (await started()).task('alarming').submit(null);
  await expect(run.result()).rejects.toThrow('may not submit runs');
  expect(handler).not.toHaveBeenCalled();
});

test("a session's lease is as long as its handlers need", async () => {
  const send = vi.spyOn(WorkerSession.prototype, 'send');
  onTestFinished(() => send.mockRestore());
  const worker = connect();
  worker.handle('blocking', () => 1, { leaseMs: 120_000 });
  await worker.start();
  expect(send.mock.calls.map(([, , request]) => request).find(({ type }) => type === 'open')).toMatchObject({
    leaseMs: 120_000,
  });
});

test('a run that is started again is not debounced by the options of its handler', async () => {
  const worker = connect({ token: tokenOf('worker') });
  const render = worker.handle('render', (page: number) => page, { debounceMs: 60_000 });
  await worker.start();
  const producer = await started();
  const { id } = await producer.task(render.name).submit(0);
  for (const input of [1, 2]) {
    const response = await node.fetch(tokenOf('operator'), `tasks/${id}/run`, JSON.stringify({ input }));
    expect(await response.json()).toMatchObject({ isDuplicate: false });
  }
});
