import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { WEB_CLOCK } from './clock.js';
import { SchedulerUnavailable } from './errors.js';
import type { Run } from './runs.js';
import { submitAll, submitRuns } from './submit-all.js';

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

test('if the iterable throws, the error reports the submissions that were in flight', async () => {
  function* inputs(): Generator<string> {
    yield* ['late', 'lost', 'unsent'];
    throw new Error('the cursor broke');
  }
  const submit = async (id: string): Promise<Run<unknown>> => {
    if (id !== 'late') throw new SchedulerUnavailable('no response', id === 'lost');
    return new Promise((resolve) => setImmediate(resolve, { id } as Run<unknown>));
  };
  await expect(submitRuns(inputs(), submit, WEB_CLOCK)).rejects.toMatchObject({
    runs: [{ id: 'late' }, undefined, undefined],
    uncertain: [1],
    cause: { message: 'the cursor broke' },
  });
});

test('if no input was accepted, the error still reports the inputs that may have a run', async () => {
  const submit = (id: string) => Promise.reject(new SchedulerUnavailable('no response', id === 'lost'));
  await expect(submitRuns(['unsent', 'lost'], submit, WEB_CLOCK)).rejects.toMatchObject({
    name: 'PartlySubmitted',
    runs: [undefined, undefined],
    uncertain: [1],
  });
  await expect(submitRuns(['unsent'], submit, WEB_CLOCK)).rejects.toThrow(SchedulerUnavailable);
});
