import { expect, test, vi } from 'vitest';
import { PermanentFailure } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { reasonOf, startedShop } from './shop.fixture.js';

test.each([
  ['ship', 'FAILED charge ship'],
  ['charge', 'FAILED charge'],
])('a retry that throws before the interrupted step %s names it, and refunds nothing', async (slow, end) => {
  const { scheduler, act, endOf } = await startedShop();
  const workOf = (name: string) => act(name, name === slow ? 5_000 : 0);
  let isDeployed = false;
  const order = scheduler.durable('order', async (_input: null, run) => {
    if (isDeployed && slow === 'charge') fail('closed');
    await run.step('charge', workOf('charge'), { undo: act('refund') });
    if (isDeployed) fail('closed');
    await run.step('ship', workOf('ship'), { undo: 'impossible' });
  });
  const run = await order.submit(null);
  await scheduler.advance('1s');
  await run.cancel({ force: true });
  await scheduler.advance('1m');
  isDeployed = true;
  const retry = await run.retry();
  expect(await endOf(retry)).toBe(end);
  expect(await reasonOf(retry)).toContain(`did not reach step "${slow}"`);
});

test.each(['durable function', 'workflow', 'sub-workflow'])(
  'a second retry of a %s does not drop its repeat',
  async (kind) => {
    const { scheduler, act } = await startedShop();
    const submit = async (name: string) => {
      const ship = vi.fn(act('ship', 60_000)).mockRejectedValueOnce(new PermanentFailure('sold out'));
      const graph = (id: string) =>
        scheduler.workflow(id).step('charge', [], act('charge')).step('ship', ['charge'], ship);
      const order =
        kind === 'durable function'
          ? scheduler.durable(name, (_input: null, run) =>
              run.step('charge', act('charge')).then(() => run.step('ship', ship)),
            )
          : kind === 'workflow'
            ? graph(name)
            : scheduler.workflow(name).workflow('sub', [], graph(`${name}-sub`));
      const run = await order.submit(null);
      return reasonOf(run).then(() => run);
    };
    const [kept, repeated] = [await submit('kept'), await submit('repeated')];
    const options = { repeat: [kind === 'sub-workflow' ? 'sub+charge' : 'charge'], keepOthers: true };
    await kept.retry();
    await expect(kept.retry(options)).rejects.toThrow('already retried');
    const { id } = await repeated.retry(options);
    await scheduler.advance('1s');
    expect([(await repeated.retry(options)).id, (await repeated.retry()).id]).toEqual([id, id]);
  },
);
