import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { timeoutWithinBudgetMs } from './run-within.js';

const FIXTURE = fileURLToPath(new URL('../../dist/sim/placement/abort.fixture.js', import.meta.url));

test('only a run of processes may outlast a budget, and only if it starts within it', () => {
  const spec = { seed: 1, plan: { faults: [], processes: {} } };
  expect([5, 0, -5].map((leftMs) => timeoutWithinBudgetMs(spec, leftMs))).toEqual([60_005, 0, -5]);
  expect(timeoutWithinBudgetMs({ seed: 1, plan: { faults: [] } }, 5)).toBe(5);
});

test('under the permission model, an abort is safe or later runs are refused', { timeout: 120_000 }, async () => {
  const flag = process.allowedNodeEnvironmentFlags.has('--permission') ? '--permission' : '--experimental-permission';
  const programs = [
    'request(scoped); setTimeout(hang, 1000)',
    'request(() => {}, scoped)',
    'createHook({ init: hang }).enable(); Promise.resolve()',
  ];
  const args = [flag, '--allow-fs-read=*', '--allow-fs-write=*', FIXTURE, ...programs];
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 100_000 });
  expect(stdout).toMatch(/^(hang passed true\n){2}hang InvalidRun: .*main\.cjs:\d+.*permission model/);
});

test('Node survives the abort of a process, wherever it hangs', { timeout: 120_000 }, async () => {
  const programs = [
    'request(scoped); setTimeout(hang, 1000)',
    'request(() => {}, scoped)',
    'Promise.resolve().then(fail); new AsyncLocalStorage().run(1, hang)',
    'Promise.resolve().then(hang); (async () => fail())(); hang()',
    'Promise.resolve().then(scoped); Promise.resolve().then(fail)',
    `process.nextTick(scoped); for (const each of [fail, hang]) new (require('stream').Readable)().on('close', each).destroy()`,
    'createHook({ init: hang }).enable(); Promise.resolve()',
  ];
  const { stdout } = await promisify(execFile)(process.execPath, [FIXTURE, ...programs], { timeout: 100_000 });
  expect(stdout).toBe('hang passed true\n'.repeat(programs.length));
});
