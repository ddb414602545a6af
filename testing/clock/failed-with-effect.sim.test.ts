import { describe, expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

describe.each(['step', 'child'])('a function that catches the lost response of a shipping %s', (kind) => {
  async function orderWith(fallback: string | undefined, error = new Error('no response')) {
    const { scheduler, act, endOf } = await startedShop();
    const response = vi.fn().mockRejectedValueOnce(error);
    const ship = (...given: unknown[]) => act('ship')(...given).then(response);
    const [child, final] = [scheduler.handle('ship', ship, ONCE), { undo: 'impossible' } as const];
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('charge', act('charge'), { undo: act('refund') });
      try {
        await (kind === 'step' ? run.step('ship', ship, { ...final, ...ONCE }) : run.call('ship', child, null, final));
      } catch {
        await run.step('alert', act('alert'), { undo: 'harmless' });
        if (fallback !== undefined) await run.step(fallback, act(fallback));
      }
    });
    return { run: await order.submit(null), endOf };
  }

  test.each(['backup', undefined])(
    'fails with the fallback %s, and its retry ships with the same key',
    async (name) => {
      const { run, endOf } = await orderWith(name);
      expect(await endOf(run)).toBe('FAILED charge ship alert');
      expect(await reasonOf(run)).toContain('"ship" has failed, but cannot be undone');
      expect(await endOf(await run.retry())).toBe('SUCCEEDED charge ship alert');
    },
  );

  test('goes on if the shipment was declined', async () => {
    const { run, endOf } = await orderWith('backup', new PermanentFailure('declined'));
    expect(await endOf(run)).toMatch(/^SUCCEEDED .* backup$/);
  });
});

test('a shipment that loses its response after its Promise.all has rejected fails the run', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = (...given: unknown[]) => act('ship', 1_000)(...given).then(() => fail('no response'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const reserve = run.step('reserve', () => delay(100).then(() => Promise.reject(new PermanentFailure('sold out'))));
    await Promise.all([run.step('ship', ship, { undo: 'impossible', ...ONCE }), reserve]).catch(() => undefined);
  });
  expect(await endOf(await order.submit(null))).toBe('FAILED ship');
});

test.each([
  ['a child', 'FAILED charge'],
  ['continueAsNew', 'FAILED charge'],
  ['a step', 'SUCCEEDED charge refund charge'],
])('a parent that replaces a failed child, which has charged with %s, ends as %s', async (how, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const charge = (run: DurableContext) => run.step('charge', act('charge'), { undo: act('refund') });
  const pay = scheduler.durable('pay', (_input: null, run) => charge(run));
  const fulfil = scheduler.durable('fulfil', async (warehouse: string, run): Promise<void> => {
    if (!warehouse.endsWith('paid')) {
      await (how === 'a child' ? run.call('pay', pay, null) : charge(run));
      if (how === 'continueAsNew') return run.continueAsNew(`${warehouse} paid`);
    }
    if (warehouse.startsWith('A')) fail('sold out');
  });
  const order = scheduler.durable('order', (_input: null, run) =>
    run.call('A', fulfil, 'A').catch(() => run.call('B', fulfil, 'B')),
  );
  expect(await endOf(await order.submit(null))).toBe(end);
});

test('a shipment that has lost a race and its response gets no backup when it is awaited again', async () => {
  const { scheduler, act, endOf } = await startedShop();
  const ship = (...given: unknown[]) => act('ship', 2_000)(...given).then(() => fail('no response'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    const shipment = run.step('ship', ship, { undo: 'impossible', ...ONCE });
    await Promise.race([shipment, run.sleep('slow', { ms: 1_000 })]);
    await run.step('mail', act('mail', 3_000), { undo: 'harmless' });
    await shipment.catch(() => run.step('backup', act('backup')));
  });
  expect(await endOf(await order.submit(null))).toMatch(/^FAILED ship( mail)?$/);
});

test.each(['is cancelled', 'fails'])(
  'a run that %s between its shipment and its charge names the shipment',
  async (how) => {
    const { scheduler, act } = await startedShop();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await run.step('ship', act('ship', 5_000), { undo: 'impossible' });
      if (how === 'fails') fail('no card');
      await run.step('charge', act('charge'), { undo: act('refund') });
    });
    const run = await order.submit(null);
    await scheduler.advance('1s');
    if (how === 'is cancelled') await run.cancel();
    expect(await reasonOf(run)).toContain('not compensated, so any effect of step "ship" remains');
  },
);
