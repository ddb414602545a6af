import { expect, onTestFinished, test, vi } from 'vitest';
import { ServedNode, tokenOf } from '../http/served-node.fixture.js';

const WAIT = { timeout: 60_000, interval: 50 };
const OPERATOR = tokenOf('operator');

/** The samples of one metric, by task. */
async function samples(node: ServedNode, metric: string): Promise<Record<string, number>> {
  const text = await (await node.fetch(OPERATOR, '/metrics')).text();
  const found = text.matchAll(new RegExp(`^${metric}\\{task="(.*)"\\} (.*)$`, 'gm'));
  return Object.fromEntries([...found].map(([, task, value]) => [task, Number(value)]));
}

test('the cap on task labels keeps the schedule that is overdue, and its results survive a restart', async () => {
  const node = new ServedNode();
  onTestFinished(() => node.remove());
  await node.start({ maxMetricTasks: 1 });
  const tasks = [
    { id: 'healthy', schedule: { cron: '0 0 29 2 *' }, run: { function: 'count' } },
    { id: 'unwell', schedule: { every: '1s' }, retry: { maxAttempts: 1 }, run: { function: 'fail' } },
  ];
  await vi.waitUntil(async () => (await node.fetch(OPERATOR, 'tasks', JSON.stringify({ tasks }))).ok, WAIT);
  await expect.poll(() => samples(node, 'orrery_task_attempts_failed_total'), WAIT).toHaveProperty('unwell');
  await node.fetch(OPERATOR, 'schedules/healthy/run', '');
  await expect
    .poll(() => samples(node, 'orrery_task_attempts_succeeded_total'), WAIT)
    .toEqual({ unwell: 0, '(other)': 1 });

  const restartedMs = Date.now();
  await node.stop();
  await node.start({ maxMetricTasks: 1 });
  await expect.poll(() => samples(node, 'orrery_schedule_consecutive_failures'), WAIT).toHaveProperty('unwell');
  const due = await samples(node, 'orrery_schedule_success_due_timestamp_seconds');
  expect(Object.keys(due)).toEqual(['unwell']);
  expect(1000 * due['unwell']!).toBeLessThan(restartedMs);
  // The archive supplies the task that is not among the selected schedules.
  await expect
    .poll(() => samples(node, 'orrery_task_last_success_timestamp_seconds'), WAIT)
    .toEqual({ unwell: 0, healthy: expect.any(Number) });
});
