import { spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { resolve } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryFolder } from './open-schedulers.fixture.js';

/** Runs a worker whose folder disappears, after the code `setUp`. */
function haltedWorker(setUp: string): { status: number | null; stdout: string; stderr: string } {
  const library = pathToFileURL(resolve(import.meta.dirname, '../dist/tasks/index.js'));
  const source = `
    import { rmSync } from 'node:fs';
    import { Scheduler } from '${library}';
    const scheduler = new Scheduler({ folder: 'data' });
    ${setUp}
    await scheduler.start();
    rmSync('data', { recursive: true, force: true, maxRetries: 5 });
    await scheduler.task('a').submit(null).catch(() => undefined);`;
  const options = { cwd: temporaryFolder(), encoding: 'utf8', timeout: 50_000 } as const;
  return spawnSync(process.execPath, ['--input-type=module', '-e', source], options);
}

it('a halt ends a process that has other work', () => {
  expect(haltedWorker('setInterval(() => undefined, 1000);')).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('SchedulerUnavailable: the scheduler has halted'),
  });
}, 60_000);

it('a listener receives the error of a halt, and the exit code still reports it', () => {
  expect(haltedWorker("scheduler.on('error', (error) => console.log(error.message));")).toMatchObject({
    status: 1,
    stdout: expect.stringContaining('the scheduler has halted'),
  });
}, 60_000);
