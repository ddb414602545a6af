import { AsyncResource } from 'node:async_hooks';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { connect, createServer as createTcpServer, Socket, type AddressInfo, type Server } from 'node:net';
import { join } from 'node:path';
import { mock } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { inThread, type Handler } from '../../tasks/index.js';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import type { TestSchedulerSettings } from './settings.js';
import { elapsedMs, startedScheduler } from './test-scheduler.fixture.js';

/** With these limits, a test times out if the clock waits for a handler by mistake. */
const PATIENT = { ioWaitMs: 1e9, stuckAfterMs: 1e9 };
/** With these limits, the clock moves immediately unless it notices the handler's I/O. */
const ONLY_IO = { ioWaitMs: 1e9, stuckAfterMs: 0 };
const capturedSleep = promisify(setTimeout);

afterEach(() => void vi.useRealTimers());

/** Runs the handler once, and returns its result and the virtual time that passed. */
async function outcomeOf(handler: Handler<null, unknown>, settings: TestSchedulerSettings): Promise<unknown[]> {
  const { scheduler } = await startedScheduler(settings);
  const run = await scheduler.handle('task', handler, { retry: { maxAttempts: 1 }, timeoutMs: 9_000 }).submit(null);
  return [await run.result(), elapsedMs(scheduler.now)];
}

async function portOf(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function withTimeout<T>(work: Promise<T>): Promise<T | string> {
  return Promise.race([work, sleep(1_000, 'timed out')]);
}

describe('timers in a handler', () => {
  test.each<[string, () => Promise<unknown>]>([
    ['setTimeout', () => new Promise((resolve) => setTimeout(resolve, 600))],
    ['node:timers/promises', () => sleep(600)],
    ['a function that captured setTimeout', () => capturedSleep(600)],
    ['AbortSignal.timeout', () => once(AbortSignal.timeout(600), 'abort')],
    [
      'setInterval',
      () =>
        new Promise((resolve) => {
          let count = 0;
          const interval = setInterval(() => ++count === 3 && resolve(clearInterval(interval)), 200);
        }),
    ],
    [
      'a refreshed timer',
      () =>
        new Promise((resolve) => {
          let count = 0;
          const timer: NodeJS.Timeout = setTimeout(() => (++count === 3 ? resolve(null) : timer.refresh()), 200);
        }),
    ],
    [
      'a timer after a cleared one',
      () =>
        new Promise((resolve) => {
          clearTimeout(setTimeout(resolve, 100));
          setTimeout(resolve, 600);
        }),
    ],
  ])('%s takes virtual time', async (_, wait) => {
    const handler = async (): Promise<number[]> => {
      const [dateMs, performanceMs] = [Date.now(), performance.now()];
      await wait();
      return [Date.now() - dateMs, performance.now() - performanceMs];
    };
    expect(await outcomeOf(handler, PATIENT)).toEqual([[600, 600], 600]);
  });

  test('Temporal reads the virtual clock', async () => {
    const handler = async (): Promise<number> => Temporal.Now.instant().epochMilliseconds - Date.now();
    expect((await outcomeOf(handler, PATIENT))[0]).toBe(0);
  });

  test('immediates take no time, unless they poll the clock', async () => {
    const handler = async (): Promise<number> => {
      for (let turn = 0; turn < 50; turn++) await nextTurn();
      const beforeMs = elapsedMs();
      while (elapsedMs() === beforeMs) await nextTurn();
      return beforeMs;
    };
    expect((await outcomeOf(handler, { stuckAfterMs: 0 }))[0]).toBe(0);
  });

  test('two schedulers and the test each keep their own time', async () => {
    const { scheduler: first } = await startedScheduler();
    const { scheduler: second } = await startedScheduler({ now: '2040-01-01T00:00Z' });
    const runs = [first, second].map((one) =>
      one.handle('task', () => sleep(1_000).then(() => new Date())).submit(null),
    );
    let hasFired = false;
    const timer = setTimeout(() => (hasFired = true), 1e9);
    const dates = await Promise.all(runs.map(async (run) => (await run).result()));
    clearTimeout(timer);
    expect(dates).toEqual([new Date('2030-01-01T00:00:01Z'), new Date('2040-01-01T00:00:01Z')]);
    expect([hasFired, new Date().constructor]).toEqual([false, Date]);
    expect(Math.abs(Date.now() - performance.timeOrigin - performance.now())).toBeLessThan(3_600_000);
  });

  test('closing restores the globals', async () => {
    const globals = (): unknown[] => [
      ...['Date', 'setTimeout'].map((name) => Object.getOwnPropertyDescriptor(globalThis, name)),
      ...[performance.now, Socket.prototype.write],
    ];
    const before = globals();
    const { scheduler } = await startedScheduler();
    expect(globals()).not.toEqual(before);
    await scheduler.close();
    expect(globals()).toEqual(before);
  });

  test.each(['before', 'after'])('fake timers installed %s the start apply only to the test', async (when) => {
    const realDate = Date;
    if (when === 'before') vi.useFakeTimers({ now: 5 });
    const { scheduler } = await startedScheduler(PATIENT);
    if (when === 'after') vi.useFakeTimers({ now: 5 });
    const task = scheduler.handle('task', () =>
      new Promise((resolve) => setTimeout(resolve, 600)).then(() => elapsedMs()),
    );
    expect(await (await task.submit(null, { delayMs: 100 })).result()).toBe(700);
    expect([Date.now(), vi.getTimerCount()]).toEqual([5, 0]);
    if (when === 'before') vi.useRealTimers();
    await scheduler.close();
    vi.useRealTimers();
    expect(Date).toBe(realDate);
  });
});

test('globals that are redefined after the start apply only to the test', async () => {
  const { scheduler } = await startedScheduler();
  const before = setTimeout;
  mock.timers.enable({ apis: ['setTimeout'] });
  vi.stubGlobal(
    'Date',
    class extends Date {
      static override now = (): number => 5;
    },
  );
  onTestFinished(() => void vi.unstubAllGlobals());
  onTestFinished(() => mock.timers.reset());
  const task = scheduler.handle('task', () =>
    new Promise((resolve) => setTimeout(resolve, 600)).then(() => elapsedMs()),
  );
  expect([await (await task.submit(null)).result(), Date.now()]).toEqual([600, 5]);
  mock.timers.reset();
  expect(setTimeout).toBe(before);
});

describe('real I/O in a handler takes no virtual time, and beats its timeout', () => {
  test('a file, followed by a sleep', async () => {
    const handler = async (): Promise<boolean> => {
      const text = await withTimeout(readFile(import.meta.filename, 'utf8'));
      return sleep(300, text.includes('import'));
    };
    expect(await outcomeOf(handler, ONLY_IO)).toEqual([true, 300]);
  });

  test('fetch, on a new and on a reused connection', async () => {
    const server = createServer((_request, response) => void setTimeout(() => response.end('pong'), 20));
    onTestFinished(() => server.closeAllConnections());
    const url = `http://127.0.0.1:${await portOf(server)}`;
    const get = async (): Promise<string> => (await fetch(url, { signal: AbortSignal.timeout(1_000) })).text();
    const handler = async (): Promise<unknown> => [await get(), await sleep(100), await get(), await get()].join('');
    expect(await outcomeOf(handler, ONLY_IO)).toEqual(['pongpongpong', 100]);
  });

  test('a request on a connection that the test opened', async () => {
    const server = createTcpServer((peer) => peer.on('data', (data) => setTimeout(() => peer.write(data), 20)));
    const socket = connect(await portOf(server), '127.0.0.1');
    onTestFinished(() => void socket.destroy());
    await once(socket, 'connect');
    const handler = (): Promise<string> => {
      socket.write('echo');
      return withTimeout(once(socket, 'data').then(String));
    };
    expect(await outcomeOf(handler, ONLY_IO)).toEqual(['echo', 0]);
  });

  test('a child process', async () => {
    const handler = (): Promise<unknown> =>
      withTimeout(promisify(execFile)('sh', ['-c', 'sleep 0.1; echo hi']).then(({ stdout }) => stdout));
    expect(await outcomeOf(handler, ONLY_IO)).toEqual(['hi\n', 0]);
  });

  test('a thread', async () => {
    const file = join(temporaryFolder(), 'work.mjs');
    await writeFile(file, 'export const work = () => new Promise((resolve) => setTimeout(resolve, 20, 42));');
    expect(await outcomeOf(inThread(file, 'work'), ONLY_IO)).toEqual([42, 0]);
  });
});

test('the clock waits for a promise that the test resolves', async () => {
  const gate = AsyncResource.bind(() => sleep(100, 'opened'));
  expect(await outcomeOf(() => gate(), PATIENT)).toEqual(['opened', 0]);
});

test('I/O that outlasts ioWaitMs is reported, and the attempt times out', async () => {
  const port = await portOf(createTcpServer());
  const { scheduler, warnings } = await startedScheduler({ ioWaitMs: 10 });
  const task = scheduler.handle(
    'task',
    (_: null, { signal }) => once(connect({ port, host: '127.0.0.1', signal }), 'data'),
    {
      retry: { maxAttempts: 1 },
      timeoutMs: 1_000,
    },
  );
  await expect((await task.submit(null)).result()).rejects.toThrow('took longer than 1000 ms');
  expect(warnings).toEqual(['clock-stopped-waiting', 'attempt-failed']);
});
