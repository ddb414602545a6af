import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import { freePort } from '../../../test-support/free-port.js';

const page = readFileSync('docs/getting-started/cluster.md', 'utf8');
const NODES = ['n1', 'n2', 'n3'];
const POLL = { timeout: 60_000, interval: 250 };
const folder = mkdtempSync(join(tmpdir(), 'orrery-cluster-tutorial-'));
/** The shell variables that the tutorial asks the reader to set. */
const roles = { leader: '', survivor: '' };

afterAll(() => {
  for (const file of NODES.map((node) => join(folder, `${node}.pid`)).filter(existsSync)) {
    try {
      process.kill(Number(readFileSync(file, 'utf8')), 'SIGKILL');
    } catch {
      // The node has already exited.
    }
  }
  rmSync(folder, { recursive: true, maxRetries: 10 });
});

/** The first code block of this language under a heading. */
function block(heading: string, language: string): string {
  const section = page.slice(page.indexOf(`\n## ${heading}\n`));
  return new RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(section)![1]!;
}

function runShell(heading: string): void {
  const script = block(heading, 'sh').replace(/^leader=.*/, '');
  const env = { ...process.env, ...roles, PATH: `${folder}:${process.env['PATH']}` };
  execFileSync('bash', ['-c', script], { cwd: folder, env, stdio: 'ignore' });
}

/** Runs the page's command that starts with these words, and returns its output. */
async function orrery(words: string): Promise<string> {
  const command = new RegExp(`^\\$ orrery (${words}.*)`, 'm').exec(page)![1]!;
  const args = command.replace('$leader', roles.leader).replace('$survivor', roles.survivor).split(' ');
  return (await runHere(folder, ...args)).stdout;
}

async function writeFiles(): Promise<void> {
  let text = page;
  for (const port of new Set(page.match(/127\.0\.0\.1:\d+/g)))
    text = text.replaceAll(new RegExp(`${port}\\b`, 'g'), `127.0.0.1:${await freePort()}`);
  for (const [, name, yaml] of text.matchAll(/```yaml\n# (\S+)\n([^]*?)```/g))
    writeFileSync(join(folder, name!), yaml!);
  const launcher = `#!/bin/sh\nexec "${process.execPath}" "${resolve('dist/cli/main.js')}" "$@"\n`;
  writeFileSync(join(folder, 'orrery'), launcher, { mode: 0o755 });
}

it('runs the task before and after the leader is killed', async () => {
  await writeFiles();
  runShell('Start the cluster');
  await expect.poll(() => orrery('status --config n1'), POLL).toMatch(/cluster version 15[^]*, leader/);
  expect(await orrery('task submit')).toMatch(/heartbeat\s+accepted\s+schedule, generation 1/);
  await expect.poll(() => orrery('task list'), POLL).toMatch(/heartbeat@\S+\s+SUCCEEDED/);

  roles.leader = /^(n\d)\s.*, leader$/m.exec(await orrery('status --config n1'))![1]!;
  roles.survivor = NODES.find((node) => node !== roles.leader)!;
  runShell('Kill the leader');
  const killedAt = new Date().toISOString();
  await expect.poll(() => orrery('status --config \\$survivor'), POLL).toContain('unreachable');
  const lastRanAt = async (): Promise<string> => /^(\S+)\s+ran\s/m.exec(await orrery('schedule ticks'))?.[1] ?? '';
  await expect.poll(async () => (await lastRanAt()) > killedAt, POLL).toBe(true);
  expect(readFileSync(join(folder, 'heartbeat.log'), 'utf8')).toMatch(/^heartbeat@\d+/);

  runShell('Restart the node');
  await expect.poll(() => orrery('status --config \\$leader'), POLL).toContain('started 2 times');
  runShell('Stop the cluster');
  await expect.poll(() => orrery('status --config n1'), POLL).toBe('');
}, 180_000);
