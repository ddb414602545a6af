import { describe, expect, test } from 'vitest';
import type { DurableContext } from '../../tasks/replay/context.js';
import { defineTask } from '../../tasks/index.js';
import { checkCrashes } from './check-crashes.js';
import { checkDeploy } from './check-deploy.js';
import type { DefineDurable, Effect, TrialOutcome } from './options.js';
import { searchRaces } from './search-races.js';
import { DAY_MS, defining, delay, fail, failureOf, type Body } from './trial.fixture.js';

const charge = (run: DurableContext, effect: Effect, name = 'charge') =>
  run.step(name, ({ idempotencyKey }) => void effect('charged', idempotencyKey));

describe('checkCrashes', () => {
  const ordering =
    (usesKey: boolean): DefineDurable<unknown, unknown> =>
    (scheduler, effect) => {
      const ship = scheduler.handle('ship', (_input: null, { idempotencyKey }) => {
        effect('shipped', usesKey ? idempotencyKey : undefined);
        return 'label';
      });
      return scheduler.durable('order', async (_input: unknown, run: DurableContext) => {
        const token = run.uuid();
        await charge(run, effect);
        return [token, await run.waitFor('review'), await run.call('ship', ship, null), run.now()];
      });
    };
  const signals = [{ name: 'review', payload: new Set([1n]), atMs: DAY_MS }];

  test('passes a function whose effects are idempotent', async () => {
    const { points, undisturbed } = await checkCrashes({ define: ordering(true), signals, now: '2030-01-01' });
    expect(points).toHaveLength(16);
    expect(undisturbed).toMatchObject({
      result: [expect.stringMatching(/^[\da-f-]{36}$/), new Set([1n]), 'label', new Date('2030-01-02')],
      effects: ['charged', 'shipped'],
      signals: [{ isDelivered: true }],
    });
  });

  test('finds an effect that a crash repeats, and the point repeats the failure', async () => {
    const { message, failures } = await failureOf(checkCrashes({ define: ordering(false), signals }));
    expect(message.split('\n').filter((line) => !line.includes('Run:'))).toEqual([
      'checkCrashes: 1 of 16 crash points failed.',
      '',
      'Crash before write 7 (the outcome of child ship):',
      "  The effect 'shipped' happened 2 times, but once in the undisturbed run.",
      "  Effects: [ 'charged', 'shipped', 'shipped' ]",
      "  To repeat only this trial, pass point: 'before write 7'.",
    ]);
    const again = await failureOf(checkCrashes({ define: ordering(false), signals, ...failures[0]!.repeat }));
    expect([again.message.split('\n')[0], again.failures]).toEqual([
      'checkCrashes: 1 of 1 crash points failed.',
      failures,
    ]);
  });

  test('a step of a crashed worker has no further effects', async () => {
    const body: Body = (run, effect) =>
      Promise.all([
        run.step('slow', () => delay(10).then(() => effect('slow', 'key') || fail('repeated'))),
        charge(run, effect),
      ]);
    await expect(checkCrashes({ define: defining(body), point: 'after write 1' })).resolves.toBeDefined();
  });

  test('compare replaces the comparison, and check applies to every trial', async () => {
    const define = defining((run, effect) => run.step('mail', () => effect('mailed')));
    await checkCrashes({ define, compare: ({ state }, undisturbed) => state === undisturbed.state });
    const check = ({ effects }: TrialOutcome) => effects.length === 1;
    const { failures } = await failureOf(checkCrashes({ define, compare: () => true, check }));
    expect(failures).toMatchObject([{ repeat: { point: 'before write 2' }, problems: ['check returned false.'] }]);
  });

  test.each<[string, Body]>([
    ['two undisturbed runs differ', async () => Math.random()],
    ['The run does not end: it is waiting for signal "go"', (run) => run.waitFor('go')],
    ['ends before its first step', () => fail('no input')],
    ['fails in its first step', (run) => run.step('a', () => fail('no input'))],
    [
      "'paid' happened 2 times",
      (run, effect, key = new Date().toDateString()) => run.step('a', () => void effect('paid', key)),
    ],
    ['Its key depends on the time', (run, effect) => run.step('a', () => void effect('paid', String(Date.now())))],
  ])('reports: %s', async (text, body) => {
    expect((await failureOf(checkCrashes({ define: defining(body) }))).message).toContain(text);
  });

  test('accepts a step that returns the time, a patch, a routed child and a schedule', async () => {
    await checkCrashes({
      async define(scheduler, effect) {
        const render = scheduler.handle('render', (_input: null, { dueAt }) => dueAt && effect('scheduled'), {
          route: { labels: ['gpu'] },
        });
        await render.schedule('hourly', { cron: '0 * * * *' }, null);
        return scheduler.durable('main', async (_input: null, run) => {
          if (run.patched('p')) await charge(run, effect);
          await run.sleep('a', { ms: DAY_MS });
          await run.call('render', render, null);
          return run.step('time', () => Date.now());
        });
      },
      check: ({ effects }) => expect(effects).toEqual(['charged']),
    });
  });

  test('accepts an endless function if the test has a duration', async () => {
    const define = defining(async (run, effect) => {
      await charge(run, effect);
      await run.sleep('month', { ms: 30 * DAY_MS });
      return run.continueAsNew(null);
    });
    const { undisturbed } = await checkCrashes({ define, durationMs: 70 * DAY_MS });
    expect(undisturbed).toMatchObject({ state: 'PENDING', effects: ['charged', 'charged', 'charged'] });
  });
});

describe('searchRaces', () => {
  const signals = [{ name: 'review', payload: true, atMs: 1_000 }];

  /** The buggy version refunds in a timer chain that does not know about the shipment in flight. */
  const reviewing = (isBuggy: boolean) =>
    defining(async (run, effect) => {
      const ship = () => run.step('ship', () => void effect('shipped'));
      const refund = () => run.step('refund', () => void effect('refunded'));
      if (!isBuggy) return (await run.waitFor('review', { timeoutMs: DAY_MS })) ? ship() : refund();
      return Promise.race([run.waitFor('review').then(ship), run.sleep('deadline', { ms: DAY_MS }).then(refund)]);
    });
  const check = ({ effects }: TrialOutcome) => effects.length === 1;

  test('passes a correct function, and reaches both sides of its race', async () => {
    const { trials, outcomes } = await searchRaces({ define: reviewing(false), signals, check, seeds: 10 });
    expect(trials).toBe(40);
    // A review that arrives during the refund fails the run.
    const ends = outcomes.map(({ state, effects }) => `${state} ${effects.join()}`);
    expect(ends.sort()).toEqual(['FAILED refunded', 'SUCCEEDED refunded', 'SUCCEEDED shipped']);
  });

  test('finds a signal that arrives with the timeout, and the seed repeats the failure', async () => {
    const { message, failures } = await failureOf(searchRaces({ define: reviewing(true), signals, check }));
    expect(failures[0]!.outcome.effects.toSorted()).toEqual(['refunded', 'shipped']);
    expect(message).toMatch(/86\d{6} ms {2}the test sends signal "review"/);
    const again = await failureOf(searchRaces({ define: reviewing(true), signals, check, ...failures[0]!.repeat }));
    expect(again.message).toBe(message);
  });

  test('finds a cancellation that arrives during a step whose compensation needs a result', async () => {
    const booking = (needsResult: boolean) =>
      defining(async (run, effect) => {
        await run.sleep('queue', { ms: DAY_MS });
        await run.step('book', ({ signal }) => (effect('booked'), delay(40_000, signal).then(() => 'seat')), {
          undo: (seat) => (seat !== undefined || !needsResult) && effect('released'),
        });
      });
    const test = {
      cancelAtMs: 0,
      check: ({ state, effects }: TrialOutcome) => state === 'SUCCEEDED' || effects.length !== 1,
    };
    await searchRaces({ define: booking(false), ...test, seeds: 20 });
    const { message } = await failureOf(searchRaces({ define: booking(true), ...test, seeds: 20 }));
    expect(message).toContain('main records the outcome of step "book": the run was cancelled');
  });
});

describe('checkDeploy', () => {
  const versionWith = (start: Body) =>
    defining(async (run, effect) => {
      await start(run, effect);
      await run.sleep('cool-off', { ms: DAY_MS });
    });
  const from = versionWith(charge);
  const screen = (run: DurableContext, effect: Effect) => run.step('screen', () => effect('screened'));

  test('passes a new step behind a patch, and a new last step', async () => {
    const to = defining(async (run, effect) => {
      if (run.patched('screening')) await screen(run, effect);
      await charge(run, effect);
      await run.sleep('cool-off', { ms: DAY_MS });
      await run.step('thank', () => effect('thanked'));
    });
    const { points, undisturbed } = await checkDeploy({ from, to });
    expect([points.length, undisturbed.effects]).toEqual([8, ['screened', 'charged', 'thanked']]);
  });

  test('reports each point at which a new step without a patch pauses the run', async () => {
    const to = versionWith((run, effect) => screen(run, effect).then(() => charge(run, effect)));
    const { message, failures } = await failureOf(checkDeploy({ from, to }));
    expect(message).toContain('checkDeploy: a deploy at 7 of 8 points failed.');
    expect(message).toContain('the journal has step "charge" next, but the function is at step "screen"');
    expect(failures[0]).toMatchObject({ repeat: { point: 'after write 1' }, outcome: { effects: [] } });
  });

  test('reports that a renamed step in flight pauses the run, unless a patch guards it', async () => {
    const { failures } = await failureOf(
      checkDeploy({ from, to: versionWith((run, effect) => charge(run, effect, 'pay')), point: 'before write 2' }),
    );
    expect(failures).toMatchObject([
      { problems: [expect.stringContaining('the journal has step "charge" next')], outcome: { effects: ['charged'] } },
    ]);
    await checkDeploy({
      from,
      to: versionWith((run, effect) => charge(run, effect, run.patched('rename') ? 'pay' : 'charge')),
    });
  });

  test('reports an effect and a result that only the deploy causes, unless compare accepts them', async () => {
    const refunding = (result: unknown, idOf: (result: never) => string) =>
      defining(async (run, effect) => {
        const id = idOf((await run.step('charge', () => result)) as never);
        return run.step('refund', () => effect(`refunded ${id}`)).then(() => ({ id }));
      });
    const deploy = {
      from: refunding('a', String),
      to: refunding({ id: 'a' }, ({ id }) => id),
      point: 'after write 2',
    } as const;
    expect((await failureOf(checkDeploy(deploy))).message).toMatch(
      /has the effect 'refunded undefined'[^]*lacks the effect 'refunded a'[^]*has its result/,
    );
    await checkDeploy({ ...deploy, compare: ({ state }, old) => state === old.state });
  });

  test('reports new code that cannot read an old result', async () => {
    const reading = (id: unknown, read: (id: never) => unknown) =>
      defining(async (run) => read((await run.step('id', () => id)) as never));
    const to = reading({ id: 'a' }, (result: { id: string }) => result.id.length);
    const { failures } = await failureOf(checkDeploy({ from: reading('a', String), to }));
    expect(failures).toMatchObject([{ problems: ['The run is FAILED only if the code changes while it runs.'] }]);
  });

  test('rejects new code that has renamed the function', async () => {
    const to: DefineDurable<unknown, unknown> = (scheduler) => scheduler.durable('renamed', (input: unknown) => input);
    await expect(checkDeploy({ from, to })).rejects.toThrow('the new code has no function "main"');
  });

  test('does not blame the deploy for an effect that any crash repeats', async () => {
    await expect(checkDeploy({ from: versionWith(screen), to: versionWith(screen) })).resolves.toBeDefined();
  });
});

test.each<[object, string]>([
  [{ define: undefined }, 'checkCrashes: define must be a function, got undefined'],
  [{ define: () => undefined }, 'must return the result of scheduler.durable()'],
  [{ signal: [] }, 'signal: there is no such option; the options are define, input, signals'],
  [{ signals: [{ name: 'a', atMs: -1 }] }, 'signals[0].atMs must be a whole number of at least 0, got -1'],
  [{ point: 'after write 3' }, "with N from 1 to 2, got 'after write 3'"],
  [
    { define: defining((run) => run.call('a', defineTask('ship'), null).catch(() => 1)) },
    'the task "ship" has no handler',
  ],
])('a mistake in the test is explained (%#)', async (options, message) => {
  await expect(checkCrashes({ define: defining(charge), ...options })).rejects.toThrow(message);
});

test('each tool fails if the run never waits for one of the signals', async () => {
  const define = defining(async (run, effect) => {
    await charge(run, effect);
    await run.waitFor('review', { timeoutMs: 1_000 });
  });
  const signals = [{ name: 'reveiw', payload: true }];
  const tools = [
    () => checkCrashes({ define, signals }),
    () => checkDeploy({ from: define, to: define, signals }),
    () => searchRaces({ define, signals, seeds: 2, check: () => true }),
  ];
  for (const tool of tools) expect((await failureOf(tool())).message).toContain('never waits for the signal "reveiw"');
});
