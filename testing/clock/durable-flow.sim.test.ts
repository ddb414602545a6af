import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import { batched, type DurableContext, type StepContext, type TaskOptions } from '../../tasks/index.js';
import { DAY_MS, delay, fail, ONCE } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

describe('a signal', () => {
  const open = async (options: TaskOptions) => {
    const { scheduler, warnings } = await startedScheduler();
    const carts: unknown[][] = [];
    const cart = scheduler.durable(
      'cart',
      async (owner: string, run) => {
        const items: unknown[] = [owner];
        for (let item; (item = await run.waitFor('add', { timeoutMs: 5_000 }));) items.push(item);
        await run.step('check out', () => delay(1_000).then(() => carts.push(items)));
      },
      options,
    );
    const add = (payload: string) => cart.submitWithSignal(`from ${payload}`, { name: 'add', payload }, { key: 'c' });
    return { scheduler, warnings, carts, cart, add, first: await add('mug') };
  };

  test('that its run ends without reading starts the next run', async () => {
    const { scheduler, warnings, carts, add } = await open({ dedupeWhileOpen: true });
    await add('cup');
    await scheduler.advance(5_500);
    await Promise.all([add('pen'), add('ink')]);
    await scheduler.advance('1m');
    expect(carts).toEqual([
      ['from mug', 'mug', 'cup'],
      ['from pen', 'pen', 'ink'],
    ]);
    expect(warnings).toEqual([]);
  });

  test.each([
    [{}, 'pen'],
    [{}, 'x'.repeat(70_000)],
    [{ dedupeForMs: DAY_MS }, 'pen'],
    [{ dedupeWhileOpen: true }, 'x'.repeat(300_000)],
  ])('that no other run can get fails the run that ends without reading it (%#)', async (options, item) => {
    const { scheduler, carts, add } = await open(options);
    await scheduler.advance(5_500);
    const late = await add(item);
    await expect(late.result()).rejects.toThrow('without reading a signal');
    expect(carts).toEqual([['from mug', 'mug']]);
    await late.retry({ keepOthers: true }).catch(() => undefined);
    await scheduler.advance('1m');
    expect(carts).toHaveLength(1);
  });

  test('that comes after its timeout fails the run, and a retry succeeds without repeating a step', async () => {
    const { scheduler, carts, cart, first } = await open({});
    await scheduler.advance(5_500);
    await cart.signal('c', 'add', 'pen');
    await expect(first.result()).rejects.toThrow('without reading a signal, "add"');
    await (await first.retry({ keepOthers: true })).result();
    expect(carts).toEqual([['from mug', 'mug']]);
  });

  test.each([{}, { dedupeWhileOpen: true }])('that has started its run must be read too: %o', async (options) => {
    const { scheduler } = await startedScheduler();
    const deaf = scheduler.durable('deaf', () => 'done', options);
    const run = await deaf.submitWithSignal(null, { name: 'paid', payload: true }, { key: 'k' });
    await expect(run.result()).rejects.toThrow('without reading a signal');
    expect(await (await run.retry({ keepOthers: true })).result()).toBe('done');
  });

  test('keeps its place among the signals of submitWithSignal, and the run that reads them all succeeds', async () => {
    const { carts, cart, add, first } = await open({});
    await add('cup');
    await cart.signal('c', 'add', 'pen');
    await add('ink');
    await first.result();
    expect(carts).toEqual([['from mug', 'mug', 'cup', 'pen', 'ink']]);
  });

  test.each(range(8))('that is sent %i turns before the end of its run reaches the next run', async (turns) => {
    const { scheduler, warnings } = await startedScheduler();
    const got: unknown[] = [];
    let sent: Promise<unknown> | undefined;
    const send = (payload: number): Promise<unknown> =>
      once.submitWithSignal(null, { name: 'n', payload }, { key: 'k' });
    const once = scheduler.durable(
      'once',
      async (_input: null, run) => {
        const payload = await run.waitFor('n');
        await run.step('keep', async () => {
          got.push(payload);
          sent ??= range(7 - turns)
            .reduce((before) => before.then(() => new Promise(setImmediate)), Promise.resolve())
            .then(() => send(2));
          for (const _turn of range(3)) await new Promise(setImmediate);
        });
      },
      { dedupeWhileOpen: true },
    );
    await send(1);
    await scheduler.advance('1m');
    await sent;
    await scheduler.advance('1m');
    expect([got, warnings]).toEqual([[1, 2], []]);
  });

  test('starts the next run after a cancellation only if it came later', async () => {
    const { scheduler, warnings, carts, add, first } = await open({ dedupeWhileOpen: true });
    await scheduler.advance(5_500);
    await add('pen');
    await first.cancel();
    await add('ink');
    await scheduler.advance('1m');
    expect([carts[1], warnings]).toEqual([['from ink', 'ink'], ['signals-unread']]);
  });

  test.each(['ends', 'is cancelled by force'])('is reported if its run %s, and keeps the key', async (end) => {
    const { scheduler, warnings, add, first } = await open({});
    await scheduler.advance(5_500);
    await add('pen');
    if (end !== 'ends') await first.cancel({ force: true });
    await scheduler.advance('1m');
    expect(warnings).toEqual([...(end === 'ends' ? ['attempt-failed'] : []), 'signals-unread']);
  });

  test('is refused if its run has a plain handler', async () => {
    const { scheduler } = await startedScheduler();
    const run = await scheduler.handle('plain', () => delay(1_000)).submit(null);
    await expect(run.signal('go')).rejects.toMatchObject({ code: 'not-durable' });
    await run.result();
  });

  test.each([
    [1, 1_000],
    [70_000, 32],
  ])('of %i characters is refused beyond %i, even if all are sent concurrently', async (length, limit) => {
    const { scheduler } = await startedScheduler();
    const run = await scheduler.durable('idle', () => 1).submit(null, { delayMs: DAY_MS });
    const sent = await Promise.allSettled(range(limit + 20).map(() => run.signal('n', 'x'.repeat(length))));
    expect(sent.filter(({ status }) => status === 'fulfilled')).toHaveLength(limit);
  });
});

describe('children that occupy every slot', () => {
  const open = async (around: (all: Promise<unknown>, run: DurableContext) => unknown, failing = -1) => {
    const { scheduler } = await startedScheduler({ concurrency: 4 });
    const send = vi.fn((index: number, { signal }: StepContext) =>
      index === failing ? fail('bounced') : delay(10_000, signal),
    );
    const mail = scheduler.handle('mail', send, ONCE);
    const campaign = scheduler.durable('campaign', (_input: null, run) =>
      around(Promise.all(range(100).map((index) => run.call(`mail-${index}`, mail, index))), run),
    );
    return { scheduler, send, campaign };
  };

  test.each(['parent', 'grandparent'])('stop as soon as their %s is cancelled', async (who) => {
    const { scheduler, send, campaign } = await open((all) => all);
    const outer = scheduler.durable('outer', (_input: null, run) => run.call('campaign', campaign, null));
    const run = await (who === 'parent' ? campaign : outer).submit(null);
    await scheduler.advance('25s');
    await run.cancel();
    await scheduler.advance('1s');
    expect(await run.state()).toBe('CANCELLED');
    expect(send.mock.calls.length).toBeLessThanOrEqual(12 + 4);
  });

  test("do not delay their parent's deadline beyond the next free slot", async () => {
    const { scheduler, send, campaign } = await open((all, run) =>
      Promise.race([all, run.sleep('deadline', { ms: 25_000 })]),
    );
    const run = await campaign.submit(null);
    await scheduler.advance('31s');
    expect(await run.state()).toBe('FAILED');
    await expect(run.result()).rejects.toThrow('has lost a race');
    await scheduler.advance('1h');
    expect(send.mock.calls.length).toBeLessThanOrEqual(12 + 8);
  });

  test('stop when one of them fails', async () => {
    const { send, campaign } = await open((all) => all, 0);
    await expect((await campaign.submit(null)).result()).rejects.toThrow('bounced');
    expect(send.mock.calls.length).toBeLessThanOrEqual(40);
  });
});

test.each([
  ['cancel-running', true],
  ['cancel-running', false],
  ['replace', true],
  ['replace', false],
] as const)('%s waits for the compensation (schedule knows the kind: %s)', async (overlap, isKnown) => {
  const { scheduler } = await startedScheduler();
  const events: string[] = [];
  const rebuild = scheduler.durable('rebuild', async (_input: null, run) => {
    const hour = run.dueAt!.getUTCHours();
    await run.step('create', () => events.push(`create ${hour}`), {
      undo: () => delay(20_000).then(() => events.push(`drop ${hour}`)),
    });
    await run.sleep('load', { ms: DAY_MS });
  });
  await scheduler.advance('1m');
  const when = { cron: '0 * * * *', overlap, misfire: 'skip' } as const;
  await (isKnown ? rebuild : scheduler.task('rebuild')).schedule('hourly', when, null);
  await scheduler.advance('3h');
  expect(events).toEqual(['create 1', 'drop 1', 'create 2', 'drop 2', 'create 3']);
});

test("children take turns by their parents' fairness keys", async () => {
  const { scheduler } = await startedScheduler();
  const started: number[] = [];
  const page = scheduler.handle('page', (size: number) => (started.push(size), delay(100)), {
    limit: { concurrency: 1 },
  });
  const sync = scheduler.durable('sync', (size: number, run) =>
    Promise.all(range(size).map(() => run.call('page', page, size))),
  );
  await sync.submit(20, { fairnessKey: 'big' });
  await scheduler.advance(50);
  await (await sync.submit(1, { fairnessKey: 'small' })).result();
  expect(started.indexOf(1)).toBeLessThan(3);
});

test('children with one order key start in the order of their calls, over several appends', async () => {
  const { scheduler } = await startedScheduler();
  const started: number[] = [];
  const schema = z
    .number()
    .refine(async (index) => range(9 - (index % 9)).reduce((before) => before.then(Boolean), Promise.resolve(true)));
  const post = scheduler.handle('post', (index) => (started.push(index), delay(10)), { schema });
  const ledger = scheduler.durable('ledger', (_input: null, run) =>
    Promise.all(range(60).map((index) => run.call('post', post, index, { orderKey: 'account' }))),
  );
  await (await ledger.submit(null)).result();
  expect(started).toEqual(range(60));
});

test.each([{ maxAttempts: 1 }, { initialMs: 1 }, { immediately: ['Error'] }])(
  'failing steps with the retry %j open a breaker, and a step that succeeds closes it',
  async (retry) => {
    const { scheduler } = await startedScheduler();
    const push = vi.fn((): unknown => fail('down'));
    const limit = { concurrency: 1, breaker: { failures: 2, pauseMs: 600_000 } };
    const sync = scheduler.durable(
      'sync',
      (_input: null, run) => run.step('push', push).then(() => run.waitFor('done')),
      { limit, retry },
    );
    await sync.submitMany(Array(6).fill(null));
    await scheduler.advance('5m');
    expect(push).toHaveBeenCalledTimes(2);
    push.mockReturnValue(1);
    await scheduler.advance('6m');
    expect(push).toHaveBeenCalledTimes('maxAttempts' in retry ? 6 : 8);
  },
);

test('a batch leaves its handler half of the timeout', async () => {
  const { scheduler } = await startedScheduler();
  const push = vi.fn((ids: number[]) => ids);
  await scheduler.handle('push', batched(push, { maxSize: 20, maxWaitMs: 59_900 })).submit(1);
  await scheduler.advance('31s');
  expect(push).toHaveBeenCalledOnce();
});

test.each<[string, TaskOptions]>([
  ['the scheduler closes', {}],
  ['the wait would use up the timeout', { timeoutMs: 1_000 }],
  ['the wait would miss a heartbeat', { heartbeatMs: 1_000 }],
])('a batch starts early if %s', async (_name, options) => {
  const { scheduler, warnings } = await startedScheduler();
  const push = vi.fn((ids: number[]) => ids);
  await scheduler
    .handle('push', batched(push, { maxSize: 20, maxWaitMs: 30_000 }), { ...ONCE, ...options })
    .submitMany([1, 2]);
  await scheduler.advance('2s');
  await scheduler.close();
  expect([push.mock.calls.map(([ids]) => ids), warnings]).toEqual([[[1, 2]], []]);
});
