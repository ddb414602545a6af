import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { argumentsOf, DocumentNode, POLL } from './document-node.fixture.js';

// Tests the commands in rollouts.md and services.md. The programs on those pages are tested in
// cli/commands/rollout/rollout.node.test.ts.

const MAIN = resolve('dist/cli/main.js');
const node = new DocumentNode();
beforeAll(() => node.start());
afterAll(() => node.remove());

it('a version is listed, rolled back and resumed', async () => {
  node.scheduler.handle('invoice', () => 'old');
  node.scheduler.handle('invoiceV2', () => 'new');
  const invoice = async () => (await node.submitShown('rollouts', 'invoice')).result();
  const [list = '', back = '', resume = ''] = node.commands('rollouts');
  expect(await invoice()).toBe('new');
  await expect.poll(() => node.orrery(list), POLL).toMatch(/invoice\s+v2\s+1\s+0/);
  await node.orrery(back);
  expect(await invoice()).toBe('old');
  expect(await node.orrery(list)).toMatch(/v2.*by hand/);
  await node.orrery(resume);
  expect(await invoice()).toBe('new');
});

it('an instance is checked and gets the charge, until the command that keeps it is ended', async () => {
  const [register = ''] = node.commands('services');
  const keeper = spawn(process.execPath, [MAIN, ...argumentsOf(register)], { cwd: node.folder });
  onTestFinished(() => void keeper.kill('SIGKILL'));
  const ended = Promise.all([text(keeper.stdout), once(keeper, 'exit')]);
  await expect.poll(() => node.scheduler.services.list(), POLL).toMatchObject([{ health: 'healthy' }]);
  expect(node.requests[0]?.line).toBe('GET /health');
  const charge = await node.submitShown('services', 'charge');
  await charge.result();
  expect(node.requestsOf(charge)).toMatchObject([{ line: 'POST /charges', body: '{"order":17}' }]);
  keeper.kill('SIGTERM');
  expect(await ended).toEqual([
    'registered b1 of billing for 30s\nb1 is no longer registered for billing\n',
    [0, null],
  ]);
  expect(await node.scheduler.services.list()).toEqual([]);
});
