import { expect, test } from 'vitest';
import { startedScheduler } from './test-scheduler.fixture.js';

test('an empty key is rejected wherever it would turn deduplication off', async () => {
  const { scheduler } = await startedScheduler();
  const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'));
  const flow = scheduler.workflow('flow').step('only', [], () => 1);
  const run = await order.submit(null, { key: 'o' });
  for (const call of [
    () => order.submit(null, { key: '' }),
    () => flow.submit(null, { key: '' }),
    () => order.submitWithSignal(null, { name: 'paid' }, { key: '' }),
    () => order.submitWithSignal(null, { name: 'paid', key: '' }, { key: 'o' }),
    () => order.signal('', 'paid'),
    () => order.signal('o', 'paid', 1, { key: '' }),
    () => run.signal('paid', 1, { key: '' }),
  ])
    await expect(call()).rejects.toThrow(/key:? is empty/i);
});

test('submitWithSignal rejects a key that is undefined, and needs none', async () => {
  const { scheduler } = await startedScheduler();
  const order = scheduler.durable('order', (_input: null, run) => run.waitFor('paid'));
  const [signal, key] = [{ name: 'paid', payload: 1 }, undefined as never];
  await expect(order.submitWithSignal(null, signal, { key })).rejects.toThrow('key: is undefined');
  expect(await (await order.submitWithSignal(null, signal)).result()).toBe(1);
  expect((await order.submit(null, { key })).isDuplicate).toBe(false);
});
