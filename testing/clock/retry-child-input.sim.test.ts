import { expect, test } from 'vitest';
import { z } from 'zod';
import { DAY_MS, fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { open } from './retry-from-step.fixture.js';

test('a child that came after a compensated step starts again with its new input', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const schema = z.object({ held: z.string(), id: z.number().default(Math.random) });
  const ship = scheduler.durable('ship', ({ held }, run) => step(run, 'book').then(() => held), { schema });
  const order = scheduler.durable('order', async (_input: null, run) =>
    run.call('ship', ship, { held: await undoable(run, 'reserve') }),
  );
  down.add('book');
  expect(await (await retry(await order.submit(null))).result()).toBe('reserve 2');
});

test.each([
  [() => 1, /^corrected$/],
  [Math.random, /the schema now adds another value for input.id/],
])(
  'a retried child gets the input that a deploy has corrected, unless a default would change (%#)',
  async (id, end) => {
    const { scheduler, down, step, retry } = await open();
    const schema = z.object({ held: z.string(), id: z.number().default(id) });
    const ship = scheduler.durable('ship', ({ held }, run) => step(run, 'book').then(() => held), { schema });
    const order = scheduler.durable('order', (_input: null, run) =>
      run.call('ship', ship, { held: down.size > 0 ? 'wrong' : 'corrected' }),
    );
    down.add('book');
    expect(await (await retry(await order.submit(null))).result().catch(String)).toMatch(end);
  },
);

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
