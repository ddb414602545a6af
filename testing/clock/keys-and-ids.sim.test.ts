import { expect, it } from 'vitest';
import { startedScheduler } from './test-scheduler.fixture.js';

it('a dedupe key expires as in production, although other runs are kept longer', async () => {
  const { scheduler } = await startedScheduler();
  const hook = scheduler.handle('hook', () => 1);
  await scheduler.advance('3d');
  const plain = await hook.submit(null);
  await hook.submit(null, { key: 'event' });
  await scheduler.advance('29d');
  expect((await hook.submit(null, { key: 'event' })).isDuplicate).toBe(true);
  await scheduler.advance('25h');
  expect([(await hook.submit(null, { key: 'event' })).isDuplicate, await plain.state()]).toEqual([false, 'SUCCEEDED']);
});

it.each(['task', 'durable', 'workflow'] as const)('a %s cannot take the id of another schedule', async (kind) => {
  const { scheduler } = await startedScheduler();
  const define = (name: string) =>
    kind === 'workflow'
      ? scheduler.workflow<number>(name).step('only', [], () => 1)
      : scheduler[kind === 'task' ? 'handle' : 'durable'](name, async (_input: number) => 1);
  const [backup, report] = [define('backup'), define('report')];
  await backup.schedule('nightly', { cron: '0 2 * * *' }, 1);
  await backup.schedule('nightly', { cron: '0 3 * * *' }, 2);
  await expect(report.schedule('nightly', { cron: '0 6 * * *' }, 1)).rejects.toThrow('already runs backup');
  await scheduler.schedules.remove('nightly');
  await report.schedule('nightly', { cron: '0 6 * * *' }, 1);
});
