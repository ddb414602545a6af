import { afterAll, beforeAll, expect, test } from 'vitest';
import { Scheduler } from '../../../tasks/index.js';
import { Client } from '../../../tasks/remote/exports.js';
import { hashOf, readTokenList, writeTokenList } from '../access/token-list.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const WAIT = { timeout: 30_000, interval: 50 };
const TENANT = 'the-token-of-the-tenant';
const OPERATOR = tokenOf('operator');
const node = new ServedNode();
let worker: Scheduler;

beforeAll(async () => {
  await node.start();
  const file = node.file('tokens.json');
  const created = new Date().toISOString();
  const tenant = { name: 'acme', role: 'producer', namespace: 'acme', sha256: hashOf(TENANT), created } as const;
  writeTokenList(file, [...readTokenList(file), tenant]);
  node.reload({});
  worker = new Scheduler({ url: node.url(), token: tokenOf('worker') });
  worker.durable('order', async (_input: null, run) => {
    for (const index of [1, 2]) await run.step('count', () => index);
    const review = await run.waitFor('review');
    await run.waitFor('note');
    return review;
  });
  await worker.start();
});
afterAll(async () => {
  await worker.close({ graceMs: 0 });
  await node.remove();
});

async function request(token: string, path: string, body?: object): Promise<readonly [number, unknown]> {
  const response = await node.fetch(token, `tasks/${path}`, body && JSON.stringify(body));
  return [response.status, response.ok ? await response.json() : await response.text()];
}

const submit = { schedule: 'now', run: { function: 'order' } };

test('a run is started with a signal, lists its steps in pages, and is signalled by its key', async () => {
  const started = await request(OPERATOR, 'order/signal', { name: 'note', payload: [1], runKey: 'o1', submit });
  expect(started).toEqual([200, { executionId: 'order~o1', isDuplicate: false }]);
  await expect
    .poll(() => request(tokenOf('reader'), 'order~o1/steps?limit=2'), WAIT)
    .toMatchObject([
      200,
      {
        wait: { kind: 'suspended', reason: 'waiting for signal "review"', untilMs: null },
        steps: [
          { name: 'count', state: 'SUCCEEDED', result: 1 },
          { name: 'count#2', result: 2 },
        ],
        total: 3,
        next: 2,
        signals: [{ name: 'note', payload: [1] }],
      },
    ]);
  const review = { name: 'review', payload: 'fine', key: 'event-1', runKey: 'o1' };
  expect(await request(OPERATOR, 'order/signal', review)).toMatchObject([200, { isDuplicate: false }]);
  expect(await request(OPERATOR, 'order/signal', review)).toMatchObject([200, { isDuplicate: true }]);
  await expect.poll(() => request(OPERATOR, 'order~o1/held-back'), WAIT).toEqual([200, { reason: null }]);
  await expect.poll(() => request(OPERATOR, 'order~o1'), WAIT).toMatchObject([200, { result: 'fine' }]);
  expect(await request(OPERATOR, 'order~o1/steps?after=2')).toMatchObject([
    200,
    { wait: null, steps: [{ name: 'review', kind: 'signal', result: 'fine' }, { name: 'note' }], next: null },
  ]);
  const late = await node.fetch(OPERATOR, 'tasks/order~o1/signal', '{"name":"late"}');
  expect([late.status, late.headers.get('orrery-error-code')]).toEqual([409, 'succeeded']);
  expect(await late.text()).toContain('was not signalled (succeeded): the run has already ended');
});

test.each([
  ['order~none/signal', { name: 'a' }, 404, /no such run/],
  ['order~none/steps', undefined, 404, /no run order~none/],
  ['order~o1/signal', {}, 400, /^name: /],
  ['order~o1/signal', { name: '' }, 409, /use 1 to 128/],
  ['order~o1/signal', { name: 'a', runKey: 'o1' }, 400, /is not a task id/],
  ['order/signal', { name: 'a', submit: { ...submit, schedule: { cron: '@daily' } } }, 409, /cannot be signalled/],
])('%s with %j is refused', async (path, body, status, reason) => {
  expect(await request(OPERATOR, path, body)).toEqual([status, expect.stringMatching(reason)]);
});

test('signalling needs a producer, and a token with a namespace reaches only its own runs', async () => {
  const start = { name: 'note', runKey: 'k', submit };
  const statuses = async (token: string, task: string) => [
    (await request(token, `${task}/signal`, start))[0],
    (await request(token, `${task}~k/steps`))[0],
  ];
  expect(await statuses(tokenOf('producer'), 'order')).toEqual([200, 200]);
  expect(await statuses(tokenOf('reader'), 'order')).toEqual([403, 200]);
  expect(await statuses(tokenOf('worker'), 'order')).toEqual([403, 403]);
  expect(await statuses(TENANT, 'order')).toEqual([403, 403]);
  expect(await statuses(TENANT, 'acme:order')).toEqual([200, 200]);
  const other = { ...start, submit: { ...submit, id: 'other:order' } };
  expect(await request(TENANT, 'acme:order/signal', other)).toEqual([400, expect.any(String)]);

  const client = new Client({ url: node.url(), token: TENANT });
  await client.task('order').signal('k', 'review', new Date(7));
  expect(await client.run('acme:order~k').result()).toEqual(new Date(7));
  client.close();
  expect(await request(OPERATOR, 'order~k')).not.toMatchObject([200, { state: 'SUCCEEDED' }]);
});

test("a worker's token cannot give a child a command to run, and only that call fails", async () => {
  const ship = worker.handle('ship', () => 'shipped', { onFailure: { shell: 'true' } });
  const pack = worker.handle('pack', () => 'packed');
  worker.durable('parent', (_input: null, run) =>
    Promise.all([pack, ship, pack].map((task) => run.call(task.name, task, null).catch(String))),
  );
  const producer = new Scheduler({ url: node.url(), token: OPERATOR });
  await producer.start();
  const parent = await producer.task('parent').submit(null);
  expect(await parent.result().finally(() => producer.close())).toEqual([
    'packed',
    expect.stringMatching(/^TaskRejected.*worker\+producer/),
    'packed',
  ]);
});
