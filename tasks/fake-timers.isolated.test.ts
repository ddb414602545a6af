import { afterEach, expect, it, vi } from 'vitest';

const ALL = [
  'setTimeout',
  'clearTimeout',
  'setInterval',
  'clearInterval',
  'setImmediate',
  'clearImmediate',
  'Date',
  'performance',
  'hrtime',
  'queueMicrotask',
] as const;

// Import dynamically, so that the library is loaded while the fakes are installed.
vi.useFakeTimers({ toFake: [...ALL] });
const { testScheduler } = await import('./open-schedulers.fixture.js');
vi.useRealTimers();

afterEach(() => void vi.useRealTimers());

const fake = (): void => void vi.useFakeTimers({ toFake: [...ALL] });
const nothing = (): void => undefined;

it.each([
  ['before the start', fake, nothing],
  ['after the start', nothing, fake],
  ['before the start, and removed after it', fake, () => void vi.useRealTimers()],
  ['for the date alone', () => void vi.setSystemTime(0), nothing],
])('runs a delayed run and its retry with fakes installed %s', async (_, beforeStart, afterStart) => {
  beforeStart();
  const { scheduler } = testScheduler();
  const flaky = scheduler.handle(
    'flaky',
    (_input: null, { attempt }) => (attempt === 1 ? Promise.reject(new Error('not yet')) : attempt),
    { retry: { initialMs: 10 } },
  );
  await scheduler.start();
  afterStart();
  expect(await (await flaky.submit(null, { delayMs: 20 })).result()).toBe(2);
  await scheduler.close();
});

it('warns that advancing fake timers has no effect', async () => {
  const { scheduler, warnings } = testScheduler();
  await scheduler.start();
  fake();
  await expect.poll(() => warnings).toMatchObject([{ event: 'fake-timers-ignored' }]);
});
