import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, expectTypeOf, test } from 'vitest';
import { Scheduler, TaskRejected, type Run } from './index.js';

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

test('what a step answers reaches those after it with its type, and the run has all of it', async () => {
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

test('an answer that is too long to be handed on fails the step that needs it, with the reason', async () => {
  const once = { retry: { maxAttempts: 1 } };
  const wide = scheduler
    .workflow('wide')
    .step('long', [], () => 'x'.repeat(40_000))
    .step('next', ['long'], (_input, { long }) => long.length, once);
  await scheduler.start();
  const run = await wide.submit(null);
  await expect(run.result()).rejects.toThrow('at most 32768 are handed on to other steps; answer where it is kept');
});

test('a step runs for each element of a list, and answers a list in its order', async () => {
  const figures = scheduler
    .workflow<{ readonly factor: number }>('figures')
    .step('shops', [], () => ['Berlin', 'Wien', 'Graz'])
    .each('sales', 'shops', (shop, { factor }) => shop.length * factor, { atOnce: 2 })
    .step('sum', ['sales'], (_input, { sales }) => {
      expectTypeOf(sales).toEqualTypeOf<number[]>();
      return sales.reduce((sum, one) => sum + one, 0);
    });
  // @ts-expect-error: its answer is no list
  const mistaken = (): unknown => figures.each('more', 'sum', () => 1);
  expect(mistaken).toBeTypeOf('function');
  await scheduler.start();
  const run = await figures.submit({ factor: 2 });
  expect(await run.result()).toMatchObject({ sales: [12, 8, 8], sum: 28 });
});

test('what a step has done is undone where a later one fails, by what it answered', async () => {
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
  await expect(run.result()).rejects.toThrow('step pay: no money; what it had done is undone');
  expect(undone).toEqual(['12A to Wien, not Wien']);
});

test('a workflow that cannot be one is refused', async () => {
  const empty = scheduler.workflow('empty');
  const first = scheduler.workflow('first').step('a', [], () => 1);
  // @ts-expect-error: no step has this name
  first.step('b', ['z'], () => 1);
  await scheduler.start();
  await expect(empty.submit(null)).rejects.toThrow(TaskRejected);
  await expect(first.submit(null)).rejects.toThrow('there is no step "z"');
});

test('a run whose undoing has failed is undone by one successor, however often it is retried', async () => {
  const journal: string[] = [];
  let isBroken = true;
  const unless = (entry: string) => (): void => {
    if (isBroken) throw new Error('the bank is closed');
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
  const undoing = await first.retry();
  await expect(undoing.result()).rejects.toThrow();
  await (await undoing.retry()).result();
  expect((await first.retry()).id).toBe(undoing.id);
  expect(journal).toEqual(['book', 'unbook', 'book', 'pay']);
});
