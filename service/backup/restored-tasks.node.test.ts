import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runHere } from '../../cli/command-line.fixture.js';
import { embeddedNode } from '../../tasks/embedded/embedded-node.fixture.js';
import { testScheduler } from '../../tasks/open-schedulers.fixture.js';
import type { Scheduler } from '../../tasks/scheduler.js';

const RAFT = {
  coordinator: 'raft',
  coordinatorOptions: { electionTimeoutMs: { min: 60, max: 90 }, heartbeatMs: 30, checkDisk: false },
};

async function startShop(scheduler: Scheduler) {
  const calls: string[] = [];
  const call = (name: string) => () => void calls.push(name);
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', call('charge'), { undo: call('refund') });
    await run.waitFor('packed');
    await run.step('ship', call('ship'));
  });
  const trip = scheduler.workflow('trip').step('book', [], call('book'), { undo: call('unbook') });
  const [mail, report] = [scheduler.handle('mail', call('mail')), scheduler.handle('report', call('report'))];
  await scheduler.start();
  return { calls, order, trip, mail, report };
}

it('a restored cluster holds its sagas, so that a refunded order can be cancelled again', async () => {
  const { scheduler, folder } = embeddedNode(RAFT);
  const old = await startShop(scheduler);
  await (await old.mail.submit(null)).result();
  await old.trip.submit(null, { delayMs: 3_600_000 });
  await old.report.schedule('far', { cron: '@at 2999-01-01T00:00' }, null);
  const [refunded, wanted] = await old.order.submitMany([null, null], { namespace: 'acme' });
  for (const run of [refunded!, wanted!]) await expect.poll(() => run.heldBack()).toContain('packed');
  await runHere(folder, 'backup', 'b', '--config', 'n1.json');
  await scheduler.close();

  rmSync(join(folder, 'data'), { recursive: true });
  const { stdout } = await runHere(folder, 'restore', 'b', '--config', 'n1.json');
  expect(stdout).toContain('paused tasks: order trip\n');
  const restored = testScheduler({ config: join(folder, 'n1.json') }).scheduler;
  const { calls, order, mail } = await startShop(restored);
  for (const { id } of [refunded!, wanted!]) await restored.run(id).signal('packed', null);
  await expect.poll(() => restored.run(wanted!.id).heldBack()).toContain('task order is paused');
  await (await mail.submit(null)).result();
  await restored.run(refunded!.id).cancel();
  expect(calls).toEqual(['mail']);
  await order.resume();
  await expect(restored.run(refunded!.id).result()).rejects.toMatchObject({ state: 'CANCELLED' });
  await restored.run(wanted!.id).result();
  expect(calls.sort()).toEqual(['mail', 'refund', 'ship']);
  await restored.close();
});
