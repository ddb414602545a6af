import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, type DurableContext, type StepContext } from '../../tasks/index.js';
import { DAY_MS, delay, fail, ONCE } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { FROM_STEP, open } from './retry-from-step.fixture.js';
import { elapsedMs } from './test-scheduler.fixture.js';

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

async function collectingErrors(items: string, work: (item: string) => Promise<unknown>): Promise<void> {
  const errors: unknown[] = [];
  for (const item of items) await work(item).catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw new AggregateError(errors, 'some have failed');
}

test.each<[string, string, (run: DurableContext, pay: (context: StepContext) => unknown) => unknown]>([
  ['called run.uuid()', 'ab', (run) => run.uuid()],
  ['took the signal "review"', 'ab', (run) => run.waitFor('review')],
  ['used the name "pay" again', 'abc', (run, pay) => run.step('pay', pay)],
  ['the retry stopped before step "pay"', 'ab', (run, pay) => run.step('pay', pay)],
])('a loop that collects errors gives nothing to another item: %s', async (reason, items, rest) => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const payout = scheduler.durable('payout', (_input: null, run) =>
    collectingErrors(items, (item) => step(run, item).then(() => rest(run, (context) => call('pay', context)))),
  );
  down.add('a');
  const first = await payout.submitWithSignal(null, { name: 'review', payload: 1 }, { key: 'k' });
  await expect(retry(first).then((next) => next.result())).rejects.toThrow(reason);
  expect(calls).toEqual(reason.includes('stopped') ? ['a 1'] : []);
});

test.each([
  ['the recorded outcome may belong to other work', () => 'pay'],
  ['the function no longer makes that call', (item: string) => `pay-${item}`],
])('a retry stops if a compensated step returns other items: %s', async (reason, nameOf) => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const payout = scheduler.durable('payout', async (_input: null, run) => {
    for (const item of await run.step('claim', () => (down.size > 0 ? 'ab' : 'cab'), { undo: () => undefined }))
      await run.step(nameOf(item), (context) => call(item, context));
    await step(run, 'report');
  });
  down.add('report');
  await expect((await retry(await payout.submit(null))).result()).rejects.toThrow(reason);
  expect(calls).toEqual([]);
});

test.each([
  ['has ended', 0],
  ['is still running', 500],
])('a retry stops at a call that is no longer made when a concurrent step %s', async (_state, shipMs) => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const order = scheduler.durable('order', (_input: null, run) => {
    const reserve = () => delay(100).then(() => ({ isShort: down.size > 0 }));
    return Promise.all([
      run
        .step('reserve', reserve, { undo: (_result, context) => call('undo reserve', context) })
        .then(({ isShort }) => isShort && step(run, 'restock')),
      run.step('ship', (context) => delay(down.size > 0 ? 500 : shipMs).then(() => call('ship', context))),
    ]);
  });
  down.add('ship');
  const second = await retry(await order.submit(null));
  await scheduler.advance(60_000);
  expect(calls).toContain('undo reserve 2');
  await expect(second.result()).rejects.toThrow('stopped before step "restock": step "reserve" has a new result');
});

test('a retry stops before the alert of another item, and the next retry continues', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const payout = scheduler.durable('payout', async (_input: null, run) => {
    for (const item of 'ab')
      await step(run, item).catch((error: unknown) => step(run, 'alert').then(() => Promise.reject(error)));
  });
  down.add('a');
  const second = await retry(await payout.submit(null), 'b');
  await expect(second.result()).rejects.toThrow('stopped before step "alert": step "b" has failed (b is down)');
  expect(calls).toEqual(['a 1', 'b 1']);
  await (await retry(second)).result();
  expect(calls).toEqual(['b 1']);
});

test('a loop that calls one task from two places gives no key to another item', async () => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const check = scheduler.handle('check', call);
  const payout = scheduler.durable('payout', (_input: null, run) =>
    collectingErrors('ab', async (item) => {
      if (item === 'a') await run.call(item, check, item, { priority: 9 });
      else await run.call(item, check, item);
      await step(run, 'pay');
    }),
  );
  down.add('a');
  await expect((await retry(await payout.submit(null))).result()).rejects.toThrow('stopped before step "pay"');
  expect(calls).toEqual(['a 1']);
});

test("a catch block that repeats the work for another item keeps that item's key", async () => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const quote = scheduler.handle('quote', call);
  const order = scheduler.durable('order', async (_input: null, run) => {
    const buy = (item: string) => run.call(item, quote, item).then(() => step(run, 'pay'));
    await buy('a').catch((error: unknown) => buy('b').then(() => Promise.reject(error)));
  });
  down.add('a');
  await expect((await retry(await order.submit(null))).result()).rejects.toThrow('stopped before step "pay"');
  expect(calls).toEqual(['a 1']);
});

test('a loop of compensated steps continues with their new ids', async () => {
  const { scheduler, calls, down, call, retry } = await open();
  const trip = scheduler.durable('trip', async (_input: null, run) => {
    for (const leg of 'ab')
      await run.step('book', (context) => ({ id: call(leg, context) }), { undo: () => undefined });
  });
  down.add('b');
  await (await retry(await trip.submit(null))).result();
  expect(calls).toEqual(['a 2', 'b 1']);
});

test('a retry that fails early loses no value, result or caught failure', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const ids = new Set<string>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'reserve');
    ids.add(run.uuid());
    await step(run, 'card').catch(() => step(run, 'invoice'));
    await step(run, 'ship');
  });
  down.add('card').add('ship');
  await (await retry(await retry(await order.submit(null), 'reserve'))).result();
  expect([calls, ids.size]).toEqual([['reserve 2', 'ship 1'], 1]);
});

test('a caught failure stays caught if a retry fails before the next step can start again', async () => {
  const { scheduler, calls, down, call, step, retry } = await open();
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.all([
      step(run, 'card').catch(() =>
        run.step('invoice', (context) => delay(500, context.signal).then(() => call('invoice', context))),
      ),
      run.step('check', () => delay(100)).then(() => down.has('stock') && fail('out of stock')),
    ]),
  );
  down.add('card').add('stock');
  await (await retry(await retry(await order.submit(null), 'stock'))).result();
  expect(calls).toEqual(['invoice 1']);
});

test('a step with an undo that never started does not prevent a retry', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'book');
    const paid = step(run, 'pay');
    await Promise.all([paid.finally(() => undoable(run, 'book')), paid]);
  });
  down.add('pay');
  await (await retry(await order.submit(null))).result();
  expect(calls).toEqual(['book 2', 'pay 1', 'book 3']);
});

test('a child keeps its steps through a retry in which it never started', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const inner = scheduler.durable('inner', (_input: null, run) => step(run, 'charge').then(() => step(run, 'ship')));
  const outer = scheduler.durable('outer', (_input: null, run) =>
    Promise.all([
      run.call('inner', defineTask('inner'), null),
      run.sleep('s', { ms: 500 }).then(() => step(run, 'mail')),
    ]),
  );
  down.add('ship');
  const first = await outer.submit(null);
  await scheduler.advance('1s');
  await inner.pause();
  const last = await retry(await retry(first, 'mail'));
  await inner.resume();
  await last.result();
  expect(calls.sort()).toEqual(['mail 1', 'ship 1']);
});

test('a retry says that a failure is only the recorded one, and repeats it once the function throws it', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  let hasCause = false;
  const article = scheduler.durable('article', (_input: null, run) =>
    step(run, 'publish').catch(async (cause: unknown) => {
      await step(run, 'tell');
      throw new Error('not published', hasCause ? { cause } : {});
    }),
  );
  down.add('publish');
  const second = await retry(await article.submit(null));
  await expect(second.result()).rejects.toThrow('not published (step "publish" did not run again');
  hasCause = true;
  await (await retry(await retry(second))).result();
  expect(calls).toEqual(['publish 1']);
});

test('an open retry holds the key of the first run, and is cancelled through its id', async () => {
  const { scheduler, calls, down, step, retry } = await open({ history: {} });
  const plan = scheduler.durable('plan', (_input: null, run) => step(run, 'charge').then(() => run.waitFor('end')));
  down.add('charge');
  const first = await plan.submit(null, { key: 'k' });
  const last = await retry(await retry(first, 'charge'));
  await scheduler.advance('35d');
  for (const options of [{}, { delayMs: 5 }, { orderKey: 'o' }])
    expect(await plan.submit(null, { key: 'k', ...options })).toMatchObject({ id: last.id, isDuplicate: true });
  expect(await first.cancel()).toBe(true);
  await expect(last.result()).rejects.toMatchObject({ state: 'CANCELLED' });
  expect([await first.cancel(), calls]).toEqual([false, ['charge 1']]);
});
