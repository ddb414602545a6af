// The basics of workflows and durable functions: compensation, fan-out, waits and children.
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { PermanentFailure, type Scheduler } from '../../../../../tasks/index.js';
import { lastOf } from '../../../../required.js';
import { collect } from '../../host/probes.js';
import {
  expect,
  expectGaps,
  expectMention,
  expectSoon,
  fail,
  ONCE,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  untilAborted,
  upTo,
  HOLD,
} from '../expect.js';

/** Step `c` throws or misses the workflow's deadline. A retry keeps the one step that has no compensation. */
async function failedSaga(scheduler: Scheduler, missesDeadline: boolean): Promise<void> {
  const calls: string[] = [];
  const call = (name: string): string => {
    calls.push(name);
    return name;
  };
  const undo = (_input: null, result: unknown): string => call(`undo ${String(result)}`);
  let isBroken = true;
  const saga = scheduler
    .workflow<null>(`saga-${missesDeadline}`, { timeoutMs: 2_000 })
    .step('kept', [], () => call('kept'))
    .step('a', ['kept'], () => call('a'), { undo })
    .step('b', ['a'], () => call('b'), { undo })
    .step(
      'c',
      ['b'],
      (_input, _before, { signal }) => {
        if (!isBroken) return call('c');
        return missesDeadline ? untilAborted(signal) : fail();
      },
      { ...ONCE, undo },
    )
    .step('d', ['c'], () => call('d'), { undo });
  const run = await saga.submit(null);
  expect('the end of a saga', await resultsOf([run]), ['FAILED']);
  // `c` is compensated too, but has no result to pass to its compensation.
  expect('the calls of a saga', calls.splice(0), ['kept', 'a', 'b', 'undo undefined', 'undo b', 'undo a']);
  isBroken = false;
  expect('the kept result of a retried saga', (await (await run.retry()).result()).kept, 'kept');
  expect('the calls of a retried saga', calls.splice(0), ['a', 'b', 'c', 'd']);
}

export async function sagas(scheduler: Scheduler): Promise<void> {
  await Promise.all([failedSaga(scheduler, false), failedSaga(scheduler, true)]);
  await fanOut(scheduler);
}

/** Elements run two at a time and keep their order. Their number decides which branch follows. */
async function fanOut(scheduler: Scheduler): Promise<void> {
  const calls: string[] = [];
  const call = (name: string): number => calls.push(name);
  let running = 0;
  let peak = 0;
  const size = randomInt(3, 6);
  const fan = scheduler
    .workflow<null>('fan')
    .step('list', [], () => upTo(size))
    .each(
      'each',
      'list',
      async (element) => {
        running++;
        peak = Math.max(peak, running);
        await sleep(400 - 50 * element);
        running--;
        return element;
      },
      { concurrency: 2 },
    )
    .step('size', ['each'], (_input, { each }) => {
      expect('the order of elements', each, upTo(size));
      return each.length;
    })
    .stepIf('above', ['size'], { step: 'size', above: 4 }, () => call('above'))
    .stepIf('below', ['size'], { step: 'size', below: 4 }, () => call('below'))
    .join('last', ['above', 'below'], () => fail(), ONCE)
    .onFailure('alert', ['last'], () => call('alert'));
  await resultsOf([await fan.submit(null)]);
  expect('the most concurrent elements', peak, 2);
  expect(`the branches for ${size}`, calls, [...(size === 4 ? [] : [size > 4 ? 'above' : 'below']), 'alert']);
}

/** Backoffs, sleeps, timeouts and waits take their exact times. A step's attempts share one idempotency key. */
export async function durableSteps(scheduler: Scheduler): Promise<void> {
  const timesMs: number[] = [];
  const keys: string[] = [];
  const mark = ({ idempotencyKey }: { readonly idempotencyKey: string }): void => {
    timesMs.push(performance.now());
    keys.push(idempotencyKey);
  };
  const retry = { maxAttempts: 3, initialMs: 500, multiplier: 3, jitterPercent: 0 };
  const task = scheduler.durable('timed', async (_input: null, run) => {
    run.log.info('once');
    const error = await run
      .step(
        'call',
        (context) => {
          mark(context);
          throw Object.assign(new RangeError(`attempt ${context.attempt}`), {
            status: 503,
            headers: { authorization: 'secret' },
          });
        },
        { retry },
      )
      .catch((failure: Error & { status: number }) => failure);
    await run.sleep('rest', { ms: 1_200 });
    const slow = await outcomeOf(
      run.step(
        'call',
        (context) => {
          mark(context);
          return untilAborted(context.signal);
        },
        { ...ONCE, timeoutMs: 600 },
      ),
    );
    await run.step('call', mark);
    await run.waitFor('nothing', { timeoutMs: 700 });
    await run.step('call', mark);
    await run.waitFor('go');
    await run.step('call', mark);
    return [error.name, error.message, error.status, JSON.stringify(error).includes('secret'), slow];
  });
  const run = await task.submit(null);
  await sleep(6_500);
  expect('the state of a waiting run', await run.state(), 'PENDING');
  expectMention('why a durable run waits', await run.heldBack(), 'go');
  const signalledMs = performance.now() - lastOf(timesMs);
  await run.signal('go', null);
  expect('the recorded errors', await run.result(), ['RangeError', 'attempt 3', 503, false, 'TimeoutError']);
  // Two backoffs, the sleep, the step's timeout, the wait's timeout, and the wait for the signal.
  expectGaps('steps', timesMs, [500, 1_500, 1_200, 600, 700, signalledMs]);
  expect(
    'the first use of each idempotency key',
    keys.map((key) => keys.indexOf(key)),
    [0, 0, 0, 3, 4, 5, 6],
  );
  expect(
    'the log of a replayed function',
    (await collect(run.logs())).map(({ text }) => text),
    ['once'],
  );
}

/** However a parent ends, its open children are cancelled, unless the cancellation is forced. */
async function endedParent(scheduler: Scheduler, ending: 'cancel' | 'force' | 'throw' | 'return'): Promise<void> {
  const child = recordingTask(scheduler, `child-${ending}`, { limit: { concurrency: 1 } });
  const undone: unknown[] = [];
  const undo = (result: unknown): void => void undone.push(result);
  const parent = scheduler.durable(`parent-${ending}`, async (_input: null, run) => {
    await run.step('first', () => 'step', { undo });
    await run.call('second', child.task, 'child', { undo });
    await outcomeOf(run.step('refused', () => Promise.reject(new PermanentFailure('no')), { ...ONCE, undo }));
    await Promise.race([run.waitFor('end'), ...upTo(5).map((index) => run.call(`held${index}`, child.task, HOLD))]);
    return ending === 'throw' ? fail() : 'SUCCEEDED';
  });
  const run = await parent.submit(null, { namespace: 'family' });
  const count = async (state: 'PENDING' | 'CANCELLED'): Promise<number> =>
    (await collect(scheduler.runs({ task: `family:${child.task.name}`, state }))).length;
  // `second` has finished. Of the five held children, one is running and four wait for its limit.
  await child.started(2);
  await expectSoon('the waiting children', () => count('PENDING'), 4);
  await (ending === 'cancel' || ending === 'force'
    ? run.cancel({ force: ending === 'force' })
    : run.signal('end', null));
  // The parent has compensations, so it gives its running child time to finish.
  if (ending === 'cancel' || ending === 'throw') {
    await expectSoon(`the children that ${ending} stops`, () => count('CANCELLED'), 5);
    child.gate.open();
  }
  expect(
    `the parent after ${ending}`,
    await outcomeOf(run.result()),
    // A parent that returns fails too, because its running child has lost the race and may have had its effect.
    ending === 'cancel' || ending === 'force' ? 'CANCELLED' : 'FAILED',
  );
  expect(
    `the compensations after ${ending}`,
    undone,
    ending === 'cancel' || ending === 'throw' ? ['child', 'step'] : [],
  );
  await expectSoon(`the cancelled children after ${ending}`, () => count('CANCELLED'), ending === 'force' ? 0 : 5);
  child.gate.open();
  await sleep(REACTION_MS);
}

export async function durableChildren(scheduler: Scheduler): Promise<void> {
  for (const ending of ['cancel', 'throw', 'return', 'force'] as const) await endedParent(scheduler, ending);
}
