import { readFileSync } from 'node:fs';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ServedNode, tokenOf } from '../../service/http/served-node.fixture.js';
import { SchedulerUnavailable, TaskFailed, TaskRejected } from '../errors.js';
import { testScheduler } from '../open-schedulers.fixture.js';
import { Client } from './client.js';
import { deadAddress, proxyTo, serve } from './proxy.fixture.js';
import type { ConnectionSettings } from './settings.js';

const WAIT = { timeout: 30_000 };
const COUNTED = { shops: ['Wien', null], sold: 2.5, isOpen: false };
const LATER = { delayMs: 3_600_000 };
const token = tokenOf('operator');
const node = new ServedNode();

beforeAll(async () => {
  await node.start();
  await vi.waitUntil(() => node.logged.some(({ message }) => message === 'version-raised'), WAIT);
});
afterAll(() => node.remove());

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

type Producer = Pick<Client, 'task' | 'run' | 'runs' | 'schedules'> & { close(): unknown };

const CONNECT: Record<string, (settings: ConnectionSettings) => Promise<Producer>> = {
  async Scheduler(settings) {
    const { scheduler } = testScheduler(settings);
    await scheduler.start();
    return scheduler;
  },
  async Client(settings) {
    const client = new Client(settings);
    onTestFinished(() => client.close());
    return client;
  },
};

describe.each(Object.entries(CONNECT))('a %s', (kind, connect) => {
  test('submits, follows, lists and cancels runs, and manages schedules', async () => {
    const producer = await connect({ url: node.url(), token });
    expect(await (await producer.task('count').submit(null)).result()).toEqual(COUNTED);
    const failing = await producer.task('fail', { retry: { maxAttempts: 1 } }).submit(null);
    await expect(failing.result()).rejects.toThrow(TaskFailed);
    await expect(producer.run('count=none').result()).rejects.toThrow('there is no run');

    const input = { at: new Date(5), bytes: Buffer.from('hi') };
    const task = producer.task(`nowhere-${kind}`);
    const waiting = await task.submit(input);
    expect(await waiting.heldBack()).toContain('worker');
    expect(await all(producer.runs({ state: 'PENDING', task: task.name }))).toMatchObject([{ id: waiting.id, input }]);
    expect(await waiting.cancel()).toBe(true);
    await expect(waiting.result()).rejects.toMatchObject({ state: 'CANCELLED' });

    await task.schedule(kind, { cron: '@yearly' }, null);
    expect(await producer.schedules.get(kind)).toMatchObject({ id: kind, isPaused: false });
  });

  test('shares requests between concurrent submissions', async () => {
    const proxy = await proxyTo(node.url());
    const count = (await connect({ url: proxy.url, token })).task('count');
    const runs = await Promise.all(Array.from({ length: 50 }, (_, n) => count.submit(n, { key: `${kind}-${n}` })));
    expect(proxy.requests).toBeLessThanOrEqual(2);
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual(runs.map(() => COUNTED));
    expect(proxy.mostOpen).toBeLessThanOrEqual(2);
  });

  test('creates one run when a submission is resent to another member', async () => {
    const proxies = [await proxyTo(node.url()), await proxyTo(node.url())];
    const producer = await connect({ url: [await deadAddress(), ...proxies.map(({ url }) => url)], token });
    for (const proxy of proxies) proxy.responsesToLose = 1;
    const task = producer.task(`resent-${kind}`);
    const run = await task.submit(null, LATER);
    expect(run.isDuplicate).toBe(false);
    expect(await all(producer.runs({ state: 'PENDING', task: task.name }))).toMatchObject([{ id: run.id }]);
  });

  test('says whether a failed request may have taken effect', async () => {
    const proxy = await proxyTo(node.url());
    const producer = await connect({ url: proxy.url, token, requestTimeoutMs: 1_000 });
    const run = await producer.task('count').submit(null, LATER);
    proxy.responsesToLose = 1;
    await expect(run.cancel()).rejects.toMatchObject({ name: 'SchedulerUnavailable', mayHaveHappened: true });
    proxy.close();
    await expect(run.state()).rejects.toMatchObject({ mayHaveHappened: false });
    const refused = { message: expect.stringContaining('ECONNREFUSED'), mayHaveHappened: false };
    await expect(producer.task('count').submit(null)).rejects.toMatchObject(refused);
  });

  test('rejects what the token may not do, and pending results when it is closed', async () => {
    const producer = await connect({ url: node.url(), token: tokenOf('producer') });
    const run = await producer.task('count').submit(null, LATER);
    await expect(run.cancel()).rejects.toThrow(TaskRejected);
    const result = expect(run.result()).rejects.toThrow(`closed before ${run.id} finished`);
    await producer.close();
    await result;
  });

  test('never shows the token, sends it in clear text or follows a redirect', async () => {
    const submit = async (url: string): Promise<unknown> =>
      (await connect({ url, token, requestTimeoutMs: 300 })).task('count').submit(null);
    const echo = await serve(({ headers }, response) => response.writeHead(403).end(headers.authorization));
    const moved = await serve((_, response) => response.writeHead(307, { location: echo.url }).end());
    const failures = {
      [echo.url]: 'responded with 403: Bearer (the token)',
      [moved.url]: 'responded with 307',
      [echo.url.replace('127.0.0.1', '0.0.0.0')]: 'unencrypted',
      [echo.url.replace('//', `//user:${token}@`)]: 'has credentials',
      [token]: 'is not an HTTP address',
    };
    for (const [url, message] of Object.entries(failures)) {
      const error = inspect(await submit(url).catch((thrown: unknown) => thrown));
      expect(error).toContain(message);
      expect(error).not.toContain(token);
    }
    expect(inspect(await connect({ url: node.url(), token }), { depth: null })).not.toContain(token);
  });
});

test('a client sends its token over plain HTTP if it opts in', async () => {
  const mesh: typeof fetch = (address, request) =>
    fetch(new URL(new URL(address as string).pathname, node.url()), request);
  const settings = { url: 'http://orrery.invalid:7200', token, fetch: mesh };
  expect(() => new Client(settings)).toThrow('allowPlaintext: true');
  expect(() => new Client({ ...settings, allowPlaintext: 'false' as never })).toThrow('expected true or false');
  expect(await new Client({ ...settings, allowPlaintext: true }).run('count=none').state()).toBeUndefined();
});

test('results that take long end up sharing a connection', async () => {
  const proxy = await proxyTo(node.url());
  const client = await CONNECT['Client']!({ url: proxy.url, token });
  const runs = await client.task('count').submitMany([1, 2, 3, 4], LATER);
  const results: Promise<unknown>[] = [];
  for (const run of runs) {
    const { requests } = proxy;
    results.push(run.result().catch((error: TaskFailed) => error.state));
    await vi.waitUntil(() => proxy.requests > requests, { ...WAIT, interval: 1 });
  }
  await expect.poll(() => proxy.open, WAIT).toBe(1);
  await Promise.all(runs.map((run) => run.cancel()));
  expect(await Promise.all(results)).toEqual(runs.map(() => 'CANCELLED'));
});

test('a scheduler trusts a private certificate authority only if it is given', async () => {
  const secured = new ServedNode();
  onTestFinished(() => secured.remove());
  await secured.start({ tls: secured.certify() });
  const settings = { url: secured.url(), token };
  await expect(testScheduler(settings).scheduler.start()).rejects.toThrow(SchedulerUnavailable);
  await expect(testScheduler({ ...settings, ca: 'ca.pem' }).scheduler.start()).rejects.toThrow('not its path');
  const ca = readFileSync(secured.file('ca.pem'));
  await expect(testScheduler({ ...settings, ca, token: 'wrong' }).scheduler.start()).rejects.toThrow(TaskRejected);
  await expect(testScheduler({ ...settings, ca }).scheduler.start()).resolves.toBeUndefined();
});

test('orrery/client bundles without Node, and submits with only the globals of the web', async () => {
  const { outputFiles, metafile } = await build({
    stdin: { contents: "export * from 'orrery/client'", resolveDir: process.cwd() },
    bundle: true,
    platform: 'browser',
    globalName: 'orrery',
    write: false,
    metafile: true,
  });
  expect(Object.keys(metafile.inputs).filter((file) => /raft|stor(e|age)\/|sim\/|zod|yaml/.test(file))).toEqual([]);
  const web = {
    fetch,
    URL,
    AbortController,
    TextDecoder,
    TextEncoder,
    crypto,
    btoa,
    atob,
    performance,
    queueMicrotask,
  };
  const program = `${outputFiles[0]!.text}
    new orrery.Client({ url, token }).task('count').submit({ at: new Date(), bytes: new Uint8Array(2) }).then((run) => run.result())`;
  expect(await runInNewContext(program, { ...web, setTimeout, clearTimeout, url: node.url().href, token })).toEqual(
    COUNTED,
  );
});
