import { describe, expect, it } from 'vitest';
import { sized } from '../../../../test-support/long-run.fixture.js';
import { randomStream } from '../../../../runtime/random.js';
import type { Operation } from '../../histories/index.js';
import { checkLinearizable, type AnyModel } from '../index.js';
import { lossyHistory, SUBJECTS, withImpossible, withoutHints } from './lossy-history.fixture.js';

/** The limit of `linearizableHistory`. */
const STEPS_MAX = 5_000_000;

function check(model: AnyModel, operations: readonly Operation[]) {
  return checkLinearizable(model, operations, { stepsMax: STEPS_MAX });
}

/** Makes register operations that come after the time `end`. */
function operationsAfter(end: number) {
  return (time: number, f: string, value: number, returnedAt = end + time + 1): Operation => {
    const [argument, result] = f === 'read' ? [null, value] : [value, undefined];
    return { process: 'late', f, key: 'k', argument, result, calledAt: end + time, returnedAt, line: 0 };
  };
}

describe.each(Object.entries(SUBJECTS))('a %s that leaves 30 percent of its operations unanswered', (name, subject) => {
  const historyOf = (operations: number, values?: number): readonly Operation[] =>
    lossyHistory(
      subject,
      { operations, lost: 30, slow: 0, ...(values !== undefined && { values }) },
      randomStream(name),
    );

  it('is legal, with unique and with repeated values', () => {
    for (const values of [undefined, 4])
      expect(check(subject.model, historyOf(sized(300, 1000), values)).verdict).toBe('legal');
  });

  it('is legal for a model without hints', () => {
    expect(check(withoutHints(subject.model), historyOf(sized(100, 300))).verdict).toBe('legal');
  });

  it('is illegal after an impossible result is added', () => {
    const { counterexample } = check(subject.model, withImpossible(subject, historyOf(sized(100, 200))));
    expect(counterexample?.culprit.process).toBe('late');
  });
});

it.each([
  ['built-in', SUBJECTS['register']!.model],
  ['custom', withoutHints(SUBJECTS['register']!.model)],
])('finds that a pending write took effect twice in a %s register with slow operations', (_, model) => {
  const network = { operations: sized(300, 1000), lost: 30, slow: 30 };
  const history = lossyHistory(SUBJECTS['register']!, network, randomStream('twice'));
  const end = 10 * network.operations + 1000;
  const at = operationsAfter(end);
  const once = [...history, at(0, 'write', -1, Infinity), at(2, 'read', -1), at(4, 'write', -2)];
  const again = at(6, 'read', -1);
  expect(check(model, once).verdict).toBe('legal');
  expect(check(model, [...once, again]).counterexample).toMatchObject({
    culprit: again,
    conflict: { operation: { argument: -2 } },
  });
});

it('reports a later violation if it cannot prove the first one', () => {
  const subject = SUBJECTS['register']!;
  const history = lossyHistory(subject, { operations: 400, lost: 30, slow: 0, values: 4 }, randomStream('later'));
  const at = operationsAfter(5000);
  // Without `classOf`, the relaxed search forgets which of the two pending writes it has used.
  const pending = [at(0, 'write', -1, Infinity), at(1, 'write', -1, Infinity)];
  const seenThrice = [10, 20, 30].flatMap((time) => [at(time, 'read', -1), at(time + 5, 'write', -2)]);
  const operations = [...history, ...pending, ...seenThrice, at(40, 'read', -3)];
  expect(check(withoutHints(subject.model), operations).counterexample).toMatchObject({
    culprit: { result: -3 },
    isArgued: true,
  });
  expect(check(subject.model, operations).counterexample?.culprit).toBe(seenThrice[4]);
});
