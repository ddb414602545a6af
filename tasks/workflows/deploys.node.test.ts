import { expect, test, vi } from 'vitest';
import { BACKENDS, temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

test.each(BACKENDS)('%s: a name is rejected while the cluster knows it as a workflow', async (_, newSettings) => {
  const settings = await newSettings();
  const [before, producer, after] = [0, 1, 2].map(() => testScheduler(settings).scheduler);
  before!.workflow('flow').step('only', [], () => 1);
  await before!.start();
  await before!.close();
  await producer!.start();
  await expect(producer!.task('flow').submit(null, { key: 'o' })).rejects.toThrow('flow is a workflow');
  await producer!.close();
  const handled = after!.handle('flow', () => 2);
  await after!.start();
  expect(await (await handled.submit(null, { key: 'o' })).result()).toBe(2);
});

test('heldBack() names a compensation that no worker has any more', async () => {
  const settings = { folder: temporaryFolder() };
  const [before, after] = [0, 1].map(() => testScheduler(settings).scheduler);
  const reserved = Promise.withResolvers<void>();
  const flow = before!
    .workflow('flow')
    .step('reserve', [], () => 1, { undo: () => undefined })
    .step('note', ['reserve'], () => reserved.resolve())
    .step('ship', ['note'], () => 2, { route: { queue: 'unserved' } });
  await before!.start();
  const { id } = await flow.submit(null);
  await reserved.promise;
  await before!.close();
  after!.workflow('flow').step('reserve', [], () => 1);
  await after!.start();
  await after!.run(id).cancel();
  await vi.waitFor(
    async () => expect(await after!.run(id).heldBack()).toMatch(/waits for its compensation .*reserve.*no worker fits/),
    10_000,
  );
});
