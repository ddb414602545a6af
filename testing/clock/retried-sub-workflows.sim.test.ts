import { describe, expect, test } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { fail, ONCE } from '../durable/trial.fixture.js';
import { startedShop } from './shop.fixture.js';

describe.each(['sub-workflow', 'list of sub-workflows', 'nested sub-workflow'])('a shipment in a %s', (kind) => {
  /** The steps in `declined` have no effect, and those in `lost` fail after their effect. */
  async function parcelShop() {
    const shop = await startedShop();
    const { scheduler, act } = shop;
    const [declined, lost] = [new Set<string>(), new Set<string>()];
    const work =
      (name: string) =>
      async (...given: unknown[]) => {
        if (declined.has(name)) throw new PermanentFailure('declined');
        await act(name)(...given);
        return lost.has(name) ? fail('no response') : [1];
      };
    const parcel = scheduler
      .workflow('parcel')
      .step('label', [], work('label'))
      .step('ship', ['label'], work('ship'), { ...ONCE, undo: 'impossible' });
    const child = kind === 'nested sub-workflow' ? scheduler.workflow('depot').workflow('inner', [], parcel) : parcel;
    const paid = scheduler.workflow('order').step('charge', [], work('charge'), { undo: act('refund') });
    const order =
      kind === 'list of sub-workflows'
        ? paid.eachWorkflow('send', 'charge', child)
        : paid.workflow('send', ['charge'], child);
    return { ...shop, declined, lost, order };
  }

  test('that was declined does not keep the charge of a keepOthers retry', async () => {
    const { order, endOf, declined } = await parcelShop();
    declined.add('ship');
    const first = await order.submit(null);
    expect(await endOf(first)).toBe('FAILED charge label refund');
    const second = await first.retry({ keepOthers: true });
    expect(await endOf(second)).toBe('FAILED charge label refund charge refund');
    declined.clear();
    expect(await endOf(await second.retry({ keepOthers: true }))).toBe(
      'SUCCEEDED charge label refund charge refund charge ship',
    );
  });

  test('that may have happened keeps the charge of every later retry', async () => {
    const { order, endOf, declined, lost } = await parcelShop();
    lost.add('ship');
    let run = await order.submit(null);
    expect(await endOf(run)).toBe('FAILED charge label ship');
    for (const [step, repeat] of [
      ['charge', ['charge']],
      ['label', []],
      ['ship', []],
      ['ship', []],
    ] as const) {
      declined.clear();
      declined.add(step);
      run = await run.retry({ keepOthers: true, repeat });
      expect(await endOf(run)).toMatch(/^FAILED charge label ship( charge)?$/);
    }
  });
});
