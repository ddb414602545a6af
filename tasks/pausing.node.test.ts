import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Scheduler } from './scheduler.js';

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-pause-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function open(folder: string) {
  const scheduler = new Scheduler({ folder });
  onTestFinished(() => scheduler.close());
  const send = vi.fn(() => 'sent');
  const mail = scheduler.handle('mail', send);
  const other = scheduler.handle('other', () => 'done');
  const order = scheduler.workflow('order').step('charge', [], () => 'charged');
  await scheduler.start();
  return { scheduler, send, mail, other, order };
}

test('a pause holds submitted, scheduled and sharded runs and workflows across a restart', async () => {
  const folder = temporaryFolder();
  const first = await open(folder);
  await Promise.all([first.mail.pause(), first.order.pause()]);
  await first.mail.schedule('nightly', { cron: '0 3 29 2 *' }, null);
  const runs = [
    await first.mail.submit(null),
    await first.mail.submit(null, { namespace: 'acme' }),
    await first.scheduler.schedules.run('nightly'),
    await first.mail.sharded(2).submit(null),
    await first.order.submit(null),
  ];
  await first.scheduler.close();

  const { scheduler, send, mail, other, order } = await open(folder);
  expect(await Promise.all([mail, other, order].map((task) => task.isPaused()))).toEqual([true, false, true]);
  expect(await (await other.submit(null)).result()).toBe('done');
  for (const { id } of runs) expect(await scheduler.run(id).heldBack()).toMatch(/^task (mail|order) is paused/);
  expect([first.send, send].map(({ mock }) => mock.calls)).toEqual([[], []]);
  await Promise.all([mail.resume(), order.resume()]);
  const results = await Promise.all(runs.map(({ id }) => scheduler.run(id).result()));
  expect(results).toEqual(['sent', 'sent', 'sent', ['sent', 'sent'], { charge: 'charged' }]);
  expect(await mail.isPaused()).toBe(false);
});
