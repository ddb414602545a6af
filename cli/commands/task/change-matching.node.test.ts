import { expect, it } from 'vitest';
import { freePort } from '../../../test-support/free-port.js';
import { temporaryFolder, testScheduler } from '../../../tasks/open-schedulers.fixture.js';
import { runHere } from '../../command-line.fixture.js';

const WAIT = { timeout: 60_000, interval: 200 };

async function start() {
  const folder = temporaryFolder();
  const http = `127.0.0.1:${await freePort()}`;
  const { scheduler } = testScheduler({ folder, http });
  await scheduler.start();
  return {
    scheduler,
    depth: async () => (await (await fetch(`http://${http}/api/v1/queue-depth`)).json()).current,
    task: (...args: string[]) => runHere(folder, 'task', ...args, '--folder', '.'),
  };
}

it('cancels a backlog by filter, and sleeping runs are not part of the backlog', async () => {
  const { scheduler, task, depth } = await start();
  const unhandled = scheduler.task('mail-unhandled');
  await unhandled.submitMany(Array(300).fill(0), { priority: 7 });
  await unhandled.submit(0, { priority: 7, delayMs: 3_600_000 });
  await unhandled.submit(0, { priority: 8 });
  await scheduler.durable('mail-later', (_, run) => run.waitFor('go')).submit(0);
  await scheduler
    .handle('mail-now', (_, { signal }) => new Promise((end) => signal.addEventListener('abort', () => end(0))))
    .submit(0);
  const other = await scheduler.durable('other', (_, run) => run.sleep('nap', { ms: 3_600_000 })).submit(0);
  await expect.poll(depth, WAIT).toEqual({ waiting: 304, due: 301, running: 1 });

  expect((await task('cancel', '--since', '2999-01-01T00:00Z')).stderr).toBe('cancelled 0 runs\n');
  expect((await task('cancel', '--name', 'mail', '--dry-run')).stderr).toBe('would cancel 304 runs\n');
  expect(await task('cancel', '--name', 'mail')).toMatchObject({ code: 0, stderr: 'cancelled 304 runs\n' });
  await expect.poll(depth, WAIT).toEqual({ waiting: 1, due: 0, running: 0 });
  expect(await other.state()).toBe('PENDING');
});

it('retries each matching failure once, however often the command is repeated', async () => {
  const { scheduler, task } = await start();
  let isFixed = false;
  const work = (error: string) => (isFixed ? error : Promise.reject(new Error(error)));
  const once = { retry: { maxAttempts: 1 } };
  const sync = scheduler.handle('sync', work, once);
  const flow = scheduler.workflow<string>('flow').step('only', [], work, once);
  const runs = [
    ...(await sync.submitMany(['timeout', 'timeout', 'denied'])),
    await sync.submit('timeout', { key: 'k' }),
    await flow.submit('timeout'),
  ];
  await Promise.allSettled(runs.map((run) => run.result()));
  isFixed = true;
  const { stdout, stderr } = await task('retry', '--error', 'timeout');
  expect(stderr).toBe('retried 4 runs\n');
  for (const id of stdout.trim().split('\n')) await scheduler.run(id).result();
  expect((await task('retry', '--state', 'failed', '--dry-run')).stdout).toBe(`${runs[2]!.id}\n`);
  for (const mistake of [[], ['--dry-run'], [runs[2]!.id, '--dry-run', '--fresh'], ['--task', 'sync', '--input', '1']])
    expect((await task('retry', ...mistake)).code).toBe(2);
});

it('a dry run has the plan and the refusal of a workflow', async () => {
  const { scheduler, task } = await start();
  const flow = scheduler
    .workflow('flow')
    .step('charge', [], () => 1)
    .step('ship', ['charge'], () => Promise.reject(new Error('down')), { retry: { maxAttempts: 1 } })
    .onFailure('alert', ['ship'], () => 1);
  const run = await flow.submit(null);
  await expect(run.result()).rejects.toThrow('down');
  const refused = { code: 1, stderr: expect.stringContaining('"alert" may have had an effect') };
  for (const target of [[run.id], ['--task', 'flow']])
    expect(await task('retry', ...target, '--dry-run')).toMatchObject(refused);
  expect((await task('retry', run.id, '--dry-run', '--repeat', 'alert', '--keep-others')).stdout).toMatch(
    /charge\s+step\s+kept\nship.*the same key\nalert.*a new key/,
  );
  expect(await run.retriedBy()).toBeUndefined();
});

it('retries a durable run from its failed step, and does not retry its child separately', async () => {
  const { scheduler, task } = await start();
  const calls: string[] = [];
  const ship = scheduler.handle('ship', () => calls.push('ship') > 2 || Promise.reject(new Error('down')), {
    retry: { maxAttempts: 1 },
  });
  const order = scheduler.durable('order', async (_, run) => {
    await run.step('charge', () => calls.push('charge'));
    await run.call('ship', ship, null);
  });
  await expect((await order.submit(null)).result()).rejects.toThrow('down');
  await scheduler.run((await task('retry', '--state', 'failed')).stdout.trim()).result();
  expect([calls, (await task('retry', '--state', 'failed')).stdout]).toEqual([['charge', 'ship', 'ship'], '']);
});
