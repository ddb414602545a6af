import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { PermanentFailure, type Run } from '../../tasks/index.js';
import { startedScheduler } from './test-scheduler.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };
type Keyed = { readonly idempotencyKey: string };

/** A scheduler and a fake service that logs each call. The number after a name tells its idempotency keys apart. */
async function open(options = {}) {
  const { scheduler } = await startedScheduler(options);
  const [log, keys, errors] = [[] as string[], new Map<string, string[]>(), new Map<string, Error>()];
  const call = (name: string, { idempotencyKey }: Keyed): string => {
    keys.set(name, [...new Set([...(keys.get(name) ?? []), idempotencyKey])]);
    log.push(`${name} ${keys.get(name)!.indexOf(idempotencyKey) + 1}`);
    if (errors.has(name)) throw errors.get(name)!;
    return name;
  };
  return {
    scheduler,
    errors,
    call,
    step: (name: string) => (_input: unknown, _before: unknown, context: Keyed) => call(name, context),
    /** The calls that were made until the run ended. */
    async callsOf(run: Run<unknown> | Promise<Run<unknown>>): Promise<string[]> {
      await (await run).result().catch(() => undefined);
      return log.splice(0);
    },
  };
}

describe('the retry of a plain run', () => {
  async function failedCharge(input: unknown = { cents: 5, to: 'ann' }) {
    const setup = await open();
    setup.errors.set('charge', new Error('no response'));
    const task = setup.scheduler.handle('charge', (_: unknown, context) => setup.call('charge', context), ONCE);
    const first = await task.submit(input);
    await setup.callsOf(first);
    return { ...setup, first };
  }

  it('keeps the key of the first run, through any number of retries', async () => {
    const { first, callsOf } = await failedCharge();
    const second = await first.retry();
    expect(await callsOf(second)).toEqual(['charge 1']);
    expect(await callsOf(second.retry())).toEqual(['charge 1']);
  });

  it.each([5, 5_000, 200_000])('keeps the key if it is given the same input of %i characters', async (length) => {
    const { first, callsOf } = await failedCharge({ cents: 5, to: 'a'.repeat(length) });
    expect(await callsOf(first.retry({ input: { to: 'a'.repeat(length), cents: 5 } }))).toEqual(['charge 1']);
  });

  it('refuses an input that a schema may have turned into the stored one', async () => {
    const { scheduler, errors, call, callsOf } = await open();
    errors.set('charge', new Error('no response'));
    const schema = z.object({ cents: z.number(), currency: z.string().default('EUR') });
    const task = scheduler.handle('charge', (_, context) => call('charge', context), { ...ONCE, schema });
    const first = await task.submit({ cents: 1 });
    await callsOf(first);
    await expect(first.retry({ input: { cents: 1 } })).rejects.toThrow('omit it, or pass `fresh`');
    expect(await callsOf(first.retry({ input: { cents: 1 }, fresh: true }))).toEqual(['charge 2']);
  });

  it('has one effect if the fresh retry has continued as new since the first request', async () => {
    const { scheduler, call, callsOf } = await open();
    const task = scheduler.durable('pay', async (round: number, run) =>
      round === 0 ? run.continueAsNew(1) : run.step('charge', (context) => call('charge', context)),
    );
    const first = await task.submit(0, { delayMs: 60_000 });
    await first.cancel();
    const retry = await first.retry({ fresh: true });
    expect(await callsOf(retry)).toEqual(['charge 1']);
    expect((await first.retry({ fresh: true })).id).toBe(retry.id);
  });

  it('gets a new key with `fresh` and with a new input', async () => {
    const { first, callsOf, errors } = await failedCharge();
    const second = await first.retry({ fresh: true });
    expect(await callsOf(second)).toEqual(['charge 2']);
    errors.clear();
    const corrected = await second.retry({ input: 6 });
    expect(await callsOf(corrected)).toEqual(['charge 3']);
    expect(await callsOf(corrected.retry({ fresh: true }))).toEqual(['charge 4']);
  });

  it.each([{}, { fresh: true }, { input: 6 }])('has one effect if it is asked for twice with %o', async (options) => {
    const { first, callsOf } = await failedCharge();
    expect(await first.retriedBy()).toBeUndefined();
    const [one, other] = await Promise.all([first.retry(options), first.retry(options)]);
    expect(await callsOf(one)).toHaveLength(1);
    const later = [await first.retry(options), await first.retry(), await first.retriedBy()];
    expect([other, ...later].map((run) => run?.id)).toEqual(Array(4).fill(one.id));
    expect([one, other, later[0]].map((run) => run?.isDuplicate)).toEqual([false, true, true]);
    expect(await callsOf(one)).toEqual([]);
  });

  it('has one effect if the schema has changed the new input since the first request', async () => {
    const { scheduler, call, callsOf } = await open();
    const schema = z.object({ cents: z.number(), currency: z.string().default('EUR') });
    const task = scheduler.handle('charge', (_input, context) => call('charge', context), { schema });
    const first = await task.submit({ cents: 5 });
    await callsOf(first);
    const retry = (cents: number) => first.retry({ input: { cents }, fresh: true });
    expect(await callsOf(retry(6))).toEqual(['charge 2']);
    for (const cents of [6, 7]) await expect(retry(cents)).rejects.toThrow('already retried');
  });

  it('rejects an invalid input, whose unknown fields the schema cannot strip', async () => {
    const { scheduler, callsOf } = await open();
    const task = scheduler.handle('charge', () => undefined, { schema: z.object({ cents: z.number() }) });
    const first = await task.submit({ cents: 5 });
    await callsOf(first);
    await expect(first.retry({ input: { cents: '6', card: '4242' }, fresh: true })).rejects.toThrow('input.cents');
    expect(await first.retriedBy()).toBeUndefined();
  });

  it('rejects options that do not apply', async () => {
    const { first } = await failedCharge();
    await expect(first.retry({ repeat: ['charge'] })).rejects.toThrow('has steps to repeat');
    await expect(first.retry({ fresh: 'no' as never })).rejects.toThrow('fresh');
    await expect(first.retry({ fresh: true, fromFailedStep: true })).rejects.toThrow('starts from the top');
  });
});

it('a durable run is continued, unless the retry is fresh', async () => {
  const { scheduler, call, callsOf, errors } = await open();
  errors.set('ship', new PermanentFailure('down'));
  const order = scheduler.durable('order', async (_: null, run) => {
    for (const name of ['charge', 'ship']) await run.step(name, (context) => call(name, context));
  });
  const first = await order.submit(null);
  await callsOf(first);
  const second = await first.retry();
  expect(await callsOf(second)).toEqual([expect.stringMatching(/^ship/)]);
  expect(await callsOf(second.retry({ fresh: true }))).toEqual(['charge 2', expect.stringMatching(/^ship/)]);
});

describe('the retry of a workflow', () => {
  it('keeps the finished elements, and the key of the one that failed', async () => {
    const { scheduler, call, callsOf, errors } = await open();
    errors.set('bob', new Error('no response'));
    const payout = scheduler
      .workflow('payout')
      .step('sellers', [], () => ['ann', 'bob', 'cy'])
      .each('pay', 'sellers', (seller, ...rest) => call(seller, rest.at(-1) as Keyed), { ...ONCE, concurrency: 1 });
    const first = await payout.submit(null);
    expect(await callsOf(first)).toEqual(['ann 1', 'bob 1']);
    const second = await first.retry();
    expect(await callsOf(second)).toEqual(['bob 1']);
    errors.clear();
    const third = await second.retry();
    expect(await callsOf(third)).toEqual(['bob 1', 'cy 1']);
    expect(await third.result()).toMatchObject({ pay: ['ann', 'bob', 'cy'] });
    expect((await first.retry()).id).toBe(second.id);
    expect(await callsOf(third.retry({ fresh: true }))).toEqual(['ann 2', 'bob 2', 'cy 2']);
  });

  it('keeps the key of a broadcast on each worker', async () => {
    const { scheduler, step, callsOf, errors } = await open();
    errors.set('flush', new Error('no response'));
    const first = await scheduler.workflow('all').broadcast('flush', [], step('flush'), ONCE).submit(null);
    await callsOf(first);
    expect(await callsOf(first.retry())).toEqual(['flush 1']);
  });

  it('gives a new key to a step that was undone, and keeps that of a concurrent step', async () => {
    const { scheduler, step, callsOf, errors } = await open();
    errors.set('charge', new Error('no response'));
    const saga = scheduler
      .workflow('saga')
      .step('reserve', [], step('reserve'), { undo: step('release') })
      .step('charge', [], step('charge'), ONCE);
    const first = await saga.submit(null);
    await callsOf(first);
    expect((await callsOf(first.retry())).sort()).toEqual(['charge 1', 'release 2', 'reserve 2']);
  });

  it('is refused if a step without an undo relied on one that was undone', async () => {
    const { scheduler, step, callsOf, errors } = await open();
    errors.set('ship', new PermanentFailure('down'));
    const saga = scheduler
      .workflow('saga')
      .step('reserve', [], step('reserve'), { undo: step('release') })
      .step('charge', ['reserve'], step('charge'))
      .step('ship', ['charge'], step('ship'));
    const first = await saga.submit(null);
    await callsOf(first);
    await expect(first.retry()).rejects.toThrow(/"charge" came after .* not undone/);
    await expect(first.retry({ repeat: ['charge', 'chrage'] })).rejects.toThrow('repeat names "chrage"');
    expect(await callsOf(first.retry({ repeat: ['charge'] }))).toEqual([
      'reserve 2',
      'charge 2',
      'ship 2',
      'release 2',
    ]);
  });

  it('is refused after a step that reacted to the failure', async () => {
    const { scheduler, step, callsOf, errors } = await open();
    errors.set('ship', new PermanentFailure('down'));
    const order = scheduler
      .workflow('order')
      .step('charge', [], step('charge'))
      .step('ship', ['charge'], step('ship'))
      .onFailure('refund', ['ship'], step('refund'));
    const first = await order.submit(null);
    expect(await callsOf(first)).toEqual(['charge 1', 'ship 1', 'refund 1']);
    await expect(first.retry()).rejects.toThrow(
      /"refund" may have had an effect.*earlier step that they have reversed/,
    );
    await expect(first.retry({ repeat: ['refund'] })).rejects.toThrow('would rely on "charge",');
    const second = await first.retry({ repeat: ['refund'], keepOthers: true });
    expect(await callsOf(second)).toEqual(['ship 1', 'refund 2']);
    errors.clear();
    expect(await callsOf(second.retry({ repeat: ['charge', 'refund'] }))).toEqual(['charge 2', 'ship 2']);
  });

  it('repeats a step that has succeeded only together with the steps that relied on it', async () => {
    const { scheduler, call, step, callsOf, errors } = await open();
    errors.set('ship', new PermanentFailure('down'));
    const order = scheduler
      .workflow('order')
      .step('sellers', [], () => ['ann', 'bob'])
      .each('pay', 'sellers', (seller, ...rest) => call(seller, rest.at(-1) as Keyed), { concurrency: 1 })
      .step('mail', ['pay'], step('mail'))
      .step('ship', ['mail'], step('ship'));
    const first = await order.submit(null);
    await callsOf(first);
    await expect(first.retry({ repeat: ['pay+2'] })).rejects.toThrow('repeat names "pay+2"');
    await expect(first.retry({ repeat: ['pay'] })).rejects.toThrow(/"mail" .*may have had an effect/);
    expect(await callsOf(first.retry({ repeat: ['pay', 'mail'], keepOthers: true }))).toEqual([
      'ann 2',
      'bob 2',
      'mail 2',
      'ship 2',
    ]);
  });
});

describe('the retry of a cancelled run that was not yet due', () => {
  it.each([
    ['task', {}],
    ['task', { input: 'corrected' }],
    ['durable function', {}],
    ['durable function', { fresh: true }],
    ['workflow', {}],
  ])('keeps the due time of a %s, with %j', async (kind, options) => {
    const { scheduler } = await open();
    const startMs = scheduler.now.getTime();
    const hours: number[] = [];
    const remind = () => void hours.push(Math.round((Date.now() - startMs) / 3_600_000));
    const task =
      kind === 'workflow'
        ? scheduler.workflow<string>('remind').step('send', [], remind)
        : kind === 'task'
          ? scheduler.handle<string, void>('remind', remind)
          : scheduler.durable('remind', (_to: string, run) => run.step('send', remind));
    let run: Run<unknown> = await task.submit('ann', { delayMs: 24 * 3_600_000 });
    for (const given of [options, {}]) {
      await scheduler.advance('1h');
      await run.cancel();
      run = await run.retry(given);
    }
    await run.result();
    expect(hours).toEqual([24]);
  });
});

it('refuses a backfill that would repeat a tick of an earlier one, unless it is fresh', async () => {
  const { scheduler } = await open();
  const days: number[] = [];
  const bill = scheduler.handle('bill', (_input: null, { dueAt }) => void days.push(dueAt!.getUTCDate()));
  await bill.schedule('daily', { cron: '0 12 * * *', timeZone: 'UTC' }, null);
  const backfill = async (from: number, to: number, options = {}): Promise<void> => {
    const span = { from: new Date(Date.UTC(2020, 0, from)), to: new Date(Date.UTC(2020, 0, to)) };
    await scheduler.schedules.backfill('daily', { ...span, ...options });
    await scheduler.advance('1m');
  };
  await backfill(1, 3);
  await backfill(3, 4);
  await scheduler.schedules.pause('daily');
  await scheduler.schedules.resume('daily');
  await expect(backfill(1, 3)).rejects.toThrow(/already (has a run|have runs)/);
  await expect(backfill(2, 9)).rejects.toThrow(/already (has a run|have runs)/);
  expect(days).toEqual([1, 2, 3]);
  await backfill(2, 3, { fresh: true });
  expect(days).toEqual([1, 2, 3, 2]);
});

it.each([{}, { dedupeForMs: 50 * 86_400_000 }])(
  'with %j, a duplicate submission returns the latest retry',
  async (options) => {
    const { scheduler, call, callsOf, errors } = await open();
    errors.set('ship', new PermanentFailure('down'));
    const order = scheduler.durable(
      'order',
      (_: null, run) => run.waitFor('paid').then(() => run.step('ship', (context) => call('ship', context))),
      options,
    );
    const paid = () => order.submitWithSignal(null, { name: 'paid', payload: true, key: 'event' }, { key: 'k' });
    const first = await paid();
    await callsOf(first);
    const second = await first.retry();
    await callsOf(second);
    errors.clear();
    const last = await second.retry();
    await callsOf(last);
    await scheduler.advance('1h');
    for (const duplicate of [await order.submit(null, { key: 'k' }), await paid()])
      expect([duplicate.id, duplicate.isDuplicate, await duplicate.result()]).toEqual([last.id, true, 'ship']);
    await scheduler.advance('40d');
    expect((await order.submit(null, { key: 'k' })).id).toBe(last.id);
  },
);

it.each(['durable', 'failing durable', 'workflow'])(
  'a cancelled %s run fails if its compensation fails',
  async (kind) => {
    const { scheduler, call, callsOf, errors, step } = await open();
    errors.set('refund', new Error('down'));
    const undoOptions = { retry: { maxAttempts: 2, initialMs: 60_000 } };
    const order =
      kind === 'workflow'
        ? scheduler
            .workflow('order')
            .step('charge', [], step('charge'), {
              undo: (_input, _results, context) => call('refund', context),
              undoOptions,
            })
            .step('ship', ['charge'], () => Promise.reject(new Error('later')), { retry: { initialMs: 60_000 } })
        : scheduler.durable('order', async (_: null, run) => {
            await run.step('charge', () => 1, { undo: (_result, context) => call('refund', context), undoOptions });
            await (kind === 'durable' ? run.waitFor('review') : Promise.reject(new Error('no stock')));
          });
    const events: string[] = [];
    scheduler.on('failed', ({ runId }) => events.push(runId));
    const first = await order.submit(null);
    await scheduler.advance('1s');
    await first.cancel();
    await callsOf(first);
    const failed = await Array.fromAsync(scheduler.runs({ task: 'order', state: 'FAILED' }));
    expect(failed.map(({ id }) => id)).toContain(first.id);
    expect(events.some((id) => id.startsWith(first.id))).toBe(true);
    errors.clear();
    const resumed = await first.retry();
    expect([await callsOf(resumed), await resumed.state()]).toEqual([['refund 1'], 'CANCELLED']);
  },
);
