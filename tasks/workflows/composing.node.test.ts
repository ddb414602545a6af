import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, expectTypeOf, test } from 'vitest';
import { PermanentFailure, Scheduler, type PlannedStep } from '../index.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-composing-'));
const scheduler = new Scheduler({ folder });
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close({ graceMs: 0 });
  rmSync(folder, { recursive: true, force: true });
});

const spell = scheduler
  .workflow<string>('spell')
  .step('letters', [], (word) => word.split(''))
  .each('marked', 'letters', (letter, word) => `${letter}/${word}`);
const double = scheduler.workflow<number>('double').step('twice', [], (number) => 2 * number);

const nested = scheduler
  .workflow<number>('nested')
  .step('words', [], () => ['ab', 'c'])
  .eachWorkflow('spelled', 'words', spell)
  .step('count', ['spelled'], (_input, { spelled }) => spelled.flatMap(({ marked }) => marked).length)
  .workflow('ofCount', 'count', double)
  .workflow('ofInput', [], double);

test('a workflow can be a step of another, with an element, a result or the same input', async () => {
  const result = await (await nested.submit(10)).result();
  expectTypeOf(result.ofCount.twice).toEqualTypeOf<number>();
  expect(result).toMatchObject({
    spelled: [{ marked: ['a/ab', 'b/ab'] }, { marked: ['c/c'] }],
    ofCount: { twice: 6 },
    ofInput: { twice: 20 },
  });
});

const branching = scheduler
  .workflow<number>('branching')
  .step('order', [], (total) => ({ price: { total } }))
  .stepIf('review', ['order'], { step: 'order', path: 'price.total', above: 100 }, () => 'checked')
  .step('note', ['review'], (_input, { review }) => review.toUpperCase())
  .join('ship', ['note'], (_input, { note }) => note ?? 'unchecked');

test('a condition skips a branch, whose results are null', async () => {
  const small = await (await branching.submit(5)).result();
  expectTypeOf(small.note).toEqualTypeOf<string | null>();
  expectTypeOf(small.ship).toEqualTypeOf<string>();
  expect(small).toMatchObject({ review: null, note: null, ship: 'unchecked' });
  expect(await (await branching.submit(500)).result()).toMatchObject({ ship: 'CHECKED' });
});

const planning = scheduler
  .workflow('planning')
  .step('plan', [], (): PlannedStep<{ spell: string; double: number }>[] => [
    { id: 'one', use: 'double', element: 4 },
    { id: 'two', use: 'spell', element: 'x', after: ['one'] },
  ])
  .planned('work', 'plan', { spell, double });

test('a step can plan which workflows run next', async () => {
  const { work } = await (await planning.submit(null)).result();
  expect(work).toEqual({ one: { twice: 8 }, two: { letters: ['x'], marked: ['x/x'] } });
});

test('mismatched types between steps do not compile', () => {
  expectTypeOf(() => {
    // @ts-expect-error: the elements are not numbers
    nested.eachWorkflow('wrong', 'words', double);
    // @ts-expect-error: the result is not a string
    nested.workflow('wrong', 'count', spell);
    // @ts-expect-error: there is no such path
    branching.stepIf('wrong', ['order'], { step: 'order', path: 'price.sum', above: 1 }, () => 1);
    // @ts-expect-error: a number never equals a string
    branching.stepIf('wrong', ['order'], { step: 'order', path: 'price.total', equals: 'x' }, () => 1);
    // @ts-expect-error: the plan uses another template too
    planning.planned('wrong', 'plan', { spell });
  }).toBeFunction();
});

const givenBack: string[] = [];
const book = scheduler
  .workflow<string>('book')
  .step('seat', [], () => '12A', { undo: (leg, seat) => givenBack.push(`${leg} ${seat}`) });
const trip = scheduler
  .workflow('trip')
  .step('legs', [], () => ['out', 'back'])
  .eachWorkflow('booked', 'legs', book, { atOnce: 1 })
  .step('pay', ['booked'], () => Promise.reject(new PermanentFailure('no money')));

test('sub-workflows are compensated with their own inputs and results', async () => {
  await expect((await trip.submit(null)).result()).rejects.toThrow('were compensated');
  expect(givenBack).toEqual(['back 12A', 'out 12A']);
});

const sweep = scheduler.handle('sweep', (table: string, { shard }) => `${table} ${shard?.index}/${shard?.count}`);
const ping = scheduler.handle('ping', () => 'here');
const fanning = scheduler
  .workflow('fanning')
  .sharded('parts', [], 3, (_input, _before, { shard }) => shard.index)
  .broadcast('told', ['parts'], (_input, { parts }) => parts.join());

test('tasks and steps run for each shard and on each worker', async () => {
  expect(await (await sweep.sharded(2).submit('users')).result()).toEqual(['users 0/2', 'users 1/2']);
  expect(Object.values(await (await ping.broadcast().submit(null)).result())).toEqual(['here']);
  expect(Object.values((await (await fanning.submit(null)).result()).told)).toEqual(['0,1,2']);
  await expect(sweep.sharded(0).submit('users')).rejects.toThrow('count: 0 is out of range');
});

test('concurrency limits the elements of a step, and cannot be combined with atOnce', async () => {
  let [running, most] = [0, 0];
  const count = async (): Promise<null> => {
    most = Math.max(most, ++running);
    await new Promise((resolve) => setTimeout(resolve, 20));
    running--;
    return null;
  };
  const list = (name: string) => scheduler.workflow<null>(name).step('list', [], () => [1, 2, 3]);
  const child = scheduler.workflow<number>('counted').step('count', [], count);
  const flow = list('serial')
    .each('each', 'list', count, { concurrency: 1 })
    .eachWorkflow('eachWorkflow', 'each', scheduler.workflow<null>('counting').step('count', [], count), {
      concurrency: 1,
    })
    .sharded('sharded', ['eachWorkflow'], { count: 3, concurrency: 1 }, count)
    .broadcast('broadcast', ['sharded'], count, { concurrency: 1 });
  await (await flow.submit(null)).result();
  expect(most).toBe(1);
  expect(() => list('both').each('each', 'list', count, { concurrency: 1, atOnce: 1 })).toThrow('both are given');
  expect(() => list('none').eachWorkflow('each', 'list', child, { concurrency: 0 })).toThrow(
    'concurrency: 0 is out of range',
  );
});
