import { expect, test } from 'vitest';
import { HandlerScope } from './handler-scope.js';
import { RunningHandlers } from './running-handlers.js';
import { TimeDriver } from './time-driver.js';
import { VirtualClock } from './virtual-clock.js';

test('a wait without a limit leaves the clock at the last timer', async () => {
  const clock = new VirtualClock(5_000);
  const handlers = new RunningHandlers({ ioWaitMs: 0, stuckAfterMs: 0 }, () => undefined);
  const driver = new TimeDriver(new HandlerScope(clock, handlers));
  clock.setTimeout(() => undefined, 100);
  expect(await driver.advanceUntil(new Promise(() => undefined), Infinity)).toBe(false);
  expect(clock.wallMs()).toBe(5_100);
});
