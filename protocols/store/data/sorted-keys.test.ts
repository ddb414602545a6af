import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  addKey,
  addKeys,
  countWithin,
  emptyKeys,
  firstKeyFrom,
  isWithin,
  keysFrom,
  keysWithin,
  removeKey,
  removeKeys,
  type Span,
} from './sorted-keys.js';

it('behaves like a sorted set', async () => {
  const change = fc.record({ add: fc.boolean(), key: fc.nat(3000).map(String) });
  await fc.assert(
    fc.property(
      fc.array(change, { minLength: 0, maxLength: 3000, size: 'max' }),
      fc.record(
        { prefix: fc.constantFrom('', '1', '29', '7'), from: fc.nat(3000).map(String), end: fc.nat(3000).map(String) },
        { requiredKeys: ['prefix'] },
      ),
      (changes, asked) => {
        const span = asked as Span;
        const keys = emptyKeys();
        const model = new Set<string>();
        for (const { add, key } of changes) {
          if (add) addKey(keys, key);
          else removeKey(keys, key);
          if (add) model.add(key);
          else model.delete(key);
        }
        const { prefix, from = '', end } = span;
        const sorted = [...model].sort().filter((key) => {
          return key.startsWith(prefix) && key >= from && (end === undefined || key < end);
        });
        expect(keysWithin(keys, span)).toEqual(sorted);
        expect(keysWithin(keys, span, 3)).toEqual(sorted.slice(0, 3));
        const later = [...model].sort().filter((key) => key >= from);
        expect([...keysFrom(keys, from)]).toEqual(later);
        expect(firstKeyFrom(keys, from)).toBe(later[0]);
        expect(countWithin(keys, span)).toBe(sorted.length);
        expect([...model].sort().filter((key) => isWithin(span, key))).toEqual(sorted);
        expect(keys.blocks.every((block) => block.length > 0 && block.length <= 512)).toBe(true);
      },
    ),
    { numRuns: 40 },
  );
});

it('adds keys in bulk at any position and keeps blocks small', async () => {
  const run = fc.record({ from: fc.nat(2000), count: fc.nat(400), step: fc.integer({ min: 1, max: 7 }) });
  await fc.assert(
    fc.property(fc.array(run, { maxLength: 8 }), (runs) => {
      const keys = emptyKeys();
      const model = new Set<string>();
      for (const { from, count, step } of runs) {
        const added = Array.from({ length: count }, (_, n) => String(from + n * step)).filter((key) => !model.has(key));
        addKeys(keys, added.sort());
        for (const key of added) model.add(key);
      }
      expect(keys.blocks.flat()).toEqual([...model].sort());
      expect(keys.blocks.filter(({ length }) => length === 0 || length > 128)).toEqual([]);
    }),
  );
});

it('removes keys in bulk with the same result as one by one', async () => {
  await fc.assert(
    fc.property(fc.nat(500), fc.nat(500), fc.integer({ min: 1, max: 3 }), (from, count, step) => {
      const all = Array.from({ length: 500 }, (_, n) => String(n));
      const together = emptyKeys();
      for (const key of all) addKey(together, key);
      const oneByOne = structuredClone(together);
      const removed = all.sort().filter((_, n) => n >= from && n < from + count && n % step === 0);
      removeKeys(together, removed);
      for (const key of removed) removeKey(oneByOne, key);
      expect(together).toEqual(oneByOne);
    }),
  );
});
