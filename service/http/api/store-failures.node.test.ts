import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Scheduler } from '../../../tasks/index.js';
import { SchedulerClient } from '../../client/scheduler-client.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const node = new ServedNode();
const task = (id: string, schedule: unknown = 'now') => ({ id, schedule, run: { function: 'count' } });
const NIGHTLY = { tasks: [task('nightly', { cron: '0 3 29 2 *' })] };
const ids: Record<string, string> = {};

/** A word in capitals stands for the id of a run. */
const READS = `tasks tasks?state=failed tasks?state=pending tasks?task=order workflows workflows/FLOW tasks/FAILED
  tasks/FAILED/steps tasks/FAILED/retry-preview tasks/FAILED/logs tasks/LATER/held-back schedules paused-tasks workers
  rollouts services quotas`.split(/\s+/);
const WRITES: Record<string, object | ''> = {
  tasks: { tasks: [task('one'), task('other')] },
  'tasks/LATER/signal': { name: 'go' },
  'tasks/FLOW/run': {},
  'tasks/nightly/run': {},
  'tasks/FAILED/retry': '',
  'tasks/idle/pause': '',
  'schedules/diff': NIGHTLY,
  'schedules/nightly/pause': '',
  'bulk/cancel-matching?task=idle&state=pending': '',
};

const send = (path: string, body?: object | string) =>
  node.fetch(
    tokenOf('operator'),
    path.replace(/[A-Z]{4,}/, (word) => encodeURIComponent(ids[word]!)),
    body && JSON.stringify(body),
  );

beforeAll(async () => {
  await node.start();
  await using worker = new Scheduler({ url: node.url(), token: tokenOf('operator'), log: () => undefined });
  const once = { retry: { maxAttempts: 1 } };
  const order = worker.durable(
    'order',
    (_: null, run) => run.step('pay', () => Promise.reject(new Error('no')), once),
    once,
  );
  const flow = worker.workflow('flow').step('only', [], () => null);
  await worker.start();
  const runs = { FAILED: await order.submit(null), FLOW: await flow.submit(null) };
  await Promise.allSettled([runs.FAILED.result(), runs.FLOW.result()]);
  for (const [name, run] of Object.entries({ ...runs, LATER: await order.submit(null, { delayMs: 86_400_000 }) }))
    ids[name] = run.id;
  await send('tasks', NIGHTLY);
});
afterAll(() => node.remove());

/** Sends a request, and fails the `failing`-th request that the member sends to the scheduler for it. */
async function sendFailing(failing: number, mayHaveHappened: boolean, path: string, body?: object | string) {
  const { ask } = SchedulerClient.prototype;
  let asks = 0;
  const spy = vi.spyOn(SchedulerClient.prototype, 'ask').mockImplementation(async function (this, request) {
    return ++asks === failing ? { ok: false, error: 'no leader', mayHaveHappened } : ask.call(this, request);
  });
  const response = await send(path, body).finally(() => spy.mockRestore());
  return { hasFailed: asks >= failing, status: response.status, text: await response.text() };
}

test('whichever request to the scheduler fails, the response is 503, and not a part of the truth', async () => {
  for (let failing = 1, paths = [...READS, ...Object.keys(WRITES)]; paths.length > 0; failing++) {
    expect(failing).toBeLessThan(30);
    const longer: string[] = [];
    for (const path of paths) {
      const { hasFailed, status, text } = await sendFailing(failing, false, path, WRITES[path]);
      expect(status, `request ${failing} of ${path}: ${text}`).toBe(hasFailed || failing === 1 ? 503 : 200);
      if (hasFailed) longer.push(path);
    }
    paths = longer;
    // Reads are cached for a second.
    if (paths.some((path) => READS.includes(path))) await sleep(1_100);
  }
});

test.each([
  ['tasks', 1, false],
  ['tasks', 2, false],
  ['tasks/LATER/signal', 1, true],
  ['tasks/FLOW/run', 2, true],
])('%s names the key for a retry if a part may have happened: request %i', async (path, failing, isUnknown) => {
  const { text } = await sendFailing(failing, isUnknown, `${path}?submission=k${failing}`, WRITES[path]);
  expect(text).toContain(`may have happened; retry with ?submission=k${failing} `);
});

test.each(['cancel', 'retry'])('bulk/%s reports the failure for its run alone', async (verb) => {
  const { text } = await sendFailing(1, true, `bulk/${verb}`, { executionIds: ['a=1', 'b=1'] });
  expect(JSON.parse(text).results.map(({ error }) => error)).toEqual([
    expect.stringContaining('no leader'),
    expect.stringContaining('no such'),
  ]);
});

test('a schedule whose ticks cannot be read has null for them, and not an empty list', async () => {
  expect(await sendFailing(1, false, 'schedules/nightly?count=1')).toMatchObject({ status: 503 });
  expect(JSON.parse((await sendFailing(2, false, 'schedules/nightly?count=2')).text).ticks).toBeNull();
});

test.each([
  ['tasks/a=1/pause', '', 400],
  ['tasks?namespace=a', { tasks: [task('b:one')] }, 400],
  ['schedules/diff?namespace=a', { tasks: [task('b:one')] }, 400],
  ['tasks/FAILED/retry', { tasks: 1 }, 400],
  ['tasks/order/signal', { name: 'go', runKey: 'k', submit: { run: 1 } }, 400],
  ['schedules/none', undefined, 404],
  ['schedules/a%20b', undefined, 400],
  ['schedules/a%20b/pause', '', 400],
  ['bulk/cancel-matching?state=failed', '', 400],
  ['history/series?fromMs=1000&bucketMs=60000', undefined, 400],
])('%s is refused', async (path, body, status) => {
  expect((await send(path, body)).status).toBe(status);
});
