import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { checkCrashes } from '../../testing/durable/check-crashes.js';
import {
  DAY_MS,
  defining,
  delay,
  fail,
  failureOf,
  ONCE,
  trialOf,
  type Body,
} from '../../testing/durable/trial.fixture.js';
import type { DurableContext } from './context.js';
import { TestJournal } from './port.fixture.js';
import { Snooze } from '../../service/executors/function/snooze.js';
import { runTrial } from '../../testing/durable/trial.js';

/* The mistakes and failures that are typical of replayed code. Orrery prevents each one, or reports it. */

const replay = (run: DurableContext) => run.sleep('replay', { ms: DAY_MS });

test.each([
  [5, 'signal', 5],
  [15, 'timer', 10],
])('a race keeps its winner and its time in every replay (signal at %i ms)', async (atMs, winner, endMs) => {
  const seen = new Set<string>();
  const { startMs } = await trialOf(
    async (run) => {
      // Both sides have ended by the time of the last replay.
      const first = await Promise.race([
        run.waitFor('go').then(() => 'signal'),
        run.sleep('limit', { ms: 10 }).then(() => 'timer'),
      ]);
      seen.add(`${first} at ${+run.now()}`);
      await replay(run);
    },
    { signals: [{ name: 'go', atMs }] },
  );
  expect([...seen]).toEqual([`${winner} at ${startMs + endMs}`]);
});

describe('a run belongs to the names of its steps, not to a build', () => {
  const pay = vi.fn(() => 'receipt');
  const start = async (): Promise<TestJournal> => {
    const journal = new TestJournal();
    await journal.execute((run) => run.step('pay', () => 'receipt').then(() => run.waitFor('delivered')));
    return journal;
  };

  test('rewritten code with the same steps continues it', async () => {
    const outcome = await (
      await start()
    ).execute(async ({ step, waitFor }) => [await step('pay', pay), await waitFor('delivered')]);
    expect([outcome.type, pay.mock.calls.length]).toEqual(['suspended', 0]);
  });

  test('a renamed step pauses it, and does not run again', async () => {
    const outcome = await (await start()).execute((run) => run.step('charge', pay));
    const reason = expect.stringContaining('the journal has step "pay" next, but the function is at step "charge"');
    expect([outcome, pay.mock.calls.length]).toEqual([{ type: 'paused', reason, seen: 0 }, 0]);
  });
});

test('signals that arrive before their waitFor are delivered once each, in order', async () => {
  const signals = [1, 2].map((payload) => ({ name: 'vote', payload }));
  const define = defining(async (run) => {
    await replay(run);
    return [await run.waitFor('vote'), await run.waitFor('vote'), await run.waitFor('vote', { timeoutMs: 1 })];
  });
  expect((await checkCrashes({ define, signals })).undisturbed.result).toEqual([1, 2, undefined]);
});

test('the first execution gets the stored form of a result, as a replay does', async () => {
  class Money {
    readonly cents = 5n;
    format(): void {}
  }
  const original = { at: new Date(0), price: new Money(), id: { toJSON: () => 'id' }, none: undefined };
  const seen: unknown[] = [];
  await trialOf(async (run) => (seen.push(await run.step('load', () => original)), replay(run)));
  const stored = { at: new Date(0), price: { cents: 5n }, id: 'id' };
  expect(seen).toStrictEqual([stored, stored]);
});

describe('a loop over a list that changes between replays', () => {
  const mailing = (nameOf: (user: string) => string, readsInStep = false) =>
    defining(async (run) => {
      const read = () => (Date.now() < +new Date('2026-01-02') ? ['ada', 'bob'] : ['bob']);
      const receipts: Record<string, string> = {};
      for (const user of readsInStep ? await run.step('list', read) : read())
        receipts[user] = await run.step(nameOf(user), () => `sent to ${user}`);
      await replay(run);
      return receipts;
    });

  test('pauses the run at the first element that differs, if the names include the element', async () => {
    const { message } = await failureOf(checkCrashes({ define: mailing((user) => `mail ${user}`) }));
    expect(message).toContain('the journal has step "mail ada" next, but the function is at step "mail bob"');
  });

  test('pauses the run where the counts differ, if the names are equal', async () => {
    const { message } = await failureOf(checkCrashes({ define: mailing(() => 'mail') }));
    expect(message).toContain('the journal has step "mail#2" next, but the function is at sleep "replay"');
  });

  test('is found by checkCrashes if only the order changes', async () => {
    const define = defining(async (run) => {
      const users = Date.now() < +new Date('2026-01-02') ? ['ada', 'bob'] : ['bob', 'ada'];
      const receipts = await Promise.all(users.map(async (user) => [user, await run.step('mail', () => user)]));
      return replay(run).then(() => Object.fromEntries(receipts));
    });
    expect((await failureOf(checkCrashes({ define }))).message).toContain("with the result { bob: 'ada', ada: 'bob' }");
  });

  test('is safe if a step reads the list', async () => {
    const { undisturbed } = await checkCrashes({ define: mailing(() => 'mail', true) });
    expect(undisturbed.result).toEqual({ ada: 'sent to ada', bob: 'sent to bob' });
  });
});

describe('code inside a step is skipped by a replay', () => {
  test('checkCrashes finds a variable that a step assigns', async () => {
    const define = defining(async (run) => {
      let id: string | undefined;
      await run.step('create', () => void (id = 'a'));
      await replay(run);
      return id;
    });
    const { message } = await failureOf(checkCrashes({ define }));
    expect(message).toMatch(/a replay changes the outcome[^]*The undisturbed run has the result 'a'/);
  });

  test.each<[string, Body]>([
    ['step', (run) => run.step('inner', () => 1)],
    ['uuid', async (run) => run.uuid()],
  ])('run.%s() inside a step fails that step without a retry', async (method, inner) => {
    const { outcome } = await trialOf((run, effect) =>
      run.step('outer', () => delay(1).then(() => inner(run, effect))),
    );
    expect(outcome.reason).toContain(`run.${method}() was called inside step "outer"`);
    expect(outcome.steps).toMatchObject([{ name: 'outer', attempts: 1 }]);
  });
});

test('a step that fails while the function awaits another is not an unhandled rejection', async () => {
  const unhandled = vi.fn();
  process.on('unhandledRejection', unhandled);
  onTestFinished(() => void process.off('unhandledRejection', unhandled));
  const { outcome } = await trialOf(async (run) => {
    const failing = (name: string, ms: number) => run.step(name, () => delay(ms).then(() => fail(name)), ONCE);
    const awaitedLater = failing('early', 1);
    const first = await Promise.all([failing('first', 2), failing('second', 3)]).catch((error: Error) => error.message);
    await replay(run);
    return [first, await awaitedLater.catch((error: Error) => error.message)];
  });
  expect([outcome.result, unhandled.mock.calls]).toEqual([['first', 'early'], []]);
});

test('a run can have a step for each of 10,000 elements, and the last step writes as little as the 100th', async () => {
  const journal = new TestJournal();
  const outcome = await journal.execute(async (run) => {
    for (let index = 0; index < 10_000; index++) await run.step(`item ${10_000 + index}`, () => true);
    return run.shouldContinueAsNew;
  });
  expect([outcome, journal.appends.length]).toEqual([{ type: 'returned', value: true }, 20_000]);
  expect(JSON.stringify(journal.appends.at(-1))).toHaveLength(JSON.stringify(journal.appends[99]).length);
});

test('a worker that has lost the run cannot record its step, and does not start the next', async () => {
  const journal = new TestJournal();
  const shipped: unknown[] = [];
  const order = (charge: () => unknown) => async (run: DurableContext) => {
    const receipt = await run.step('charge', charge);
    await run.step('ship', () => shipped.push(receipt));
  };
  // The successor runs while the first worker is inside its step.
  const stale = await journal.execute(order(() => journal.execute(order(() => 'successor')).then(() => 'stale')));
  expect([stale.type, shipped, journal.records.length]).toEqual(['interrupted', ['successor'], 4]);
});

test('a child gets its input as it was at the call, even if the function then changes the object', async () => {
  const { outcome } = await runTrial((scheduler) => {
    const echo = scheduler.handle('echo', ({ page }: { page: number }) => page);
    return scheduler.durable('main', (_input: null, run: DurableContext) => {
      const query = { page: 0 };
      return Promise.all([1, 2].map((page) => run.call('echo', echo, Object.assign(query, { page }))));
    });
  }, {});
  expect(outcome.result).toEqual([1, 2]);
});

test('a step that throws Snooze fails immediately, and names the alternatives', async () => {
  const { outcome } = await trialOf((run, effect) =>
    run.step('poll', () => (effect('polled'), Promise.reject(new Snooze({ ms: 1 })))),
  );
  expect(outcome).toMatchObject({ effects: ['polled'], reason: expect.stringContaining('run.sleep()') });
});
