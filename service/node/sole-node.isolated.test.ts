import { afterEach, expect, it, vi } from 'vitest';
import { testScheduler } from '../../tasks/open-schedulers.fixture.js';

const HOUR_MS = 3_600_000;

afterEach(() => void vi.restoreAllMocks());

/** Moves the wall clock but not the monotonic clock, as suspending the machine does. */
function suspendFor(ms: number): void {
  const now = Date.now.bind(Date);
  vi.spyOn(Date, 'now').mockImplementation(() => now() + ms);
}

/** Starts a scheduler, and waits until its clock actor has stopped polling. */
async function sleepingScheduler() {
  const { scheduler } = testScheduler();
  const completed: string[] = [];
  const task = scheduler.handle('remind', (name: string) => void completed.push(name));
  await scheduler.start();
  await task.submit('delayed', { delayMs: HOUR_MS });
  await new Promise((resolve) => setTimeout(resolve, 2_500));
  return { task, completed };
}

it('a sleeping node starts the runs that became due while its machine was suspended', async () => {
  const { completed } = await sleepingScheduler();
  suspendFor(HOUR_MS);
  await vi.waitFor(() => expect(completed).toEqual(['delayed']), { timeout: 20_000 });
});

it('a delay that is submitted right after a suspend counts from the new time', async () => {
  const { task, completed } = await sleepingScheduler();
  suspendFor(2 * HOUR_MS);
  await task.submit('later', { delayMs: HOUR_MS / 2 });
  await vi.waitFor(() => expect(completed).not.toEqual([]), { timeout: 20_000 });
  await (await task.submit('now')).result();
  expect(completed).toEqual(['delayed', 'now']);
});
