import { expect, test } from 'vitest';
import {
  defineTask,
  PermanentFailure,
  type DurableContext,
  type Run,
  type StepContext,
  type StepFailed,
} from '../../tasks/index.js';
import { deployed } from './deploys.fixture.js';
import { open } from './retry-from-step.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };

async function ended<Result>(starting: Promise<Run<Result>>): Promise<Run<Result>> {
  const run = await starting;
  await run.result().catch(() => undefined);
  return run;
}

test.each([{}, { input: 1 }, { fresh: true }])(
  'a child is not retried without its parent, with %j',
  async (options) => {
    const { scheduler, down, call } = await open();
    const ship = scheduler.handle('ship', (_input: number, context) => call('ship', context as never), ONCE);
    const order = scheduler.durable('order', (_input: null, run) => run.call('ship', ship, 0));
    down.add('ship');
    const parent = await ended(order.submit(null));
    const [child] = await Array.fromAsync(scheduler.runs({ task: 'ship' }));
    await expect(scheduler.run(child!.id).retry(options)).rejects.toThrow(`it is a child of ${parent.id}`);
  },
);

test('a child that has finished its compensation is not retried without its parent', async () => {
  const { scheduler, down, step, undoable } = await open();
  const ship = scheduler.durable('ship', (_input: null, run) => undoable(run, 'pack').then(() => step(run, 'send')));
  const order = scheduler.durable('order', (_input: null, run) => run.call('ship', ship, null));
  down.add('send').add('undo pack');
  await ended(order.submit(null));
  down.clear();
  const [child] = await Array.fromAsync(scheduler.runs({ task: 'ship' }));
  const compensated = await ended(scheduler.run(child!.id).retry());
  await expect(compensated.retry()).rejects.toThrow(`it continues the child ${child!.id}`);
});

/** An order of each kind, which charges and then ships. */
async function orderOf(kind: 'plain' | 'durable' | 'workflow', options = {}) {
  const setup = await open();
  const { scheduler, call, step } = setup;
  const work = (name: string) => (_input: number, _before: unknown, context: unknown) =>
    call(name, context as StepContext);
  const plain = (_input: number, context: unknown) =>
    ['charge', 'ship'].map((name) => call(name, context as StepContext));
  const durable = (_input: number, run: DurableContext) => step(run, 'charge').then(() => step(run, 'ship'));
  const order: { submit(input: number, options?: object): Promise<Run<unknown>> } =
    kind === 'workflow'
      ? scheduler
          .workflow<number>('order', options)
          .step('charge', [], work('charge'))
          .step('ship', ['charge'], work('ship'))
      : kind === 'plain'
        ? scheduler.handle('order', plain, options)
        : scheduler.durable('order', durable, options);
  const failed = async (submission = {}): Promise<Run<unknown>> => {
    setup.down.add('ship');
    const run = await ended(order.submit(0, submission));
    setup.down.clear();
    setup.calls.length = 0;
    return run;
  };
  return { ...setup, order, failed };
}

const KINDS = ['plain', 'durable', 'workflow'] as const;

test.each(KINDS)('a %s run that has succeeded runs again only with fresh', async (kind) => {
  const { order, calls } = await orderOf(kind);
  const run = await ended(order.submit(0));
  for (const options of [{}, { fromFailedStep: true }, ...(kind === 'workflow' ? [] : [{ input: 1 }])])
    await expect(run.retry(options)).rejects.toThrow(/it has succeeded.*pass `fresh`/);
  await ended(run.retry({ fresh: true }));
  expect(calls).toEqual(['charge 1', 'ship 1', 'charge 2', 'ship 2']);
});

test.each(KINDS)('a %s run that was continued is not also retried afresh', async (kind) => {
  const run = await (await orderOf(kind)).failed();
  const retry = await ended(run.retry());
  await expect(run.retry({ fresh: true })).rejects.toThrow(`already retried as ${retry.id}`);
});

test.each(KINDS)('different concurrent requests create one retry of a %s run', async (kind) => {
  const requests = [
    {},
    { fresh: true },
    ...(kind === 'workflow' ? [] : [1, 2].map((input) => ({ input, fresh: kind === 'durable' }))),
  ];
  const { scheduler, failed, calls } = await orderOf(kind);
  for (const first of requests.keys()) {
    const run = await failed();
    const inOrder = [...requests.slice(first), ...requests.slice(0, first)];
    const outcomes = await Promise.all(inOrder.map((options) => run.retry(options).then(({ id }) => id, String)));
    await scheduler.advance('1m');
    const { id } = (await run.retriedBy())!;
    expect(outcomes).toEqual(requests.map(() => expect.stringContaining(id)));
    expect(calls.filter((name) => name.startsWith('ship'))).toHaveLength(1);
  }
});

const REUSABLE_KEYS = [{ dedupeWhileOpen: true }, { dedupeForMs: 1_000 }];

test.each(KINDS.flatMap((kind) => REUSABLE_KEYS.map((options) => [kind, options] as const)))(
  'a %s run with %j is not retried after a later run with its key has started',
  async (kind, options) => {
    const { scheduler, order, failed } = await orderOf(kind, options);
    const key = { key: `Order ${'é'.repeat(99)}` };
    const first = await failed(key);
    await scheduler.advance('1m');
    const second = await failed(key);
    await expect(first.retry()).rejects.toThrow(`${second.id} has the same key`);
    await scheduler.advance('1m');
    const third = await ended(order.submit(0, key));
    await expect(second.retry()).rejects.toThrow(`${third.id} has the same key`);
    await (await second.retry({ fresh: true })).result();
    await scheduler.advance('1m');
    await (await (await failed(key)).retry()).result();
  },
);

test('finishing a compensation does not hide a later run with the same key', async () => {
  const { scheduler, down, step, undoable } = await open();
  const saga = (_input: null, run: DurableContext) => undoable(run, 'charge').then(() => step(run, 'ship'));
  const order = scheduler.durable('order', saga, { dedupeWhileOpen: true });
  down.add('ship').add('undo charge');
  const first = await ended(order.submit(null, { key: 'k' }));
  down.clear();
  const second = await ended(order.submit(null, { key: 'k' }));
  await expect((await ended(first.retry())).retry()).rejects.toThrow(`${second.id} has the same key`);
});

test.each(KINDS)('the open retry of a %s run holds its dedupeWhileOpen key', async (kind) => {
  const { scheduler, order, failed } = await orderOf(kind, { dedupeWhileOpen: true });
  const first = await failed({ key: 'k' });
  await scheduler.task('order').pause();
  const retry = await first.retry();
  expect((await order.submit(0, { key: 'k' })).id).toBe(retry.id);
});

test.each(KINDS)('the retry of a %s run is cancelled by the id of that run', async (kind) => {
  const { scheduler, failed } = await orderOf(kind);
  const first = await failed();
  await scheduler.task('order').pause();
  const retry = await first.retry();
  expect(await first.cancel()).toBe(true);
  await scheduler.task('order').resume();
  await expect(retry.result()).rejects.toMatchObject({ state: 'CANCELLED' });
});

test.each(KINDS)('the key of a %s run lasts as long again after a retry', async (kind) => {
  const { scheduler, order, failed } = await orderOf(kind);
  const first = await failed({ key: 'k' });
  await scheduler.advance('29d');
  const retry = await ended(first.retry());
  await scheduler.advance('3d');
  expect(await order.submit(0, { key: 'k' })).toMatchObject({ id: retry.id, isDuplicate: true });
});

const lost = (): never => {
  throw new Error('no response');
};

test.each(['renamed', 'made a child', 'removed'])(
  'a retry pauses if a step that may have had its effect was %s',
  async (change) => {
    const { scheduler, calls, call, step } = await open();
    const before = (_input: null, run: DurableContext) => step(run, 'quote').then(() => run.step('charge', lost, ONCE));
    const { id } = await ended(scheduler.durable('order', before).submit(null));
    const next = await deployed(scheduler, (one) => {
      const child = one.handle('pay', (_input: null, context) => call('pay', context as never));
      one.durable('order', async (_input: null, run) => {
        await step(run, 'quote');
        if (change !== 'removed') await (change === 'renamed' ? step(run, 'pay') : run.call('charge', child, null));
      });
    });
    const paused = await next.run(id).retry();
    await expect(paused.result()).rejects.toThrow('the journal has step "charge" next');
    await paused.cancel({ force: change === 'removed' });
    await next.advance('1m');
    expect(calls).toEqual(['quote 1']);
    await (await paused.retry({ repeat: ['charge'], keepOthers: true })).result();
    expect(calls).toEqual(change === 'removed' ? ['quote 1'] : ['quote 1', 'pay 1']);
  },
);

test('a retry goes on if a step that had no effect was renamed', async () => {
  const { scheduler, down, step } = await open();
  down.add('charge');
  const { id } = await ended(scheduler.durable('order', (_input: null, run) => step(run, 'charge')).submit(null));
  const next = await deployed(scheduler, (one) => one.durable('order', (_input: null, run) => step(run, 'pay')));
  expect(await (await next.run(id).retry()).result()).toBe('pay 1');
});

test.each(['run', 'child'])('a retry pauses if the handler of a plain %s has become durable', async (kind) => {
  const { scheduler, calls, step } = await open();
  const parent = (_input: null, run: DurableContext) => run.call('charge', defineTask<null, unknown>('charge'), null);
  const charge = scheduler.handle('charge', (_input: null) => lost(), ONCE);
  const order = scheduler.durable('order', parent);
  const { id } = await ended<unknown>((kind === 'run' ? charge : order).submit(null));
  const next = await deployed(scheduler, (one) => {
    one.durable('charge', (_input: null, run) => step(run, 'charge'));
    one.durable('order', parent);
  });
  await next.run(id).retry();
  await next.advance('1m');
  const [paused] = await Array.fromAsync(next.runs({ task: 'charge', state: 'PENDING' }));
  expect(await paused?.heldBack()).toContain('was not durable');
  expect(calls).toEqual([]);
});

test('a durable run that was submitted by name and never started can be retried', async () => {
  const { scheduler, step } = await open();
  const run = await scheduler.task('order').submit(null, { delayMs: 60_000 });
  await run.cancel();
  scheduler.durable('order', (_input: null, context) => step(context, 'charge'));
  expect(await (await run.retry()).result()).toBe('charge 1');
});

test('a retry is refused while a run without the dedupe option has its key', async () => {
  const { scheduler } = await open();
  const plain = scheduler.handle('sync', (fails: boolean) => fails && Promise.reject(new Error('down')), {
    retry: { maxAttempts: 1 },
  });
  const failed = await scheduler.task('sync', { dedupeWhileOpen: true }).submit(true, { key: 'k' });
  await scheduler.advance('1s');
  await plain.submit(false, { key: 'k', delayMs: 60_000 });
  await expect(failed.retry()).rejects.toThrow('sync~k has the same key');
  await expect(failed.retry({ keepOthers: true })).rejects.toThrow('its key now belongs to sync~k');
});

test.each([
  ['no attempt', true],
  ['an earlier attempt', false],
  ['an earlier run', false],
])('a function that catches a PermanentFailure sees whether %s has lost its response', async (loser, expected) => {
  const { scheduler } = await open();
  let isLost = loser !== 'no attempt';
  const charge = (): never => {
    if (!isLost) throw new PermanentFailure('declined');
    isLost = false;
    return lost();
  };
  const order = scheduler.durable('order', (_input: null, run) =>
    run.step('charge', charge, loser === 'an earlier run' ? ONCE : {}).catch((error: StepFailed) => {
      if (error.name !== 'PermanentFailure') throw error;
      return run.sleep('replay', { ms: 60_000 }).then(() => error.hadNoEffect);
    }),
  );
  const first = await ended(order.submit(null));
  expect(await (loser === 'an earlier run' ? await first.retry() : first).result()).toBe(expected);
});

test.each([
  ['a charge', '"charge"'],
  ['a charge whose response was lost', '"charge"'],
  ['the charge of a child', '"pay"'],
  ['a signal', '"paid"'],
  ['an unread signal', '"unread:paid"'],
  ['a refunded charge', undefined],
])('a new input after %s needs fresh, if that would be repeated or dropped', async (what, name) => {
  const { scheduler, down, step, undoable } = await open();
  const pay = scheduler.durable('pay', (_input: null, run) => step(run, 'charge').then(() => step(run, 'ship')));
  const order = scheduler.durable('order', async (address: string, run) => {
    if (address === 'right') return 'shipped';
    if (what === 'a charge') await step(run, 'charge');
    if (what === 'a charge whose response was lost') await run.step('charge', lost, ONCE);
    if (what === 'the charge of a child') await run.call('pay', pay, null);
    if (what === 'a signal') await run.waitFor('paid');
    if (what === 'a refunded charge') await undoable(run, 'charge');
    return step(run, 'ship');
  });
  down.add('ship');
  const first = await ended(
    what.endsWith('signal') ? order.submitWithSignal('wrong', { name: 'paid' }, { key: 'k' }) : order.submit('wrong'),
  );
  if (name !== undefined) await expect(first.retry({ input: 'right' })).rejects.toThrow(`repeat or drop ${name};`);
  expect(await (await first.retry({ input: 'right', fresh: name !== undefined })).result()).toBe('shipped');
});
