import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';
import { ArchiveThread } from './thread.js';

const built = (file) => JSON.stringify(new URL(`../../dist/service/archive/${file}`, import.meta.url));

test.each([
  ['process.exit()', 'process.exit(7)', 7],
  ['an uncaught exception', 'throw new Error()', 1],
])('%s does not abort the process while SQLite is working', (_, end, status) => {
  const file = JSON.stringify(join(temporaryFolder(), 'runs.sqlite'));
  // Another connection holds the write lock, so the thread is inside SQLite until that lock is released.
  const program = `
    import { ArchiveThread } from ${built('thread.js')};
    import { DatabaseSync } from 'node:sqlite';
    const thread = new ArchiveThread({ cluster: 'test', file: ${file} });
    await thread.call('coverage');
    const other = new DatabaseSync(${file});
    other.exec('BEGIN IMMEDIATE');
    void thread.call('append', { ids: [], values: [] }, 0, { from: 0, to: 1 });
    process.prependListener('exit', () => other.close());
    setTimeout(() => { ${end} }, 500);`;
  const ended = spawnSync(process.execPath, ['--input-type=module', '-e', program], { timeout: 120_000 });
  expect([ended.status, ended.signal]).toEqual([status, null]);
});

test('calls beyond the limit are rejected until the others have ended, and all calls after close', async () => {
  const thread = new ArchiveThread({ cluster: 'test', file: join(temporaryFolder(), 'runs.sqlite') });
  onTestFinished(() => thread.close());
  const waiting = Array.from({ length: 256 }, () => thread.call('coverage'));
  await expect(thread.call('coverage')).rejects.toThrow('too many requests');
  await Promise.all(waiting);
  await thread.call('coverage');
  await thread.close();
  await expect(thread.call('coverage')).rejects.toThrow('stopping');
});
