import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { changesBetween } from '../../../sim/explanation/index.js';
import { differences } from './differences.js';
import { snapshotOf } from './snapshot.js';

it('finds the same changes as the plain comparison', async () => {
  const value = fc.anything({
    key: fc.constantFrom('a', 'b'),
    values: [fc.constantFrom(0, 1, null)],
    maxKeys: 2,
    maxDepth: 3,
    withMap: true,
    withSet: true,
  });
  await fc.assert(
    fc.property(value, value, value, (same, old, now) => {
      const [before, after] = [
        { same, changed: old },
        { same: snapshotOf(same), changed: now },
      ];
      expect(differences(before, after)).toEqual(changesBetween(before, after));
    }),
    { numRuns: 500 },
  );
});
