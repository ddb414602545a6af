import { describe, expect, it } from 'vitest';
import type { Plain } from './data.js';
import { comparePlain, fingerprintOf, plainEqual, plainSizeBytes } from './plain-value.js';

const bytes = (...octets: number[]): Uint8Array => new Uint8Array(octets);

/** Distinct values in ascending order. */
const ORDERED: readonly Plain[] = [
  null,
  false,
  true,
  -1,
  0.5,
  2,
  10,
  '',
  '10',
  '2',
  'B',
  'a',
  'ab',
  'é',
  bytes(),
  bytes(1),
  bytes(1, 0),
  bytes(2),
];
/** Values that are unordered among themselves. */
const COMPOSITE: readonly Plain[] = [
  [],
  [1],
  [1, 2],
  [2, 1],
  [[1], 2],
  {},
  { a: 1 },
  { a: 2 },
  { b: 1 },
  { a: 1, b: 1 },
  { 0: 1 },
  { toString: 1 },
];
const ALL = Object.freeze([...ORDERED, ...COMPOSITE]);
const pairs = ALL.flatMap((left, i) => ALL.map((right, j) => [left, right, i, j] as const));

describe('plain values', () => {
  it('are ordered by type and then by value, with lists and objects last and unordered', () => {
    for (const [left, right, i, j] of pairs) {
      const areOrdered = Math.min(i, j) < ORDERED.length;
      expect(Math.sign(comparePlain(left, right)), `${i} ${j}`).toBe(areOrdered ? Math.sign(i - j) : 0);
    }
  });

  it('are equal and have equal fingerprints regardless of field order', () => {
    for (const [left, right, i, j] of pairs) {
      const copy = structuredClone(right);
      expect(plainEqual(left, copy), `${i} ${j}`).toBe(i === j);
      expect(fingerprintOf(left) === fingerprintOf(copy), `${i} ${j}`).toBe(i === j);
    }
    const [one, other] = [
      { a: [1, { x: null }], b: bytes(1) },
      { b: bytes(1), a: [1, { x: null }] },
    ];
    expect(plainEqual(one, other)).toBe(true);
    expect(fingerprintOf(one)).toBe(fingerprintOf(other));
    expect(fingerprintOf(one)).toMatch(/^[0-9a-f]{16}$/);
  });

  it('have the estimated sizes that limits use', () => {
    const sizes = [null, true, 5, '', 'abc', bytes(1, 2, 3), [], [1, 'a'], {}, { ab: 'a' }].map(plainSizeBytes);
    expect(sizes).toEqual([9, 9, 9, 1, 7, 8, 5, 5 + 9 + 3, 5, 5 + 5 + 3]);
  });
});
