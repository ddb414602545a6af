import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Operation } from '../histories/index.js';
import { checkTransactions, isForbidden, type AnomalyName, type Workload } from './index.js';
import { hasSerialOrder } from './serial-orders.fixture.js';
import { simulateTransactions, type Isolation, type StoreOptions } from './simulated-store.fixture.js';

const WORKLOADS: readonly Workload[] = ['list-append', 'rw-register'];

/** A simple seeded generator of random integers. */
function drawFrom(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff;
    return (state >>> 8) % bound;
  };
}

const sizes = fc.record({
  transactions: fc.integer({ min: 2, max: 150 }),
  processes: fc.integer({ min: 1, max: 12 }),
  keys: fc.integer({ min: 1, max: 5 }),
  writesPerKey: fc.integer({ min: 1, max: 30 }),
  stepsMax: fc.integer({ min: 1, max: 5 }),
  unknownEvery: fc.integer({ min: 2, max: 30 }),
  abortedEvery: fc.integer({ min: 2, max: 30 }),
  draw: fc.integer({ min: 1, max: 1_000_000 }).map(drawFrom),
});

describe('a store passes the check for its own isolation level', () => {
  /** For each isolation level, the anomalies that it allows and that actually occur within 1,000 transactions. */
  const allowed: Readonly<Record<Isolation, readonly AnomalyName[]>> = {
    'strict-serializable': [],
    serializable: ['G-single-realtime'],
    'snapshot-isolation': ['G2-item-realtime'],
    'read-committed': ['G-single', 'G2-item', 'internal'],
    'read-uncommitted': ['G1a', 'G1b', 'G1c', 'G-single', 'internal'],
  };
  const cases = WORKLOADS.flatMap((workload) =>
    (Object.keys(allowed) as Isolation[]).map((isolation) => [workload, isolation] as const),
  );

  it.each(cases)('%s, %s', async (workload, isolation) => {
    await fc.assert(
      fc.property(sizes, (size) => {
        const { operations, failed } = simulateTransactions({ workload, isolation, ...size });
        const { verdict, anomalies } = checkTransactions(workload, operations, { failed, consistency: isolation });
        expect(anomalies.filter(({ isForbidden: isWrong }) => isWrong)).toEqual([]);
        expect(verdict).toBe('legal');
      }),
      { numRuns: 60, seed: 11 },
    );
  });

  it.each(cases)('%s, %s: the anomalies that the level allows are detected', (workload, isolation) => {
    const options: StoreOptions = {
      workload,
      isolation,
      transactions: 1000,
      processes: 10,
      keys: 5,
      writesPerKey: 20,
      stepsMax: 4,
      unknownEvery: 50,
      abortedEvery: 20,
      draw: drawFrom(5),
    };
    const { operations, failed } = simulateTransactions(options);
    const { anomalies } = checkTransactions(workload, operations, { failed });
    const names = anomalies.map(({ name }) => name);
    expect(names).toEqual(expect.arrayContaining([...allowed[isolation]]));
    expect(names.filter((name) => isForbidden(isolation, name))).toEqual([]);
  });
});

describe('compared with a brute-force search for a serial order', () => {
  const small = fc.record({
    isolation: fc.constantFrom<Isolation>('serializable', 'snapshot-isolation', 'read-committed', 'read-uncommitted'),
    transactions: fc.integer({ min: 2, max: 5 }),
    processes: fc.integer({ min: 2, max: 4 }),
    keys: fc.integer({ min: 1, max: 3 }),
    stepsMax: fc.integer({ min: 1, max: 3 }),
    unknownEvery: fc.integer({ min: 3, max: 30 }),
    draw: fc.integer({ min: 1, max: 1_000_000_000 }).map(drawFrom),
  });
  const models = [
    ['serializable', false],
    ['strict-serializable', true],
  ] as const;

  it.each(WORKLOADS)('%s: a history with a serial order is legal', async (workload) => {
    let illegal = 0;
    await fc.assert(
      fc.property(small, (size) => {
        const options = { ...size, workload, writesPerKey: 9, abortedEvery: 5 };
        const { operations, failed } = simulateTransactions(options);
        for (const [consistency, isStrict] of models) {
          const { verdict } = checkTransactions(workload, operations, { failed, consistency });
          if (hasSerialOrder(operations, isStrict)) expect(verdict).toBe('legal');
          else illegal++;
        }
      }),
      { numRuns: 1500, seed: 7 },
    );
    expect(illegal).toBeGreaterThan(100);
  });

  it('list-append: a history without a serial order is illegal if every list is read at the end', async () => {
    let illegal = 0;
    await fc.assert(
      fc.property(small, (size) => {
        const options = { ...size, workload: 'list-append' as const, writesPerKey: 9, abortedEvery: 5 };
        const { operations, failed } = simulateTransactions(options);
        const all = [...operations, ...finalReads(operations)];
        for (const [consistency, isStrict] of models) {
          const { verdict } = checkTransactions('list-append', all, { failed, consistency });
          const isLegal = hasSerialOrder(all, isStrict);
          if (!isLegal) illegal++;
          expect(verdict).toBe(isLegal ? 'legal' : 'illegal');
        }
      }),
      { numRuns: 1500, seed: 9 },
    );
    expect(illegal).toBeGreaterThan(100);
  });
});

/**
 * Creates a final read of each list. It returns the longest observed prefix, followed by the appends that were never
 * read.
 */
function finalReads(operations: readonly Operation[]): readonly Operation[] {
  const longest = new Map<unknown, readonly unknown[]>();
  for (const { result } of operations) {
    for (const [kind, key, value] of (result ?? []) as readonly (readonly unknown[])[]) {
      const known = longest.get(key) ?? [];
      const list = kind === 'r' ? ((value ?? []) as readonly unknown[]) : [];
      longest.set(key, list.length > known.length ? list : known);
    }
  }
  for (const { result } of operations) {
    for (const [kind, key, value] of (result ?? []) as readonly (readonly unknown[])[]) {
      const known = longest.get(key) ?? [];
      if (kind !== 'r' && !known.includes(value)) longest.set(key, [...known, value]);
    }
  }
  const end = Math.max(
    0,
    ...operations.flatMap(({ calledAt, returnedAt }) => [calledAt, returnedAt]).filter(Number.isFinite),
  );
  const steps = [...longest].map(([key, list]) => ['r', key, list]);
  return [
    {
      process: 'last',
      f: 'txn',
      key: null,
      argument: steps.map(([kind, key]) => [kind, key, null]) as Operation['argument'],
      result: steps as Operation['argument'],
      calledAt: end + 1,
      returnedAt: end + 2,
      line: 0,
    },
  ];
}
