import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runHere } from '../../../dist/cli/command-line.fixture.js';
import { temporaryFolder, testScheduler } from '../../../tasks/open-schedulers.fixture.js';

const WAIT = { timeout: 30_000, interval: 20 };

test('task signal, show, cancel and retry work on a durable run', async () => {
  const folder = temporaryFolder();
  const config = join(folder, 'orrery.yaml');
  writeFileSync(config, `{ node: n1, cluster: c, listen: '127.0.0.1:0', coordinator: raft, dataDirectory: data }`);
  writeFileSync(join(folder, 'tasks.yaml'), 'tasks: [{ id: order, schedule: now, run: { function: order } }]');
  const { scheduler } = testScheduler({ config });
  scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', () => '\u009b31mred');
    await run.waitFor('review');
    await run.waitFor('never');
  });
  await scheduler.start();
  const task = (...args: readonly string[]) => runHere(folder, 'task', ...args, '--config', config);

  const review = ['signal', 'order', 'review', '--run-key', 'o1', '--payload', '{"ok":true}', '--key', 'e1'];
  expect(await task(...review)).toMatchObject({ code: 1, stderr: expect.stringContaining('no such run') });
  expect(await task(...review, '--submit', 'tasks.yaml')).toMatchObject({ code: 0, stdout: 'signalled order~o1\n' });
  expect((await task(...review)).stdout).toBe('order~o1 already has a signal with this key\n');
  expect(await task('signal', 'order~o1', 'note', '--payload', '{')).toMatchObject({ code: 2 });
  await task('signal', 'order~o1', 'note', '--payload', '7');

  await expect.poll(async () => (await task('show', 'order~o1')).stdout, WAIT).toContain('waiting for signal "never"');
  const { stdout } = await task('show', 'order~o1');
  expect(stdout).toMatch(/charge\s+step\s+SUCCEEDED.*red"\nreview\s+signal\s+SUCCEEDED.*\{"ok":true\}\nnever\s+signal/);
  expect(stdout).toMatch(/buffered signal note, sent at .*: 7\n/);
  expect(stdout).not.toContain('\u009b');
  expect((await task('show', 'order~o1', '--steps', '1')).stdout).toMatch(/the last 1 of 3 steps.*\nSTEP.*\nnever/);
  expect(JSON.parse((await task('show', 'order~o1', '--json')).stdout)).toMatchObject({
    durable: { steps: { length: 3 }, signals: [{ name: 'note' }] },
  });

  expect((await task('cancel', 'order~o1')).stdout).toMatch(/^cancelling order~o1/);
  await expect(scheduler.run('order~o1').result()).rejects.toMatchObject({ state: 'CANCELLED' });

  let calls = 0;
  const flaky = scheduler.durable(
    'flaky',
    async (_input: null, run) => {
      const first = await run.step('count', () => ++calls);
      return run.step('flaky', () => (++calls === 2 ? Promise.reject(new Error('down')) : first));
    },
    { retry: { maxAttempts: 1 } },
  );
  await expect((await flaky.submit(null, { key: 'a' })).result()).rejects.toThrow('down');
  const preview = (...args: readonly string[]) => task('retry', ...args, '--dry-run');
  const listed = expect.stringMatching(/count\s+step\s+kept\nflaky\s+step\s+runs again with the same key/);
  expect(await preview('flaky~a')).toMatchObject({ code: 0, stdout: listed });
  expect(await preview('--task', 'flaky')).toMatchObject({ code: 0, stdout: 'flaky~a\n', stderr: listed });
  expect([(await preview('flaky~a', '--repeat', 'typo')).stderr, calls]).toEqual([expect.stringContaining('typo'), 2]);
  const retried = await task('retry', 'flaky~a');
  expect(await scheduler.run(retried.stdout.trim()).result()).toBe(1);
  expect((await task('retry', 'flaky~a', '--from-failed-step')).stderr).toContain('already retried');
  expect((await preview('flaky~a')).stderr).toContain('already retried');
  expect((await task('show', 'flaky~a')).stdout).toContain(`as ${retried.stdout.trim()}  SUCCEEDED`);
  const retryId = retried.stdout.trim();
  for (const refused of [
    await task('retry', retryId),
    await preview(retryId),
    await preview('--state', 'succeeded', '--task', 'flaky'),
  ])
    expect(refused.stderr).toContain(
      'it has succeeded, so there is nothing to retry; to repeat its effects, pass `fresh`',
    );
  const fresh = await task('retry', retryId, '--fresh');
  expect(await scheduler.run(fresh.stdout.trim()).result()).toBe(4);
});

test('task retry --with needs --fresh for a definition that lacks the input of the run', async () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'tasks.yaml'), 'tasks: [{ id: pay, schedule: now, run: { function: pay } }]');
  const { scheduler } = testScheduler({ folder, http: { listen: '127.0.0.1:0' } });
  const pay = scheduler.handle('pay', (_input: object) => Promise.reject(new Error('down')), {
    retry: { maxAttempts: 1 },
  });
  await scheduler.start();
  const run = await pay.submit({ order: 1 });
  await expect(run.result()).rejects.toThrow('down');
  const retry = (...flags: readonly string[]) =>
    runHere(folder, 'task', 'retry', run.id, '--with', 'tasks.yaml', '--folder', folder, ...flags);
  expect(await retry()).toMatchObject({ code: 1, stderr: expect.stringContaining('the definition has no input') });
  expect(await retry('--fresh')).toMatchObject({ code: 0 });
});
