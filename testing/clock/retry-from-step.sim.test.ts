import { expect, test } from 'vitest';
import { z } from 'zod';
import { PermanentFailure, type DurableContext, type Run, type StepContext } from '../../service/tasks/index.js';
import { DAY_MS, delay, fail, ONCE } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { elapsedMs, startedScheduler } from './test-scheduler.fixture.js';

const FROM_STEP = { fromFailedStep: true };

/** A scheduler whose fake service logs each call. The number after a name tells its idempotency keys apart. */
async function open() {
  const { scheduler } = await startedScheduler();
  const [calls, down, keys] = [[] as string[], new Set<string>(), new Map<string, string[]>()];
  const call = (name: string, { idempotencyKey }: StepContext): string => {
    keys.set(name, [...new Set([...(keys.get(name) ?? []), idempotencyKey])]);
    calls.push(`${name} ${keys.get(name)!.indexOf(idempotencyKey) + 1}`);
    if (down.has(name)) throw new PermanentFailure(`${name} is down`);
    return calls.at(-1)!;
  };
  const step = (run: DurableContext, name: string) => run.step(name, (context) => call(name, context));
  const undoable = (run: DurableContext, name: string) =>
    run.step(name, (context) => call(name, context), { undo: (_result, context) => call(`undo ${name}`, context) });
  /** Waits for the run to fail, and retries it while only `stillDown` fails. */
  const retry = async <Result>(run: Run<Result>, ...stillDown: string[]): Promise<Run<Result>> => {
    await expect(run.result()).rejects.toMatchObject({ state: 'FAILED' });
    calls.length = 0;
    down.clear();
    for (const name of stillDown) down.add(name);
    return run.retry(FROM_STEP);
  };
  return { scheduler, calls, down, call, step, undoable, retry };
}

test('a retry keeps results, values and keys, and repeats compensated steps under new keys', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const seen = new Set<string>();
  const order = scheduler.durable(
    'order',
    async ({ id }, run) => {
      const results = [await step(run, 'quote'), await undoable(run, 'reserve'), await step(run, 'charge')];
      await run.sleep('pack', { ms: DAY_MS });
      seen.add([id, run.id, run.uuid(), run.patched('p')].join());
      return [...results, await step(run, 'ship')];
    },
    { schema: z.object({ id: z.number().default(Math.random) }) },
  );
  down.add('ship');
  const first = await order.submit({});
  const second = await retry(first, 'ship');
  await scheduler.advance(0);
  expect(calls).toEqual(['reserve 2', 'ship 1', 'undo reserve 2']);
  expect(await (await retry(second)).result()).toEqual(['quote 1', 'reserve 3', 'charge 1', 'ship 1']);
  expect([calls, seen.size, elapsedMs(scheduler.now)]).toEqual([['reserve 3', 'ship 1'], 1, DAY_MS]);
  expect((await first.retry(FROM_STEP)).id).toBe(second.id);
  expect(await (await first.retry()).result()).toEqual(['quote 2', 'reserve 4', 'charge 2', 'ship 2']);
});

test('a failure that the function has dealt with stays, and one that it throws later is repeated', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'card').catch(() => step(run, 'invoice'));
    await step(run, 'ship').catch(async (cause: unknown) => {
      await step(run, 'alert');
      throw new Error('not shipped', { cause });
    });
  });
  down.add('card').add('ship');
  await (await retry(await order.submit(null))).result();
  expect(calls).toEqual(['ship 1']);
});

test('the steps and children that followed the failure run again, with their old keys', async () => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const work = scheduler.handle('work', call);
  const order = scheduler.durable('order', async (_input: null, run) => {
    try {
      await Promise.all([run.sleep('late', { ms: 5 }).then(() => step(run, 'ship')), step(run, 'mail')]);
      return await run.step('status', () => 'shipped');
    } catch (error) {
      await run.step('status', () => 'failed');
      throw error;
    } finally {
      await step(run, 'clean up');
      await run.call('report', work, 'report');
    }
  });
  down.add('ship');
  expect(await (await retry(await retry(await order.submit(null), 'ship'))).result()).toBe('shipped');
  expect(calls).toEqual(['ship 1', 'clean up 1', 'report 1']);
});

test('a deadline that has won a race starts afresh', async () => {
  const { scheduler, down, retry } = await open();
  const slow = scheduler.handle('slow', (_input: null, { signal }) => delay(down.size > 0 ? 50_000 : 1_000, signal));
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.race([run.call('slow', slow, null), run.sleep('deadline', { ms: 5_000 }).then(() => fail('too late'))]),
  );
  down.add('slow');
  expect(await (await retry(await order.submit(null))).result()).toBeNull();
});

test('concurrent chains keep their own steps, although the repeated steps end in another order', async () => {
  const { scheduler, down, step, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    const charged = await Promise.all(
      [1, 2, 3].map(async (item) => {
        await run.step('reserve', () => delay(down.size > 0 ? item : 9 - item), { undo: () => undefined });
        return run.step('charge', () => item);
      }),
    );
    return step(run, 'ship').then(() => charged);
  });
  down.add('ship');
  expect(await (await retry(await order.submit(null))).result()).toEqual([1, 2, 3]);
});

test.each([{}, { dedupeWhileOpen: true }, { dedupeForMs: 2 * DAY_MS }])(
  'with %j, a retry waits again after a timeout, and gets the signals for the old run',
  async (options) => {
    const { scheduler, retry } = await open();
    const order = scheduler.durable(
      'order',
      async (_input: null, run) => [
        (await run.waitFor('review', { timeoutMs: DAY_MS })) ?? fail('not reviewed'),
        await run.waitFor('early'),
        await run.waitFor('by id'),
      ],
      options,
    );
    const first = await order.submitWithSignal(null, { name: 'early', payload: 2 }, { key: 'o1' });
    const second = await retry(first);
    await scheduler.advance('1h');
    await order.signal('o1', 'review', 1);
    await first.signal('by id', 3);
    expect(await second.result()).toEqual([1, 2, 3]);
  },
);

test('a failed child keeps its key, and a durable child continues from its own failed step', async () => {
  const { scheduler, calls, down, call, step, undoable, retry } = await open();
  const work = scheduler.handle('work', call);
  const inner = scheduler.durable('inner', async (_input: null, run) => [
    await step(run, 'charge'),
    await undoable(run, 'reserve'),
    await run.call('ship', work, 'ship'),
  ]);
  const outer = scheduler.durable('outer', async (_input: null, run) => {
    await run.call('mail', work, 'mail');
    await run.call('book', work, 'book', { undo: () => undefined });
    return run.call('inner', inner, null);
  });
  down.add('ship');
  // The second run fails before it reaches the child.
  const last = await retry(await retry(await retry(await outer.submit(null), 'book'), 'ship'));
  expect(await last.result()).toEqual(['charge 1', 'reserve 3', 'ship 1']);
  expect(calls).toEqual(['book 3', 'reserve 3', 'ship 1']);
});

test('a retry that continues as new gets new keys', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const monthly = scheduler.durable('monthly', (left: number, run) =>
    step(run, 'charge').then(() => left > 0 && run.continueAsNew(left - 1)),
  );
  down.add('charge');
  await (await retry(await monthly.submit(2))).result();
  expect(calls).toEqual(['charge 1', 'charge 2', 'charge 3']);
});

test('a retry pauses if a step that has succeeded was renamed', async () => {
  const { scheduler, down, step } = await open();
  const order = (name: string) => (_input: null, run: DurableContext) => step(run, name).then(() => step(run, 'ship'));
  down.add('ship');
  const { id } = await scheduler.durable('order', order('charge')).submit(null);
  await scheduler.advance('1s');
  const next = await deployed(scheduler, (one) => one.durable('order', order('pay')));
  await expect((await next.run(id).retry(FROM_STEP)).result()).rejects.toThrow('the journal has step "charge" next');
});

test('a failed compensation must be finished first, and other runs are refused with the reason', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const order = scheduler.durable(
    'order',
    (_input: null, run) => undoable(run, 'reserve').then(() => step(run, 'ship')),
    { dedupeWhileOpen: true },
  );
  down.add('ship').add('undo reserve');
  const first = await order.submit(null, { key: 'k' });
  await expect(retry(first)).rejects.toThrow('its compensation is unfinished');
  const compensated = await first.retry();
  const other = await order.submit(null, { key: 'k', delayMs: DAY_MS });
  await expect(retry(compensated)).rejects.toThrow(`its key now belongs to ${other.id}`);
  await other.cancel();
  await expect(compensated.retry({ ...FROM_STEP, input: 1 })).rejects.toThrow('cannot change');
  const last = await retry(compensated);
  await last.result();
  expect(calls).toEqual(['reserve 2', 'ship 1']);
  await expect(last.retry(FROM_STEP)).rejects.toThrow('it is SUCCEEDED');
  await expect(retry(await scheduler.handle('plain', () => fail('no'), ONCE).submit(null))).rejects.toThrow(
    'has steps',
  );
});
