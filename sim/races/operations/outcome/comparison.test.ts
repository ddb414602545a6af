import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseJson } from '../../changes/change-log.js';
import { readOperations } from '../definition.js';
import { AcceptList } from './accept-list.js';
import { Comparison } from './comparison.js';
import { Noise } from './noise.js';

const row = (name: string, value: object, kind = 'table') => ({ kind, name, value, count: 1 });

/** The rows of three orders and their lines. Each run has its own ids, tokens and times. */
function rowsOf(run: number, lines: readonly (readonly [parent: number, cents: number])[]) {
  const id = (order: number) => 10_000 + run * 10 + ((order + run) % 3);
  const orders = [0, 1, 2].flatMap((order) => [
    row('orders', { id: id(order), user: order, at: new Date(1.7e12 + run * 1000).toJSON() }),
    row(`cart:t${id(order)}`, { value: JSON.stringify({ [id(order)]: { count: lines.length } }) }, 'key'),
  ]);
  const all = [...orders, ...lines.map(([parent, cents]) => row('lines', { parent: id(parent), cents }))];
  return run % 2 === 0 ? all : all.reverse();
}

const lines = fc.array(fc.tuple(fc.nat(2), fc.nat(2)), { minLength: 1, maxLength: 2 });

test('two runs differ exactly if an amount or a parent does, also with saved noise', async () => {
  await fc.assert(
    fc.property(lines, lines, lines, (learnt, a, other) => {
      const noise = new Noise();
      noise.learn(rowsOf(0, learnt), rowsOf(1, learnt), { isSameBoot: true });
      const comparison = new Comparison(noise, new AcceptList([]));
      const saved = new Comparison(new Noise(noise.save(rowsOf(2, a))), new AcceptList([]));
      for (const b of [a, other]) {
        const areSame = String(a.toSorted()) === String(b.toSorted());
        expect(comparison.differences(rowsOf(2, a), rowsOf(3, b)).length === 0).toBe(areSame);
        expect(comparison.digest(rowsOf(2, a)) === saved.digest(rowsOf(3, b))).toBe(areSame);
      }
    }),
  );
});

test.each([true, false])('a number that varies is noise only between fresh boots (same boot: %s)', (isSameBoot) => {
  const [first, second] = [1, 2].map((visits) => [row('pages', { visits })]);
  const comparison = new Comparison(new Noise(), new AcceptList([]));
  comparison.noise.learn(first, second, { isSameBoot });
  expect(comparison.differences(first, second)).toHaveLength(isSameBoot ? 2 : 0);
});

test('an accepted entry matches only its own kind', () => {
  const list = new AcceptList(['order*', 'b + a', 'users.seen', 'gone']);
  expect(['a + b', 'order + order'].map((name) => list.applyToFinding(name))).toEqual([true, false]);
  expect(list.applyToRow(row('orders', {}))).toBeUndefined();
  expect(list.applyToRow(row('users', { id: 1, seen: 2 })).value).toEqual({ id: 1 });
  const parts = new AcceptList(['b + a: items.*', 'a*']);
  expect(['a + b: items.stock', 'a + b: responses'].map((part) => parts.applyToPart(part))).toEqual([true, false]);
  expect(list.unused).toEqual(['gone']);
});

test('large numbers keep their digits', () => {
  expect(parseJson('[9007199254740993, "a\\" 9007199254740993", 1]')).toEqual([
    '9007199254740993',
    'a" 9007199254740993',
    1,
  ]);
});

test.each([
  [{ operations: {} }, /^operations: expected 1 to 100/],
  [{ operations: { a: Promise.resolve() } }, /^operations\.a: expected a function/],
  [{ operations: { a: { run() {}, atomc: true } } }, /did you mean "atomic"/],
  [{ seeds: 3 }, /with operations: seeds: there is no such option/],
  [{ accept: 'audit' }, /^accept: expected a list/],
  [{ faults: { maxDown: 1 } }, /^faults: expected/],
])('refuses the options %j', (options, message) => {
  expect(() => readOperations({ servers: {}, operations: { a() {} }, ...options })).toThrow(message);
});

test('restarted ids are renamed together with their references', () => {
  const comparison = new Comparison(new Noise(), new AcceptList([]));
  const outcome = (a: number, b: number, tagged: number) => [
    { kind: 'table', name: 'items', value: { id: a, name: 'a' }, count: 1, restartedId: String(a) },
    { kind: 'table', name: 'items', value: { id: b, name: 'b' }, count: 1, restartedId: String(b) },
    { kind: 'table', name: 'tags', value: { id: 1, item_id: tagged }, count: 1 },
  ];
  expect(comparison.differences(outcome(2, 1, 2), outcome(1, 2, 1))).toEqual([]);
  expect(comparison.differences(outcome(2, 1, 1), outcome(1, 2, 1))).not.toEqual([]);
});

test.each([
  ['user_id', { kind: 'table', name: 'winners' }],
  ['id', { kind: 'result', name: 'draw' }],
])('an unrelated %s is not renamed because it equals a restarted id', (key, holder) => {
  const comparison = new Comparison(new Noise(), new AcceptList([]));
  const outcome = (names: string[], userId: number) => [
    ...names.map((name, n) => ({
      kind: 'table',
      name: 'items',
      value: { id: n + 1, name },
      count: 1,
      restartedId: `${n + 1}`,
    })),
    { ...holder, value: { [key]: userId }, count: 1 },
  ];
  expect.soft(comparison.differences(outcome(['a', 'a'], 1), outcome(['a', 'a'], 2))).not.toEqual([]);
  expect.soft(comparison.differences(outcome(['a', 'b'], 1), outcome(['b', 'a'], 2))).not.toEqual([]);
  expect.soft(comparison.differences(outcome(['a', 'b'], 1), outcome(['b', 'a'], 1))).toEqual([]);
});
