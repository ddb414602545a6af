import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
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

it('the command line does not show a placeholder as a result', async () => {
  writeFileSync(node.file('token'), tokenOf('reader'));
  const print = async (command: string): Promise<string> =>
    (await runHere(node.folder, ...command.split(' '), '--url', node.url().origin, '--token-file', 'token')).stdout;
  await expect.poll(() => print('task show plain~k'), WAIT).toContain('the result was not kept');
  for (const command of ['task show plain~k', 'task list', 'workflow show flow~k', 'workflow list']) {
    await expect.poll(() => print(`${command} --json`), WAIT).toContain('"resultNotKept"');
    expect(await print(`${command} --json`)).not.toContain('"notKept"');
  }
});
