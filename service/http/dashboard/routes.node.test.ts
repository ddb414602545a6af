import { afterAll, beforeAll, expect, it } from 'vitest';
import { hashOf, writeTokenList } from '../access/token-list.js';
import { ServedNode } from '../served-node.fixture.js';

const node = new ServedNode();

const TASKS = `tasks:
  - { id: later, schedule: { delay: 1h }, run: { function: count, input: 1 } }
  - { id: keyed, schedule: now, dedupeKey: once, run: { function: count, input: 1 } }
  - { id: debounced, schedule: now, dedupeKey: k, debounce: 1h, run: { function: count } }
  - { id: nightly, schedule: { cron: '0 3 29 2 *' }, run: { function: count, input: 1 } }
  - { id: flow, schedule: { delay: 1h }, steps: [{ id: only, run: { function: count } }] }
`;

async function call(token: string, path: string, body?: unknown) {
  const response = await node.fetch(token, path, typeof body === 'object' ? JSON.stringify(body) : (body as string));
  const text = await response.text();
  return response.ok ? JSON.parse(text) : `${response.status} ${text.trim()}`;
}

beforeAll(async () => {
  await node.start();
  const grant = (name: string, role: 'operator' | 'reader') => {
    return { name, role, sha256: hashOf(name), created: new Date().toISOString() };
  };
  writeTokenList(node.file('tokens.json'), [
    grant('operator', 'operator'),
    grant('reader', 'reader'),
    { ...grant('tenant', 'operator'), namespace: 'acme' },
  ]);
  for (const token of ['operator', 'tenant'])
    expect(await call(token, 'tasks?submission=s', TASKS)).toHaveProperty('accepted');
});
afterAll(() => node.remove());

it('describes the caller', async () => {
  expect(await call('tenant', 'caller')).toMatchObject({ name: 'tenant', namespace: 'acme', mayChange: true });
  expect(await call('reader', 'caller')).toMatchObject({ role: 'reader', namespace: null, mayChange: false });
});

it('cancels and retries each run of a list, and a repeated retry has no further effect', async () => {
  const executionIds = ['twin=a', 'twin=b'];
  for (const key of ['a', 'b']) {
    await call(
      'operator',
      `tasks?submission=${key}`,
      'tasks: [{ id: twin, schedule: { delay: 1h }, run: { function: count } }]',
    );
  }
  const cancelled = await call('operator', 'bulk/cancel', { executionIds: [...executionIds, 'twin=typo'] });
  expect(cancelled.results).toMatchObject([{ error: null }, { error: null }, { error: expect.any(String) }]);
  const retried = await call('operator', 'bulk/retry?submission=k', { executionIds });
  const [first, second] = retried.results;
  expect([first.retriedAs, second.retriedAs]).toEqual([
    expect.stringMatching(/^twin=/),
    expect.stringMatching(/^twin=/),
  ]);
  expect(first.retriedAs).not.toBe(second.retriedAs);
  const { results } = await call('operator', 'bulk/retry?fresh=true', { executionIds });
  expect(results).toEqual([first, second].map((result) => ({ ...result, skipped: 'already-retried' })));
  expect(await call('operator', 'tasks/twin=a')).toMatchObject({ retriedBy: first.retriedAs });
  expect(node.logged).toContainEqual(
    expect.objectContaining({ about: { count: '3', runs: 'twin=a,twin=b,twin=typo' } }),
  );
});

it.each(['keyed~once', 'debounced=s', 'nightly', 'later=s'])(
  'starts a new run from %s with another input',
  async (id) => {
    const { executionId, isDuplicate } = await call('operator', `tasks/${id}/run`, { input: { day: 7 } });
    expect(isDuplicate).toBe(false);
    const { task, notBeforeMs, createdMs } = await call('reader', `tasks/${executionId}`);
    expect(notBeforeMs).toBe(createdMs);
    expect(task).toMatchObject({ schedule: { kind: 'now' }, executor: { input: { day: 7 } } });
    expect((await call('operator', 'schedules/nightly')).definition.executor.input).toBe(1);
  },
);

it.each([
  ['operator', 'bulk/retry', '{', /^400 the body is not JSON/],
  ['operator', 'bulk/retry', { executionIds: [] }, /^400 executionIds: /],
  ['operator', 'bulk/cancel', { executionIds: Array(201).fill('a=b') }, /^400 executionIds: .*200/],
  ['operator', 'bulk/cancel', { executionIds: ['a=\ud800'] }, /^400 executionIds.0: is not a run id/],
  ['operator', 'tasks/later=s/run', '{"input":{"__proto__":1}}', /^400 input: __proto__/],
  ['operator', 'tasks/later=s/run', '{"input":[12345678901234567890]}', /^400 body: 12345678901234567890 would become/],
  ['operator', 'tasks/later=s/signal', '{"name":"1e999","payload":1e999}', /^400 body: 1e999 would become Infinity/],
  ['operator', 'bulk/cancel-matching?task=keyed&task=later&dryRun=true', '', /^400 task: is given twice/],
  ['operator', 'tasks/flow=s/run', { input: 1 }, /^400 input: flow does not call a function/],
  ['operator', 'tasks/flow=s+only/run', {}, /^400 .* use its workflow run, flow=s/],
  ['operator', 'tasks/later/run', {}, /^404 there is no schedule later/],
  ['reader', 'bulk/cancel', { executionIds: ['later=s'] }, /^403 this needs the role operator/],
  ['reader', 'bulk/retry', { executionIds: ['later=s'] }, /^403 this needs the role operator/],
  ['reader', 'tasks/nightly/run', {}, /^403 this needs the role operator/],
  ['tenant', 'bulk/cancel', { executionIds: ['acme:later=s', 'later=s'] }, /^403 this token is confined/],
  ['operator', 'bulk/cancel-matching', '', /^400 .*give a filter/],
  ['tenant', 'bulk/cancel-matching', '', /^400 .*give a filter/],
  ['operator', 'bulk/cancel-matching?name=', '', /^400 name: /],
  ['operator', 'bulk/retry-matching?state=running', '', /^400 state: cannot retry a running run/],
  ['reader', 'bulk/cancel-matching?task=later', '', /^403 this needs the role operator/],
  ['tenant', 'bulk/cancel-matching?task=later&namespace=zeta', '', /^403 this token is confined/],
  ['tenant', 'bulk/retry', { executionIds: ['keyed~once'] }, /^403 this token is confined/],
  ['tenant', 'tasks/nightly/run', {}, /^403 this token is confined/],
  ['tenant', 'queue-depth?namespace=zeta', undefined, /^403 this token is confined/],
  ['tenant', 'breakers?namespace=zeta', undefined, /^403 this token is confined/],
  ['tenant', 'rollouts?namespace=zeta', undefined, /^403 this token is confined/],
])('rejects request %#: %s, %s', async (token, path, body, message) => {
  expect(await call(token, path, body)).toMatch(message);
});

it('counts only its own unfinished runs for a namespace token', async () => {
  await expect.poll(async () => (await call('tenant', 'queue-depth')).current).toEqual({ waiting: 3, running: null });
  expect((await call('reader', 'queue-depth')).buckets.at(-1)).toMatchObject({ running: expect.any(Number) });
});

it('lists only its own rollouts for a namespace token', async () => {
  for (const name of ['ab:x', 'acme:x', 'zeta:x'])
    await call('operator', `rollouts/${name}/roll-back?version=2&force=true`, '');
  expect((await call('tenant', 'rollouts?namespace=acme')).rollouts).toMatchObject([{ name: 'acme:x' }]);
  expect((await call('tenant', 'rollouts?namespace=acme&name=zeta:x')).rollouts).toEqual([]);
  expect((await call('reader', 'rollouts')).rollouts).toHaveLength(3);
});

it("a tenant's filter matches only its own runs", async () => {
  const { results } = await call('tenant', 'bulk/cancel-matching?name=later&dryRun=true', '');
  expect(results).toEqual([{ executionId: 'acme:later=s', error: null }]);
});
