import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from './timer-heap.js';

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e');
const step = fc.oneof(
  fc.record({ kind: fc.constant('set' as const), id, atMs: fc.nat(20) }),
  fc.record({ kind: fc.constant('forget' as const), id, atMs: fc.constant(0) }),
  fc.record({ kind: fc.constant('take' as const), id, atMs: fc.nat(20) }),
);

test('due ids come out in order of their most recently set times', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 400 }), (steps) => {
      const due = newDueTimes();
      const model = new Map<string, number>();
      const first = (): [string, number] | undefined =>
        [...model].sort(([a, aMs], [b, bMs]) => aMs - bMs || (a < b ? -1 : 1))[0];
      for (const { kind, id, atMs } of steps) {
        if (kind === 'set') {
          setDue(due, id, atMs);
          model.set(id, atMs);
        } else if (kind === 'forget') {
          forgetDue(due, id);
          model.delete(id);
        } else {
          const expected = first();
          const isDue = expected !== undefined && expected[1] <= atMs;
          expect(takeDue(due, atMs)).toBe(isDue ? expected[0] : undefined);
          if (isDue) model.delete(expected[0]);
        }
        expect(nextDue(due)).toBe(first()?.[1]);
        expect(due.heap.length).toBeLessThanOrEqual(2 * model.size + 70);
      }
    }),
  );
});
