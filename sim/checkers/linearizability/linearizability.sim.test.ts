import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import type { Operation } from '../histories/index.js';
import * as arbitrary from './arbitrary-history.fixture.js';
import { isLinearizableByForce, isOrderRight } from './brute-force.fixture.js';
import {
  ALGORITHMS,
  appendOnly,
  bank,
  casRegister,
  counter,
  growingSet,
  unorderedQueue,
  checkLinearizable,
  keyValue,
  multiRegister,
  mutex,
  queue,
  type AnyModel,
} from './index.js';

const RUNS = sized(500, 3000);
const FEWER_RUNS = sized(200, 1000);
const OPERATIONS_MAX = 7;

const SUBJECTS: readonly {
  readonly name: string;
  readonly model: AnyModel;
  readonly call: fc.Arbitrary<arbitrary.Call>;
  readonly runs?: number;
}[] = [
  { name: 'cas-register', model: casRegister(), call: arbitrary.registerCall },
  { name: 'kv', model: keyValue(), call: arbitrary.keyedCall },
  { name: 'queue', model: queue(), call: arbitrary.queueCall },
  { name: 'mutex', model: mutex(), call: arbitrary.mutexCall },
  { name: 'multi-register', model: multiRegister(), call: arbitrary.transactionCall },
  { name: 'counter with unit increments', model: counter(), call: arbitrary.tickCall, runs: FEWER_RUNS },
  { name: 'counter', model: counter(), call: arbitrary.counterCall, runs: FEWER_RUNS },
  { name: 'counter with positive adds', model: counter(), call: arbitrary.risingCall, runs: FEWER_RUNS },
  { name: 'set', model: growingSet(), call: arbitrary.setCall, runs: FEWER_RUNS },
  { name: 'list', model: appendOnly(), call: arbitrary.appendCall, runs: FEWER_RUNS },
  { name: 'unordered queue', model: unorderedQueue(), call: arbitrary.bagCall, runs: FEWER_RUNS },
  { name: 'unordered queue that is never empty', model: unorderedQueue(), call: arbitrary.takenCall, runs: FEWER_RUNS },
  { name: 'bank', model: bank(), call: arbitrary.bankCall, runs: FEWER_RUNS },
];

/** Strips a model of all its search optimisations. */
function bare(model: AnyModel): AnyModel {
  return {
    name: model.name,
    initial: (key) => model.initial(key),
    step: (state, operation) => model.step(state, operation),
    stateKey: (state) => model.stateKey(state),
    partition: (operation) => model.partition?.(operation) ?? null,
  };
}

function isUnequal(operations: readonly Operation[]): boolean {
  return new Set(operations.filter(({ f }) => f === 'add').map(({ argument }) => argument)).size > 1;
}

describe.each(SUBJECTS)('small random histories of a $name', ({ model, call, runs = RUNS }) => {
  const history = arbitrary.arbitraryHistory(call, OPERATIONS_MAX);

  it.each(ALGORITHMS)('get the same verdict from %s as from brute force, with a valid order', async (algorithm) => {
    const verdicts = { legal: 0, illegal: 0, unknown: 0 };
    await fc.assert(
      fc.property(history, (operations) => {
        const { verdict, parts } = checkLinearizable(model, operations, { algorithm });
        verdicts[verdict]++;
        expect(verdict).toBe(isLinearizableByForce(model, operations) ? 'legal' : 'illegal');
        for (const { key, order } of verdict === 'legal' ? parts : []) {
          if (order === undefined && model.decide !== undefined) continue;
          const own = operations.filter((operation) => (model.partition?.(operation) ?? null) === key);
          expect(isOrderRight(model, own, order ?? [])).toBe(true);
        }
        const withoutHints = checkLinearizable(bare(model), operations, { algorithm });
        expect(withoutHints.verdict).toBe(verdict);
      }),
      { numRuns: runs, seed: 1 },
    );
    // The comparison is only meaningful if both verdicts occur often.
    expect(Math.min(verdicts.legal, verdicts.illegal)).toBeGreaterThan(runs / 50);
    expect(verdicts.unknown).toBe(0);
  });

  it('get the same culprit from both searches, with a valid prefix', async () => {
    await fc.assert(
      fc.property(history, (operations) => {
        const [wgl, jit] = ALGORITHMS.map(
          (algorithm) => checkLinearizable(model, operations, { algorithm }).counterexample,
        );
        expect(wgl?.key).toBe(jit?.key);
        expect(wgl?.culprit).toBe(jit?.culprit);
        if (wgl?.isArgued) {
          // The general search and the model's `decide` shortcut must blame the same operation. The exception is a
          // counter whose adds have different amounts, where the search may blame an earlier operation. A queue's shortcut may
          // blame an earlier one, if a later result shows that an unfinished dequeue did not take a value.
          const searched = checkLinearizable(bare(model), operations).counterexample?.culprit;
          if (isUnequal(operations)) expect(searched?.returnedAt).toBeLessThanOrEqual(wgl.culprit.returnedAt);
          else if (model.name === 'queue' && arbitrary.hasDoubtfulDequeue(operations))
            expect(searched?.returnedAt).toBeGreaterThanOrEqual(wgl.culprit.returnedAt);
          else expect(searched).toBe(wgl.culprit);
        }
        for (const found of [wgl, jit]) {
          if (found === undefined) continue;
          const { prefix, culprit } = found;
          if (found.isArgued) continue;
          expect(isOrderRight(model, prefix, prefix)).toBe(true);
          const before = found.operations.filter(({ returnedAt }) => returnedAt < culprit.returnedAt);
          expect(before.filter((operation) => !prefix.includes(operation))).toEqual([]);
          expect(found.refusals[0]?.operation).toBe(culprit);
        }
      }),
      { numRuns: runs, seed: 2 },
    );
  });
});

function operation(fields: Partial<Operation> & Pick<Operation, 'f' | 'calledAt' | 'returnedAt'>): Operation {
  return { process: fields.calledAt, key: null, argument: null, result: null, line: 0, ...fields };
}

describe('limits', () => {
  /**
   * Concurrent writes of different values, and a read of a value that was never written. The search has to try every
   * order.
   */
  const hopeless = [
    ...Array.from({ length: 12 }, (_, value) =>
      operation({ f: 'write', argument: value, calledAt: value, returnedAt: 100 + value }),
    ),
    operation({ f: 'read', result: 99, calledAt: 50, returnedAt: 200 }),
  ];

  it.each(ALGORITHMS)('returns unknown, never legal, when %s reaches the step limit', (algorithm) => {
    const result = checkLinearizable(casRegister(), hopeless, { algorithm, stepsMax: 500 });
    expect(result).toMatchObject({ verdict: 'unknown', unknownBecause: 'steps' });
    expect(result.steps).toBeLessThan(1000);
    expect(checkLinearizable(casRegister(), hopeless, { algorithm }).verdict).toBe('illegal');
  });

  it.each(ALGORITHMS)('returns unknown when the caller stops %s', (algorithm) => {
    let asked = 0;
    const result = checkLinearizable(casRegister(), hopeless, { algorithm, goesOn: () => ++asked <= 2 });
    expect(result).toMatchObject({ verdict: 'unknown', unknownBecause: 'time' });
  });

  it('finds an illegal partition even if another partition is too hard to finish', () => {
    const hard = hopeless.map((one) => ({ ...one, key: 'hard' }));
    const easy = operation({ f: 'read', key: 'easy', result: 5, calledAt: 60, returnedAt: 61 });
    const result = checkLinearizable(casRegister(), [...hard, easy], { stepsMax: 20_000 });
    expect(result.verdict).toBe('illegal');
    expect(result.counterexample?.key).toBe('easy');
  });

  it('checks 10,000 sequential operations in a linear number of steps', () => {
    const many = Array.from({ length: 10_000 }, (_, index) =>
      operation({
        f: index % 2 === 0 ? 'write' : 'read',
        argument: index,
        result: index - 1,
        calledAt: 2 * index,
        returnedAt: 2 * index + 1,
      }),
    );
    for (const algorithm of ALGORITHMS) {
      const { verdict, steps } = checkLinearizable(casRegister(), many, { algorithm });
      expect(verdict).toBe('legal');
      expect(steps).toBeLessThan(50_000);
    }
  });
});

describe('a counterexample', () => {
  const staleRead = operation({ f: 'read', result: 0, calledAt: 5, returnedAt: 8, line: 5 });
  const write = operation({ f: 'write', argument: 1, result: 1, calledAt: 1, returnedAt: 2, line: 1 });
  const freshRead = operation({ f: 'read', result: 1, calledAt: 3, returnedAt: 4 });

  it.each([
    [[write, freshRead], 'conflicts with write(1) (process 1, line 1), which had already completed'],
    [[{ ...write, returnedAt: 9 }, freshRead], 'cannot follow the concurrent write(1) (process 1, line 1)'],
    [
      [
        { ...write, argument: 0, calledAt: -1, returnedAt: 0 },
        write,
        { ...write, argument: 2, calledAt: 3, returnedAt: 6 },
      ],
      'conflicts with write(1)',
    ],
    [[], 'read() → 0 (process 5, line 5) is impossible in the initial state, nil'],
  ])('names the operation that the culprit conflicts with: %#', (earlier, reason) => {
    for (const algorithm of ALGORITHMS) {
      const { counterexample } = checkLinearizable(casRegister(), [...earlier, staleRead], { algorithm });
      expect(counterexample?.refusals[0]?.reason).toContain(reason);
    }
  });

  it('has the longest order, even if a shorter one was found first', () => {
    const operations = [
      operation({ f: 'write', argument: 5, calledAt: 1, returnedAt: 20 }),
      operation({ f: 'cas', argument: [0, 1], calledAt: 2, returnedAt: 21 }),
      operation({ f: 'cas', argument: [1, 2], calledAt: 3, returnedAt: 22 }),
      operation({ f: 'read', result: 9, calledAt: 4, returnedAt: 10 }),
    ];
    const { counterexample } = checkLinearizable(casRegister(0), operations);
    expect(counterexample?.prefix.map(({ calledAt }) => calledAt)).toEqual([2, 3, 1]);
    expect(counterexample?.prefixStates).toEqual(['1', '2', '5']);
  });

  it('is not reported for operations that overlap in a single instant', () => {
    const touching = [
      operation({ f: 'write', argument: 1, calledAt: 1, returnedAt: 5 }),
      operation({ f: 'read', result: null, calledAt: 5, returnedAt: 6 }),
    ];
    for (const algorithm of ALGORITHMS)
      expect(checkLinearizable(casRegister(), touching, { algorithm }).verdict).toBe('legal');
  });
});
