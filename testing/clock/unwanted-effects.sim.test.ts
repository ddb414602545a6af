import { describe, expect, test } from 'vitest';
import { PermanentFailure, type DurableContext } from '../../tasks/index.js';
import { checkCrashes } from '../durable/check-crashes.js';
import { DAY_MS, defining, delay, fail, ONCE } from '../durable/trial.fixture.js';
import { open } from './retry-from-step.fixture.js';
import { expectEnd, Provider } from './saga-safety.fixture.js';

describe('a step that has failed in doubt', () => {
  /** An order whose first card loses its response. `then` is what the function does about that. */
  async function order(then: (run: DurableContext, backup: () => Promise<unknown>) => unknown, undoOptions = {}) {
    const setup = await open();
    const { scheduler, call, undoable } = setup;
    const task = scheduler.durable('order', async (_input: null, run) => {
      await undoable(run, 'reserve');
      await run
        .step('card', (context) => (call('card', context), fail('the response is lost')), {
          ...ONCE,
          undo: (_result, context) => delay(2_000).then(() => call('refund', context)),
          undoOptions,
        })
        .catch(() => then(run, () => undoable(run, 'backup')));
    });
    return { ...setup, task };
  }

  test('is compensated before the next step, because its compensation may look for the effect by the order', async () => {
    const { task, calls } = await order((_run, backup) => backup());
    await (await task.submit(null)).result();
    expect(calls).toEqual(['reserve 1', 'card 1', 'refund 1', 'backup 1']);
  });

  test('is compensated before the run succeeds', async () => {
    const { task, calls } = await order(() => undefined);
    await (await task.submit(null)).result();
    expect(calls).toEqual(['reserve 1', 'card 1', 'refund 1']);
  });

  test('is compensated once if the run fails later', async () => {
    const { task, calls } = await order((_run, backup) => backup().then(() => fail('out of stock')));
    await expectEnd(await task.submit(null), 'FAILED');
    expect(calls.slice(2)).toEqual(['refund 1', 'backup 1', 'undo backup 1', 'undo reserve 1']);
  });

  test('fails the run if its compensation fails, and a retry goes on compensating', async () => {
    const { task, calls, down } = await order((_run, backup) => backup());
    down.add('refund');
    const run = await task.submit(null);
    await expect(run.result()).rejects.toThrow('the compensation of "card" failed');
    expect(calls.slice(2)).toEqual(['refund 1']);
    down.clear();
    await expectEnd(await run.retry(), 'FAILED');
    expect(calls.slice(3)).toEqual(['refund 1', 'undo reserve 1']);
  });

  test.each([
    ['a step', (_run: DurableContext, backup: () => Promise<unknown>) => backup()],
    ['a return', () => undefined],
  ])('lets a cancellation during its compensation prevent %s', async (_what, then) => {
    const { scheduler, task, calls } = await order(then);
    const run = await task.submit(null);
    await scheduler.advance(1_000);
    await run.cancel();
    await expectEnd(run, 'CANCELLED');
    expect(calls.filter((call) => call !== 'undo backup 1').slice(2)).toEqual(['refund 1', 'undo reserve 1']);
  });

  test('refuses a retry if a forced cancellation has interrupted its compensation', async () => {
    const { scheduler, task } = await order((_run, backup) => backup());
    const run = await task.submit(null);
    await scheduler.advance(1_000);
    await run.cancel({ force: true });
    await expect(run.retry()).rejects.toThrow('its effects are unknown');
  });

  test('is compensated before the next step, wherever the worker crashes', async () => {
    const define = defining(async (run, effect) => {
      await run
        .step('card', () => fail('the response is lost'), {
          ...ONCE,
          undo: (_result, { attempt, idempotencyKey }) =>
            attempt === 1 ? fail('down') : effect('refund', idempotencyKey),
          undoOptions: { retry: { maxAttempts: 3, initialMs: DAY_MS } },
        })
        .catch(() => run.step('backup', ({ idempotencyKey }) => effect('backup', idempotencyKey)));
      await run.sleep('cool-off', { ms: DAY_MS });
      await run.step('ship', ({ idempotencyKey }) => effect('ship', idempotencyKey));
    });
    await checkCrashes({
      define,
      input: null,
      check: ({ state, effects }) => state === 'SUCCEEDED' && effects.join() === 'refund,backup,ship',
    });
  });
});

test('a step that has had no effect is not compensated', async () => {
  const { scheduler, calls, down, undoable } = await open();
  down.add('card');
  const order = scheduler.durable('order', (_input: null, run) => undoable(run, 'card').catch(() => 'unpaid'));
  await (await order.submit(null)).result();
  expect(calls).toEqual(['card 1']);
});

test('a step that is never awaited fails the run, even if it ends together with the last step', async () => {
  const { scheduler, step, undoable } = await open();
  const order = scheduler.durable('order', async (_input: null, run) => {
    const shipped = step(run, 'ship');
    void undoable(run, 'charge');
    await shipped;
  });
  await expectEnd(await order.submit(null), 'FAILED');
});

describe.each(['step', 'child'])('a %s that is open when the function returns', (kind) => {
  async function race(undo?: () => void) {
    const { scheduler } = await open();
    const provider = new Provider();
    const options = { undo: undo ?? provider.refund };
    const pay = scheduler.handle('pay', (_input: null, context) => provider.charge(1_500, context));
    const order = scheduler.durable('order', (_input: null, run) =>
      Promise.race([
        kind === 'step'
          ? run.step('pay', (context) => provider.charge(1_500, context), options)
          : run.call('pay', pay, null, options),
        run.sleep('deadline', { ms: 500 }).then(() => 'not paid'),
      ]),
    );
    return { scheduler, provider, run: await order.submit(null) };
  }

  test('finishes, and is compensated', async () => {
    const { scheduler, provider, run } = await race();
    expect(await run.result()).toBe('not paid');
    await scheduler.advance(60_000);
    expect([provider.calls, provider.charges.size]).toEqual([['charge', 'refund'], 0]);
  });

  test('fails the run if its compensation fails, and a retry finishes the compensation', async () => {
    let calls = 0;
    const { run } = await race(() => {
      if (++calls === 1) throw new PermanentFailure('down');
    });
    await expect(run.result()).rejects.toThrow('the compensation of "pay" failed');
    await expectEnd(await run.retry(), 'FAILED');
    expect(calls).toBe(2);
  });
});

test.each(['returns', 'continues as new'])('a resumed compensation undoes the whole of a run that %s', async (end) => {
  const { scheduler, calls, call, undoable } = await open();
  let isDown = true;
  const order = scheduler.durable('order', async (isDone: boolean, run) => {
    if (isDone) return;
    await undoable(run, 'reserve');
    const undo = (_result: unknown, context: { idempotencyKey: string }): unknown => {
      if (isDown) throw new PermanentFailure('down');
      return call('refund', context);
    };
    await Promise.race([
      run.step('pay', (context) => delay(1_500).then(() => call('pay', context)), { undo }),
      run.sleep('deadline', { ms: 500 }),
    ]);
    if (end === 'continues as new') return run.continueAsNew(true);
  });
  const run = await order.submit(false);
  await expectEnd(run, 'FAILED');
  isDown = false;
  const resumed = await run.retry();
  await expectEnd(resumed, 'FAILED');
  expect(calls.splice(0)).toEqual(['reserve 1', 'pay 1', 'refund 1', 'undo reserve 1']);
  const last = await resumed.retry();
  // The code after `continueAsNew` may rely on the payment, so that run fails again.
  await (end === 'returns' ? last.result() : expectEnd(last, 'FAILED'));
  expect(calls).toEqual(['reserve 2', 'pay 2', 'refund 2', ...(end === 'returns' ? [] : ['undo reserve 2'])]);
});

test('a child that loses a race is compensated before the next step', async () => {
  const { scheduler, calls, step, undoable } = await open();
  const pay = scheduler.durable('pay', (_input: null, run) =>
    undoable(run, 'charge').then(() => run.sleep('confirm', { ms: 2_000 })),
  );
  const order = scheduler.durable('order', async (_input: null, run) => {
    await Promise.race([run.call('pay', pay, null), run.sleep('deadline', { ms: 1_000 })]);
    await step(run, 'invoice');
  });
  await (await order.submit(null)).result();
  expect(calls).toEqual(['charge 1', 'undo charge 1', 'invoice 1']);
});
