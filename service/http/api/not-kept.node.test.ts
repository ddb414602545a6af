import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ServedNode, tokenOf } from '../served-node.fixture.js';

const node = new ServedNode();
const WAIT = { timeout: 60_000, interval: 20 };
const FILE = `tasks:
  - { id: plain, schedule: now, dedupeKey: k, run: { function: large } }
  - { id: flow, schedule: now, dedupeKey: k, steps: [{ id: each, forEach: [1], run: { function: large } }] }`;

beforeAll(async () => {
  await node.start();
  await vi.waitUntil(async () => (await node.fetch(tokenOf('operator'), 'tasks', FILE)).ok, WAIT);
});
afterAll(() => node.remove());

const NOT_KEPT = { result: null, resultNotKept: expect.stringContaining('too large') as string };

it.each([
  ['tasks/plain~k', NOT_KEPT],
  ['workflows/flow~k', { steps: [NOT_KEPT] }],
])('%s does not show a placeholder as a result', async (path, expected) => {
  const show = async (): Promise<unknown> => (await node.fetch(tokenOf('reader'), path)).json();
  await expect.poll(show, WAIT).toMatchObject({ state: 'SUCCEEDED' });
  expect(await show()).toMatchObject(expected);
  expect(JSON.stringify(await show())).not.toContain('"notKept"');
});
