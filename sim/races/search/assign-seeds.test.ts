import { expect, it } from 'vitest';
import { assignSeeds } from './assign-seeds.js';
import type { Trial } from './trials.js';

const list = (prefix: string, length: number, isSpare = false): Trial[] =>
  Array.from({ length }, (_, n) => ({
    kind: 'order',
    description: prefix + n,
    faults: [],
    routing: {},
    rank: 0,
    atUs: 0,
    isSpare,
  }));

const assigned = (trials: Trial[], extras: Trial[], block: number): string =>
  assignSeeds(trials, extras, 8, block)
    .map((trial) => trial?.description ?? '-')
    .join(' ');

it('repeats the best trials in each block, and rotates the others', () => {
  expect([0, 1, 2].map((block) => assigned(list('t', 11), [], block))).toEqual([
    't0 t1 t2 t3 t4 t5 t6 t7',
    't0 t1 t2 t3 t4 t5 t8 t9',
    't0 t1 t2 t3 t4 t5 t10 t6',
  ]);
});

it('reserves the last seeds for extras, and skips no trial for them', () => {
  expect([0, 1, 2].map((block) => assigned(list('t', 20), list('x', 20), block))).toEqual([
    't0 t1 t2 t3 t4 t5 x0 x1',
    't0 t1 t6 t7 x2 x3 x4 x5',
    't0 t1 t8 t9 x6 x7 x8 x9',
  ]);
});

it('keeps half of the leftover seeds random', () => {
  expect(assigned([...list('t', 2), ...list('s', 5, true)], [], 0)).toBe('t0 t1 - s0 - s1 - s2');
  expect(assigned(list('t', 2), list('x', 20), 0)).toBe('t0 t1 - x0 - x1 x2 x3');
});

it('rotates the spares with the extras, even if the other trials fill every block', () => {
  const trials = [...list('t', 20), ...list('s', 3, true)];
  const given = [0, 1, 2, 3].flatMap((block) => assigned(trials, list('x', 9), block).match(/[sx]\d/g));
  expect(given.join(' ')).toBe('x0 x1 x2 x3 s0 x4 x5 x6 x7 s1 x8 s2 x0 x1');
});
