import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { RENEWAL_MS } from './holder.js';
import { DirectoryInUseError, lockDirectory } from './lock.js';

const BUILT = new URL('../../../dist/runtime/node/directory/lock.js', import.meta.url).href;
/** A script that tries to lock a directory, prints the result, and keeps running if it got the lock. */
const CONTENDER = `
import { lockDirectory } from ${JSON.stringify(BUILT)};
setInterval(() => {}, 1000);
try { lockDirectory(process.argv[1]); console.log('taken'); } catch (error) { console.log(error.message); process.exit(); }`;
/** Runs a command in its own PID namespace, like a container. */
const CONTAINER = ['unshare', '--user', '--map-root-user', '--pid', '--fork', '--mount-proc', '--kill-child'];
const hasNamespaces = spawnSync(CONTAINER[0] as string, [...CONTAINER.slice(1), 'true']).status === 0;
if (!hasNamespaces)
  console.warn('skipped: locks across PID namespaces, because this machine does not allow creating them');

let directory: string;
const children: ChildProcess[] = [];
beforeEach(() => (directory = mkdtempSync(join(tmpdir(), 'orrery-lock-'))));
afterEach(async () => {
  for (const child of children.splice(0)) await end(child);
  rmSync(directory, { recursive: true, force: true });
});

interface Contender {
  readonly child: ChildProcess;
  readonly said: string;
}

async function contend(wrapper: readonly string[] = []): Promise<Contender> {
  const command = [...wrapper, process.execPath, '--input-type=module', '-e', CONTENDER, directory];
  const child = spawn(command[0] as string, command.slice(1), { stdio: ['ignore', 'pipe', 'inherit'] });
  children.push(child);
  const said = await new Promise<string>((resolve) =>
    child.stdout?.once('data', (text) => resolve(String(text).trim())),
  );
  return { child, said };
}

async function end(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise((resolve) => child.once('exit', resolve));
  child.kill('SIGKILL');
  await ended;
}

/** Signals the process itself, not its `unshare` wrapper. */
function signalInside({ child }: Contender, signal: NodeJS.Signals): void {
  const inner = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8').trim();
  process.kill(inner === '' ? (child.pid as number) : Number(inner), signal);
}

const holderOf = (machine: string): string => `4242 17 ${machine} pid:[1] - elsewhere\n`;

describe.each([['process', []], ...(hasNamespaces ? [['container', CONTAINER] as [string, string[]]] : [])] as [
  string,
  string[],
][])('a directory that another %s holds', (_, wrapper) => {
  it('is refused while the holder runs or is suspended, and free once it is killed', async () => {
    const holder = await contend(wrapper);
    expect(holder.said).toBe('taken');
    expect(() => lockDirectory(directory)).toThrow(/is in use by process \d+.*; stop it/);
    signalInside(holder, 'SIGSTOP');
    expect(() => lockDirectory(directory)).toThrow(DirectoryInUseError);
    // The wrapper exits only after the process inside it. A killed wrapper would exit first.
    signalInside(holder, 'SIGKILL');
    await once(holder.child, 'exit');
    lockDirectory(directory)();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('goes to exactly one of the processes that find its holder dead', async () => {
    const dead = await contend(wrapper);
    for (let holder = dead, round = 0; round < 3; round++) {
      await end(holder.child);
      const contenders = await Promise.all(Array.from({ length: 4 }, () => contend(wrapper)));
      const winners = contenders.filter(({ said }) => said === 'taken');
      expect(contenders.map(({ said }) => said)).toHaveLength(4);
      expect(winners).toHaveLength(1);
      for (const { said } of contenders) expect(said).toMatch(/^taken$|in use by process/);
      holder = winners[0] as Contender;
    }
  });
});

describe('the lock of a directory', () => {
  it('works if the path is longer than a socket path can be', () => {
    const deep = join(directory, 'd'.repeat(120));
    const release = lockDirectory(deep);
    expect(() => lockDirectory(deep)).toThrow(DirectoryInUseError);
    release();
    lockDirectory(deep)();
  });

  it('is taken over if an earlier successor died during its takeover', async () => {
    const { child } = await contend();
    await end(child);
    const dead = readFileSync(join(directory, '.lock'), 'utf8');
    const { createHash } = await import('node:crypto');
    const right = `.lock.after-${createHash('sha256').update(dead).digest('hex').slice(0, 32)}`;
    writeFileSync(join(directory, right), dead.replace(/^\d+/, '999999999').replace(/\.lock\.[\w-]+/, '.lock.gone'));
    lockDirectory(directory)();
    expect(readdirSync(directory)).toEqual([]);
  });

  it('is respected while another machine renews it, and taken over otherwise', async () => {
    const file = join(directory, '.lock');
    writeFileSync(file, holderOf('another-boot'));
    const renewal = `setInterval(() => require('fs').utimesSync(process.argv[1], new Date(), new Date()), 500); console.log('on')`;
    const renewing = spawn(process.execPath, ['-e', renewal, file], { stdio: ['ignore', 'pipe', 'inherit'] });
    children.push(renewing);
    await new Promise((resolve) => renewing.stdout.once('data', resolve));
    expect(() => lockDirectory(directory)).toThrow('in use by process 4242 on host elsewhere');
    await end(renewing);
    lockDirectory(directory)();
  });

  it('is respected while an older build in another container keeps writing', async () => {
    writeFileSync(join(directory, '.lock'), '999999999 1\n');
    mkdirSync(join(directory, 'log'));
    const writing = `setInterval(() => require('fs').appendFileSync(process.argv[1], 'x'), 500); console.log('on')`;
    const old = spawn(process.execPath, ['-e', writing, join(directory, 'log', 'wal')], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    children.push(old);
    await new Promise((resolve) => old.stdout.once('data', resolve));
    expect(() => lockDirectory(directory)).toThrow('in use by process 999999999');
  });

  describe('when it is renewed', () => {
    beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] }));
    afterEach(() => void vi.useRealTimers());

    it('notifies its holder once if another machine has taken it', () => {
      const reasons: string[] = [];
      const release = lockDirectory(directory, (reason) => reasons.push(reason));
      vi.advanceTimersByTime(2 * RENEWAL_MS);
      expect(reasons).toEqual([]);
      writeFileSync(join(directory, '.lock'), holderOf('another-boot'));
      vi.advanceTimersByTime(3 * RENEWAL_MS);
      expect(reasons).toEqual([expect.stringContaining('process 4242 on host elsewhere has taken')]);
      release();
      expect(readdirSync(directory)).toEqual(['.lock']);
    });

    it('recreates its file if it was removed', () => {
      const file = join(directory, '.lock');
      const release = lockDirectory(directory);
      rmSync(file);
      vi.advanceTimersByTime(RENEWAL_MS);
      expect(existsSync(file)).toBe(true);
      expect(() => lockDirectory(directory)).toThrow(DirectoryInUseError);
      release();
    });
  });
});
