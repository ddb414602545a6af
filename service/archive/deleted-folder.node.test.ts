import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { embeddedNode } from '../../tasks/embedded/embedded-node.fixture.js';
import { StoreFeed } from './store-feed.js';

it('the archive does not promise to recover when the whole data folder was deleted', async () => {
  const { scheduler, folder, logged } = embeddedNode({ coordinator: 'raft' });
  const mail = scheduler.handle('mail', () => null);
  const { take } = StoreFeed.prototype;
  // The folder disappears between the archive's read and its write.
  const spy = vi.spyOn(StoreFeed.prototype, 'take').mockImplementation(async function (this: StoreFeed) {
    const taken = await take.call(this);
    if (taken.ids.length > 0) rmSync(join(folder, 'data'), { recursive: true, force: true, maxRetries: 5 });
    return taken;
  });
  onTestFinished(() => spy.mockRestore());
  onTestFinished(() => void (process.exitCode = undefined));
  const halted = once(scheduler, 'error');
  await scheduler.start();
  const submit = () => Promise.allSettled([mail.submit(null)]).then(() => logged);
  await expect.poll(submit, { interval: 300 }).toContain('halted');
  await halted;
  expect(logged).not.toContain('archive-failed');
});
