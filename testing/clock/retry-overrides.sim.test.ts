import { expect, test } from 'vitest';
import type { DurableContext, Run, StepContext } from '../../tasks/index.js';
import { fail, ONCE } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { open } from './retry-from-step.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

const KEEP = { keepOthers: true };

/** The calls of the names in `lost` have their effect, and then throw. */
async function openShop() {
  const setup = await open();
  const lost = new Set(['ship']);
  const call = (name: string, context: unknown): string => {
    const result = setup.call(name, context as StepContext);
    return lost.has(name) ? fail('no response') : result;
  };
  const work = (name: string) => (_input: null, _before: unknown, context: unknown) => call(name, context);
  const saga = (scheduler: TestScheduler, options = {}) =>
    scheduler
      .workflow<null>('order', options)
      .step('charge', [], work('charge'), { undo: work('undo charge') })
      .step('ship', ['charge'], work('ship'), ONCE);
  /** Waits for the run to fail, and repairs the services. */
  const failed = async (starting: Promise<Run<unknown>>): Promise<Run<unknown>> => {
    const run = await starting;
    await expect(run.result()).rejects.toMatchObject({ state: 'FAILED' });
    for (const names of [lost, setup.down]) names.clear();
    setup.calls.length = 0;
    return run;
  };
  const ship = (run: DurableContext) => run.step('ship', (context) => call('ship', context), ONCE);
  return { ...setup, call, work, saga, failed, ship };
}

test.each(['step', 'plain child', 'durable child', 'workflow step'])(
  'a %s that lost its response after a refunded charge keeps its key through every retry',
  async (kind) => {
    const { scheduler, calls, down, call, undoable, saga, failed, ship } = await openShop();
    const child =
      kind === 'plain child'
        ? scheduler.handle('ship', (_input: null, context) => call('ship', context), ONCE)
        : scheduler.durable('ship', (_input: null, run) => ship(run));
    const body = (_input: null, run: DurableContext) =>
      undoable(run, 'charge').then(() => (kind === 'step' ? ship(run) : run.call('ship', child, null)));
    const order = kind === 'workflow step' ? saga(scheduler) : scheduler.durable('order', body);
    let run = await failed(order.submit(null));
    for (const name of ['charge', 'ship', undefined]) {
      await expect(run.retry()).rejects.toThrow(/"ship" came after.*`keepOthers`.*the same key/);
      if (name !== undefined) run = await failed((down.add(name), run.retry(KEEP)));
    }
    await (await run.retry(KEEP)).result();
    expect(calls).toEqual([expect.stringMatching(/^charge [34]/), 'ship 1']);
  },
);

test.each(['plain', 'durable'])('a %s child that succeeded after a refunded charge gets no new key', async (kind) => {
  const { scheduler, calls, call, step, undoable, failed, ship } = await openShop();
  const pack =
    kind === 'plain'
      ? scheduler.handle('pack', (_input: null, context) => call('pack', context))
      : scheduler.durable('pack', (_input: null, run) => step(run, 'pack'));
  const order = scheduler.durable('order', async (_input: null, run) => {
    await undoable(run, 'charge');
    await run.call('pack', pack, null);
    await ship(run);
  });
  await (await (await failed(order.submit(null))).retry(KEEP)).result();
  expect(calls).toEqual(['charge 2', ...(kind === 'plain' ? ['pack 1'] : []), 'ship 1']);
});

test.each([false, true])('a named charge needs its refund named, but not the shipment (poll: %s)', async (polls) => {
  const { scheduler, calls, step, failed, ship } = await openShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await step(run, 'charge');
    if (polls) await run.waitFor('cancel', { timeoutMs: 0 });
    await ship(run).catch(() => step(run, 'refund').then(() => fail('not shipped')));
  });
  const run = await failed(order.submit(null));
  await expect(run.retry({ repeat: ['charge'], ...KEEP })).rejects.toThrow(/"refund" may .* cannot keep its key/);
  await (await run.retry({ repeat: ['charge', 'refund'], ...KEEP })).result();
  expect(calls).toEqual(['charge 2', 'ship 1']);
});

test('a shipment keeps its key if the retry waits again for a payment that an undo has refunded', async () => {
  const { scheduler, calls, undoable, failed, ship } = await openShop();
  const order = scheduler.durable('order', async (_input: null, run) => {
    await run.waitFor('paid');
    await undoable(run, 'accept');
    await run.waitFor('cancel', { timeoutMs: 0 });
    await ship(run);
  });
  const run = await failed(order.submitWithSignal(null, { name: 'paid', payload: 1 }, { key: 'k' }));
  const retry = await run.retry({ repeat: ['paid'], ...KEEP });
  await retry.signal('paid', 2);
  await retry.result();
  expect(calls).toEqual(['accept 2', 'ship 1']);
});

test.each([
  ['before', 'same:values'],
  ['after', 'cannot keep its key'],
])('keepOthers is refused if a uuid from %s the refunded charge would change', async (when, reason) => {
  const { scheduler, undoable, failed, ship } = await openShop();
  const ids = new Set<string>();
  const order = scheduler.durable('order', async (_input: null, run) => {
    if (when === 'before') ids.add(run.uuid());
    await undoable(run, 'charge');
    if (when === 'after') ids.add(run.uuid());
    await ship(run);
  });
  const run = await failed(order.submit(null));
  await expect(run.retry(KEEP)).rejects.toThrow(reason);
  await run.retry({ repeat: ['same:values'], ...KEEP }).then((retry) => retry.result(), String);
  expect(ids.size).toBe(1);
});

test('a run continues with its own keys if the later run with its key was other work', async () => {
  const { scheduler, calls, failed, ship } = await openShop();
  const order = scheduler.durable('order', (_input: null, run) => ship(run), { dedupeWhileOpen: true });
  const first = await failed(order.submit(null, { key: 'customer' }));
  await (await order.submit(null, { key: 'customer' })).result();
  await expect(first.retry()).rejects.toThrow(/has the same key.*`keepOthers`/);
  await (await first.retry(KEEP)).result();
  expect(calls).toEqual(['ship 2', 'ship 1']);
});

test.each(['plain', 'durable'])('a %s run whose onFailure task may have refunded it needs keepOthers', async (kind) => {
  const { scheduler, calls, call, failed, ship } = await openShop();
  const options = { ...ONCE, onFailure: { task: 'refund' } };
  const order =
    kind === 'plain'
      ? scheduler.handle('order', (_input: null, context) => call('ship', context), options)
      : scheduler.durable('order', (_input: null, run) => ship(run), options);
  const run = await failed(order.submit(null));
  await expect(run.retry()).rejects.toThrow('its onFailure task may have reversed');
  await (await run.retry(KEEP)).result();
  expect(calls).toEqual(['ship 1']);
});

test('the retry of a workflow is refused after a deploy has added a step, until its graph is accepted', async () => {
  const { scheduler, calls, down, work, saga, failed } = await openShop();
  down.add('ship');
  const { id } = await failed(saga(scheduler).submit(null));
  const withMail = (options: object) => (one: TestScheduler) => saga(one, options).step('mail', ['ship'], work('mail'));
  const next = await deployed(scheduler, withMail({}));
  const refusal = await next.run(id).retry().then(String, String);
  expect(refusal).toContain("a deploy has changed the workflow's steps");
  const last = await deployed(next, withMail({ acceptedGraphs: [/add "(\w+)"/.exec(refusal)?.[1]] }));
  await (await last.run(id).retry()).result();
  expect(calls).toEqual(['charge 2', 'ship 2']);
});
