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

test('a workflow cannot be used as a task of its name, and its key stays free', async () => {
  const { scheduler } = await startedScheduler();
  const task = scheduler.task('flow');
  const flow = scheduler.workflow('flow').step('only', [], () => 1);
  const parent = scheduler.durable('parent', (_input: null, run) => run.call('child', task, null));
  await expect(task.submit(null, { key: 'o' })).rejects.toThrow('flow is a workflow');
  await expect(task.schedule('nightly', { cron: '0 3 * * *' }, null)).rejects.toThrow('flow is a workflow');
  await expect((await parent.submit(null)).result()).rejects.toThrow('flow is a workflow');
  expect(await (await flow.submit(null, { key: 'o' })).result()).toEqual({ only: 1 });
});

test('a handler can have the name of a workflow', async () => {
  const { scheduler } = await startedScheduler();
  scheduler.handle('both', () => 'handler');
  scheduler.workflow('both').step('only', [], () => 1);
  await scheduler.advance('1s');
  expect(await (await scheduler.task('both').submit(null)).result()).toBe('handler');
});
