import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { SLOW_KINDS } from '../../faults/aiming/process-plan.js';
import { processScenario, simulate, writeProject } from '../simulate.fixture.js';
import { brokenRule, filesOf, generateProgram } from './orders.fixture.js';

/** The search stops as soon as it has seen all real orders. The limit leaves room for those that a busy machine adds. */
const SEEDS_MAX = 20_000;
const programs = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

async function simulatedOrder(folder: string, seed: number): Promise<string> {
  const plan = { faults: [], processes: { slow: SLOW_KINDS } };
  const { lines, violation } = await simulate(
    processScenario(folder, { n1: 'main.cjs' }),
    { seed, plan },
    { keepTrace: false },
  );
  return violation ?? lines.join();
}

test.each(programs(sized(12, 150)))('every order of program %i on Node occurs in some seed', async (number) => {
  const program = generateProgram(number, number <= 12 ? 4 : 5);
  const folder = writeProject(filesOf(program));
  const output = execFileSync(process.execPath, ['main.cjs', String(sized(20, 100))], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  const missing = new Set(output.trim().split('\n'));
  // This checks the rules themselves.
  expect([...missing].flatMap((order) => brokenRule(program, order) ?? [])).toEqual([]);
  for (let seed = 1; seed <= SEEDS_MAX && missing.size > 0; seed++) missing.delete(await simulatedOrder(folder, seed));
  expect([...missing], JSON.stringify(program)).toEqual([]);
});

// Node shows this order if its loop wakes up for a socket and for the thread pool in the same poll phase, which is rare.
test.each(['stat', 'pbkdf2'] as const)('%s from a socket callback can finish before an immediate', async (kind) => {
  const program = [
    { id: 0, kind: 'data', parent: -1 },
    { id: 1, kind, parent: 0 },
    { id: 2, kind: 'immediate', parent: 0 },
  ] as const;
  const folder = writeProject(filesOf(program));
  const orders = new Set<string>();
  for (let seed = 1; seed <= 500 && orders.size < 2; seed++) orders.add(await simulatedOrder(folder, seed));
  expect([...orders].sort()).toEqual(['0 1 2', '0 2 1']);
});

test('work that needs several turns of the loop never finishes before an immediate', async () => {
  const files = filesOf([
    { id: 0, kind: 'data', parent: -1 },
    { id: 1, kind: 'stat', parent: 0 },
    { id: 2, kind: 'immediate', parent: 0 },
  ]);
  const slower = `const fail = () => { if (!order.includes(2)) throw new Error('too early'); };
    fs.realpath(__filename, fail); fs.rm('absent', { force: true }, fail); require('dns').resolve4('n1', fail);`;
  const folder = writeProject({ 'main.cjs': files['main.cjs']!.replace('done(0);', `done(0); ${slower}`) });
  const orders = new Set<string>();
  for (let seed = 1; seed <= 100; seed++) orders.add(await simulatedOrder(folder, seed));
  expect([...orders].sort()).toEqual(['0 1 2', '0 2 1']);
});

test.each(programs(sized(8, 100)))('no seed of program %i breaks a rule of the event loop', async (number) => {
  const program = generateProgram(number, 16);
  const folder = writeProject(filesOf(program));
  for (let seed = 1; seed <= sized(20, 60); seed++)
    expect(
      brokenRule(program, await simulatedOrder(folder, seed)),
      `seed ${seed} of ${JSON.stringify(program)}`,
    ).toBeUndefined();
});
