import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { randomStream } from '../../../../runtime/random.js';
import { sized } from '../../../../test-support/long-run.fixture.js';
import type { Operation } from '../../histories/index.js';
import { hasDoubtfulDequeue } from '../arbitrary-history.fixture.js';
import { lossyHistory, SUBJECTS, withImpossible, withoutHints } from '../frontier/lossy-history.fixture.js';
import { checkLinearizable, counter, keyValue, queue, type AnyModel } from '../index.js';

type Call = Pick<Operation, 'f' | 'argument' | 'result'>;

/** Crowded histories with pending operations and equal times. An enqueue's value is its index. */
function historyOf(call: fc.Arbitrary<Call>): fc.Arbitrary<readonly Operation[]> {
  const timed = fc.tuple(call, fc.nat(14), fc.constantFrom(0, 0, 1, 2, 5, 9, Infinity));
  return fc.array(timed, { minLength: 2, maxLength: 9, size: 'max' }).map((calls) => {
    let value = 0;
    return calls
      .toSorted((a, b) => a[1] - b[1])
      .map(([{ f, argument, result }, calledAt, length], line) => ({
        f,
        argument: f === 'enqueue' ? value++ : argument,
        result: length === Infinity ? undefined : result,
        calledAt,
        returnedAt: calledAt + length,
        process: line,
        key: 'k',
        line,
      }));
  });
}

const queueCall = fc.oneof(
  fc.constant({ f: 'enqueue', argument: null, result: null }),
  fc.constantFrom(null, null, 0, 1, 2, 'a', 'b').map((result) => ({ f: 'dequeue', argument: null, result })),
);
const keyValueCall = fc.oneof(
  fc.record({
    f: fc.constantFrom('put', 'append'),
    argument: fc.constantFrom('', 'a', 'b', 'ab'),
    result: fc.constant(null),
  }),
  fc.constantFrom({ f: 'put', argument: 1, result: null }, { f: 'delete', argument: null, result: null }),
  fc.constantFrom('', 'a', 'ab', 'aab', 'i', 'ib', 1).map((result) => ({ f: 'get', argument: null, result })),
);

it.each<[string, AnyModel, fc.Arbitrary<Call>]>([
  ['a queue with unique values', queue(), queueCall],
  ['a queue with initial values', queue(['a', 'b']), queueCall],
  ['a key with overlapping strings', keyValue('i'), keyValueCall],
])('give the verdict of a plain search for %s', async (_, model, call) => {
  const verdicts = new Set<string>();
  const agrees = fc.property(historyOf(call), (operations) => {
    const [quick, plain] = [model, withoutHints(model)].map((one) => checkLinearizable(one, operations));
    verdicts.add(plain.verdict);
    expect(quick.verdict).toBe(plain.verdict);
    const [blamed, searched] = [quick, plain].map(({ counterexample }) => counterexample?.culprit.returnedAt ?? 0);
    if (hasDoubtfulDequeue(operations)) expect(blamed).toBeLessThanOrEqual(searched);
    else expect(blamed).toBe(searched);
  });
  await fc.assert(agrees, { numRuns: sized(3000, 100_000) });
  expect(verdicts.size).toBe(2);
});

describe.each([
  ['queue', 0],
  ['key-value', 50],
])('a long history of one %s with 1 percent unknown outcomes', (name, stepsPerOperation) => {
  it(`is decided in at most ${stepsPerOperation} search steps per operation`, () => {
    const subject = SUBJECTS[name]!;
    const legal = lossyHistory(subject, { operations: 10_000, lost: 1, slow: 0 }, randomStream(name));
    const options = { stepsMax: 1 + stepsPerOperation * legal.length };
    expect(checkLinearizable(subject.model, legal, options).verdict).toBe('legal');
    const { counterexample } = checkLinearizable(subject.model, withImpossible(subject, legal), options);
    expect(counterexample?.culprit.process).toBe('late');
  });
});

function inTurn(...calls: [f: string, argument: Operation['argument'], result: Operation['result']][]): Operation[] {
  return calls.map(([f, argument, result], line) => {
    return { f, argument, result, process: 0, key: null, calledAt: 2 * line, returnedAt: 2 * line + 1, line };
  });
}

it.each([
  [2, '1 was enqueued before it, and was still in the queue'],
  [null, 'the queue always held a value: 1'],
  [3, 'it had not been enqueued'],
])('says why a queue cannot return %s', (result, reason) => {
  const history = inTurn(['enqueue', 1, null], ['enqueue', 2, null], ['dequeue', null, result]);
  expect(checkLinearizable(queue(), history).counterexample?.refusals[0]?.reason).toContain(reason);
});

it('does not apply to a copy of a model with another step or initial state', () => {
  const history = inTurn(['add', 1, null], ['read', null, 1]);
  const base = counter();
  const doubling = {
    ...base,
    step: (count: bigint, one: Operation) => base.step(one.f === 'add' ? count + 1n : count, one),
  };
  expect(checkLinearizable(base, history).verdict).toBe('legal');
  expect(checkLinearizable(doubling, history).verdict).toBe('illegal');
  expect(checkLinearizable({ ...base, initial: () => 5n }, history).verdict).toBe('illegal');
});

it("does not let a built-in model's hints refute a history of a copy with another step", () => {
  const numbering = {
    ...counter(),
    step: (count: bigint, { result }: Operation) => (result === Number(count) + 1 ? count + 1n : undefined),
  };
  const verdictOf = (...results: number[]): string => {
    const adds = inTurn(...results.map((result): [string, number, number] => ['add', 1, result]));
    const concurrent = adds.map((add) => ({ ...add, returnedAt: 9 }));
    return checkLinearizable(numbering, concurrent).verdict;
  };
  expect([verdictOf(2, 1), verdictOf(2, 2)]).toEqual(['legal', 'illegal']);
});

describe('a history that a program has built gets the verdict of a plain search', () => {
  const empty: Parameters<typeof inTurn>[0] = ['dequeue', null, null];
  const inNanoseconds = (one: Operation): Operation => ({ ...one, calledAt: 2e18, returnedAt: 2e18 + 1e6 });
  const pending = (one: Operation): Operation => ({ ...one, returnedAt: Infinity });
  it.each<[string, AnyModel, readonly Operation[], string]>([
    ['in another order', queue(), inTurn(empty, empty).toReversed(), 'legal'],
    ['with large times', queue([1, 2]), inTurn(['dequeue', null, 2]).map(inNanoseconds), 'illegal'],
    ['with another name for dequeue', queue([1]), inTurn(['pop', null, 2]), 'illegal'],
    ['with the result of a pending dequeue', queue(), inTurn(['dequeue', null, 2]).map(pending), 'legal'],
  ])('%s', (_, model, history, verdict) => {
    const verdicts = [model, withoutHints(model)].map((one) => checkLinearizable(one, history).verdict);
    expect(verdicts).toEqual([verdict, verdict]);
  });
});
