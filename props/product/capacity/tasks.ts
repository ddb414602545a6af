// The tasks of `product-capacity`. Each is named after a writer, and puts large values into the store in its own way.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DurableContext, Scheduler, Workflow } from '../../../tasks/index.js';
import { observe } from '../../../sim/process/observe.js';
import { largeValue, VALUES } from './plan.js';

const MANY_ATTEMPTS = { retry: { maxAttempts: 50 } };

/** A step with a side effect and a large result. */
async function produce({ idempotencyKey }: { readonly idempotencyKey: string }): Promise<string> {
  observe({ type: 'effect', key: idempotencyKey });
  await sleep(20);
  return largeValue();
}

/** Asks the user for a signal and waits for it. Meanwhile the run's values stay in the store. */
async function review(run: DurableContext): Promise<void> {
  const ask = async (): Promise<string> => (await fetch('http://user', { method: 'POST', body: run.id })).text();
  await run.step('ask', ask, MANY_ATTEMPTS);
  await run.waitFor('review');
}

function times<T>(count: number, make: (index: number) => T): Promise<Awaited<T>[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => make(index)));
}

/** Registers a task for each writer. The user pauses `sink` until the store has had time to overflow. */
export function registerTasks(scheduler: Scheduler): void {
  const sink = scheduler.handle('sink', (_input: string) => null, MANY_ATTEMPTS);
  const results = scheduler.handle(
    'results',
    (key: string | null) => {
      observe({ type: 'result-returned', key });
      return largeValue();
    },
    MANY_ATTEMPTS,
  );
  scheduler.handle('checkpoints', (_input, { checkpoint, progress }) => {
    if (checkpoint !== undefined) return;
    progress('x'.repeat(4_000));
    throw new Error('interrupted');
  });
  // These runs return nothing, so that their results take no space.
  const durable = (name: string, body: (run: DurableContext, input: unknown) => Promise<unknown>) =>
    scheduler.durable(name, async (input: unknown, run) => void (await body(run, input)));
  const steps = durable('steps', async (run) => {
    await run.step('read', produce);
    await run.step('translate', produce);
    await review(run);
    await run.step('publish', produce);
  });
  durable('concurrent-steps', (run) => times(3, () => run.step('part', produce)).then(() => review(run)));
  durable('steps-after-signal', async (run) => {
    await run.waitFor('start');
    await run.step('read', produce);
    await run.step('translate', produce);
    await review(run);
  });
  durable('child-inputs', (run) => times(VALUES / 2, () => run.call('page', sink, largeValue())));
  durable('child-results', (run) => times(3, () => run.call('page', results, null)).then(() => review(run)));
  const chapter = durable('chapter', (run) => times(5, () => run.call('page', steps, null)));
  durable('grandchildren', (run) => times(VALUES / 10, () => run.call('chapter', chapter, null)));
  durable('signals', (run) => run.waitFor('page').then(() => review(run)));
  durable('continuations', async (run, input) => (input === null ? run.continueAsNew(largeValue()) : review(run)));
  durable('compensations', async (run) => {
    const undo = (): void => observe({ type: 'compensated' });
    await run.step('read', produce, { undo });
    await run.step('translate', produce, { undo });
    await run.waitFor('never');
  });
  // The run with input N holds the order key `kN`. Each even run calls a child that needs the next run's key.
  durable('order-keys', async (run, index) => {
    await run.step('read', produce);
    await run.step('translate', produce);
    await run.sleep('rest', { ms: 5_000 });
    await run.step('publish', produce);
    if (Number(index) % 2 === 0) await run.call('book', sink, '', { orderKey: `k${Number(index) + 1}` });
  });
  durable('second-signals', async (run) => {
    await run.step('read', produce);
    await run.waitFor('first');
    await run.step('translate', produce);
    await run.waitFor('second');
    await run.step('publish', produce);
  });
  durable('oversized', async (run) => {
    for (let count = 0; count < VALUES; count++) await run.step('page', produce);
  });
}

/** The user needs the workflow's definition too. Each of its later steps holds a copy of the first step's result. */
export function registerWorkflow(
  scheduler: Scheduler,
): Workflow<null, { read: string; left: null; right: null }, never, null> {
  const slow = (): Promise<null> => sleep(500, null);
  return scheduler
    .workflow<null>('workflows')
    .step('read', [], largeValue, MANY_ATTEMPTS)
    .step('left', ['read'], slow, MANY_ATTEMPTS)
    .step('right', ['read'], slow, MANY_ATTEMPTS);
}

/**
 * A saga whose second step fails. The result of `book` is too large for the workflow's record, so the step's own run
 * must stay in the store until its compensation.
 */
export function registerSaga(scheduler: Scheduler): Workflow<null, { book: string; pay: never }, never, null> {
  const undo = (_input: null, ticket?: string): void => observe({ type: 'compensated', length: ticket?.length ?? 0 });
  const decline = (): Promise<never> => Promise.reject(new Error('declined'));
  return scheduler
    .workflow<null>('sagas')
    .step('book', [], () => largeValue().repeat(2), { ...MANY_ATTEMPTS, undo })
    .step('pay', [], decline, { retry: { maxAttempts: 2, initialMs: 5_000 } });
}
