import { describe, expect, test, vi } from 'vitest';
import { checkCrashes } from '../../testing/durable/check-crashes.js';
import { defining, delay, fail, ONCE, trialOf, type Body } from '../../testing/durable/trial.fixture.js';
import type { DurableContext } from './context.js';
import { TestJournal } from './port.fixture.js';

const slow = (run: DurableContext, name: string, ms = 50) => run.step(name, ({ signal }) => delay(ms, signal));
const harmless = (run: DurableContext, name: string, ms = 50) =>
  run.step(name, ({ signal }) => delay(ms, signal), { undo: 'harmless' });
const at = (name: string, atMs: number, payload: unknown = name) => ({ name, atMs, payload });
async function pay(run: DurableContext, wait: () => Promise<unknown>): Promise<void> {
  await wait();
  await slow(run, 'charge');
}

describe('a wait that has lost a race', () => {
  const cart =
    (first: (waits: Promise<unknown>[]) => Promise<unknown>): Body =>
    async (run) => {
      const items: unknown[] = [];
      for (;;) {
        const item = await first([run.waitFor('add'), run.waitFor('checkout').then(() => undefined)]);
        if (item === undefined) return items;
        items.push(item);
        await slow(run, 'keep');
      }
    };

  test.each<[string, Parameters<typeof cart>[0]]>([
    ['race', (waits) => Promise.race(waits)],
    ['any', (waits) => Promise.any(new Set(waits))],
    ['race with finally', (waits) => Promise.race(waits.map((wait) => wait.finally(() => 0)))],
    ['race of async functions', (waits) => Promise.race(waits.map(async (wait) => await wait))],
    ['nested race', (waits) => Promise.race(waits.map((wait) => Promise.all([wait]).then(([one]) => one)))],
  ])('in a %s leaves the signal to the next wait', async (_name, first) => {
    // The checkout arrives with the item, during the step, and during the next race.
    for (const atMs of [100, 120, 900]) {
      const signals = [at('add', 0, 'mug'), at('add', 100, 'pen'), at('checkout', atMs)];
      expect((await trialOf(cart(first), { signals })).outcome.result).toEqual(['mug', 'pen']);
    }
  });

  test('leaves it after a crash at any point', async () => {
    const define = defining(cart((waits) => Promise.race(waits)));
    const { undisturbed } = await checkCrashes({ define, signals: [at('add', 0, 'mug'), at('checkout', 20)] });
    expect(undisturbed.result).toEqual(['mug']);
  });

  test('leaves a signal that arrives while the outcome of the winner is being written', async () => {
    const body: Body = async (run) => [await Promise.race([run.waitFor('a'), slow(run, 'b')]), await run.waitFor('a')];
    const { outcome } = await trialOf(body, { signals: [at('a', 85)], delayMs: () => 15 });
    expect(outcome.result).toEqual([undefined, 'a']);
  });

  test('takes the signal when it is awaited again, if the signal came before its timeout', async () => {
    const body: Body = async (run) => {
      const approval = run.waitFor('approve', { timeoutMs: 40 });
      await Promise.race([approval, run.sleep('timeout', { ms: 10 })]);
      await slow(run, 'remind');
      return [await approval, await run.waitFor('approve', { timeoutMs: 1 })];
    };
    expect((await trialOf(body, { signals: [at('approve', 30)] })).outcome.result).toEqual(['approve', undefined]);
  });

  test('takes the signal if other code is waiting for it too', async () => {
    const body: Body = async (run) => {
      let seen: unknown;
      const stop = run.waitFor('stop');
      void stop.then((payload) => (seen = payload));
      await Promise.race([stop, run.sleep('a', { ms: 10 })]);
      return slow(run, 'b').then(() => seen);
    };
    expect((await trialOf(body, { signals: [at('stop', 30)] })).outcome.result).toBe('stop');
  });

  test('fails the run if it cannot be stopped, and the function waits for the signal that it took', async () => {
    const shop = cart((waits) => Promise.race(waits.map(async (wait) => await wait)));
    // With another async function in the background, the engine cannot tell which waits are the racers'.
    const body: Body = (run, effect) => (void (async () => await slow(run, 'other'))(), shop(run, effect));
    const { outcome } = await trialOf(body, { signals: [at('add', 0), at('checkout', 20)] });
    expect(outcome).toMatchObject({ state: 'FAILED', reason: expect.stringContaining('had lost a race') });
  });

  test('keeps a signal that a stored journal has given to it', async () => {
    const journal = new TestJournal();
    const body = cart((waits) => Promise.race(waits)) as (run: DurableContext) => unknown;
    await journal.execute(body);
    for (const step of ['add', 'checkout'])
      journal.records.push({ type: 'ended', kind: 'signal', step, atMs: 1_000, value: step });
    const reason = 'waiting for signal "add", signal "checkout"';
    expect(await journal.execute(body)).toMatchObject({ type: 'suspended', reason });
  });

  test('leaves the methods of Promise as they were', async () => {
    const { race } = Promise;
    await trialOf((run) => Promise.race([slow(run, 'a')]));
    expect(Promise.race).toBe(race);
  });
});

describe('a step that has lost a race', () => {
  /** Its first attempt fails, and the second is due after 100 ms. */
  const charge = (...[run, effect]: Parameters<Body>) =>
    run.step('charge', ({ attempt }) => (attempt === 1 ? fail('lost') : effect('charged')), {
      retry: { initialMs: 100, jitterPercent: 0 },
      undo: () => effect('refunded'),
    });
  const declined = (run: DurableContext) =>
    run.step('reserve', () => delay(10).then(() => fail('no', { name: 'PermanentFailure' })));

  test.each<[string, Body]>([
    ['race', (run, effect) => Promise.race([charge(run, effect), run.sleep('deadline', { ms: 10 })])],
    ['rejected Promise.all', (run, effect) => Promise.all([charge(run, effect), declined(run)]).catch(String)],
  ])('in a %s starts no further attempt, and is compensated', async (_name, lose) => {
    const { outcome } = await trialOf((run, effect) =>
      Promise.resolve(lose(run, effect)).then(() => run.sleep('cool-off', { ms: 500 })),
    );
    expect(outcome).toMatchObject({ state: 'SUCCEEDED', effects: ['refunded'] });
  });

  test('starts none if its run resumes after both the winner and the attempt were due', async () => {
    const [journal, effect] = [new TestJournal(), vi.fn()];
    const body = async (run: DurableContext) => {
      const ship = run.step('ship', () => (effect(), fail('busy')), { retry: { initialMs: 20_000 } });
      await Promise.race([ship, run.sleep('deadline', { ms: 5_000 })]);
      await run.step('mail', () => 1, { undo: 'harmless' });
    };
    await journal.execute(body);
    expect([(await journal.execute(body, { nowMs: () => 60_000 })).type, effect.mock.calls.length]).toEqual([
      'failed',
      1,
    ]);
  });

  test('goes on when it is awaited again', async () => {
    const { outcome } = await trialOf(async (run, effect) => {
      const charged = charge(run, effect);
      await Promise.race([charged, run.sleep('deadline', { ms: 10 })]);
      await harmless(run, 'remind', 500).then(() => effect('reminded'));
      await charged;
    });
    expect(outcome).toMatchObject({ state: 'SUCCEEDED', effects: ['reminded', 'charged'] });
  });
});

describe('code that has lost a race', () => {
  const step = (...[run, effect, name]: [...Parameters<Body>, string]) =>
    run.step(name, ({ idempotencyKey }) => effect(name, idempotencyKey));
  const flow: Body = async (run, effect) => {
    await harmless(run, 'pack');
    await step(run, effect, 'ship');
  };
  const deadline = (run: DurableContext) => run.sleep('deadline', { ms: 10 });

  test.each<[string, Body]>([
    ['an async function', (run, effect) => Promise.race([flow(run, effect), deadline(run)])],
    [
      'a chain',
      (run, effect) => Promise.race([harmless(run, 'a').then(() => step(run, effect, 'ship')), deadline(run)]),
    ],
    [
      'a function that has taken several steps',
      (run, effect) => Promise.race([harmless(run, 'a', 1).then(() => flow(run, effect)), deadline(run)]),
    ],
    [
      'functions in a Promise.all',
      (run, effect) => Promise.race([(async () => await Promise.all([flow(run, effect)]))(), deadline(run)]),
    ],
    [
      'concurrent races',
      (run, effect) => Promise.all([1, 2].map(async () => await Promise.race([flow(run, effect), deadline(run)]))),
    ],
  ])('starts no further step: %s', async (_name, lose) => {
    const define = defining(async (run, effect) => {
      await lose(run, effect);
      await run.sleep('cool-off', { ms: 5_000 });
      await step(run, effect, 'refund');
    });
    expect((await checkCrashes({ define })).undisturbed).toMatchObject({ state: 'SUCCEEDED', effects: ['refund'] });
  });

  test.each<[string, (loser: Promise<unknown>) => Promise<unknown>]>([
    ['is awaited again', (loser) => loser],
    [
      'is all that can resume the function',
      (loser) => new Promise((resolve) => void Promise.race([loser.then(resolve), 1])),
    ],
  ])('goes on when it %s', async (_name, resume) => {
    const { outcome } = await trialOf(async (run, effect) => {
      const shipped = flow(run, effect);
      await Promise.race([shipped, deadline(run)]);
      await slow(run, 'remind', 500).then(() => effect('reminded'));
      await resume(shipped);
    });
    expect(outcome).toMatchObject({ state: 'SUCCEEDED', effects: ['reminded', 'ship'] });
  });

  const charge: Body = (run, effect) => run.step('charge', () => delay(50), { undo: () => effect('refunded') });

  test.each<[string, Body]>([
    ['directly', charge],
    ['in an async function', async (run, effect) => await charge(run, effect)],
  ])('fails the run if it has had an effect that nothing awaits: %s', async (_name, loser) => {
    const lose: Body = (run, effect) => Promise.race([loser(run, effect), deadline(run)]);
    const { outcome } = await trialOf((run, effect) => lose(run, effect).then(() => slow(run, 'backup', 500)));
    expect(outcome).toMatchObject({
      state: 'FAILED',
      effects: ['refunded'],
      reason: expect.stringContaining('lost a race'),
    });
  });

  test('keeps its effect if it wins a later race', async () => {
    const { outcome } = await trialOf(async (run, effect) => {
      const charged = charge(run, effect).then(() => true);
      while (!(await Promise.race([charged, deadline(run)]))) await harmless(run, 'remind', 500);
    });
    expect(outcome).toMatchObject({ state: 'SUCCEEDED', effects: [] });
  });
});

describe('a signal that is never read', () => {
  const either = (run: DurableContext) => Promise.race([run.waitFor('yes'), run.waitFor('no')]);

  test.each<[string, string, string[], Body]>([
    ['FAILED', 'after its timeout', [], (run) => run.waitFor('yes', { timeoutMs: 10 })],
    ['FAILED', 'after a deadline', [], (run) => Promise.race([run.waitFor('yes'), run.sleep('deadline', { ms: 10 })])],
    ['SUCCEEDED', 'twice', ['yes'], (run) => run.waitFor('yes', { timeoutMs: 10 })],
    ['FAILED', 'after another answer', ['no'], either],
    [
      'SUCCEEDED',
      'twice after a reminder',
      ['yes'],
      (run) => run.waitFor('yes', { timeoutMs: 1 }).then(() => either(run)),
    ],
    ['FAILED', 'without a wait', [], () => Promise.resolve()],
  ])('ends the run as %s if it comes %s', async (state, _name, earlier, wait) => {
    const signals = [...earlier.map((name) => at(name, 5)), at('yes', 30)];
    const { outcome } = await trialOf((run, effect) => wait(run, effect).then(() => slow(run, 'last')), { signals });
    expect(outcome.state).toBe(state);
  });
});

describe('a signal that a wait has taken', () => {
  const untilDeadline = (run: DurableContext, all: Promise<unknown>) =>
    Promise.race([all, run.sleep('deadline', { ms: 99 })]);
  const read = async (run: DurableContext) => String(await run.waitFor('a'));
  const later = async (run: DurableContext) => String(await slow(run, 'b'));
  const rejected = (run: DurableContext) => run.step('b', () => delay(50).then(() => fail('no')), ONCE);
  const inTurn = async (signal: Promise<unknown>, other: Promise<unknown>, place: 'first' | 'second') =>
    place === 'first' ? [await signal, await other] : [await other, await signal];
  const listening =
    (end: (run: DurableContext) => unknown): Body =>
    async (run) => {
      void run.waitFor('a').then(String);
      await slow(run, 'charge');
      return end(run);
    };

  test.each<[string, string, Body]>([
    ['FAILED', 'in an all that loses', (run) => untilDeadline(run, Promise.all([run.waitFor('a'), run.waitFor('b')]))],
    ['FAILED', 'in an all that rejects', (run) => Promise.all([run.waitFor('a'), rejected(run)]).catch(String)],
    ['SUCCEEDED', 'in an all that wins', (run) => untilDeadline(run, Promise.all([run.waitFor('a'), slow(run, 'b')]))],
    [
      'SUCCEEDED',
      'with a callback in an all that loses',
      (run) => untilDeadline(run, Promise.all([run.waitFor('a').then(String), run.waitFor('b')])),
    ],
    ['FAILED', 'for a listener before a return', listening(() => null)],
    ['FAILED', 'for an async listener', (run) => (void read(run), slow(run, 'last'))],
    [
      'FAILED',
      'for a nested async listener',
      (run) => (void (async () => String(await read(run)))(), slow(run, 'last')),
    ],
    ['FAILED', 'for a helper in an all that rejects', (run) => Promise.all([read(run), rejected(run)]).catch(String)],
    ['SUCCEEDED', 'for a helper in an all', (run) => Promise.all([read(run), slow(run, 'b')])],
    ['SUCCEEDED', 'for a helper that is awaited later', (run) => inTurn(read(run), slow(run, 'b'), 'second')],
    ['SUCCEEDED', 'for a helper that is awaited first', (run) => inTurn(read(run), later(run), 'first')],
    ['SUCCEEDED', 'for code that then awaits a step', (run) => inTurn(run.waitFor('a'), slow(run, 'b'), 'first')],
    [
      'SUCCEEDED',
      'for code that then returns a helper',
      async (run) => {
        const finished = later(run);
        await run.waitFor('a');
        return finished;
      },
    ],
  ])('ends the run as %s: %s', async (state, _name, body) => {
    expect((await trialOf(body, { signals: [at('a', 0)] })).outcome.state).toBe(state);
  });

  test.each<[string, string, (run: DurableContext) => Promise<unknown>]>([
    ['failed', 'a listener', async (run) => void run.waitFor('a').then(String)],
    ['continued', 'an await', async (run) => await run.waitFor('a')],
    ['continued', 'a callback that is awaited', (run) => run.waitFor('a').then(String)],
    ['continued', 'a race', (run) => Promise.race([run.waitFor('a'), run.waitFor('b')])],
    ['continued', 'a callback with a step', async (run) => void run.waitFor('a').then(() => run.step('b', String))],
  ])('makes continueAsNew end as %s after %s', async (type, _name, read) => {
    const journal = new TestJournal();
    const body = (run: DurableContext) =>
      read(run)
        .then(() => run.sleep('month', { ms: 99 }))
        .then(() => run.continueAsNew(null));
    await journal.execute(body);
    journal.records.push({ type: 'ended', kind: 'signal', step: 'a', atMs: 1_000, value: 1, messageId: 'm' });
    await journal.execute(body);
    expect((await journal.execute(body, { nowMs: () => 9_000, inboxReadMs: 9_000 })).type).toBe(type);
  });
});

describe('a function that ends before its work', () => {
  const each = (work: (name: string) => Promise<unknown>) => ['a', 'b'].forEach((name) => void work(name));

  test.each<[string, Body]>([
    ['steps that have not started', async (run) => each(async (name) => await slow(run, name))],
    ['steps that are running', (run) => (each(async (name) => await slow(run, name)), slow(run, 'last', 1))],
    ['steps behind a sleep', async (run) => each(async (name) => (await run.sleep(name, { ms: 1 }), slow(run, name)))],
    ['a helper in an earlier sleep', (run) => (void pay(run, () => run.sleep('a', { ms: 99 })), slow(run, 'last'))],
    ['a helper in a wait', (run) => (void pay(run, () => run.waitFor('a')), slow(run, 'last'))],
    ['a helper in a returned wait', (run) => (void pay(run, async () => run.waitFor('a')), slow(run, 'last'))],
    ['a helper in a race', (run) => (void pay(run, () => Promise.race([run.waitFor('a')])), slow(run, 'last'))],
    [
      'a step chained to a sleep',
      (run) => (void run.sleep('a', { ms: 99 }).then(() => slow(run, 'b')), slow(run, 'c')),
    ],
    ['a step chained to a new wait', async (run) => void run.waitFor('a').then(() => slow(run, 'b'))],
    [
      'a helper beside an async function that has lost a race',
      async (run) => {
        await Promise.race([pay(run, () => run.waitFor('a')), slow(run, 'b')]);
        void pay(run, () => run.waitFor('c'));
        await slow(run, 'last');
      },
    ],
    ['a step that has failed', (run) => (void run.step('a', () => fail('no'), ONCE), slow(run, 'last'))],
    ['an error in the last turn', async () => each(async () => fail('no'))],
    ['a step before continueAsNew', (run) => (void slow(run, 'a'), run.continueAsNew(null))],
    [
      'a step beside an unrelated race',
      (run) => (void slow(run, 'a'), Promise.race([run.waitFor('b').then(String), run.sleep('c', { ms: 1 })])),
    ],
  ])('fails, and keeps its effects: %s', async (_name, body) => {
    const { outcome } = await trialOf(async (run, effect) => {
      await run.step('first', () => 1, { undo: () => effect('undone') });
      return body(run, effect);
    });
    expect(outcome).toMatchObject({ state: 'FAILED', effects: [], reason: expect.stringContaining('await') });
  });

  test.each<[string, Body]>([
    ['a harmless step has lost a race', (run) => Promise.race([harmless(run, 'a'), run.sleep('b', { ms: 1 })])],
    ['a step has lost before it started', (run) => Promise.race([slow(run, 'a'), 'cached'])],
    [
      'a chain has lost',
      (run) => Promise.race([harmless(run, 'a', 1).then(() => harmless(run, 'b')), slow(run, 'c', 9)]),
    ],
    [
      'an async function has lost',
      (run) => Promise.race([(async () => await harmless(run, 'a'))(), slow(run, 'b', 1)]),
    ],
    [
      'Promise.all has rejected',
      (run) => Promise.all([slow(run, 'a'), run.step('b', () => fail('no'), ONCE)]).catch(String),
    ],
    ['a listener is open', (run) => (void run.waitFor('a').then(String), slow(run, 'last'))],
    ['a reminder has lost', (run) => Promise.race([pay(run, () => run.sleep('a', { ms: 99 })), slow(run, 'b')])],
    ['only a listener and a deadline are open', async (run) => void [run.waitFor('a'), run.sleep('b', { ms: 1 })]],
  ])('succeeds if %s', async (_name, body) => {
    const { outcome, warning } = await trialOf(body);
    expect([outcome.state, warning]).toEqual(['SUCCEEDED', undefined]);
  });
});
