import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { Role } from '../../client/roles.js';
import { ServedNode, tokenOf } from '../served-node.fixture.js';
import type { TaskList } from './response-schemas.js';

const node = new ServedNode();
const WAIT = { timeout: 120_000, interval: 100 };

async function ask(path: string, body?: string, role: Role = 'admin'): Promise<readonly [number, string]> {
  const response = await node.fetch(tokenOf(role), path, body);
  return [response.status, await response.text()];
}

const read = async <T>(path: string, body?: string): Promise<T> => JSON.parse((await ask(path, body))[1]) as T;
const file = (...tasks: readonly string[]): string =>
  `tasks: [${tasks.map((fields) => `{ ${fields}, run: { function: count } }`).join()}]`;

beforeAll(async () => {
  await node.start();
  await vi.waitUntil(async () => (await ask('quotas/acme?open=1', ''))[0] === 200, WAIT);
});
afterAll(() => node.remove());

it.each([
  ['quotas/acme', '{"atOnce":20}', 400, 'takes no body'],
  ['quotas/acme?atOnce=&open=', '', 400, 'atOnce: is empty'],
  ['quotas/Z!', '', 400, 'namespace: use'],
  [`tasks/${'x'.repeat(5_000)}/cancel`, '', 400, 'id: has more than'],
  [`tasks/${'x'.repeat(5_000)}/held-back`, undefined, 400, 'id: has more than'],
  [`tasks/${'x'.repeat(512)}`, undefined, 404, 'there is no run'],
  ['tasks/nobody=1/cancel', '', 404, 'was not cancelled'],
  ['tasks/nobody=1/retry', '', 404, 'was not retried'],
])('a mistaken request changes nothing, and gets an explanation: %#', async (path, body, status, text) => {
  expect(await ask(path, body)).toEqual([status, expect.stringContaining(text)]);
  expect(await read('quotas')).toMatchObject({ quotas: [{ namespace: 'acme', quota: { open: 1 } }] });
});

it('the cursor for more pending runs works even if the client does not URL-encode it', async () => {
  await ask('tasks?submission=1', file('id: spread, shards: 5, route: { labels: [absent] }, schedule: now'));
  await expect.poll(() => read('tasks?limit=2'), WAIT).toHaveProperty('nextPending');
  const first = await read<TaskList>('tasks?limit=2');
  const more = await read<TaskList>(`tasks?state=pending&before=${first.nextPending}`);
  const waiting = [...first.tasks, ...more.tasks].filter(({ state }) => state === 'PENDING');
  expect(waiting.map(({ executionId }) => executionId.at(-1))).toEqual(['1', '2', '3', '4', '5']);
});

it('a partial rejection names the accepted tasks, and the key that makes a retry safe', async () => {
  const later = (id: string): string => `id: ${id}, schedule: { delay: 1h }`;
  await ask('tasks?namespace=acme', file(later('first')));
  const [status, text] = await ask('tasks?submission=k', file(later("'acme:second'"), later('other')));
  expect([status, text]).toEqual([409, expect.stringContaining('?submission=k will not duplicate them: other=k')]);
});

it('a submission key deduplicates a manual run of a schedule, and never makes a schedule prunable', async () => {
  await ask('tasks?submission=definition-1', file("id: yearly, schedule: { cron: '@yearly' }"));
  expect(await read('schedules/diff', file('id: once, schedule: now'))).toEqual({
    changes: [{ taskId: 'once', change: 'once', fields: [] }],
  });
  expect(await read('schedules/diff', 'tasks: []')).toEqual({ changes: [] });
  expect(await read('schedules/yearly/run?submission=k', '')).toMatchObject({ isDuplicate: false });
  expect(await read('schedules/yearly/run?submission=k', '')).toMatchObject({ isDuplicate: true });
});

it('long polls on services do not block other requests', async () => {
  const { digest } = await read<{ digest: string }>('services');
  const watch = (role: Role) => Array.from({ length: 32 }, () => ask(`services?unlike=${digest}`, undefined, role));
  const watches = [...watch('reader'), ...watch('operator')];
  expect([429, 503]).toContain((await Promise.race(watches))[0]);
  const register = async (): Promise<number> =>
    (await ask('services/a/register?instance=i&origin=http://127.0.0.1:1', ''))[0];
  await expect.poll(register, WAIT).toBe(200);
  expect((await Promise.all(watches)).filter(([status]) => status === 200).length).toBeGreaterThanOrEqual(32);
});
