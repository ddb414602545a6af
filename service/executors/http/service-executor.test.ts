import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { workOf } from '../work-input.fixture.js';
import { ServiceExecutor } from './service-executor.js';

const WORK = workOf({ kind: 'http', url: 'service://mail/send', balance: 'least-loaded' });
const INSTANCES = ['http://a', 'http://b'].map((url) => ({
  url,
  service: 'mail',
  instance: url,
  load: 0,
  health: 'healthy',
}));

function executorOn(find: () => Promise<unknown>) {
  const requests: { url: string; done(result: object): void; expire: unknown; cancel: unknown }[] = [];
  const run = ({ executor }, done) => {
    requests.push({ url: executor.url, done, expire: vi.fn(), cancel: vi.fn() });
    return requests.at(-1);
  };
  const done = vi.fn();
  const executor = new ServiceExecutor({ run }, find);
  return { requests, done, start: () => executor.run(WORK, done, vi.fn()) };
}

it.each([
  ['does not respond', async () => undefined],
  ['is broken', () => Promise.reject(new Error('is broken'))],
  ['has no healthy instance', async () => []],
])('nothing is sent if the registry %s', async (reason, find) => {
  const { start, done, requests } = executorOn(find);
  start();
  await nextTurn();
  const error = expect.stringContaining(reason.replace('does', 'did'));
  expect([done.mock.calls, requests]).toEqual([
    [[{ ok: false, error, mayHaveHappened: false, classes: ['NoInstance'] }]],
    [],
  ]);
});

it.each([
  ['cancel', 0],
  ['kill', 0],
  ['expire', 1],
])('after %s, a late response of the registry starts no request', async (stop, results) => {
  const { start, done, requests } = executorOn(async () => INSTANCES);
  start()[stop]('timed out');
  await nextTurn();
  expect([done.mock.calls.length, requests]).toEqual([results, []]);
});

it.each(['cancel', 'expire'])('%s reaches the request', async (stop) => {
  const { start, done, requests } = executorOn(async () => INSTANCES);
  const work = start();
  await nextTurn();
  work[stop]('timed out');
  expect(requests[0]![stop]).toHaveBeenCalledOnce();
  expect(done).not.toHaveBeenCalled();
});

it.each(['fails', 'is cancelled'])('a request that %s no longer counts as load', async (end) => {
  const { start, requests } = executorOn(async () => INSTANCES);
  start();
  for (let round = 0; round < 4; round++) {
    const work = start();
    await nextTurn();
    if (end === 'fails') requests.at(-1)!.done({ ok: false });
    else work.cancel();
  }
  const [busy, ...others] = requests.map(({ url }) => url);
  expect(others).not.toContain(busy);
});
