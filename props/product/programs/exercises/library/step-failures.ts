// Exercises of failing steps: which parts of an error a durable run records, and how it retries the step.
import { RetryLater, Snooze, type Scheduler, type StepFailed } from '../../../../../tasks/index.js';
import { expect, expectGaps, fail, ONCE, outcomeOf } from '../expect.js';

const SECRET_URL = 'https://ada:secret@example.org/pay?token=secret';
const SAFE_URL = 'https://example.org/pay';

class Client {
  readonly host = 'db';
  readonly password = 'secret';
}

class Declined extends Error {
  readonly at = new Date(1);
  readonly client = new Client();
  readonly config = { method: 'post', url: SECRET_URL, data: 'secret' };
  readonly response = {
    body: 'x'.repeat(5_000),
    status: 402,
    data: { next: `${SAFE_URL}?page=2` },
    headers: { 'set-cookie': 'secret', location: '/pay?token=secret' },
  };
}

class Rows {
  readonly count = 1n;
  readonly parse = fail;
}

/** A recorded error keeps its small fields, and loses secrets and large values. */
async function recordedFields(scheduler: Scheduler): Promise<void> {
  const task = scheduler.durable('recorded-fields', async (_input: null, run) => {
    const { name, message, stack, at, client, config, response } = await run
      .step('pay', () => Promise.reject(new Declined(SECRET_URL)), ONCE)
      .catch((error: StepFailed & Declined) => error);
    expect(
      'a recorded error',
      [name, message, stack?.includes('secret'), at, client, config, response],
      [
        'Declined',
        SAFE_URL,
        false,
        new Date(1),
        { host: 'db' },
        { method: 'post', url: SAFE_URL },
        { status: 402, data: { next: `${SAFE_URL}?page=2` }, headers: { location: '/pay' } },
      ],
    );
    return run.step('query', ({ progress }) => {
      progress(2n);
      return new Rows();
    });
  });
  const run = await task.submit(null);
  expect("a step's instance and progress", [await run.result(), (await run.progress())?.value], [{ count: 1n }, 2n]);
}

/** A step's own `retry` replaces only the fields that it sets. */
async function stepClasses(scheduler: Scheduler): Promise<void> {
  const startsMs: number[] = [];
  // Step `a` throws the first four in turn: they ask for 1.5 s, no delay, the usual backoff and no retry. Then `b`
  // snoozes, which is a `TypeError` in a step.
  const errors = [
    new RetryLater('busy', 1_500),
    new SyntaxError(),
    new Error(),
    new RangeError(),
    new Snooze({ ms: 1 }),
  ];
  const work = (): Promise<never> => {
    startsMs.push(performance.now());
    return Promise.reject(errors[startsMs.length - 1]);
  };
  const task = scheduler.durable(
    'step-classes',
    async (_input: null, run) => {
      const first = run.now();
      const error = await outcomeOf(run.step('a', work, { retry: { maxAttempts: 9 } }));
      return [error, await outcomeOf(run.step('b', work)), Number(run.now()) - Number(first) > 2_000];
    },
    {
      retry: {
        maxAttempts: 2,
        initialMs: 800,
        multiplier: 1,
        jitterPercent: 0,
        never: ['RangeError'],
        immediately: ['SyntaxError'],
      },
    },
  );
  expect('the last errors of steps', await (await task.submit(null)).result(), ['RangeError', 'TypeError', true]);
  expectGaps('attempts of steps', startsMs, [1_500, 0, 800, 0]);
}

/** Failed steps open their task's breaker, which delays the next attempt. */
async function stepBreaker(scheduler: Scheduler): Promise<void> {
  const startsMs: number[] = [];
  const task = scheduler.durable(
    'step-breaker',
    async (_input: null, run) => {
      await run.step('a', () => {
        startsMs.push(performance.now());
        return startsMs.length > 2 ? true : fail();
      });
      await run.sleep('rest', { ms: 300 });
      await run.step('b', () => startsMs.push(performance.now()));
    },
    { retry: { initialMs: 300, multiplier: 1, jitterPercent: 0 }, limit: { breaker: { failures: 2, pauseMs: 1_500 } } },
  );
  await (await task.submit(null)).result();
  expectGaps('steps under a breaker', startsMs, [300, 1_500, 300]);
}

export async function stepFailures(scheduler: Scheduler): Promise<void> {
  await recordedFields(scheduler);
  await Promise.all([stepClasses(scheduler), stepBreaker(scheduler)]);
}
