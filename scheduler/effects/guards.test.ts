import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { judgeEffect, newFencedSink, type Effect } from './fenced-sink.js';
import { transition, type Guarded, type Machine } from './guarded-transition.js';
import { newSetIfAbsent, setIfAbsent, sweep } from './set-if-absent.js';
import { newUpsertTable, upsert } from './upsert.js';

const effects: fc.Arbitrary<readonly Effect[]> = fc.array(
  fc.record({
    executionId: fc.constantFrom('a', 'b', 'c'),
    attempt: fc.nat(4),
    fencingToken: fc.integer({ min: 1, max: 6 }),
  }),
);

describe('a fenced sink', () => {
  test('applies one effect per run, and reports exactly the effects with a lower token as stale', async () => {
    await fc.assert(
      fc.property(effects, (arriving) => {
        const sink = newFencedSink(100);
        const applied = new Map<string, number>();
        const highest = new Map<string, number>();
        arriving.forEach((effect, index) => {
          const { executionId, fencingToken } = effect;
          const verdict = judgeEffect(sink, effect, index);
          const isOvertaken = fencingToken < (highest.get(executionId) ?? 0);
          expect(verdict.kind === 'stale').toBe(isOvertaken);
          if (verdict.kind === 'applied') {
            expect(applied.has(executionId)).toBe(false);
            applied.set(executionId, index);
          }
          if (verdict.kind === 'duplicate') expect(verdict.result).toBe(applied.get(executionId));
          if (!isOvertaken) highest.set(executionId, fencingToken);
        });
        expect(new Set(arriving.map(({ executionId }) => executionId))).toEqual(new Set(applied.keys()));
      }),
    );
  });

  test('remembers at most `capacity` runs', () => {
    const sink = newFencedSink(2);
    for (const executionId of ['a', 'b', 'c']) judgeEffect(sink, { executionId, attempt: 1, fencingToken: 1 }, null);
    expect([...sink.executions.keys()]).toEqual(['b', 'c']);
  });
});

test('set-if-absent: within the TTL the first caller proceeds and the others get its value', () => {
  const guard = newSetIfAbsent();
  expect(setIfAbsent(guard, 'k', 'first', 0, 100)).toBeUndefined();
  expect(setIfAbsent(guard, 'k', 'second', 99, 100)).toEqual({ earlier: 'first' });
  expect(setIfAbsent(guard, 'other', 'x', 99, 100)).toBeUndefined();
  expect(setIfAbsent(guard, 'k', 'third', 100, 100)).toBeUndefined();
  sweep(guard, 199);
  expect([...guard.keys.keys()]).toEqual(['k']);
});

test('upsert: the row keeps the value of the highest token, in any order of writes', async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 9 }), { minLength: 1 }), (tokens) => {
      const table = newUpsertTable();
      let highest = 0;
      for (const token of tokens) {
        const verdict = upsert(table, 'row', `by ${token}`, token);
        const expected =
          highest === 0 ? 'inserted' : token > highest ? 'updated' : token === highest ? 'unchanged' : 'refused';
        expect(verdict).toBe(expected);
        highest = Math.max(highest, token);
      }
      expect(table.rows.get('row')).toEqual({ token: highest, value: `by ${highest}` });
    }),
  );
});

describe('a guarded transition', () => {
  type Order = 'OPEN' | 'PAID' | 'SHIPPED' | 'CANCELLED';
  const machine: Machine<Order> = {
    OPEN: ['PAID', 'CANCELLED'],
    PAID: ['SHIPPED', 'CANCELLED'],
    SHIPPED: [],
    CANCELLED: [],
  };
  const open: Guarded<Order> = { state: 'OPEN', version: 0, by: '' };

  test('happens once, recognises a repeat by the same run, and refuses other runs', () => {
    const paid = transition(machine, open, 'PAID', 0, 'e1');
    expect(paid).toEqual({ kind: 'moved', after: { state: 'PAID', version: 1, by: 'e1' } });
    const after = paid.kind === 'moved' ? paid.after : open;
    expect(transition(machine, after, 'PAID', 0, 'e1').kind).toBe('repeated');
    expect(transition(machine, after, 'PAID', 0, 'e2').kind).toBe('refused');
    expect(transition(machine, after, 'SHIPPED', 0, 'e1').kind).toBe('refused');
    expect(transition(machine, after, 'SHIPPED', 1, 'e2').kind).toBe('moved');
  });

  test('follows only allowed transitions, and increments the version each time', async () => {
    const states = Object.keys(machine) as Order[];
    const steps = fc.array(
      fc.record({ to: fc.constantFrom(...states), behind: fc.nat(2), by: fc.constantFrom('x', 'y') }),
    );
    await fc.assert(
      fc.property(steps, (tries) => {
        let order = open;
        for (const { to, behind, by } of tries) {
          const verdict = transition(machine, order, to, Math.max(0, order.version - behind), by);
          if (verdict.kind !== 'moved') continue;
          expect(machine[order.state]).toContain(verdict.after.state);
          expect(verdict.after.version).toBe(order.version + 1);
          order = verdict.after;
        }
      }),
    );
  });
});
