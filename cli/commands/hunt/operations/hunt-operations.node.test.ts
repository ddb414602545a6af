import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { UserProject } from '../../../user-project.fixture.js';

// The project has no node_modules, so it has no test runner either.
const project = new UserProject();
afterAll(() => project.remove());

const SERVERS = "{ api: './api.cjs', bank: { module: './bank.cjs', role: 'sink' } }";

beforeAll(() => {
  project.write('bank.cjs', "require('http').createServer((_, response) => response.end()).listen(80)");
  project.write(
    'api.cjs',
    `const isPaid = {};
    const post = (path) => fetch('http://bank' + path, { method: 'POST' });
    require('http').createServer(async ({ url }, response) => {
      await fetch('http://bank/rates');
      if (url === '/refund' ? !isPaid['/pay'] : isPaid[url]) return response.writeHead(409).end();
      await post(url);
      isPaid[url] = true;
      response.end();
    }).listen(80)`,
  );
  const operations = ['pay', 'tip', 'refund'].map((name) => `${name}: () => fetch('http://api/${name}')`);
  const options = `{ servers: ${SERVERS}, healMs: 100, accept: ['tip + tip'], operations: { ${operations} } }`;
  project.write('races.js', `module.exports = ${options};`);
  project.write('two.cjs', `exports.a = ${options}; exports.b = { ...exports.a, healMs: 200 };`);
  project.write('typo.mjs', `export default { servers: ${SERVERS}, operation: {} };`);
  project.write('client-typo.mjs', `export default { servers: ${SERVERS}, client() {}, fault: {} };`);
});

const hunt = (...args: string[]) => project.orrery('hunt', ...args);

function failuresIn(file: string) {
  const { findings, gaps, coverage, unusedEntries } = JSON.parse(readFileSync(join(project.folder, file), 'utf8'));
  const names = findings.map(({ name, entries }) => [name, entries]);
  return { names, gaps, checks: Object.keys(coverage).sort(), unusedEntries };
}

it('hunts a module of options, and its shards and threads together report the same', () => {
  const whole = hunt('./races.js', '--json', 'whole.json');
  expect(whole.code, whole.err).toBe(1);
  expect(whole.out).toContain("npx orrery hunt ./races.js --only 'pay + pay'");
  expect(whole.out).not.toContain('Not checked');
  expect(failuresIn('whole.json')).toMatchObject({ gaps: [], unusedEntries: [] });

  const first = hunt('./races.js', '--shard', '1/2', '--workers', '2', '--json', '1.json');
  const second = hunt('./races.js', '--shard', '2/2', '--json', '2.json');
  // The second shard lacks the only pair in which a refund succeeds, and the first lacks the accepted one.
  expect(failuresIn('2.json').gaps, second.out).toEqual([]);
  // It also lacks the pair that fails, so only the merge can drop the triple that repeats its failure.
  expect(failuresIn('2.json').names.map(([name]) => name)).toEqual(['pay + pay + pay']);
  expect([first.code, second.code]).toEqual([1, 1]);
  expect(first.out).not.toContain('matches no finding');
  expect(hunt('--merge', '2.json', '1.json', '--json', 'merged.json').code).toBe(1);
  expect(failuresIn('merged.json')).toEqual(failuresIn('whole.json'));
  expect(hunt('--merge', '2.json')).toMatchObject({ code: 2, err: expect.stringContaining('shard 1/2 is missing') });

  const [artifact] = /orrery-out\S+\.json/.exec(whole.out)!;
  expect(project.orrery('replay', artifact).out).toContain('pay + pay: no serial order');
});

it('reruns one check by its name, and does not pass one that the test lacks', () => {
  expect(hunt('./races.js', '--only', 'tip + pay', '--json', 'one.json').code).toBe(0);
  expect(failuresIn('one.json').checks).toEqual(['pay + tip']);
  expect(hunt('./races.js', '--only', 'pay interrupted').code).toBe(4);
});

it("runs all checks of an operation by the operation's name", () => {
  expect(hunt('./races.js', '--only', 'pay', '--json', 'pay.json').code).toBe(1);
  expect(failuresIn('pay.json').checks).toEqual([
    'pay + pay',
    'pay + refund',
    'pay + tip',
    'pay + tip + refund',
    'pay + tip + tip',
  ]);
});

it('does not pass shards that leave out a check', async () => {
  const shard = (test: string, index: number) =>
    hunt(`./two.cjs#${test}`, '--only', 'pay + tip', '--shard', `${index}/2`, '--json', `${test}${index}.json`);
  for (const { code, err } of [shard('a', 1), shard('b', 2)]) expect(code, err).toBe(0);
  const ofTwoTests = await project.orreryHere('hunt', '--merge', 'a1.json', 'b2.json');
  expect(ofTwoTests).toMatchObject({ code: 2, err: expect.stringContaining('test "b", but "a"') });

  // Shards number the checks differently if an operation is usable on only one machine.
  const first = JSON.parse(readFileSync(join(project.folder, 'a1.json'), 'utf8'));
  for (const index of [1, 2])
    project.write(`none${index}.json`, JSON.stringify({ ...first, shard: { index, of: 2 }, coverage: {} }));
  const merged = await project.orreryHere('hunt', '--merge', 'none1.json', 'none2.json');
  expect(merged).toMatchObject({ code: 4, out: expect.stringContaining('Not checked: pay + tip') });
});

it.each([
  [['./typo.mjs'], 'did you mean "operations"'],
  [['./client-typo.mjs', '--seeds', '1', '--workers', '1'], 'did you mean "faults"'],
  [['./races.js', '--only', 'pay + typo'], 'the operations are pay, tip, refund'],
  [['./races.js', '--seeds', '5'], '--seeds does not apply'],
  [['./races.js', 'raft'], 'pass it alone'],
  [['./races.js#other'], 'has the tests "races"'],
])('refuses %j', async (args, message) => {
  expect(await project.orreryHere('hunt', ...args)).toMatchObject({ code: 2, err: expect.stringContaining(message) });
});

it('hunts the seeds of exported options with a client', () => {
  const client = "async () => assert.equal((await fetch('http://api/refund')).status, 200)";
  const source = `import assert from 'node:assert'; export const refunds = { servers: ${SERVERS}, client: ${client} };`;
  const { code, out, err } = hunt(project.write('client.ts', source), '--seeds', '1', '--workers', '1');
  expect(code, err).toBe(1);
  expect(out).toContain('409');
});
