import { expect, test } from 'vitest';
import { z } from 'zod';
import { DAY_MS, fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { open } from './retry-from-step.fixture.js';

test.each([
  [() => 1, /^reserve 2$/],
  [Math.random, /the schema now adds another value for input.id/],
])('a retried child gets its new input, unless a default would change (%#)', async (id, end) => {
  const { scheduler, down, step, undoable, retry } = await open();
  const schema = z.object({ held: z.string(), id: z.number().default(id) });
  const ship = scheduler.durable(
    'ship',
    ({ held }, run) =>
      step(run, 'book')
        .then(() => run.sleep('s', { ms: DAY_MS }))
        .then(() => held),
    { schema },
  );
  const order = scheduler.durable('order', async (_input: null, run) =>
    run.call('ship', ship, { held: await undoable(run, 'reserve') }),
  );
  down.add('book');
  expect(await (await retry(await order.submit(null))).result().catch(String)).toMatch(end);
});

test.each([
  ['step "label reserve 1"', (held: string) => `label ${held}`],
  ['patch "p"', () => 'label'],
])('a patched child stops before %s if its new input takes another path', async (place, nameOf) => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const ship = scheduler.durable('ship', async (held: string, run) => {
    await step(run, nameOf(held));
    if (held === 'reserve 1') run.patched('p');
    await step(run, 'book');
  });
  const order = scheduler.durable('order', async (_input: null, run) =>
    run.call('ship', ship, await undoable(run, 'reserve')),
  );
  down.add('book');
  const second = await retry(await order.submit(null));
  await scheduler.advance(60_000);
  expect(calls).toEqual(['reserve 2', 'undo reserve 2']);
  await expect(second.result()).rejects.toThrow(`stopped before ${place}: the input has changed`);
});

test('a retried child that has passed its patch pauses during a rollback', async () => {
  const { scheduler, calls, down, undoable, retry } = await open();
  const version = (isPatched: boolean) => (one: typeof scheduler) => {
    const ship = one.durable('ship', async (_held: string, run) => {
      if (isPatched) run.patched('p');
      await (down.has('pack') ? fail('no boxes') : run.sleep('pack', { ms: DAY_MS }));
    });
    return one.durable('order', async (_input: null, run) => run.call('ship', ship, await undoable(run, 'reserve')));
  };
  down.add('pack');
  const { id } = await retry(await version(true)(scheduler).submit(null));
  await scheduler.advance(100);
  const rolledBack = await deployed(scheduler, version(false));
  await rolledBack.advance(DAY_MS);
  const restored = await deployed(rolledBack, version(true));
  await restored.advance(DAY_MS);
  await restored.run(id).result();
  expect(calls).toEqual(['reserve 2']);
});
