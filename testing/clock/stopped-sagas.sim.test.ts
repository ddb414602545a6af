import { describe, expect, test } from 'vitest';
import { delay } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

const TIMES_OUT = { timeoutMs: 1_000, retry: { maxAttempts: 1 } };

async function startedShop() {
  const [{ scheduler }, ledger] = [await startedScheduler(), [] as string[]];
  const act = (name: string, ms = 0) => delay(ms).then(() => (ledger.push(name), `${name} 1`));
  /** The request is aborted at its timeout, and the provider applies it after 20 s all the same. */
  const lateCharge = (signal: AbortSignal) => (void act('charge', 20_000), delay(20_000, signal));
  return { scheduler, ledger, act, lateCharge };
}

describe('a workflow that is cancelled while a step is in flight', () => {
  async function cancelled(chargeMs: number, hasMail = false) {
    const { scheduler, ledger, act } = await startedShop();
    const order = scheduler
      .workflow('order')
      .step('charge', [], () => act('charge', chargeMs), { undo: (_input, charge) => act(`refund ${charge}`) })
      .step('ship', ['charge'], () => act('ship', 5_000))
      .onFailure('alert', ['ship'], () => act('alert'));
    const run = await (hasMail ? order.step('mail', ['ship'], () => act('mail')) : order).submit(null);
    await scheduler.advance(1_000).then(() => run.cancel());
    const result = await run.result().catch(String);
    return { state: await run.state(), result, ledger };
  }

  test('passes the result of that step to its compensation', async () => {
    expect(await cancelled(5_000)).toMatchObject({ state: 'CANCELLED', ledger: ['charge', 'refund charge 1'] });
  });

  test('succeeds if that step was its last, and has no undo', async () => {
    const succeeded = { state: 'SUCCEEDED', result: { ship: 'ship 1' }, ledger: ['charge', 'ship'] };
    expect(await cancelled(0)).toMatchObject(succeeded);
  });

  test('names that step if it has no undo, and others follow', async () => {
    const result = expect.stringContaining('step ship has no undo');
    expect(await cancelled(0, true)).toEqual({
      state: 'CANCELLED',
      result,
      ledger: ['charge', 'ship', 'refund charge 1'],
    });
  });
});

test('a workflow whose step alone is cancelled fails, although the step finishes', async () => {
  const { scheduler, ledger, act } = await startedShop();
  const order = scheduler
    .workflow('order')
    .step('charge', [], () => act('charge', 5_000), { undo: () => act('refund') });
  const run = await order.submit(null);
  await scheduler.advance(1_000).then(() => scheduler.run(`${run.id}+charge`).cancel());
  await expect(run.result()).rejects.toThrow('cancelled');
  expect(ledger).toEqual(['charge', 'refund']);
});

describe('a compensation waits for the request of', () => {
  test.each([
    ['a workflow step that has timed out', {}, TIMES_OUT],
    ['a step that the deadline of its workflow has aborted', { timeoutMs: 1_000 }, {}],
  ])('%s', async (_what, ofWorkflow, ofStep) => {
    const { scheduler, ledger, act, lateCharge } = await startedShop();
    await scheduler
      .workflow('order', ofWorkflow)
      .step('charge', [], (_input, _results, { signal }) => lateCharge(signal), {
        ...ofStep,
        undo: () => act('refund'),
      })
      .submit(null);
    await scheduler.advance('1m');
    expect(ledger).toEqual(['charge', 'refund']);
  });

  test.each(['plain', 'durable'])('a %s child that has timed out', async (kind) => {
    const { scheduler, ledger, act, lateCharge } = await startedShop();
    const pay =
      kind === 'plain'
        ? scheduler.handle('pay', (_input: null, { signal }) => lateCharge(signal), TIMES_OUT)
        : scheduler.durable('pay', (_input: null, run) =>
            run.step('charge', ({ signal }) => lateCharge(signal), TIMES_OUT),
          );
    await scheduler
      .durable('order', (_input: null, run) => run.call('pay', pay, null, { undo: () => act('refund') }))
      .submit(null);
    await scheduler.advance('1m');
    expect(ledger).toEqual(['charge', 'refund']);
  });
});
