import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { simulateTasks } from 'orrery/testing';
import { afterAll, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';

const page = readFileSync('docs/scheduler/simulating.md', 'utf8');
const EXAMPLE = resolve('examples/05-orders');
const folder = mkdtempSync(join(tmpdir(), 'orrery-simulating-'));
afterAll(() => rmSync(folder, { recursive: true }));

it.each(['tasks.yaml', 'simulation.ts', 'orders.test.ts', 'week.test.ts'])('the page quotes %s exactly', (file) => {
  expect(page).toContain(readFileSync(join(EXAMPLE, file), 'utf8'));
});

it("the example's bug is found and replayed, and the fixed example passes", async () => {
  const message = await simulateTasks(`${EXAMPLE}/simulation.ts#orders`, {
    seeds: { first: 5, last: 40 },
    out: folder,
  }).then(() => 'passed', String);
  // Workflow steps are reported in the order in which they were first seen, and crashes can change that order.
  expect(message).toMatch(/expected-of-order: .*charge FAILED \(attempts: lost; effects: 1\)/);
  expect(message).toMatch(/expected-of-order: .*reserve\+undo SUCCEEDED/);
  const [, seed = '', artifact = ''] = /seed (\d+) failed[^]*orrery replay (.*)/.exec(message) ?? [];
  expect((await runHere('.', 'replay', artifact)).stdout).toContain('reproduces, as recorded');
  expect((await runHere(EXAMPLE, 'replay', 'simulation.ts#fixed', '--seed', seed)).code).toBe(0);
});

it('orrery simulate accepts a task file without a module', async () => {
  const task = 'id: once, schedule: now, run: { shell: x }, retry: { maxAttempts: 1 }, simulate: { duration: 20s }';
  writeFileSync(join(folder, 'tasks.yaml'), `tasks: [{ ${task} }]`);
  const { code, stdout } = await runHere(folder, 'simulate', 'tasks.yaml', '--workers', '1');
  expect(stdout).toMatch(/runs-bear-faults.*give it more attempts/);
  expect(code).toBe(1);
  const [, artifact = ''] = /artifact +(\S+)/.exec(stdout) ?? [];
  expect((await runHere(folder, 'replay', artifact)).stdout).toContain('reproduces, as recorded');
});

it('simulateTasks fails if a schedule never ran', async () => {
  const tasks = [1, 2].map((hour) => `{ id: at${hour}, schedule: { cron: '0 ${hour} * * *' }, run: { shell: x } }`);
  writeFileSync(join(folder, 'two.yaml'), `tasks: [${tasks.join()}]`);
  await expect(simulateTasks(join(folder, 'two.yaml'), { seeds: 1, out: folder })).rejects.toThrow(
    'no seed reached ran-at',
  );
});

it('the page shows the actual output of what-if', async () => {
  const [, tasks = '', command = '', shown = ''] =
    /# week.yaml\n([^]*?)```[^$]*\$ orrery (.*)\n([^]*?)```/.exec(page) ?? [];
  writeFileSync(join(folder, 'week.yaml'), tasks);
  const { stdout } = await runHere(folder, ...command.split(' '));
  expect(stdout.split(/[ \t]+/)).toEqual(shown.split(/ +/));
});
