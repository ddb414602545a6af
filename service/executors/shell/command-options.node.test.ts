import { mkdirSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { WorkingNode } from '../../../tasks/working-node.fixture.js';

const node = new WorkingNode();
const work = join(realpathSync(node.folder), 'work');
const outputOf = async (task: object) => ((await node.run(task)).result as { output: string } | null)?.output;

beforeAll(async () => {
  mkdirSync(join(work, 'sub'), { recursive: true });
  const shell = { enabled: true, directory: 'work', environment: { A: 'node', B: 'node' } };
  await node.start({ executors: { shell, interpreters: { sh: '/bin/sh' } } });
});
afterAll(() => node.remove());

it('a command and a script get env, cwd and stdin', async () => {
  const source = 'echo "$A $B $ORRERY_ATTEMPT"; pwd; cat; echo 7 >&3';
  for (const run of [{ shell: source }, { script: { interpreter: 'sh', source } }]) {
    const output = await outputOf({ run, env: { B: 'a $b' }, cwd: 'sub', stdin: 'é\nend' });
    expect(output).toBe(`node a $b 1\n${work}/sub\né\nend`);
  }
});

it("~ in cwd is the command's HOME", async () => {
  expect(await outputOf({ run: { shell: 'pwd' }, env: { HOME: work }, cwd: '~/sub' })).toBe(`${work}/sub\n`);
});

it('shell names the program and its arguments', async () => {
  expect(await outputOf({ run: { shell: 'a b' }, shell: '/bin/echo first' })).toBe('first -c a b\n');
});

it('a command may ignore its input', async () => {
  expect(await outputOf({ run: { shell: 'echo done' }, stdin: '語'.repeat(65_536) })).toBe('done\n');
});

it('a missing working directory is named in the failure', async () => {
  const { history } = await node.run({ run: { shell: 'true' }, cwd: 'missing' });
  expect(history[0]!.detail).toMatch(/cannot enter the working directory \S+\/work\/missing \(ENOENT\)/);
});
