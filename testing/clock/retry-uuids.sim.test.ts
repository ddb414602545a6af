import { expect, test } from 'vitest';
import type { DurableContext } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';

const DRAWS = ['uuid', 'random'] as const;

test.each(DRAWS)('a %s that only compensated work can have used is drawn again, with its sleeps', async (method) => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const ids = new Set<unknown>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'quote');
    const id = run[method]();
    ids.add(id);
    await run.sleep(`jitter ${id}`, { ms: 10 });
    await undoable(run, 'charge');
    await step(run, 'ship');
  });
  down.add('ship');
  await (await retry(await order.submit(null))).result();
  expect([ids.size, calls]).toEqual([2, ['charge 2', 'ship 2']]);
});

test('a retry that keeps nothing starts at a new time', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const times = new Set<number>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    times.add(+run.now());
    await undoable(run, 'charge');
    await step(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await scheduler.advance('1s');
  await (await retry(first)).result();
  expect(times.size).toBe(2);
});

test('a retry that was cancelled before it started does not make a later one keep a uuid', async () => {
  const { scheduler, down, undoable, retry } = await open();
  const ids: string[] = [];
  const order = scheduler.durable('order', async (_input: null, run) => {
    ids.push(`${run.uuid()} ${run.random()}`);
    await undoable(run, 'charge');
    if (down.has('bug')) fail('a bug');
    await undoable(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await first.result().catch(() => order.pause());
  const second = await retry(first, 'bug');
  await second.cancel();
  await order.resume();
  await scheduler.advance('1m');
  await (await retry(await second.retry())).result();
  const [refunded = [], last = []] = ids.slice(-2).map((one) => one.split(' '));
  expect(last.filter((value) => refunded.includes(value))).toEqual([]);
});

test.each([
  { method: 'uuid', repeat: ['quote'], idCounts: [2, 2] },
  { method: 'random', repeat: ['quote'], idCounts: [2, 2] },
  { method: 'uuid', repeat: ['same:values'], idCounts: [1, 2] },
] as const)('a value that precedes kept and compensated work refuses the retry: %o', async (one) => {
  const { scheduler, down, step, undoable, retry } = await open();
  const [early, late] = [new Set<unknown>(), new Set<unknown>()];
  const order = scheduler.durable('order', async (_input: null, run) => {
    early.add(run[one.method]());
    await step(run, 'quote');
    late.add(run[one.method]());
    await undoable(run, 'charge');
    await step(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await expect(retry(first)).rejects.toThrow(/"quote".*run\.uuid\(\).*"same:values"/);
  await expect(first.retry({ repeat: ['charge'], keepOthers: true })).rejects.toThrow('run.uuid()');
  await (await first.retry({ repeat: one.repeat })).result();
  expect([early.size, late.size]).toEqual(one.idCounts);
});

test('a child that has compensated all its steps starts again with a new uuid', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const ids = new Set<string>();
  const pay = scheduler.durable('pay', (id: string, run) => {
    ids.add(id);
    return undoable(run, 'charge').then(() => step(run, 'ship'));
  });
  const order = scheduler.durable('order', (_input: null, run: DurableContext) => run.call('pay', pay, run.uuid()));
  down.add('ship');
  expect([await (await retry(await order.submit(null))).result(), ids.size]).toEqual(['ship 2', 2]);
});

test('a uuid from before a child with kept and compensated steps refuses the retry', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const pay = scheduler.durable('pay', async (_id: string, run) => {
    await step(run, 'quote');
    await undoable(run, 'charge');
    await step(run, 'ship');
  });
  const order = scheduler.durable('order', (_input: null, run: DurableContext) => run.call('pay', pay, run.uuid()));
  down.add('ship');
  const first = await order.submit(null);
  await expect(retry(first)).rejects.toThrow(/"pay".*run\.uuid\(\)/);
  await (await first.retry({ repeat: ['same:values'] })).result();
  expect(calls).toEqual(['charge 2', 'ship 2']);
});

test('a kept uuid in the input of a compensated child refuses the retry', async () => {
  const { scheduler, down, step, retry } = await open();
  const charge = scheduler.handle('charge', (id: string) => id);
  const order = scheduler.durable('order', async (_input: null, run) => {
    const id = run.uuid();
    await step(run, 'quote');
    await run.call('charge', charge, id, { undo: () => undefined });
    await step(run, 'ship');
  });
  down.add('ship');
  await expect(retry(await order.submit(null))).rejects.toThrow(/"quote".*run\.uuid\(\)/);
});

test('a retry may draw more uuids where the failed run has thrown', async () => {
  const { scheduler, down, step, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'quote');
    const ids = [run.uuid(), down.has('bug') ? fail('a bug') : run.uuid()];
    await run.sleep('pack', { ms: 60_000 });
    return ids.length;
  });
  down.add('bug');
  expect(await (await retry(await order.submit(null))).result()).toBe(2);
});
