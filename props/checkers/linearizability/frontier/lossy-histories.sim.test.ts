import { describe, expect, it } from 'vitest';
import { sized } from '../../../../checks/vitest/long-run.fixture.js';
import { randomStream } from '../../../../runtime/random.js';
import type { Operation } from '../../histories/index.js';
import { checkLinearizable, type AnyModel } from '../index.js';
import { lossyHistory, SUBJECTS, withImpossible, withoutHints } from './lossy-history.fixture.js';

/** The limit of `linearizableHistory`. */
const STEPS_MAX = 5_000_000;

function check(model: AnyModel, operations: readonly Operation[]) {
  return checkLinearizable(model, operations, { stepsMax: STEPS_MAX });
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
  const at = (time: number, f: string, value: number, returnedAt = end + time + 1): Operation => {
    const [argument, result] = f === 'read' ? [null, value] : [value, undefined];
    return { process: 'late', f, key: 'k', argument, result, calledAt: end + time, returnedAt, line: 0 };
  };
  const once = [...history, at(0, 'write', -1, Infinity), at(2, 'read', -1), at(4, 'write', -2)];
  const again = at(6, 'read', -1);
  expect(check(model, once).verdict).toBe('legal');
  expect(check(model, [...once, again]).counterexample).toMatchObject({
    culprit: again,
    conflict: { operation: { argument: -2 } },
  });
});
