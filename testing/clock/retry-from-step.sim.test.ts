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
      const results = [await step(run, 'quote'), await step(run, 'charge')];
      const drawn = [run.uuid(), run.random()];
      await run.step('label', () => drawn);
      await run.sleep('pack', { ms: DAY_MS });
      seen.add([id, run.id, ...drawn, run.patched('p')].join());
      return [...results, await undoable(run, 'reserve'), await step(run, 'ship')];
    },
    { schema: z.object({ id: z.number().default(Math.random) }) },
  );
  down.add('ship');
  const first = await order.submit({});
  await expect(retry(first, 'ship')).rejects.toThrow('"label" came after a call of run.uuid()');
  const options = { repeat: ['same:values'] };
  const second = await first.retry(options);
  await scheduler.advance(0);
  expect(calls).toEqual(['reserve 2', 'ship 2', 'undo reserve 2']);
  await expect(retry(second)).rejects.toThrow('run.uuid()');
  expect(await (await second.retry(options)).result()).toEqual(['quote 1', 'charge 1', 'reserve 3', 'ship 3']);
  expect([calls, seen.size, elapsedMs(scheduler.now)]).toEqual([['reserve 3', 'ship 3'], 1, DAY_MS]);
  expect((await first.retry(FROM_STEP)).id).toBe(second.id);
});

test('a failure that the function has dealt with stays, and one that it throws later is repeated', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'card').catch(() => step(run, 'invoice'));
    await step(run, 'ship').catch(async (cause: unknown) => {
      await undoable(run, 'alert');
      throw new Error('not shipped', { cause });
    });
  });
  down.add('card').add('ship');
  await (await retry(await order.submit(null))).result();
  expect(calls).toEqual(['ship 1']);
});

test('a refund in a catch block refuses the retry, and creates no run', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'charge');
    await step(run, 'ship').catch((error: unknown) => step(run, 'refund').then(() => Promise.reject(error)));
  });
  down.add('ship');
  await expect(retry(await order.submit(null))).rejects.toThrow(': "refund" came after the failure');
  await scheduler.advance('1h');
  expect(calls).toEqual([]);
});

test('an operator overrides a refusal by naming the steps to repeat, also those of a child', async () => {
  const { scheduler, calls, down, step } = await open();
  const inner = scheduler.durable('inner', async (_input: null, run) => {
    await step(run, 'quote');
    await step(run, 'charge');
    await step(run, 'ship').catch((error: unknown) => step(run, 'refund').then(() => Promise.reject(error)));
  });
  down.add('ship');
  const first = await scheduler.durable('outer', (_input: null, run) => run.call('c', inner, null)).submit(null);
  await first.result().catch(() => down.clear());
  await expect(first.retry()).rejects.toThrow(': "c > refund" came after');
  await expect(first.retry({ repeat: ['refund'] })).rejects.toThrow('repeat names "refund", but');
  await expect(first.retry({ repeat: ['c > quote', 'c > refund'] })).rejects.toThrow(': "c > charge" came after');
  await (await first.retry({ repeat: ['c > charge', 'c > refund'], keepOthers: true })).result();
  expect(calls.slice(4)).toEqual(['charge 2', 'ship 2']);
});

test('a request does not mix its journal with that of an earlier request that repeats other steps', async () => {
  const { scheduler, down, step } = await open();
  const order = scheduler.durable('order', (_input: null, run) => step(run, 'a').then(() => step(run, 'b')), {
    dedupeWhileOpen: true,
  });
  down.add('b');
  const first = await order.submit(null, { key: 'k' });
  await first.result().catch(() => down.clear());
  const other = await order.submit(null, { key: 'k', delayMs: DAY_MS });
  await expect(first.retry({ repeat: ['a'] })).rejects.toThrow('its key now belongs to');
  await other.cancel();
  await expect(first.retry()).rejects.toThrow('has prepared a retry with "a"');
  expect(await (await first.retry({ repeat: ['a'] })).result()).toBe('b 2');
});

test.each([
  [false, ['reserve 2']],
  [true, []],
])('a cancelled run continues, and repeats only what was compensated (force: %s)', async (force, expected) => {
  const { scheduler, calls, step, undoable } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'charge');
    await undoable(run, 'reserve');
    await run.sleep('pack', { ms: DAY_MS });
  });
  const first = await order.submit(null);
  await scheduler.advance('1h');
  await first.cancel({ force });
  await first.result().catch(() => (calls.length = 0));
  await (await first.retry()).result();
  expect(calls).toEqual(expected);
});

test('a run that was ended during its first compensation is refused', async () => {
  const { scheduler } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.step('charge', () => 1, { undo: (_result, { signal }) => delay(30_000, signal) });
    await run.waitFor('never');
  });
  const first = await order.submit(null);
  await scheduler.advance('1s');
  await first.cancel();
  await scheduler.advance('1s');
  await first.cancel({ force: true });
  await expect(first.retry()).rejects.toThrow('its effects are unknown');
});

test.each([
  ['threw an ordinary error', () => fail('socket hang up')],
  ['timed out', () => delay(60_000)],
])('a step that followed a compensated one and %s refuses the retry', async (_how, pay) => {
  const { scheduler, undoable, retry } = await open();
  const payout = scheduler.durable('payout', (_input: null, run) =>
    undoable(run, 'claim').then(() => run.step('pay', pay, { ...ONCE, timeoutMs: 59_000 })),
  );
  await expect(retry(await payout.submit(null))).rejects.toThrow(': "pay" came after');
});

test('steps that start together are before the cut, whichever ends first', async () => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    const ends = await Promise.allSettled([undoable(run, 'a'), step(run, 'b'), step(run, 'c')]);
    throwRejections(ends);
  });
  down.add('b');
  await (await retry(await order.submit(null))).result();
  expect(calls).toEqual(['a 2', 'b 1']);
});

test('a failure counts from the turn that awaits it, so the calls and values until then are kept', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const ids = new Set<string>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    const mail = step(run, 'mail');
    await step(run, 'quote');
    ids.add(run.uuid());
    await step(run, 'charge');
    await mail;
  });
  down.add('mail');
  await (await retry(await order.submit(null))).result();
  expect([calls, ids.size]).toEqual([['mail 1'], 1]);
});

function throwRejections(ends: readonly PromiseSettledResult<unknown>[]): void {
  const errors = ends.flatMap((end) => (end.status === 'rejected' ? [end.reason] : []));
  if (errors.length > 0) throw new AggregateError(errors);
}

test('a signal that was taken after a compensated step refuses the retry, even if the wait began earlier', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await Promise.all([run.waitFor('paid'), undoable(run, 'invoice')]);
    await step(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await scheduler.advance('1h');
  await first.signal('paid', true);
  await expect(retry(first)).rejects.toThrow(': "paid" came after');
});

test('a child that gets the id of an earlier step or child gets a new key for its compensation too', async () => {
  const { scheduler, calls, down, call, step, undoable, retry } = await open();
  const work = scheduler.handle('work', call);
  const order = scheduler.durable('order', async (_input: null, run) => {
    const isStep = (await undoable(run, 'choose')) === 'choose 2';
    const undo = (_result: unknown, context: StepContext) => call('undo book', context);
    await (isStep ? undoable(run, 'book') : run.call('book', work, 'book', { undo }));
    await step(run, 'ship');
  });
  down.add('ship');
  await retry(await retry(await order.submit(null), 'ship'), 'ship');
  await scheduler.advance('1h');
  expect(calls).toEqual(['choose 3', 'book 3', 'ship 3', 'undo book 3', 'undo choose 3']);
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
    const book = run.call('book', work, 'book', { undo: () => undefined });
    return (await Promise.all([book, run.call('inner', inner, null)]))[1];
  });
  down.add('ship');
  const last = await retry(await retry(await outer.submit(null), 'ship'));
  expect(await last.result()).toEqual(['charge 1', 'reserve 3', 'ship 3']);
  expect(calls.sort()).toEqual(['book 3', 'reserve 3', 'ship 3']);
});

test.each([
  ['is retried if it has undone its steps', true],
  ['refuses the retry if a step remains', false],
])('a failed child that followed a compensated step %s', async (_what, hasUndo) => {
  const { scheduler, calls, down, step, undoable, retry } = await open();
  const inner = scheduler.durable('inner', (_input: null, run) =>
    (hasUndo ? undoable : step)(run, 'charge').then(() => step(run, 'ship')),
  );
  const outer = scheduler.durable('outer', (_input: null, run) =>
    undoable(run, 'reserve').then(() => run.call('inner', inner, null)),
  );
  down.add('ship');
  const end = await retry(await outer.submit(null)).then((next) => next.result(), String);
  expect(end).toContain(hasUndo ? 'ship 2' : ': "inner" came after');
  expect(calls).toEqual(hasUndo ? ['reserve 2', 'charge 2', 'ship 2'] : []);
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
  await expect(retry(first)).rejects.toThrow('only resumes the compensation');
  const compensated = await first.retry();
  const other = await order.submit(null, { key: 'k', delayMs: DAY_MS });
  await expect(retry(compensated)).rejects.toThrow(`its key now belongs to ${other.id}`);
  await other.cancel();
  await expect(compensated.retry({ ...FROM_STEP, input: 1 })).rejects.toThrow('starts from the top');
  const last = await retry(compensated);
  await last.result();
  expect(calls).toEqual(['reserve 2', 'ship 2']);
  await expect(last.retry(FROM_STEP)).rejects.toThrow('it has succeeded');
});

test('a loop that collects errors is refused with the names of its later calls', async () => {
  const { scheduler, down, step, retry } = await open();
  const payout = scheduler.durable('payout', async (_input: null, run) => {
    const ends: PromiseSettledResult<unknown>[] = [];
    for (const item of 'abc') ends.push(...(await Promise.allSettled([step(run, item).then(() => step(run, 'pay'))])));
    throwRejections(ends);
  });
  down.add('b');
  await expect(retry(await payout.submit(null))).rejects.toThrow(': "c", "pay#2" came after');
});

test('a loop of compensated steps continues with their new ids', async () => {
  const { scheduler, calls, down, call, retry } = await open();
  const trip = scheduler.durable('trip', async (_input: null, run) => {
    for (const leg of 'ab')
      await run.step('book', (context) => ({ id: call(leg, context) }), { undo: () => undefined });
  });
  down.add('b');
  await (await retry(await trip.submit(null))).result();
  expect(calls).toEqual(['a 2', 'b 2']);
});

test('a retry that fails early loses no value, result or caught failure', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const ids = new Set<string>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    if (down.has('bug')) fail('a bad deploy');
    await step(run, 'quote');
    ids.add(run.uuid());
    await step(run, 'card').catch(() => step(run, 'invoice'));
    await step(run, 'ship');
  });
  down.add('card').add('ship');
  await (await retry(await retry(await order.submit(null), 'bug'))).result();
  expect([calls, ids.size]).toEqual([['ship 1'], 1]);
});

test('a caught failure stays caught if a retry fails before the next step can start again', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const order = scheduler.durable('order', (_input: null, run) =>
    step(run, 'card').catch(() => Promise.all([step(run, 'invoice'), down.has('stock') && fail('out of stock')])),
  );
  down.add('card').add('invoice');
  await (await retry(await retry(await order.submit(null), 'stock'))).result();
  expect(calls).toEqual(['invoice 1']);
});

test('a fallback that was interrupted by concurrent work refuses the retry, because it may be a refund', async () => {
  const { scheduler, down, call, step, retry } = await open();
  const order = scheduler.durable('order', (_input: null, run) =>
    Promise.all([
      step(run, 'card').catch(() =>
        run.step('invoice', (context) => delay(500, context.signal).then(() => call('invoice', context))),
      ),
      run.step('check', () => delay(100)).then(() => down.has('stock') && fail('out of stock')),
    ]),
  );
  down.add('card').add('stock');
  await expect(retry(await order.submit(null))).rejects.toThrow(': "invoice" came after');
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
  expect(calls).toEqual(['book 2', 'pay 2', 'book 3']);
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

test('a retry says that a failure is only the recorded one', async () => {
  const { scheduler, calls, down, step, retry } = await open();
  const article = scheduler.durable('article', (_input: null, run) =>
    step(run, 'publish').catch(async () => {
      await step(run, 'tell');
      throw new Error('not published');
    }),
  );
  down.add('publish');
  const second = await retry(await article.submit(null));
  await expect(second.result()).rejects.toThrow('not published (step "publish" did not run again');
  expect(calls).toEqual([]);
});

test('an open retry holds the key of the first run, and is cancelled through its id', async () => {
  const { scheduler, calls, down, step, retry } = await open({ history: { dedupeKeyDays: 1 } });
  const plan = scheduler.durable('plan', (_input: null, run) => step(run, 'charge').then(() => run.waitFor('end')));
  down.add('charge');
  const first = await plan.submit(null, { key: 'k' });
  const last = await retry(await retry(first, 'charge'));
  // The key of a failed durable run lasts 100 times `dedupeKeyDays`.
  await scheduler.advance('105d');
  for (const options of [{}, { delayMs: 5 }, { orderKey: 'o' }])
    expect(await plan.submit(null, { key: 'k', ...options })).toMatchObject({ id: last.id, isDuplicate: true });
  expect(await first.cancel()).toBe(true);
  await expect(last.result()).rejects.toMatchObject({ state: 'CANCELLED' });
  expect([await first.cancel(), calls]).toEqual([false, ['charge 1']]);
});
