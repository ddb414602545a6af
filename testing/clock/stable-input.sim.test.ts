import { randomUUID } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { PermanentFailure } from '../../tasks/index.js';
import { fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

/* A schema gives every attempt the same input, and the fields that it strips are not kept. */

class Money {
  readonly #text: string;
  constructor(cents: number, currency = 'EUR') {
    this.#text = `${cents} ${currency}`;
  }
  toString(): string {
    return this.#text;
  }
}

const id = z.string().default(() => randomUUID());
const password = 'correct-horse';
const anyId = expect.any(String) as string;

/** A schema, an input, and the output. */
const CASES: Record<string, [z.ZodType, unknown, unknown]> = {
  'a default': [z.object({ id, cents: z.number() }), { cents: 9, password }, { id: anyId, cents: 9 }],
  'a default for the whole input': [id, undefined, anyId],
  'defaults in a list': [z.array(z.object({ id })), [{ password }, { id: 'b' }], [{ id: anyId }, { id: 'b' }]],
  'a default and a transform': [
    z.object({ id, price: z.number().transform((euros) => 100 * euros) }),
    { price: 9, password },
    { id: anyId, price: 900 },
  ],
  'a transform that renames': [
    z.object({ id, first: z.string() }).transform(({ id: own, first }) => ({ id: own, name: first })),
    { first: 'Ann', password },
    { id: anyId, name: 'Ann' },
  ],
  'a fallback': [z.object({ id: z.uuid().catch(() => randomUUID()) }), { id: 'bad', password }, { id: anyId }],
  'a default time': [z.object({ at: z.date().default(() => new Date()) }), { password }, { at: expect.any(Date) }],
};

async function storedInputs(scheduler: TestScheduler): Promise<string> {
  const inputs: unknown[] = [];
  for await (const { input } of scheduler.runs()) inputs.push(input);
  return JSON.stringify(inputs);
}

describe.each(['by its task', 'by name', 'by a schedule', 'by a parent'])('a run that is submitted %s', (how) => {
  test.each(Object.entries(CASES))('keeps %s', async (_name, [schema, input, output]) => {
    const { scheduler } = await startedScheduler();
    const seen: unknown[] = [];
    const pay = scheduler.handle('pay', (given) => seen.push(given) < 3 && fail('socket hang up'), { schema });
    const parent = scheduler.durable('parent', (_input: null, run) => run.call('pay', pay, input));
    if (how === 'by a schedule') await pay.schedule('soon', { cron: '@at 2030-01-01T00:00:05' }, input);
    else if (how === 'by a parent') await parent.submit(null);
    else await (how === 'by name' ? scheduler.task('pay') : pay).submit(input);
    await scheduler.advance('1m');
    expect(seen).toEqual([output, seen[0], seen[0]]);
    expect(await storedInputs(scheduler)).not.toContain(password);
  });
});

test.each([1, 20_000])('a worker strips an input with %i characters only when its run ends', async (length) => {
  const { scheduler } = await startedScheduler();
  const text = 'x'.repeat(length);
  const schema = z.object({ text: z.string() });
  scheduler.handle('pay', (_input, { attempt }) => attempt < 2 && fail('down'), {
    schema,
    retry: { initialMs: 9_000 },
  });
  await scheduler.task('pay').submit({ text, password });
  await scheduler.task('pay').submit({ text, password: password.repeat(2_000) });
  await scheduler.advance('1s');
  // The next attempt may have a newer schema that needs the field.
  expect(await storedInputs(scheduler)).toContain(password);
  await scheduler.advance('1m');
  expect(await storedInputs(scheduler)).toBe(JSON.stringify([{ text }, { text }]));
});

test('the input of a durable function is stripped when its run succeeds', async () => {
  const { scheduler } = await startedScheduler();
  scheduler.durable('pay', (_input, run) => run.sleep('wait', { ms: 60_000 }), { schema: z.object({ id }) });
  await (await scheduler.task('pay').submit({ id: 'a', password })).result();
  expect(await storedInputs(scheduler)).toBe('[{"id":"a"}]');
});

test('each tick draws its own default', async () => {
  const { scheduler } = await startedScheduler();
  const ids = new Set<string>();
  const pay = scheduler.handle('pay', (given) => void ids.add(given.id), { schema: z.object({ id }) });
  await pay.schedule('often', { cron: '* * * * *' }, {});
  await scheduler.advance('3m30s');
  expect(ids.size).toBe(3);
});

test('the steps of a workflow share a default, so a schedule cannot have a random one', async () => {
  const { scheduler } = await startedScheduler();
  const flow = scheduler
    .workflow('order', { schema: z.object({ id }) })
    .step('a', [], (given) => given.id)
    .step('b', [], (given) => given.id);
  const { a, b } = await (await flow.submit({})).result();
  expect(a).toBe(b);
  await expect(flow.schedule('daily', { cron: '@daily' }, {})).rejects.toThrow('has a random default');
});

test('a transform that draws a random value is refused, and a run that was accepted is never repeated', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z.object({}).transform(() => ({ id: randomUUID() }));
  const ids: string[] = [];
  const pay = scheduler.handle('pay', ({ id }) => (ids.push(id), fail('no response')), { schema });
  await expect(pay.submit({})).rejects.toThrow('another output each time');
  const run = await scheduler.task('pay').submit({});
  await expect(run.result()).rejects.toThrow('another output each time');
  await expect((await run.retry()).result()).rejects.toThrow('another output each time');
  expect(ids).toHaveLength(1);
});

test('a field that only private state holds is kept', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z
    .object({ cents: z.number(), currency: z.string().optional() })
    .transform(({ cents, currency }) => ({ price: new Money(cents, currency) }));
  const pay = scheduler.handle('pay', ({ price }) => String(price), { schema });
  expect(await (await pay.submit({ cents: 9, currency: 'USD' })).result()).toBe('9 USD');
});

test('a sharded durable function may have a random transform, because it records the output', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z.object({}).transform(() => ({ id: randomUUID() }));
  const sharded = scheduler.durable('pay', async (given) => given.id, { schema }).sharded(2);
  expect(await (await sharded.submit({})).result()).toEqual([anyId, anyId]);
});

describe('a run that does not succeed', () => {
  const schema = z.object({ order: z.number() });
  const once = { maxAttempts: 1 };

  test.each(['fails', 'is large', 'times out', 'is cancelled', 'is durable'])('is stripped if it %s', async (how) => {
    const { scheduler } = await startedScheduler();
    const handler = () => (how === 'times out' ? new Promise((end) => setTimeout(end, 2_000)) : fail('down'));
    const retry = how === 'is cancelled' ? { initialMs: 20_000 } : once;
    const options = { schema: schema.extend({ text: z.string() }), retry, timeoutMs: 1_000 };
    if (how === 'is durable') scheduler.durable('pay', (_input, run) => run.step('charge', handler), options);
    else scheduler.handle('pay', handler, options);
    const text = 'x'.repeat(how === 'is large' ? 20_000 : 1);
    const run = await scheduler.task('pay').submit({ order: 1, text, password });
    await scheduler.advance('5s');
    expect(await run.cancel()).toBe(how === 'is cancelled');
    expect(JSON.parse(await storedInputs(scheduler))).toEqual([
      { order: 1, text, password: '[removed: not in the schema]' },
    ]);
  });

  test.each(['durable', 'workflow'])(
    'is stripped if its compensation fails, which can be resumed: %s',
    async (kind) => {
      const [{ scheduler }, undone] = [await startedScheduler(), [] as unknown[]];
      const undo = (input: unknown) => undone.push(input) < 2 && fail('down');
      const options = { schema, retry: once };
      const charge = () => fail('lost');
      const pay =
        kind === 'durable'
          ? scheduler.durable('pay', (input, run) => run.step('charge', charge, { undo: () => undo(input) }), options)
          : scheduler.workflow('pay', { schema }).step('charge', [], charge, { undo, retry: once });
      // The producer has no schema.
      const producer = kind === 'durable' ? scheduler.task('pay') : Object.assign(pay, { schema: undefined });
      const run = await producer.submit({ order: 1, password } as never);
      await expect(run.result()).rejects.toThrow('down');
      expect(await storedInputs(scheduler)).not.toContain(password);
      await expect((await run.retry()).result()).rejects.toThrow('failed');
      expect(undone).toEqual([{ order: 1 }, { order: 1 }]);
    },
  );

  test.each([{}, { input: { order: 1, password } }])('keeps its key and its output in retry(%o)', async (options) => {
    const { scheduler } = await startedScheduler();
    const seen: unknown[] = [];
    scheduler.handle('pay', (input, { idempotencyKey }) => seen.push([input, idempotencyKey]) < 2 && fail('down'), {
      schema,
      retry: once,
    });
    const run = await scheduler.task('pay').submit({ order: 1, password });
    await scheduler.advance('1s');
    await (await run.retry(options)).result();
    expect(seen).toEqual([[{ order: 1 }, run.id], seen[0]]);
  });

  test('keeps its default if it is a durable child that was called by name', async () => {
    const { scheduler } = await startedScheduler();
    const ids: string[] = [];
    const options = { schema: z.object({ id }), retry: once };
    scheduler.durable('pay', (given, run) => run.step('charge', () => ids.push(given.id) < 2 && fail('lost')), options);
    const order = scheduler.durable('order', (_input: null, run) =>
      run.call('pay', scheduler.task('pay'), { password }),
    );
    const run = await order.submit(null);
    await scheduler.advance('1s');
    await (await run.retry()).result();
    expect(ids).toEqual([anyId, ids[0]]);
  });

  test('does not start afresh if a retry has the input as it was submitted', async () => {
    const { scheduler } = await startedScheduler();
    scheduler.handle('pay', () => fail('down'), { schema: z.object({ id, order: z.number() }), retry: once });
    const input = { order: 1, password };
    const run = await scheduler.task('pay').submit(input);
    const next = await scheduler.advance('1s').then(() => deployed(scheduler, () => null));
    await expect(next.run(run.id).retry({ input })).rejects.toThrow('may be the same work');
  });

  test('gets a removed field back from the retry of a durable run', async () => {
    const { scheduler } = await startedScheduler();
    const define = (one: TestScheduler, own: z.ZodType, charge: () => unknown) =>
      one.durable('pay', (given, run) => run.step('charge', charge).then(() => given), { schema: own, retry: once });
    define(scheduler, schema, () => fail('down'));
    const input = { order: 1, coupon: 'HALF' };
    const run = await scheduler.task('pay').submit(input);
    await scheduler.advance('1s');
    const next = await deployed(scheduler, (one) => define(one, schema.extend({ coupon: z.string() }), () => null));
    expect(await (await next.run(run.id).retry({ input })).result()).toEqual(input);
  });

  test('is not retried without a field that a newer schema needs', async () => {
    const { scheduler } = await startedScheduler();
    const older = schema.extend({ note: z.string() });
    scheduler.handle('pay', () => fail('down'), { schema: older, retry: once });
    const input = { order: 1, coupon: 'HALF', note: 'x'.repeat(500) };
    const run = await scheduler.task('pay').submit(input);
    await scheduler.advance('1s');
    const newer = older.extend({ coupon: z.string().optional() });
    const next = await deployed(scheduler, (one) =>
      one.handle('pay', ({ coupon }, { idempotencyKey }) => [coupon, idempotencyKey], { schema: newer }),
    );
    const retry = await next.run(run.id).retry();
    await expect(retry.result()).rejects.toThrow('input.coupon: was removed');
    expect(await (await retry.retry({ input })).result()).toEqual(['HALF', run.id]);
  });
});

test('the attempts of a failure notification share a default', async () => {
  const { scheduler } = await startedScheduler();
  const ids: string[] = [];
  scheduler.handle('alert', (given) => ids.push(given.id) < 3 && fail('down'), { schema: z.object({ id }) });
  await scheduler.handle('pay', () => fail('down'), { onFailure: { task: 'alert' } }).submit(null);
  await scheduler.advance('10m');
  expect(ids).toEqual([anyId, ids[0], ids[0]]);
});

describe('a default that reads the clock', () => {
  const schema = z.object({ at: z.date().default(() => new Date()) });

  test.each(['schedule', 'sub-workflow'])(
    'is the same in all attempts, steps and compensations of a %s',
    async (how) => {
      const { scheduler } = await startedScheduler();
      const seen: Date[] = [];
      const pay = scheduler
        .workflow('pay', { schema })
        .step('charge', [], ({ at }) => seen.push(at) < 2 && fail('lost'), { undo: ({ at }) => seen.push(at) })
        .step('ship', ['charge'], ({ at }) => seen.push(at) > 0 && fail('down'), { retry: { maxAttempts: 2 } });
      const list = scheduler.workflow('order').step('list', [], () => [{}]);
      if (how === 'schedule') await pay.schedule('soon', { cron: '@at 2030-01-01T00:00:05' }, {});
      else await list.eachWorkflow('pay', 'list', pay).submit(null);
      await scheduler.advance('1m');
      expect(seen).toEqual(Array.from({ length: 5 }, () => seen[0]));
    },
  );

  test('does not make a step that had no effect need its compensation', async () => {
    const { scheduler } = await startedScheduler();
    const calls: string[] = [];
    const declined = () => Promise.reject(new PermanentFailure(`declined ${calls.push('charge')}`));
    const pay = scheduler.workflow('pay', { schema }).step('charge', [], declined, { undo: () => calls.push('undo') });
    await scheduler.workflow<object>('order').workflow('pay', [], pay).submit({});
    await scheduler.advance('1m');
    expect(calls).toEqual(['charge']);
  });

  test('is kept by a retry', async () => {
    const { scheduler } = await startedScheduler();
    const seen: Date[] = [];
    const pay = scheduler
      .workflow('pay', { schema })
      .step('charge', [], ({ at }) => seen.push(at) < 2 && fail('lost'), { retry: { maxAttempts: 1 } });
    const run = await scheduler.workflow<object>('order').workflow('pay', [], pay).submit({});
    await scheduler.advance('1m');
    await (await run.retry()).result();
    expect(seen).toEqual([seen[0], seen[0]]);
  });
});

test.each(['the input', 'an element'])('a sub-workflow that gets %s refuses to draw a default', async (source) => {
  const { scheduler } = await startedScheduler();
  const orderOf = (name: string, element: object) => {
    const pay = scheduler.workflow(`${name}-pay`, { schema: z.object({ id }) }).step('charge', [], (given) => given.id);
    const order = scheduler.workflow<object>(name).step('list', [], () => [element]);
    return source === 'the input' ? order.workflow('pay', [], pay) : order.eachWorkflow('pay', 'list', pay);
  };
  await expect((await orderOf('drawn', {}).submit({})).result()).rejects.toThrow('has a random default');
  const given = await orderOf('given', { id: 'p1' }).submit({ id: 'p1' });
  expect(JSON.stringify(await given.result())).toContain('"charge":"p1"');
});

test('a step gets the output of one parse, even if a transform changes its argument', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z.custom<{ price: number }>().transform((given) => Object.assign(given, { price: 100 * given.price }));
  const pay = scheduler.workflow('pay', { schema }).step('charge', [], ({ price }) => price);
  const order = scheduler.workflow<{ price: number }>('order').workflow('pay', [], pay);
  expect(await (await order.submit({ price: 1 })).result()).toEqual({ pay: { charge: 100 } });
});

test('after a deploy adds a random default, an open workflow run starts no step, but compensates', async () => {
  const { scheduler } = await startedScheduler();
  const refunds: unknown[] = [];
  const define = (one: TestScheduler, schema: z.ZodType) =>
    one
      .workflow('order', { schema })
      .step('charge', [], () => 1, { undo: (input) => refunds.push(input) < 2 && fail('lost') })
      .step('ship', ['charge'], () => fail('down'), { retry: { initialMs: 20_000 } });
  const run = await define(scheduler, z.object({})).submit({});
  await scheduler.advance('1s');
  const next = await deployed(scheduler, (one) => define(one, z.object({ id })));
  await expect(next.run(run.id).result()).rejects.toThrow('has a random default');
  expect(refunds).toEqual([{ id: anyId }, refunds[0]]);
});

test('a plain child of a retried parent draws another default only with another key', async () => {
  const { scheduler } = await startedScheduler();
  const keys: string[] = [];
  const pay = scheduler.handle('pay', (_input, context) => keys.push(context.idempotencyKey) < 2 && fail('lost'), {
    schema: z.object({ id }),
    retry: { maxAttempts: 1 },
  });
  const run = await scheduler.durable('order', (_input: null, own) => own.call('pay', pay, {})).submit(null);
  await expect(run.result()).rejects.toThrow('lost');
  const retry = await run.retry();
  await expect(retry.result()).rejects.toThrow('has a random default');
  expect(keys).toHaveLength(1);
  await (await retry.retry({ repeat: ['pay'] })).result();
  expect(new Set(keys).size).toBe(2);
});

test('the new input of a retry is stripped before it is stored', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z.object({ order: z.number() });
  const pay = scheduler.handle('pay', () => fail('down'), { schema, retry: { maxAttempts: 1 } });
  const run = scheduler.run((await pay.submit({ order: 1 })).id);
  await scheduler.advance('1s');
  await run.retry({ input: { order: 2, password } });
  await scheduler.advance('1s');
  const stored = await storedInputs(scheduler);
  expect(stored).toContain('{"order":2}');
  expect(stored).not.toContain(password);
});

test('continueAsNew takes the input of the schema, as submit does', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z
    .object({ euros: z.number(), isLast: z.boolean() })
    .transform(({ euros, isLast }) => ({ cents: 100 * euros, isLast }));
  const bill = scheduler.durable(
    'bill',
    async ({ cents, isLast }, run) => (isLast ? cents : run.continueAsNew({ euros: cents / 100, isLast: true })),
    { schema },
  );
  expect(await (await bill.submit({ euros: 1, isLast: false })).result()).toBe(100);
});
