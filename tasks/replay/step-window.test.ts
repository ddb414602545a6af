import { expect, test, vi } from 'vitest';
import type { Operation } from './operation.js';
import { StepWindow } from './step-window.js';

test('slow steps widen the window only as far as the heap can hold their results', async () => {
  const widened = vi.fn();
  const window = new StepWindow(() => false, widened, 200_000_000);
  let started = 0;
  for (let stalls = 0; stalls <= 2; stalls++) {
    await vi.waitUntil(() => widened.mock.calls.length === stalls, 30_000);
    while (window.admit({} as Operation, true)) started++;
  }
  window.cancelTimer();
  expect(started).toBe(100);
});
