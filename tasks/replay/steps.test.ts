import { describe, expect, test } from 'vitest';
import { DAY_MS, delay, fail, ONCE, trialOf } from '../../testing/durable/trial.fixture.js';
import { runTrial } from '../../testing/durable/trial.js';
import { PermanentFailure, RetryLater } from '../errors.js';
import type { DurableContext, StepContext } from './context.js';
import { StepFailed } from '../../service/journal/step-failed.js';

describe('run.step', () => {
  test('records its start and its outcome, and does not run again once it is recorded', async () => {
    const { outcome, writes } = await trialOf(
      async (run, effect) => [await run.step('a', () => effect('a')), await run.step('b', () => effect('b'))],
      { crashes: ['after write 2'] },
    );
    expect(outcome).toMatchObject({ state: 'SUCCEEDED', result: [true, true], effects: ['a', 'b'] });
    expect(writes).toEqual(
      ['a', 'b'].flatMap((name) => [`the start of step "${name}"`, `the outcome of step "${name}"`]),
    );
  });

  test('keeps its key and gets a higher fencing token after a crash', async () => {
    const seen: StepContext[] = [];
    await trialOf(
      async (run) => {
        for (const name of ['a', 'a', 'a#2', 'a+undo']) await run.step(name, (context) => void seen.push(context));
      },
      { crashes: ['before write 2'] },
    );
    const keys = seen.map(({ idempotencyKey }) => idempotencyKey.slice('main=test+'.length));
    expect(keys).toEqual(['a', 'a', 'a%232', 'a%23%232', 'a%2Bundo']);
    expect(seen[1]!.fencingToken).toBeGreaterThan(seen[0]!.fencingToken);
  });

  test('and its compensation get a higher fencing token in every attempt', async () => {
    const tokens: number[] = [];
    const options = { timeoutMs: 10, retry: { maxAttempts: 2, initialMs: 1 } };
    const hang = ({ fencingToken, signal }: StepContext) => (tokens.push(fencingToken), delay(50, signal));
    await trialOf((run) => run.step('charge', hang, { ...options, undo: (_result, context) => hang(context) }));
    expect(tokens).toHaveLength(4);
    expect(tokens).toEqual([...new Set(tokens)].sort((left, right) => left - right));
  });

  test('keeps its slot during a short backoff, and suspends the run during a long one', async () => {
    const attempts: [timeMs: number, attempt: number][] = [];
    const { outcome, startMs, records } = await trialOf((run) =>
      run.step('flaky', ({ attempt }) => void (attempts.push([Date.now(), attempt]) < 4 && fail('busy')), {
        retry: { initialMs: 500, multiplier: 10, maxMs: 20_000, jitterPercent: 0 },
      }),
    );
    // Each assignment of the run writes with its own token.
    const writers = records.filter(({ type }) => type !== 'started').map(({ writer }) => writer.fencingToken);
    const assignments = writers.map((token) => [...new Set(writers)].indexOf(token) + 1);
    expect(attempts.map((attempt, index) => [...attempt, assignments[index]])).toEqual([
      [startMs, 1, 1],
      [startMs + 500, 2, 1],
      [startMs + 5_500, 3, 2],
      [startMs + 25_500, 4, 3],
    ]);
    expect(outcome.steps).toMatchObject([{ name: 'flaky', state: 'SUCCEEDED', attempts: 4, startedMs: startMs }]);
  });

  test.each([
    ['a PermanentFailure', new PermanentFailure('no'), {}, [0]],
    ['an error in retry.never', new RangeError('no'), { never: ['RangeError'] }, [0]],
    ['an error in retry.immediately', new RangeError('no'), { immediately: ['RangeError'] }, [0, 0]],
    ['a RetryLater', new RetryLater('no', 60_000), {}, [0, 60_000]],
  ])('retries %s as a task would', async (_name, error, retry, expectedMs) => {
    const timesMs: number[] = [];
    const work = () => (timesMs.push(Date.now()), Promise.reject(error));
    const { outcome, startMs } = await trialOf((run) => run.step('a', work, { retry: { maxAttempts: 2, ...retry } }));
    expect(timesMs.map((ms) => ms - startMs)).toEqual(expectedMs);
    expect(outcome).toMatchObject({ state: 'FAILED', reason: 'step "a": no' });
  });

  test('throws the same error on the first execution and in a replay', async () => {
    class CardDeclined extends Error {
      readonly at = new Date(5);
      readonly socket = { close() {} };
    }
    const caught: unknown[] = [];
    await trialOf(async (run) => {
      await run.step('pay', () => Promise.reject(new CardDeclined('no funds')), ONCE).catch((e) => caught.push(e));
      await run.sleep('replay', { ms: 1 });
    });
    expect(caught).toHaveLength(2);
    for (const error of caught) {
      expect(error).toBeInstanceOf(StepFailed);
      expect({ ...error! }).toEqual({ name: 'CardDeclined', step: 'pay', at: new Date(5) });
      expect((error as Error).message).toBe('no funds');
    }
  });

  test('is aborted at its timeout, and retried only after it has returned', async () => {
    const { outcome } = await trialOf((run, effect) =>
      run.step(
        'slow',
        async ({ signal }) => {
          effect('started');
          await delay(5_000);
          effect((signal.reason as Error).name);
        },
        { timeoutMs: 100, retry: { maxAttempts: 2 } },
      ),
    );
    expect(outcome.effects).toEqual(['started', 'TimeoutError', 'started', 'TimeoutError']);
    expect(outcome.reason).toBe('step "slow": timed out after 100 ms');
  });

  test('does not retry an attempt that outlasts the grace period', async () => {
    const tokens: number[] = [];
    const work = ({ fencingToken }: StepContext) => (tokens.push(fencingToken) === 1 ? delay(DAY_MS) : undefined);
    await trialOf((run) => run.step('stuck', work, { timeoutMs: 100, retry: { initialMs: 1 } }));
    expect(tokens).toHaveLength(1);
  });

  test.each([
    [{ close() {} }, 'result.close: a function cannot be stored'],
    ['x'.repeat(500_000), '900000'],
  ])('fails without a retry if its result cannot be stored (%#)', async (result, reason) => {
    const { outcome } = await trialOf((run, effect) =>
      run.step('a', () => (effect('done'), result), { undo: () => effect('undone') }),
    );
    expect(outcome).toMatchObject({ reason: expect.stringContaining(reason), effects: ['done', 'undone'] });
  });
});

describe('waits', () => {
  test('a restart does not move the end of a sleep, and a signal does not end it early', async () => {
    const { outcome, startMs } = await trialOf(
      async (run) => (run.allowUnread('other'), await run.sleep('a', { ms: 400 * DAY_MS }), run.now()),
      {
        crashes: ['after write 1'],
        signals: [{ name: 'other', atMs: DAY_MS }],
      },
    );
    expect(outcome.result).toEqual(new Date(startMs + 400 * DAY_MS));
  });

  test('a run with nothing but waits is suspended, and says what it waits for', async () => {
    const { outcome } = await trialOf((run) => Promise.all([run.sleep('nap', { ms: 5 }), run.waitFor('go')]), {
      durationMs: 1,
    });
    expect(outcome).toMatchObject({ state: 'PENDING', reason: 'waiting for the end of sleep "nap", signal "go"' });
  });

  test.each([
    [99, ['first', undefined]],
    [100, ['first', undefined]],
    [101, [undefined, 'first']],
  ])('a worker that resumes late orders a signal at %i ms and a timeout at 100 ms by time', async (atMs, result) => {
    let delays = 0;
    const { outcome } = await trialOf(
      async (run) => [await run.waitFor('go', { timeoutMs: 100 }), await run.waitFor('go', { timeoutMs: 0 })],
      { signals: [{ name: 'go', payload: 'first', atMs }], delayMs: () => (++delays > 2 ? 500 : 0) },
    );
    expect(outcome.result).toEqual(result);
  });

  test('a resumed execution does not deliver a signal that another worker has consumed', async () => {
    const { outcome } = await trialOf(
      async (run) => {
        const votes: unknown[] = [];
        for (let round = 0; round < 3; round++) {
          await run.sleep('round', { ms: 10 });
          votes.push(await run.waitFor('vote', { timeoutMs: 0 }));
        }
        return votes;
      },
      { signals: [{ name: 'vote', payload: 'yes' }], resumingWorkers: 2 },
    );
    expect(outcome.result).toEqual(['yes', undefined, undefined]);
  });

  test('a signal that the function has not taken survives continueAsNew', async () => {
    const { outcome } = await runTrial(
      (scheduler) =>
        scheduler.durable('main', async (seen: unknown[], run: DurableContext) => {
          await run.sleep('gather', { ms: 10 });
          const next = [...seen, await Promise.race([run.waitFor('a'), run.waitFor('b')])];
          return next.length === 2 ? next : run.continueAsNew(next);
        }),
      { input: [], signals: ['a', 'b'].map((name) => ({ name, payload: name })) },
    );
    expect(outcome.result).toEqual(['a', 'b']);
  });
});

test('a step never sees a time, random number or id that a crash could lose', async () => {
  const { writes } = await trialOf(async (run) => {
    const values = [run.uuid(), run.random(), run.now()];
    await run.step('use', () => values);
  });
  expect(writes).toEqual([
    'the value of run.uuid() and 2 more',
    'the start of step "use"',
    'the outcome of step "use"',
  ]);
});

describe('promises that are not steps', () => {
  test('are allowed while no step is open', async () => {
    const { outcome, problem } = await trialOf(async (run) => {
      await delay(10);
      const both = await Promise.all([run.step('a', () => 1), run.step('b', () => 2)]);
      await run.sleep('replay', { ms: 1 });
      return both;
    });
    expect([problem, outcome.result]).toEqual([undefined, [1, 2]]);
  });

  test.each<[string, (run: DurableContext) => Promise<unknown>]>([
    [
      'called step "b" after it awaited',
      (run) => Promise.all([run.step('a', () => delay(50)), delay(10).then(() => run.step('b', () => 1))]),
    ],
    [
      'called step "b" after it awaited',
      (run) => Promise.all([run.waitFor('a'), delay(10).then(() => run.step('b', () => 1))]),
    ],
    ['has awaited a promise that is not a step', () => new Promise(() => undefined)],
    ['ended before step "a" had finished', async (run) => void run.step('a', () => 1)],
  ])('are reported: the function %s', async (reason, body) => {
    const { warning, problem } = await trialOf(body);
    expect(warning ?? problem).toContain(reason);
  });
});

type Method = 'step' | 'sleep' | 'waitFor' | 'call' | 'continueAsNew';

test.each<[(run: Record<Method, (...args: unknown[]) => unknown>) => unknown, string]>([
  [(run) => run.step(() => 1), 'run.step: the first argument must be a name of 1 to 120 characters'],
  [(run) => run.step('a', Promise.resolve()), 'run.step("a"): the second argument must be a function, got an object'],
  [
    (run) => run.step('a', () => 1, { retries: 3 }),
    'retries: there is no such option; the options are retry, timeoutMs',
  ],
  [(run) => run.step('a', () => 1, { retry: { maxAttempts: 0 } }), 'run.step("a"): retry.maxAttempts'],
  [(run) => run.step('a', () => 1, { timeoutMs: '5s' }), 'run.step("a"): timeoutMs'],
  [(run) => run.step('a', () => 1, { retry: { never: 'TypeError' } }), 'run.step("a"): retry.never'],
  [(run) => run.sleep('a', 5), 'run.sleep("a"): expected an object with ms or until, got 5'],
  [(run) => run.sleep('a', { ms: NaN }), 'ms must be a number of milliseconds up to 100 years, got NaN'],
  [(run) => run.sleep('a', { until: 'noon' }), 'until must be a valid Date, got "noon"'],
  [(run) => run.waitFor('a', { timeoutMs: '1s' }), 'run.waitFor("a"): timeoutMs must be'],
  [(run) => run.call('a', 'ship', 1), 'run.call("a"): the second argument must be a task, got "ship"'],
  [(run) => run.continueAsNew({ next() {} }), 'input.next: a function cannot be stored'],
])('an invalid argument fails the run (%#)', async (body, reason) => {
  const { outcome } = await trialOf(async (run) => body(run as never));
  expect(outcome).toMatchObject({ state: 'FAILED', reason: expect.stringContaining(reason) });
});
