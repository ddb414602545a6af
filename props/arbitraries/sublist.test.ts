import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { counterexampleOf } from '../../test-support/counterexample.fixture.js';
import { sublists } from './sublist.js';

const items = Array.from({ length: 40 }, (_, index) => index);

test('sublists keep the order of the list', async () => {
  await fc.assert(
    fc.property(sublists(items), (list) => {
      expect(list).toEqual(items.filter((item) => list.includes(item)));
    }),
  );
});

test('a sublist shrinks to exactly the entries that matter', async () => {
  await fc.assert(
    fc.property(fc.uniqueArray(fc.constantFrom(...items), { maxLength: 4 }), async (needed) => {
      let tried = 0;
      const found = await counterexampleOf(
        fc.property(sublists(items), (list) => {
          tried++;
          return !needed.every((item) => list.includes(item));
        }),
        { examples: [[items]], numRuns: 1 },
      );
      expect(found?.[0]).toEqual([...needed].sort((a, b) => a - b));
      expect(tried).toBeLessThan(400);
    }),
  );
});
