import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { afterEach, beforeEach, expect, expectTypeOf, test } from 'vitest';
import { declaredTasks } from '../declared-tasks.js';
import { PermanentFailure, Scheduler, TaskRejected, type Run } from '../index.js';

let folder: string;
let scheduler: Scheduler;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'orrery-steps-'));
  scheduler = new Scheduler({ folder });
});
afterEach(async () => {
  await scheduler.close({ graceMs: 0 });
  rmSync(folder, { recursive: true, force: true });
});

test('a step result reaches later steps with its type, and the run result has all of them', async () => {
  const figures = scheduler
    .workflow<{ readonly factor: number }>('figures')
    .step('shops', [], () => ['Berlin', 'Wien'])
    .step('sales', ['shops'], async ({ factor }, { shops }) => {
      expectTypeOf(shops).toEqualTypeOf<string[]>();
      return shops.map((shop) => shop.length * factor);
    })
    .step('report', ['shops', 'sales'], (_input, { shops, sales }) => `${shops.join('+')} ${sales.join('+')}`);
  await scheduler.start();
  const run = await figures.submit({ factor: 2 });
  expectTypeOf(run).toExtend<Run<{ readonly sales: number[]; readonly report: string }>>();
  expect(await run.result()).toEqual({ shops: ['Berlin', 'Wien'], sales: [12, 8], report: 'Berlin+Wien 12+8' });
});

test('an oversized result fails the step that needs it, with the reason', async () => {
  const once = { retry: { maxAttempts: 1 } };
  const wide = scheduler
    .workflow('wide')
    .step('long', [], () => 'x'.repeat(40_000))
    .step('next', ['long'], (_input, { long }) => long.length, once);
  await scheduler.start();
  const run = await wide.submit(null);
  await expect(run.result()).rejects.toThrow('at most 32768 can be passed to other steps; store it elsewhere');
});

test('each() runs per element, and returns the results in order', async () => {
  const figures = scheduler
    .workflow<{ readonly factor: number }>('figures')
    .step('shops', [], () => ['Berlin', 'Wien', 'Graz'])
    .each('sales', 'shops', (shop, { factor }) => shop.length * factor, { atOnce: 2 })
    .step('sum', ['sales'], (_input, { sales }) => {
      expectTypeOf(sales).toEqualTypeOf<number[]>();
      return sales.reduce((sum, one) => sum + one, 0);
    });
  // @ts-expect-error: its result is not an array
  const mistaken = (): unknown => figures.each('more', 'sum', () => 1);
  expect(mistaken).toBeTypeOf('function');
  await scheduler.start();
  const run = await figures.submit({ factor: 2 });
  expect(await run.result()).toMatchObject({ sales: [12, 8, 8], sum: 28 });
});

test('a step is compensated with its own result if a later step fails', async () => {
  const undone: string[] = [];
  const trip = scheduler
    .workflow<{ readonly to: string }>('trip')
    .step('flight', [], ({ to }) => ({ seat: `12A to ${to}` }), {
      undo: ({ to }, flight) => {
        expectTypeOf(flight).toEqualTypeOf<{ seat: string } | undefined>();
        undone.push(`${flight?.seat}, not ${to}`);
      },
    })
    .step('pay', ['flight'], () => Promise.reject(new Error('no money')), { retry: { maxAttempts: 1 } });
  await scheduler.start();
  const run = await trip.submit({ to: 'Wien' });
  await expect(run.result()).rejects.toThrow('step pay: no money; the steps with an undo were compensated');
  expect(undone).toEqual(['12A to Wien, not Wien']);
});

test('a compensation has its own retry options if they are set', async () => {
  let refunds = 0;
  const refund = (): void => {
    if (++refunds < 3) throw new Error('the bank is closed');
  };
  const retry = { maxAttempts: 1 };
  const trip = scheduler
    .workflow('trip')
    .step('pay', [], () => 1, { retry, undo: refund, undoOptions: { retry: { maxAttempts: 3, initialMs: 1 } } })
    .step('book', ['pay'], () => Promise.reject(new Error('sold out')), { retry });
  await scheduler.start();
  await expect((await trip.submit(null)).result()).rejects.toThrow(
    'step book: sold out; the steps with an undo were compensated',
  );
  expect(refunds).toBe(3);
  expect(() => trip.step('mail', [], () => 1, { undoOptions: { retry } })).toThrow(
    'undoOptions: has no effect without undo',
  );
});

test('a compensation inherits unset options from its step, except heartbeatMs', async () => {
  let refunds = 0;
  const refund = async (): Promise<void> => {
    if (++refunds < 7) throw new Error('the bank is closed');
    await wait(1_500);
  };
  const retry = { maxAttempts: 7, initialMs: 1, maxMs: 1 };
  const undoOptions = { retry: { initialMs: 2 } };
  const trip = scheduler
    .workflow('slow-refund')
    .step('pay', [], () => 1, { retry, heartbeatMs: 1_000, undo: refund, undoOptions })
    .step('book', ['pay'], () => Promise.reject(new Error('sold out')), { retry: { maxAttempts: 1 } });
  await scheduler.start();
  await expect((await trip.submit(null)).result()).rejects.toThrow('the steps with an undo were compensated');
  expect(refunds).toBe(7);
});

test.each([
  [{ undo: { run: () => 1 } }, 'undo: must be a function'],
  [{ undoOption: {} }, 'the options are retry, timeoutMs, heartbeatMs, leaseMs, route, undo, undoOptions'],
  [{ undo: () => 1, undoOptions: { retry: 3 } }, 'retry: expected an object, got 3'],
  [{ undo: () => 1, undoOptions: 3 }, 'undoOptions: expected an object, got 3'],
])('the step options %j are rejected immediately', (options, message) => {
  expect(() => scheduler.workflow('slip').step('a', [], () => 1, options as never)).toThrow(message);
});

test('a workflow key deduplicates only for dedupeForMs', async () => {
  const [brief, lasting] = [1_000, 3_600_000].map((dedupeForMs) =>
    scheduler.workflow(`for-${dedupeForMs}`, { dedupeForMs }).step('only', [], () => 1),
  );
  await scheduler.start();
  const [first, kept] = [await brief!.submit(null, { key: 'a' }), await lasting!.submit(null, { key: 'a' })];
  await Promise.all([first.result(), kept.result()]);
  await expect.poll(async () => (await brief!.submit(null, { key: 'a' })).id).not.toBe(first.id);
  expect((await lasting!.submit(null, { key: 'a' })).id).toBe(kept.id);
});

test('rejects an invalid workflow', async () => {
  const empty = scheduler.workflow('empty');
  const first = scheduler.workflow('first').step('a', [], () => 1);
  // @ts-expect-error: no step has this name
  first.step('b', ['z'], () => 1);
  await scheduler.start();
  await expect(empty.submit(null)).rejects.toThrow(TaskRejected);
  await expect(first.submit(null)).rejects.toThrow('there is no step "z"');
});

test('a run whose compensation failed is compensated by a single successor, however often it is retried', async () => {
  const journal: string[] = [];
  let isBroken = true;
  const unless = (entry: string) => (): void => {
    if (isBroken) throw new PermanentFailure('the bank is closed');
    journal.push(entry);
  };
  const retry = { maxAttempts: 1 };
  const trip = scheduler
    .workflow('trip')
    .step('book', [], () => void journal.push('book'), { retry, undo: unless('unbook') })
    .step('pay', ['book'], unless('pay'), { retry });
  await scheduler.start();
  const first = await trip.submit(null);
  await expect(first.result()).rejects.toThrow();
  isBroken = false;
  const compensating = await first.retry();
  await expect(compensating.result()).rejects.toThrow();
  await (await compensating.retry()).result();
  expect((await first.retry()).id).toBe(compensating.id);
  expect(journal).toEqual(['book', 'unbook', 'book', 'pay']);
});

test.each([true, false])('onFailure and always steps receive the outcomes of earlier steps: %s', async (fails) => {
  const received: Record<string, unknown> = {};
  const count = (): number => {
    if (fails) throw new PermanentFailure('no database');
    return 7;
  };
  const report = scheduler
    .workflow('report')
    .step('count', [], count)
    .step('send', ['count'], () => 'sent')
    .onFailure(
      'alert',
      ['send'],
      (_input, { send }) => void (received['alert'] = send.state === 'UNREACHED' && send.reason),
    )
    .always('tidy', ['count'], (_input, ends) => {
      if (ends.count.state === 'SUCCEEDED') expectTypeOf(ends.count.result).toEqualTypeOf<number>();
      received['tidy'] = ends;
    });
  await scheduler.start();
  const [end] = await Promise.allSettled([(await report.submit(null)).result()]);
  const reason = expect.stringContaining('no database') as string;
  expect([end.status, received]).toEqual(
    fails
      ? ['rejected', { alert: reason, tidy: { count: { state: 'FAILED', reason } } }]
      : ['fulfilled', { tidy: { count: { state: 'SUCCEEDED', result: 7 } } }],
  );
});

test('the priority, limit and route of a workflow apply to its schedules, and are defaults for its submissions', async () => {
  const options = { priority: 8, limit: { key: 'db', atOnce: 1 }, route: { labels: ['eu'] } };
  const tasks = await declaredTasks(async (declared) => {
    const nightly = declared.workflow('nightly', options).step('a', [], () => null);
    await nightly.schedule('acme:nightly', { cron: '@daily' }, null);
    await nightly.submit(null, { priority: 2, limit: undefined as never, route: { queue: 'slow' } });
    expect(() => declared.workflow('outer').workflow('inner', [], nightly)).toThrow('remove them from nightly');
  });
  expect(tasks).toMatchObject([
    { ...options, limit: { key: 'acme:db' } },
    { ...options, priority: 2, route: { labels: ['eu'], queue: 'slow' } },
  ]);
});

async function failAfter(result: unknown, undo: (...given: unknown[]) => unknown): Promise<string> {
  const saga = scheduler
    .workflow('saga')
    .step('book', [], () => result, { undo })
    .step('pay', ['book'], () => Promise.reject(new Error('declined')), { retry: { maxAttempts: 1 } });
  await scheduler.start();
  return (await saga.submit(null)).result().then(String, String);
}

test('undo gets a result that is too large to pass to other steps', async () => {
  const booking = { at: new Date(0), ticket: 'x'.repeat(400_000) };
  const undone: unknown[] = [];
  expect(await failAfter(booking, (_input, returned) => void undone.push(returned))).not.toContain('undo of book');
  expect(undone).toEqual([booking]);
});

test.each<[string, (...given: unknown[]) => unknown, boolean]>([
  ['a parameter', (_input, returned) => returned, true],
  ['a default parameter', (_input, returned = {}) => JSON.stringify(returned), true],
  ['a rest parameter', (...given) => String(given[1]), true],
  ['a caught error', (...given) => Promise.try(() => String(given[1])).catch(String), true],
  ['only the input', async (input) => input, false],
  ['a bound function', ((input: unknown) => input).bind(null), false],
])('without the result, undo fails unless it cannot need it: %s', async (_, undo, fails) => {
  const error = await failAfter({ release: () => undefined }, undo);
  expect(error.includes('undo needs the result of step book')).toBe(fails);
});
