import { describe, expect, test } from 'vitest';
import type { Run, StepContext } from '../../tasks/index.js';
import { decline, expectEnd, Provider } from './saga-safety.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

type Charge = (context: StepContext) => Promise<string>;
type Saga = (scheduler: TestScheduler, charge: Charge, options: { undo?: () => void }) => Promise<Run<unknown>>;

const SAGAS: Record<string, Saga> = {
  'a durable step': (scheduler, charge, options) =>
    scheduler.durable('order', (_input: null, run) => run.step('charge', charge, options)).submit(null),
  'a step that an earlier step compensates': (scheduler, charge, options) =>
    scheduler
      .durable('order', (_input: null, run) =>
        run
          .step('open', () => 1, options)
          .then(() => run.step('pay', charge))
          .then(() => run.waitFor('ship')),
      )
      .submit(null),
  'a child': (scheduler, charge, options) => {
    const pay = scheduler.handle('pay', (_input: null, context) => charge(context));
    return scheduler.durable('order', (_input: null, run) => run.call('pay', pay, null, options)).submit(null);
  },
  'a step of a child': (scheduler, charge, options) => {
    const pay = scheduler.durable('pay', (_input: null, run) => run.step('charge', charge));
    return scheduler.durable('order', (_input: null, run) => run.call('pay', pay, null, options)).submit(null);
  },
  'a grandchild': (scheduler, charge, options) => {
    const card = scheduler.handle('card', (_input: null, context) => charge(context));
    const pay = scheduler.durable('pay', (_input: null, run) => run.call('card', card, null));
    return scheduler.durable('order', (_input: null, run) => run.call('pay', pay, null, options)).submit(null);
  },
  'a workflow step': (scheduler, charge, options) =>
    scheduler
      .workflow('order')
      .step('charge', [], (_input, _results, context) => charge(context), options)
      .submit(null),
};

async function cancelDuring(saga: Saga, latencyMs: number, { hasUndo = true, force = false } = {}) {
  const { scheduler } = await startedScheduler();
  const provider = new Provider();
  const options = hasUndo ? { undo: provider.refund } : {};
  const run = await saga(scheduler, (context) => provider.charge(latencyMs, context), options);
  await scheduler.advance(1_000);
  expect(provider.calls).toEqual(['charge']);
  await run.cancel({ force });
  await scheduler.advance(1_000);
  return { scheduler, provider, run };
}

describe.each(Object.entries(SAGAS))('%s that is in flight at a cancellation', (_what, saga) => {
  test('finishes before it is compensated', async () => {
    const { scheduler, provider, run } = await cancelDuring(saga, 20_000);
    await expectEnd(run, 'CANCELLED');
    await scheduler.advance(60_000);
    expect([provider.calls, provider.charges.size]).toEqual([['charge', 'refund'], 0]);
  });

  test('is aborted after 30 s', async () => {
    const { scheduler, provider, run } = await cancelDuring(saga, 3_600_000);
    await scheduler.advance(28_000);
    expect(provider.calls).toEqual(['charge']);
    await scheduler.advance(2_000);
    expect(provider.calls).toContain('abort');
    await expectEnd(run, 'CANCELLED');
    expect(provider.calls).toEqual(['charge', 'abort', 'refund']);
  });

  test('is aborted immediately if there is nothing to compensate', async () => {
    const { provider } = await cancelDuring(saga, 20_000, { hasUndo: false });
    expect(provider.calls).toEqual(['charge', 'abort']);
  });
});

test('a forced cancellation aborts a step immediately', async () => {
  const { provider } = await cancelDuring(SAGAS['a durable step']!, 20_000, { force: true });
  expect(provider.calls).toEqual(['charge', 'abort']);
});

test('a step finishes before it is compensated for the failure of a sibling', async () => {
  const { scheduler } = await startedScheduler();
  const provider = new Provider();
  const order = scheduler.durable('order', (_input: null, run) => Promise.all([provider.step(run, 800), decline(run)]));
  await expectEnd(await order.submit(null), 'FAILED');
  await scheduler.advance(60_000);
  expect([provider.calls, provider.charges.size]).toEqual([['charge', 'refund'], 0]);
});

test('a cancellation names a step without an undo that came after a compensated one', async () => {
  const { run } = await cancelDuring(SAGAS['a step that an earlier step compensates']!, 20_000);
  await expect(run.result()).rejects.toThrow('step "pay" has no undo');
});
