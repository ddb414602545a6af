import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import type { WhatIf } from '../../../testing/simulate/what-if.js';

const page = readFileSync('docs/scheduler/first-task.md', 'utf8');
const MAIN = resolve('dist/cli/main.js');
const POLL = { timeout: 60_000 };
const folder = mkdtempSync(join(tmpdir(), 'orrery-first-task-'));
let node: ChildProcess | undefined;

afterAll(async () => {
  if (node?.kill('SIGKILL') === true) await once(node, 'exit');
  rmSync(folder, { recursive: true });
});

const spaced = (text: string): string => text.replace(/\s+/g, ' ').trim();

async function type(command: string): Promise<string> {
  const [first, , ...args] = command.split(' ');
  if (first === 'npx' && args[0] === 'node') {
    node = spawn(process.execPath, [MAIN, ...args], { cwd: folder, stdio: 'ignore' });
    await expect.poll(async () => (await runHere(folder, 'schedule', 'list')).code, POLL).toBe(0);
    return '';
  }
  const { stdout, stderr } =
    first === 'npx'
      ? await runHere(folder, ...args)
      : spawnSync('sh', ['-c', command], { cwd: folder, encoding: 'utf8' });
  return spaced(stdout + stderr);
}

it('the commands print the documented output, and what-if can read the resulting history', async () => {
  for (const [, name, text] of page.matchAll(/```\w+\n# (\S+)\n([^]*?)```/g)) writeFileSync(join(folder, name!), text!);
  const typed = [...page.matchAll(/^\$ (.*)\n([^]*?)(?=^\$ |^```)/gm)];
  expect(typed.length).toBeGreaterThan(10);
  for (const [, command = '', shown = ''] of typed) {
    const pattern = new RegExp(
      `^${spaced(shown)
        .replace(/[*+().]/g, '\\$&')
        .replaceAll('…', '.*')}$`,
    );
    const isReadOnly = /^cat | list /.test(command);
    if (isReadOnly) await expect.poll(() => type(command), POLL).toMatch(pattern);
    else expect(await type(command)).toMatch(pattern);
  }
  const document = JSON.parse(
    await type('npx orrery schedule what-if --from 2027-01-01 --with tasks.yaml --json'),
  ) as WhatIf;
  const week = { workers: 1, slots: 8, schedules: [{ task: 'nightly', ticks: 7 }] };
  expect(document.variants).toMatchObject([week, week]);
  expect(document.notTakenIntoAccount.unrecorded).not.toContain('nightly+report');
});
