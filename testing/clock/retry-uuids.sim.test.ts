import { expect, test } from 'vitest';
import type { DurableContext } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';

test('a uuid that only compensated work can have used is drawn again, even next to a sleep', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const [quoteIds, ids] = [new Set<string>(), new Set<string>()];
  const order = scheduler.durable('order', async (_input: null, run) => {
    quoteIds.add(run.uuid());
    await step(run, 'quote');
    ids.add(run.uuid());
    await Promise.all([undoable(run, 'charge'), run.sleep('pack', { ms: 10 })]);
    await step(run, 'ship');
  });
  down.add('ship');
  await (await retry(await order.submit(null))).result();
  expect([quoteIds.size, ids.size]).toEqual([1, 2]);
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
  { repeat: ['quote'], idCount: 2 },
  { repeat: ['charge'], idCount: 1 },
])('a uuid that kept and compensated work may share refuses the retry: %o', async ({ repeat, idCount }) => {
  const { scheduler, down, step, undoable, retry } = await open();
  const ids = new Set<string>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    ids.add(run.uuid());
    await Promise.all([undoable(run, 'charge'), step(run, 'quote')]);
    await step(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await expect(retry(first)).rejects.toThrow(/run\.uuid\(\).*"quote".*"charge"/);
  await (await first.retry({ repeat, keepOthers: true })).result();
  expect(ids.size).toBe(idCount);
});

test('a uuid from before a child that has compensated its own step refuses the retry', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const pay = scheduler.durable('pay', (_id: string, run) => undoable(run, 'charge').then(() => step(run, 'ship')));
  const order = scheduler.durable('order', (_input: null, run: DurableContext) => run.call('pay', pay, run.uuid()));
  down.add('ship');
  const first = await order.submit(null);
  await expect(retry(first)).rejects.toThrow(/run\.uuid\(\).*"pay > charge"/);
  expect(await (await first.retry({ repeat: ['pay'], keepOthers: true })).result()).toBe('ship 2');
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
  await expect(retry(await order.submit(null))).rejects.toThrow(/run\.uuid\(\).*"quote".*"charge"/);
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
