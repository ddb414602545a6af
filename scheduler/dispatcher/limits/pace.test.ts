import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { paceOf } from './pace.js';

test.each([
  ['a slow rate starts runs one at a time', 100, 60_000, { count: 1, everyMs: 600 }],
  ['a fast rate starts runs in groups', 1_000, 1_000, { count: 100, everyMs: 100 }],
  ['one run per day', 1, 86_400_000, { count: 1, everyMs: 86_400_000 }],
])('%s', (_, starts, perMs, pace) => {
  expect(paceOf({ key: 'k', starts, perMs })).toEqual(pace);
});

test('pacing never exceeds the limit in any period, and allows at least half of it', async () => {
  const rates = fc.record({
    starts: fc.integer({ min: 1, max: 100_000 }),
    perMs: fc.integer({ min: 1_000, max: 1e8 }),
  });
  await fc.assert(
    fc.property(rates, ({ starts, perMs }) => {
      const { count, everyMs } = paceOf({ key: 'k', starts, perMs })!;
      // In the worst case, `count` runs start in every interval.
      const inPeriod = count * Math.ceil(perMs / everyMs);
      expect(inPeriod).toBeLessThanOrEqual(starts);
      expect(inPeriod).toBeGreaterThanOrEqual(starts / 2);
    }),
  );
});
