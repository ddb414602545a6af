import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Deployment } from '../../checks/docs/verify/deployment.fixture.js';
import { temporaryFolder, testScheduler } from '../../tasks/open-schedulers.fixture.js';

const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'tmpfs', '/tmp']).status === 0;
if (!canMount) console.warn('skipped: the tests on a small disk, because they need user namespaces');

/** Runs a script in a folder where `disk` has 40 MB. `leave KB` fills the rest of it. Returns all output. */
function onSmallDisk(script: string): string {
  const site = new Deployment();
  site.write(
    'orrery.yaml',
    '{ node: n1, cluster: c, listen: "127.0.0.1:0", coordinator: raft, dataDirectory: disk/data }',
  );
  site.write(
    'script',
    `mkdir disk; mount -t tmpfs -o size=40m tmpfs disk
    leave() { cat /dev/zero >> disk/other 2> /dev/null; truncate -s -$1K disk/other; }
    ${script}`,
  );
  return site.shell('unshare -rm --pid --fork --mount-proc --kill-child bash script 2>&1');
}

describe.skipIf(!canMount)('on a small disk', { timeout: 180_000 }, () => {
  it('a start without space says so, and leaves no lock files', () => {
    const output = onSmallDisk('for kb in 0 4; do leave $kb; orrery node; done; ls -A disk/data');
    expect(output.match(/^error: .*disk\/data.*no space left/gm), output).toHaveLength(2);
    expect(output).not.toMatch(/^ +at |\.lock/m);
  });

  it('a backup leaves room for the node', () => {
    const output = onSmallDisk(`orrery node 2> log &
      for try in {1..600}; do grep -q '"started"' log && break; sleep 0.1; done
      orrery backup disk/first; leave 3000; orrery backup disk/second; echo disk/*`);
    expect(output).toMatch(/not enough space for the backup in .*disk: it must leave 5 MB free/);
    expect(output).toContain('disk/data disk/first disk/other\n');
  });
});

async function start() {
  const folder = join(temporaryFolder(), 'data');
  const log = vi.fn();
  const { scheduler } = testScheduler({ folder, log });
  scheduler.on('error', () => undefined);
  onTestFinished(() => void (process.exitCode = undefined));
  await scheduler.start();
  const haltReason = (): unknown => log.mock.calls.find(([, event]) => event === 'halted')?.[2].reason;
  return { folder, mail: scheduler.task('mail'), haltReason };
}

it.each(['.', 'log'])('a node accepts no run after %j in its folder was deleted', async (part) => {
  const { folder, mail, haltReason } = await start();
  await mail.submit(1);
  rmSync(join(folder, part), { recursive: true, maxRetries: 5 });
  await expect(mail.submit(2)).rejects.toMatchObject({ name: 'SchedulerUnavailable' });
  expect(haltReason()).toContain('deleted');
});

it('an idle node halts when its folder is replaced', async () => {
  const { folder, haltReason } = await start();
  renameSync(folder, `${folder}.old`);
  mkdirSync(folder, { recursive: true });
  await expect.poll(haltReason, { timeout: 20_000 }).toContain('deleted or moved');
});
