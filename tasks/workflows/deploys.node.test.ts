import { expect, test } from 'vitest';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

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
