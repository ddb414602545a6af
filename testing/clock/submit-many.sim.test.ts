import { expect, it } from 'vitest';
import { z } from 'zod';
import { startedScheduler } from './test-scheduler.fixture.js';

async function open() {
  const { scheduler } = await startedScheduler();
  const paid: number[] = [];
  const pay = scheduler.handle('pay', (cents) => void paid.push(cents), { schema: z.number().positive() });
  return { scheduler, paid, pay };
}

it.each([
  { options: {}, accepted: [true, false, true] },
  { options: { orderKey: 'account' }, accepted: [true, false] },
])('with $options, a failed batch reports its runs, and keys make it safe to repeat', async ({ options, accepted }) => {
  const { scheduler, paid, pay } = await open();
  const keyed = { ...options, keyOf: (_cents: number, index: number) => `payroll-${index}` };
  const error = await pay.submitMany([1, -2, 3], options).catch((thrown) => thrown);
  expect(error).toMatchObject({ name: 'PartlySubmitted', uncertain: [], cause: { name: 'TaskRejected' } });
  expect(error.runs.map(Boolean)).toEqual(accepted);
  await expect(pay.submitMany([11, -12, 13], keyed)).rejects.toThrow('was submitted only in part');
  await pay.submitMany([11, 12, 13], keyed);
  await scheduler.advance('1m');
  expect(paid.filter((cents) => cents > 10).sort()).toEqual([11, 12, 13]);
});

it('rejects options that would be ignored, before any effect', async () => {
  const { scheduler, paid, pay } = await open();
  await expect(pay.submit(1, { delayMs: 1, at: new Date() })).rejects.toThrow('at: cannot be combined with delayMs');
  await expect(pay.submitMany([1], { keyOf: () => undefined as never })).rejects.toThrow('keyOf: expected a string');
  expect.soft(() => pay.sharded(2).broadcast()).toThrow('already sharded or broadcast');
  const retry = { never: ['429'], immediately: ['429'] };
  expect.soft(() => scheduler.task('pay', { retry })).toThrow('retry: 429 is in two of');
  await scheduler.advance('1m');
  expect(paid).toEqual([]);
});
