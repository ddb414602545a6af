import { expect, test } from 'vitest';
import { temporaryFolder, testScheduler } from './open-schedulers.fixture.js';

test('the watch of a service ends on return(), although nothing changes', async () => {
  const { scheduler } = testScheduler({ folder: temporaryFolder() });
  await scheduler.start();
  const changes = scheduler.services.watch('quiet');
  await changes.next();
  expect(await Promise.all([changes.next(), changes.return()])).toMatchObject([{ done: true }, { done: true }]);
});
