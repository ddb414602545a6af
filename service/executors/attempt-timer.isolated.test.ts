import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { AttemptTimer, StallMeter } from './attempt-timer.js';

let meter: StallMeter;
let aheadMs: number;

beforeEach(() => {
  vi.useFakeTimers();
  aheadMs = 0;
  const now = performance.now.bind(performance);
  vi.spyOn(performance, 'now').mockImplementation(() => now() + aheadMs);
  meter = new StallMeter();
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Advances the clock without firing timers. */
function stall(ms: number): void {
  aheadMs += ms;
  vi.advanceTimersByTime(100);
}

it.each([[[4_000]], [[70_000, 70_000]], [[86_400_000]]])('stalls of %j ms barely count against a timeout', (stalls) => {
  const fire = vi.fn();
  const timer = new AttemptTimer(1_000, () => meter.totalMs, fire);
  stalls.forEach(stall);
  expect(timer.leftMs).toBe(1_000 - 250 * stalls.length);
  vi.advanceTimersByTime(400);
  expect(fire).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1_000);
  expect(fire).toHaveBeenCalledOnce();
});

it('the meter has no timer while it is not needed, and measures again once it is read', () => {
  meter.stop();
  let isNeeded = false;
  meter = new StallMeter(() => isNeeded);
  vi.advanceTimersByTime(60_000);
  expect(vi.getTimerCount()).toBe(0);
  isNeeded = true;
  expect(meter.totalMs).toBe(0);
  stall(4_150);
  expect(meter.totalMs).toBe(4_000);
});

it('a handler that blocks repeatedly still times out', () => {
  const fire = vi.fn();
  new AttemptTimer(1_000, () => meter.totalMs, fire);
  for (let n = 0; n < 20; n++) stall(5_000);
  expect(fire).toHaveBeenCalledOnce();
});

it('a timer that starts right after a stall gets no extra time', () => {
  aheadMs += 60_000;
  const fire = vi.fn();
  new AttemptTimer(1_000, () => meter.totalMs, fire);
  vi.advanceTimersByTime(1_200);
  expect(fire).toHaveBeenCalledOnce();
});

it('stalls count against a timeout once the meter has stopped', () => {
  meter.stop();
  const timer = new AttemptTimer(1_000, () => meter.totalMs, vi.fn());
  stall(4_000);
  expect(timer.leftMs).toBeLessThan(0);
});
