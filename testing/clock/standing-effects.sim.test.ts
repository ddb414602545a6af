import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext, type StepContext } from '../../tasks/index.js';
import { fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

/** A shop whose steps fail while their names are in `down`. */
async function shopWithout(...names: string[]) {
  const [shop, down] = [await startedShop(), new Set(names)];
  const work = (name: string) => (step: StepContext) => (down.has(name) ? fail('down') : shop.act(name, 1_000)(step));
  const undoable = (run: DurableContext, name: string) =>
    run.step(name, work(name), { ...ONCE, undo: shop.act(`undo-${name}`) });
  const ship = (run: DurableContext) => run.step('ship', work('ship'), { ...ONCE, undo: 'impossible' });
  return { ...shop, down, work, undoable, ship };
}

describe('the retry of an order that a backup card has paid', () => {
  async function failedOrder(kind = 'step') {
    const shop = await shopWithout('main', 'ship');
    const { scheduler, act, down, work, undoable, ship, endOf } = shop;
    const main = scheduler.handle('main', (_input: null, step) => work('main')(step), ONCE);
    const order = scheduler.durable('order', async (_input: null, run) => {
      const charge = kind === 'step' ? undoable(run, 'main') : run.call('main', main, null, { undo: act('undo-main') });
      await charge.catch(() => undoable(run, 'backup'));
      await ship(run);
    });
    const run = await order.submit(null);
    expect(await endOf(run)).toBe('FAILED undo-main backup');
    down.clear();
    return { ...shop, run };
  }

  test.each([
    ['step', false],
    ['step', true],
    ['child', true],
  ])('keeps the failure of the %s that charges the main card (keepOthers: %s)', async (kind, keepOthers) => {
    const { run, down, endOf } = await failedOrder(kind);
    down.add('ship');
    const second = await run.retry({ keepOthers });
    expect(await endOf(second)).toBe('FAILED undo-main backup');
    down.clear();
    expect(await endOf(await second.retry({ keepOthers }))).toBe('SUCCEEDED undo-main backup ship');
  });

  test('does not succeed if it charges the main card again, until the backup is declared undone', async () => {
    const { run, endOf } = await failedOrder();
    const second = await run.retry({ repeat: ['main'], keepOthers: true });
    expect(await endOf(second)).toBe('FAILED undo-main backup main ship');
    expect(await reasonOf(second)).toContain('did not reach step "backup"');
    const third = await second.retry({ repeat: ['backup'], keepOthers: true });
    expect(await endOf(third)).toBe('SUCCEEDED undo-main backup main ship');
  });
});

test('a failure that a retry has kept is not compensated again, and later gets a new key', async () => {
  const { scheduler, act, endOf } = await startedShop();
  let round = 0;
  const order = scheduler.durable('order', async (_input: null, run) => {
    const charge = (step: StepContext) => act('main')(step).then(() => round === 0 && fail('lost'));
    await run
      .step('main', charge, { ...ONCE, undo: act('undo-main') })
      .catch(() => run.step('backup', act('backup'), { undo: act('undo-backup') }));
    const ship = () => [() => fail('lost'), () => Promise.reject(new PermanentFailure('no')), () => 0][round]?.();
    await run.step('ship', ship, { ...ONCE, undo: 'impossible' });
  });
  const first = await order.submit(null);
  await reasonOf(first).then(() => round++);
  const second = await first.retry({ repeat: ['ship'], keepOthers: true });
  expect(await endOf(second)).toBe('FAILED main undo-main backup undo-backup');
  round++;
  expect(await endOf(await second.retry({ repeat: ['main'] }))).toBe(
    'SUCCEEDED main undo-main backup undo-backup main',
  );
});

test.each(['fails', 'is cancelled'])('a retry that %s before it reaches its shipment again says so', async (how) => {
  const { scheduler, down, work, undoable, ship, endOf } = await shopWithout('a', 'mail');
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'charge');
    await undoable(run, 'a').catch(() => undoable(run, 'b'));
    await ship(run);
    await run.step('mail', work('mail'), { ...ONCE, undo: 'harmless' });
  });
  const first = await order.submit(null);
  await reasonOf(first).then(() => down.add('b'));
  if (how !== 'fails') await order.pause();
  const retry = await first.retry({ repeat: ['a'], keepOthers: true });
  if (how !== 'fails') await retry.cancel().then(() => order.resume());
  expect(await endOf(retry)).not.toContain('undo-charge');
  expect(await reasonOf(retry)).toMatch(/not compensated, so any effect of step "charge".*did not reach .*step "ship"/);
});

test('a retry does not succeed without the backup charge of a run that was cancelled', async () => {
  const { scheduler, down, undoable, ship, endOf } = await shopWithout('main');
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'main').catch(() => undoable(run, 'backup'));
    await ship(run);
    await run.sleep('transit', { ms: 600_000 });
  });
  const first = await order.submit(null);
  await scheduler.advance('2m').then(() => first.cancel());
  await reasonOf(first).then(() => down.clear());
  const retry = await first.retry({ repeat: ['main'], keepOthers: true });
  expect(await endOf(retry)).toBe('FAILED undo-main backup ship main');
});

test.each(['order', 'fulfil'])('a retry that is cancelled while %s is paused names the kept child', async (name) => {
  const { scheduler, undoable, ship, endOf } = await shopWithout('ship');
  const fulfil = scheduler.durable('fulfil', (_input: null, run) => undoable(run, 'charge').then(() => ship(run)));
  const order = scheduler.durable('order', (_input: null, run) => run.call('fulfil', fulfil, null));
  const [first, paused] = [await order.submit(null), name === 'order' ? order : fulfil];
  await reasonOf(first).then(() => paused.pause());
  const retry = await first.retry();
  await scheduler.advance('1s');
  await retry.cancel().then(() => paused.resume());
  expect(await endOf(retry)).toBe('CANCELLED charge');
  expect(await reasonOf(retry)).toContain('not compensated, so any effect of call "fulfil" remains');
});

describe('after a forced cancellation', () => {
  test.each([
    [0, 'FAILED charge undo-charge'],
    [1_500, 'FAILED charge ship'],
    [5_000, 'FAILED charge ship'],
  ])('of a child after %i ms, the parent ends as %s', async (ms, end) => {
    const { scheduler, undoable, ship, endOf } = await shopWithout();
    const deliver = scheduler.durable('deliver', (_input: null, run) =>
      ship(run).then(() => run.sleep('transit', { ms: 60_000 })),
    );
    const order = scheduler.durable('order', (_input: null, run) =>
      undoable(run, 'charge').then(() => run.call('deliver', deliver, null)),
    );
    if (ms === 0) await deliver.pause();
    const run = await order.submit(null);
    await scheduler.advance(ms || 5_000);
    for await (const child of scheduler.runs({ task: 'deliver' })) await child.cancel({ force: true });
    expect(await endOf(run)).toBe(end);
    if (ms > 0) expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship');
  });

  test.each(['1m', '40d'])('a webhook is not told to refund after %s', async (wait) => {
    const { scheduler, ship } = await shopWithout();
    const order = scheduler.durable('order', (_input: null, run) => ship(run).then(() => run.waitFor('paid')));
    const run = await order.submit(null, { key: 'o1' });
    await scheduler.advance('5s').then(() => run.cancel({ force: true }));
    await scheduler.advance(wait);
    await expect(order.signal('o1', 'paid', 1, { key: 'e1' })).rejects.toMatchObject({ code: 'uncompensated' });
  });
});

test("a retry that matches a webhook against its step's key ignores that of the refunded charge", async () => {
  const { scheduler, act, ship, endOf } = await shopWithout();
  const keys: string[] = [];
  const order = scheduler.durable('order', async (_input: null, run) => {
    const charge = (step: StepContext) => (keys.push(step.idempotencyKey), step.idempotencyKey);
    const key = await run.step('charge', charge, { undo: act('refund') });
    let settled;
    do settled = await run.waitFor<string>('settled', { timeoutMs: 5_000 });
    while (settled !== undefined && settled !== key);
    if (settled === undefined) fail('not settled');
    await ship(run);
  });
  let run = await order.submit(null);
  for (const [sent, end] of [
    [0, 'FAILED refund refund'],
    [2, 'SUCCEEDED refund refund ship'],
  ] as const) {
    await reasonOf(run);
    run = await run.retry(sent === 0 ? {} : { repeat: ['settled'] });
    await scheduler.advance('1s').then(() => run.signal('settled', keys[sent]));
    expect(await endOf(run)).toBe(end);
  }
});
