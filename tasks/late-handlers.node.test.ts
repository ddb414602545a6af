import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Scheduler } from './scheduler.js';

const ONCE = { retry: { maxAttempts: 1 } };

function restartable(): () => Scheduler {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-late-'));
  const opened: Scheduler[] = [];
  onTestFinished(async () => {
    for (const scheduler of opened) await scheduler.close();
    rmSync(folder, { recursive: true });
  });
  return () => opened[opened.push(new Scheduler({ folder })) - 1]!;
}

test('runs and workflow steps from before a restart wait for handlers that are registered late', async () => {
  const open = restartable();
  const register = (scheduler: Scheduler) => ({
    mail: scheduler.handle('mail', () => 'sent', ONCE),
    order: scheduler.workflow('order').step('charge', [], () => 'charged', ONCE),
  });
  const first = open();
  const { mail, order } = register(first);
  await first.start();
  // The quota keeps the runs from starting before the restart.
  await first.setQuota('acme', { atOnce: 0 });
  const ids = [await mail.submit(null, { namespace: 'acme' }), await order.submit(null, { namespace: 'acme' })];
  await first.close();

  const second = open();
  await second.start();
  await second.setQuota('acme', {});
  const [task, workflow] = ids.map(({ id }) => second.run(id));
  await vi.waitFor(async () => {
    expect(await task!.heldBack()).toContain('has no function mail');
    expect(await workflow!.heldBack('charge')).toContain('has no function order+charge');
  }, 30_000);
  register(second);
  expect([await task!.result(), await workflow!.result()]).toEqual(['sent', { charge: 'charged' }]);
});
