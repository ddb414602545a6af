import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { runHere } from '../command-line.fixture.js';

const MAIN = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'orrery-begin-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function orrery(...args: readonly string[]): Promise<{ readonly code: number; readonly out: string }> {
  const { code, stdout, stderr } = await runHere(folder, ...args);
  return { code, out: stdout + stderr };
}

/** `orrery node` calls `process.exit`, so it needs its own process. */
function orreryProcess(...args: readonly string[]): Promise<{ readonly code: number; readonly out: string }> {
  return new Promise((resolve) => {
    const options = { cwd: folder, encoding: 'utf8' as const, timeout: 60_000 };
    execFile(process.execPath, [MAIN, ...args], options, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), out: stdout + stderr });
    });
  });
}

it('a node starts in an empty folder, and commands in that folder connect to it', async () => {
  expect(await orrery('status')).toEqual({
    code: 2,
    out: expect.stringMatching(/there is no orrery.yaml here\. .*"orrery node"/),
  });
  const node = spawn(process.execPath, [MAIN, 'node', '--shell'], { cwd: folder, stdio: ['ignore', 'ignore', 'pipe'] });
  const ended = new Promise((resolve) => node.once('exit', resolve));
  let said = '';
  node.stderr.on('data', (text) => (said += String(text)));
  try {
    await expect.poll(async () => (await orrery('status')).code, { timeout: 60_000, interval: 200 }).toBe(0);
    expect((await orrery('status')).out).toMatch(
      /^n1: coordinated by raft, .*started once\n\nNODE  RELEASE  STATE\nn1    \d\S+ +this node.*\n$/,
    );
    expect(said).toContain('created orrery.yaml');
    expect(readFileSync(join(folder, 'orrery.yaml'), 'utf8')).toMatch(
      /^executors: \{ shell: \{ enabled: true, directory: \. \} \}$/m,
    );
    expect((await orrery('task', 'list')).code).toBe(0);
    expect(await orrery('schedule', 'preview')).toEqual({
      code: 0,
      out: expect.stringMatching(/^time zone data \S+\n$/),
    });
    // The same command may be repeated. It only fails because the first node still has the folder.
    expect((await orreryProcess('node', '--shell')).out).not.toContain('--shell only applies');
    const file = join(folder, 'orrery.yaml');
    writeFileSync(file, readFileSync(file, 'utf8').replace('enabled: true', 'enabled: false'));
    expect(await orreryProcess('node', '--shell')).toEqual({
      code: 2,
      out: expect.stringContaining('--shell only applies'),
    });
  } finally {
    node.kill('SIGTERM');
    expect(await ended).toBe(0);
  }
});
