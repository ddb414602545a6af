import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { submitAll } from './submit-all.js';

const INPUTS = Array.from({ length: 2_100 }, (_, n) => n);

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

test('yields to the event loop between slow submissions, and keeps the order', async () => {
  let submitted = 0;
  const atFirstTurn = new Promise((resolve) => setImmediate(() => resolve(submitted)));
  const results = await submitAll(INPUTS, async (input) => {
    vi.advanceTimersByTime(1);
    submitted++;
    return input;
  });
  expect(results).toEqual(INPUTS);
  expect(await atFirstTurn).toBe(4);
});

test('rejects once and submits no further group if submissions fail', async () => {
  const submit = vi.fn(async (input: number) => {
    vi.advanceTimersByTime(1);
    throw new Error(`not ${input}`);
  });
  await expect(submitAll(INPUTS, submit)).rejects.toThrow('not 0');
  expect(submit).toHaveBeenCalledTimes(1_000);
});
