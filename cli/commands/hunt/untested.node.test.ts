import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runHere, type EndedCommand } from '../../../dist/cli/command-line.fixture.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-untested-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const orrery = (...args: readonly string[]): Promise<EndedCommand> => runHere(folder, ...args);

const SHARED = `import { actor, messages } from 'orrery';
import { scenario } from 'orrery/sim';
const account = actor(messages('m', { take: {} }), { init: () => ({}), on: { take: (c) => ['moved', 'audited'].forEach((type) => c.observe({ type })) } });
const base = {
  name: 'bank', faultMs: 100, healMs: 100, faults: 'none', properties: {},
  programs: { p: () => [{ name: 'account', definition: account, params: null }] },
  setup: () => ({
    nodes: [{ id: 'n1', program: 'p', params: null, role: 'server' }],
    workload: [{ atMs: 10, to: 'n1/account', message: { type: 'take' } }],
  }),
};
`;

it('reports injected faults, warnings and a ruled-out fault, also after shards are merged or a hunt is resumed', async () => {
  const always = `{ solvent: () => ({ end: (run) => run.state('n1', 'acount') }) }`;
  const exported = `export default scenario({ ...base, faults: { faults: ['crash', 'slow-node'] }, properties: { always: ${always} } });`;
  writeFileSync(join(folder, 'bank.ts'), SHARED + exported);
  const hunt = ['hunt', './bank.ts', '--seeds', '8', '--workers', '1', '--no-verify'];
  const whole = await orrery(...hunt, '--resume', 'state');
  const resumed = await orrery(...hunt, '--resume', 'state');
  for (const n of [1, 2]) expect((await orrery(...hunt, '--shard', `${n}/2`, '--json', `${n}.json`)).code).toBe(0);
  const merged = await orrery('hunt', '--merge', '1.json', '2.json', '--report', 'hunt.html');
  for (const { code, stdout } of [whole, resumed, merged]) {
    expect(code).toBe(4);
    expect(stdout).toMatch(
      /^VACUOUS[^]*faults injected: slow-node \d+[^]*crash can never be injected[^]*solvent.*"acount"[^]*--accept crash --accept solvent/,
    );
  }
  expect((await orrery('hunt', '--merge', '1.json', '2.json', '--accept', 'crash', '--accept', 'solvent')).code).toBe(
    0,
  );
  expect(readFileSync(join(folder, 'hunt.html'), 'utf8')).toMatch(/vacuous.*crash can never be injected/);
});

it('fails on a blind property, except in a rerun of one seed, and on a guess only with --fail-on-warnings', async () => {
  const hunt = (watches: readonly string[], ...options: readonly string[]): Promise<EndedCommand> => {
    const always = `{ fast: () => ({ watches: ${JSON.stringify(watches)}, observe() {} }) }`;
    const file = `watches-${watches.length}.ts`;
    writeFileSync(
      join(folder, file),
      `${SHARED}export default scenario({ ...base, properties: { always: ${always} } });`,
    );
    return orrery('hunt', '--seeds', '2', '--workers', '1', '--no-verify', ...options, `./${file}`);
  };
  const [blind, misspelt] = [['move'], ['moved', 'audted']];
  const vacuous = { code: 4, stdout: expect.stringMatching(/^VACUOUS[^]*--accept fast, .*accept: \['fast'\]/) };
  expect(await hunt(blind)).toMatchObject(vacuous);
  expect(await hunt(blind, '--seeds', '7..7')).toMatchObject({ code: 0, stdout: expect.stringContaining('warning') });
  expect((await hunt(blind, '--accept', 'fast', '--fail-on-warnings')).code).toBe(0);
  // A shard has no warnings, so the option would do nothing there.
  expect((await hunt(misspelt, '--shard', '1/1', '--fail-on-warnings')).code).toBe(2);
  await hunt(misspelt, '--shard', '1/1', '--json', 'shard.json');
  expect((await orrery('hunt', '--merge', 'shard.json')).code).toBe(0);
  expect(await orrery('hunt', '--merge', 'shard.json', '--fail-on-warnings')).toMatchObject(vacuous);
});

it('exits with 130 after merging a hunt that was interrupted before its first seed', async () => {
  writeFileSync(join(folder, 'idle.ts'), SHARED + 'export default scenario({ ...base, properties: {} });');
  await orrery('hunt', './idle.ts', '--seeds', '2', '--workers', '1', '--shard', '1/1', '--json', 'stopped.json');
  const file = join(folder, 'stopped.json');
  const { usage: _usage, ...finished } = JSON.parse(readFileSync(file, 'utf8'));
  writeFileSync(file, JSON.stringify({ ...finished, runs: [], ending: 'interrupted' }));
  expect((await orrery('hunt', '--merge', 'stopped.json')).code).toBe(130);
});

it('hunts a vitest file by its plain name, or by the name of a test', async () => {
  const head = `${SHARED}import { simulate, simulateServers } from 'orrery/vitest';
simulate('fails', { ...base, properties: { always: { p: () => ({ observe: () => 'wrong' }) } } });`;
  writeFileSync(join(folder, 'one.test.ts'), head);
  writeFileSync(join(folder, 'two.test.mjs'), `${head} simulateServers('pairs', { servers: {}, operations: {} });`);
  const hunt = (file: string): Promise<EndedCommand> => orrery('hunt', file, '--seeds', '1', '--workers', '1');
  expect((await hunt('./one.test.ts')).code).toBe(1);
  expect((await orrery('replay', 'orrery-out/bank-1.json')).stdout).toContain('wrong');
  expect((await hunt('./two.test.mjs#fails')).code).toBe(1);
  expect(await hunt('./two.test.mjs#pairs')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('--seeds does not apply'),
  });
});

it('finds the scenario of a test in a file that does not export it', async () => {
  const tests = `import { beforeAll, describe, expect, it } from 'vitest';
import { simulate, simulateSeeds } from 'orrery/vitest';
const failing = (message) => ({ ...base, properties: { always: { p: () => ({ observe: () => message }) } } });
const called = scenario({ ...failing('called directly'), name: 'direct' });
beforeAll(() => { throw new Error('hooks are not run'); });
describe.each(['in a suite'])('%s', async (message) => {
  it('same # name', () => expect.fail('tests are not run'));
  simulate('same # name', failing(message));
});
simulate('same # name', failing('at the top'));
it('direct', () => simulateSeeds('direct', import.meta.filename, called, {}, undefined));`;
  writeFileSync(join(folder, 'bank.test.ts'), SHARED + tests);
  const replay = (test: string, index: number, scenario: string): Promise<EndedCommand> => {
    const name = new URLSearchParams({ test, index: String(index), scenario });
    return orrery('replay', `./bank.test.ts#${name.toString()}`, '--seed', '1', '--lines', '1');
  };
  expect((await replay('same # name', 1, 'bank')).stdout).toContain('in a suite');
  expect((await replay('same # name', 2, 'bank')).stdout).toContain('at the top');
  expect((await replay('direct', 0, 'direct')).stdout).toContain('called directly');
  expect((await orrery('hunt', './bank.test.ts')).stderr).toContain('has the tests "same # name", "same # name"');
  expect(await replay('gone', 0, 'bank')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('declares no test "gone"'),
  });
});
