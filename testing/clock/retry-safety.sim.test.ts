import { describe, expect, test } from 'vitest';
import type { DurableContext, Run } from '../../tasks/index.js';
import { delay, fail, ONCE } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';

test('of two simultaneous retries that repeat other steps, one is refused, and the other does what it asked for', async () => {
  const { scheduler, calls, down, step } = await open();
  const inner = scheduler.durable('inner', (_input: null, run) => step(run, 'a').then(() => step(run, 'b')));
  down.add('b');
  const first = await scheduler.durable('outer', (_input: null, run) => run.call('c', inner, null)).submit(null);
  await first.result().catch(() => down.clear());
  const [plain, other] = await Promise.allSettled([first.retry(), first.retry({ repeat: ['c > a'] })]);
  expect(other).toMatchObject({ reason: { message: expect.stringContaining('a retry with no options') } });
  await (plain as PromiseFulfilledResult<Run<unknown>>).value.result();
  expect(calls.slice(2)).toEqual(['b 1']);
});

describe('a caught failure', () => {
  test.each([
    ['a step', (run: DurableContext) => run.step('pack', ({ signal }) => delay(9_000, signal))],
    ['a sleep', (run: DurableContext) => run.sleep('pack', { ms: 9_000 })],
    ['a wait', (run: DurableContext) => run.waitFor('pack')],
  ])('refuses the retry if %s from before the refund would go on', async (_what, pack) => {
    const { scheduler, down, step, retry } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await step(run, 'charge');
      try {
        await Promise.all([pack(run).then(() => step(run, 'ship')), step(run, 'check')]);
      } catch {
        await run.step('refund', () => fail('the response is lost'), ONCE);
      }
    });
    down.add('check');
    await expect(retry(await order.submit(null))).rejects.toThrow(': "refund" came after');
  });

  test('refuses the retry also if a check of a result has thrown it', async () => {
    const call = (run: DurableContext) => run.step('screen', () => 'fraud');
    const { scheduler, step, retry } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await step(run, 'charge');
      try {
        await Promise.race([run.step('ship', ({ signal }) => delay(9_000, signal)), call(run).then(() => fail('no'))]);
      } catch {
        await run.step('refund', () => fail('the response is lost'), ONCE);
      }
    });
    await expect(retry(await order.submit(null))).rejects.toThrow(': "refund" came after');
  });

  test('refuses the retry if a step that had failed unnoticed before the refund would run again', async () => {
    const { scheduler, down, step, retry } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await step(run, 'charge');
      const ship = step(run, 'ship');
      await step(run, 'check').catch(() => run.step('refund', () => fail('the response is lost'), ONCE));
      await ship;
    });
    down.add('ship').add('check');
    await expect(retry(await order.submit(null))).rejects.toThrow(': "refund" came after');
  });

  test('refuses the retry if the function leaves a step behind later, and then refunds', async () => {
    const { scheduler, down, step, retry } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await step(run, 'charge');
      await step(run, 'check').catch(() => undefined);
      await Promise.race([run.step('ship', ({ signal }) => delay(9_000, signal)), step(run, 'ask')]);
      await run.step('refund', () => fail('the response is lost'), ONCE);
    });
    down.add('check');
    await expect(retry(await order.submit(null))).rejects.toThrow(': "refund" came after');
  });

  test.each(['fails', 'is cancelled'])('stays if concurrent work has ended before the run %s', async (how) => {
    const { scheduler, calls, down, step } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await Promise.all([step(run, 'card').catch(() => step(run, 'invoice')), run.sleep('pack', { ms: 500 })]);
      await Promise.all([step(run, 'mail'), run.sleep('rest', { ms: 9_000 }), step(run, 'ship')]);
    });
    down.add('card').add(how === 'fails' ? 'ship' : '');
    const first = await order.submit(null);
    await scheduler.advance('5s');
    await first.cancel();
    await first.result().catch(() => down.clear());
    await (await first.retry()).result();
    expect(calls.slice(4)).toEqual(how === 'fails' ? ['ship 1'] : []);
  });
});

describe('the loser of a race', () => {
  const ship = (run: DurableContext) => run.step('ship', ({ signal }) => delay(60_000, signal), ONCE);
  const pack = (run: DurableContext) => run.step('pack', () => delay(150));
  const review = (run: DurableContext) => run.waitFor('review');
  /** A check wins. The next step is slow, and loses its response once. */
  const retryAfter = async (loser: (run: DurableContext) => Promise<unknown>) => {
    const { scheduler, down, step, retry } = await open();
    const order = scheduler.durable('order', async (_input: null, run) => {
      await step(run, 'charge');
      await Promise.race([loser(run), run.step('screen', () => delay(100))]);
      await run.step('refund', () => delay(500).then(() => down.has('refund') && fail('lost')), ONCE);
    });
    down.add('refund');
    return retry(await order.submit(null));
  };

  test.each([
    ['is a step', ship],
    ['is an async function', async (run: DurableContext) => void (await pack(run), await ship(run))],
    ['fails later', (run: DurableContext) => run.step('ship', () => delay(200).then(() => fail('no')), ONCE)],
  ])('refuses the retry after a possible refund if it %s', async (_what, loser) => {
    await expect(retryAfter(loser)).rejects.toThrow(/"refund".* came after/);
  });

  test.each([
    ['is a wait', review],
    ['is an async function that only waits', async (run: DurableContext) => void (await review(run))],
  ])('permits the retry if it %s', async (_what, loser) => {
    await (await retryAfter(loser)).result();
  });

  test('permits the retry if it has succeeded, which then fails because nothing has claimed that step', async () => {
    await expect((await retryAfter(pack)).result()).rejects.toThrow('step "pack" has lost a race');
  });
});

test('repeating a refund is refused until the operator has decided about the charge', async () => {
  const { scheduler, calls, down, step } = await open();
  const inner = scheduler.durable('inner', async (_input: null, run) => {
    await step(run, 'quote');
    await step(run, 'charge');
    await step(run, 'ship').catch((error: unknown) => step(run, 'refund').then(() => Promise.reject(error)));
  });
  down.add('ship');
  const first = await scheduler.durable('outer', (_input: null, run) => run.call('c', inner, null)).submit(null);
  await first.result().catch(() => down.clear());
  await expect(first.retry({ repeat: ['c > refund'] })).rejects.toThrow('would rely on "c > quote", "c > charge",');
  const repeat = ['c > charge', 'c > refund'];
  await expect(first.retry({ repeat })).rejects.toThrow('would rely on "c > quote",');
  await (await first.retry({ repeat, keepOthers: true })).result();
  expect(calls.slice(4)).toEqual(['charge 2', 'ship 2']);
});

describe('a child whose compensation has failed', () => {
  const failedFamily = async (hasUndo: boolean, depth: number) => {
    const setup = await open();
    const { scheduler, down, step, undoable } = setup;
    let task = scheduler.durable('child', (_input: null, run) => undoable(run, 'charge').then(() => step(run, 'ship')));
    for (let level = 0; level < depth; level++) {
      const child = task;
      task = scheduler.durable(`parent-${level}`, (_input: null, run) =>
        run.call('c', child, null, hasUndo ? { undo: () => undefined } : {}),
      );
    }
    down.add('ship').add('undo charge');
    const root = await task.submit(null);
    const error = await root.result().catch((thrown: Error) => (down.clear(), thrown));
    return { ...setup, root, error };
  };
  /** Retries a run, after the children that its refusal names. */
  const resumed = async (run: Run<unknown>, find: (id: string) => Run<unknown>): Promise<Run<unknown>> => {
    const next = await run.retry().catch(async ({ message }: Error) => {
      await resumed(find(/the compensation of its child (\S+) has failed/.exec(message)![1]!), find);
      return run.retry();
    });
    await next.result().catch(() => undefined);
    return next;
  };

  test.each([
    ['catches its failure', (pay: Promise<unknown>) => pay.catch(() => undefined)],
    [
      'no longer waits for it',
      (pay: Promise<unknown>, run: DurableContext) => Promise.race([pay, run.sleep('deadline', { ms: 500 })]),
    ],
  ])('fails a parent that %s', async (how, awaited) => {
    const { scheduler, calls, down, step, undoable } = await open();
    const pay = scheduler.durable('pay', async (_input: null, run) => {
      await undoable(run, 'charge');
      await run.sleep('confirm', { ms: 9_000 }).then(() => fail('not confirmed'));
    });
    const order = scheduler.durable('order', async (_input: null, run) => {
      await awaited(run.call('pay', pay, null), run);
      if (how === 'catches its failure') await step(run, 'backup');
    });
    down.add('undo charge');
    await expect((await order.submit(null)).result()).rejects.toThrow('the compensation of call "pay" failed');
    expect(calls).toEqual(['charge 1', 'undo charge 1']);
  });

  test.each([
    [true, 1],
    [false, 1],
    [true, 2],
  ])('is compensated before its parent runs it again (undo: %s, depth: %i)', async (hasUndo, depth) => {
    const { scheduler, calls, root, error } = await failedFamily(hasUndo, depth);
    expect(String(error)).toContain('the compensation of call "c" failed');
    await expect(root.retry()).rejects.toThrow('retry that child first');
    const compensated = await resumed(root, (id) => scheduler.run(id));
    await (await compensated.retry()).result();
    expect(calls.slice(3)).toEqual(['undo charge 1', 'charge 2', 'ship 2']);
  });
});

test('the retry of a run that did not read a repeated signal succeeds, and repeats nothing', async () => {
  const { scheduler, calls, down, step, undoable } = await open();
  const order = scheduler.durable('order', async (_input: null, run: DurableContext) => {
    await run.waitFor('paid');
    await step(run, 'card').catch(() => step(run, 'invoice'));
    await run.waitFor('cancel', { timeoutMs: 1_000 });
    await Promise.race([
      run.step('slow', ({ signal }) => delay(9_000, signal), { undo: 'harmless' }),
      run.sleep('enough', { ms: 10 }),
    ]);
    return undoable(run, 'ship');
  });
  down.add('card');
  const deliver = () => order.submitWithSignal(null, { name: 'paid', payload: true }, { key: 'o1' });
  const first = await deliver();
  await deliver();
  await expect(first.result()).rejects.toThrow('which then succeeds');
  await expect(first.retry()).rejects.toThrow('has not read a signal');
  expect(await (await first.retry({ keepOthers: true })).result()).toBe('ship 1');
  expect(calls).toEqual(['card 1', 'invoice 1', 'ship 1']);
});

test.each([
  ['is cancelled', { orderKey: 'k' }, true],
  ['reaches its deadline', { orderKey: 'k', timeoutMs: 2_000 }, false],
])('a workflow that %s keeps its order key until its steps have stopped', async (_how, options, cancels) => {
  const { scheduler } = await open();
  const events: string[] = [];
  const slow = scheduler
    .workflow('slow', options)
    .step('write', [], () => delay(10_000).then(() => void events.push('old')))
    .step('after', ['write'], () => void events.push('after'));
  const next = scheduler.handle('next', () => void events.push('new'), { orderKey: 'k' });
  const [first, second] = [await slow.submit(null), await next.submit(null)];
  await scheduler.advance('1s');
  if (cancels) await first.cancel();
  await second.result();
  await expect(first.result()).rejects.toMatchObject({ state: cancels ? 'CANCELLED' : 'FAILED' });
  await expect(first.result()).rejects.not.toThrow('compensated');
  await scheduler.advance('1m');
  expect(events).toEqual(['old', 'new']);
});

describe('a signal that is sent again with its key', () => {
  const openAccount = async (options = {}) => {
    const setup = await open();
    const body = async (_input: null, run: DurableContext): Promise<number> => {
      let total = 0;
      for (let cents; (cents = await run.waitFor<number>('paid')); total += cents) await setup.step(run, 'book');
      return total;
    };
    const account = setup.scheduler.durable('account', body, options);
    const pay = (cents: number) => account.signal('k', 'paid', cents, { key: `event-${cents}` });
    return { ...setup, pay, first: await account.submit(null, { key: 'k' }) };
  };

  test('is ignored days later, while the run is open', async () => {
    const { scheduler, pay, first } = await openAccount();
    await pay(5);
    await scheduler.advance('3d');
    for (const cents of [5, 0]) await pay(cents);
    expect(await first.result()).toBe(5);
  });

  test('is ignored by the retry of a run that had got it days before it failed', async () => {
    const { scheduler, down, retry, pay, first } = await openAccount();
    await pay(5);
    await scheduler.advance('3d');
    down.add('book');
    await pay(20);
    await scheduler.advance('3d');
    const second = await retry(first);
    for (const cents of [5, 20, 0]) await pay(cents);
    expect(await second.result()).toBe(25);
  });

  test.each([{}, { dedupeWhileOpen: true }])('is ignored by the retries of the run, with %j', async (options) => {
    const { down, retry, pay, first } = await openAccount(options);
    down.add('book');
    await pay(5);
    const second = await retry(first, 'book');
    await pay(20);
    const third = await retry(second);
    await third.signal('paid', 5, { key: 'event-5' });
    for (const cents of [5, 20, 0]) await pay(cents);
    expect(await third.result()).toBe(25);
  });
});

test('an unread signal that may be about a compensated step reaches the retry only if it is sent again', async () => {
  const { scheduler, down, step, undoable, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'invoice');
    await run.sleep('pack', { ms: 9_000 }).then(() => step(run, 'reserve').catch(() => fail('no stock')));
    return [await run.waitFor('paid'), await run.waitFor('paid', { timeoutMs: 1_000 })];
  });
  down.add('reserve');
  const first = await order.submit(null);
  await scheduler.advance('1s');
  await first.signal('paid', 'old', { key: 'event' });
  await expect(retry(first)).rejects.toThrow(/"unread:paid" came after .* send it again/);
  const second = await first.retry({ repeat: ['unread:paid'] });
  await expect(second.signal('paid', 'old', { key: 'event' })).rejects.toMatchObject({ code: 'taken' });
  await second.signal('paid', 'new', { key: 'another event' });
  expect(await second.result()).toEqual(['new', undefined]);
});

test('a signal that was taken while a compensated step was in flight refuses the retry', async () => {
  const { scheduler, down, step, retry } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await Promise.all([run.waitFor('paid'), run.step('invoice', () => delay(9_000), { undo: () => undefined })]);
    await step(run, 'ship');
  });
  down.add('ship');
  const first = await order.submit(null);
  await scheduler.advance('1s');
  await first.signal('paid', true);
  await expect(retry(first)).rejects.toThrow(': "paid" came after');
});

describe.each([
  ['is never awaited', (run: DurableContext) => void run.waitFor('paid')],
  [
    'has lost a race inside an async function',
    (run: DurableContext) => {
      // With another async function in the background, the engine cannot tell which wait is the loser's.
      void (async () => await run.sleep('other', { ms: 1 }))();
      return Promise.race([(async () => await run.waitFor('paid'))(), run.sleep('deadline', { ms: 10 })]);
    },
  ],
])('if the wait that takes a signal %s', (_how, wait) => {
  test.each([{}, { dedupeWhileOpen: true }])('a signal from submitWithSignal fails the run: %o', async (options) => {
    const { scheduler, calls, undoable } = await open();
    const body = async (_input: null, run: DurableContext) => {
      await wait(run);
      await run.sleep('pack', { ms: 9_000 });
      return undoable(run, 'ship');
    };
    const order = scheduler.durable('order', body, options);
    const first = await order.submit(null, { key: 'k' });
    await scheduler.advance('1s');
    await order.submitWithSignal(null, { name: 'paid', payload: true }, { key: 'k' });
    await expect(first.result()).rejects.toThrow('which went to a waitFor that');
    expect([await (await first.retry({ keepOthers: true })).result(), calls]).toEqual(['ship 1', ['ship 1']]);
  });
});

test('a child whose result cannot be stored keeps its steps, and stops its parent', async () => {
  const { scheduler, calls, step, undoable } = await open();
  const pay = scheduler.durable('pay', (_input: null, run) => undoable(run, 'charge').then(() => new Response()));
  const order = scheduler.durable('order', (_input: null, run) =>
    run.call('pay', pay, null).catch(() => step(run, 'backup')),
  );
  await expect((await order.submit(null)).result()).rejects.toThrow('step "charge" remains (in call "pay")');
  expect(calls).toEqual(['charge 1']);
});
