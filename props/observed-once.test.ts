import { expect, test } from 'vitest';
import { observedOnce } from './observed-once.js';

function violationsOf(fields: readonly string[], ...observations: readonly object[]) {
  const monitor = observedOnce('paid', ...fields)();
  return observations.map((rest) =>
    monitor.observe({ node: 'n1', atUs: 5000, observation: { type: 'paid', ...rest } }),
  );
}

test('only an observation that repeats all the fields is a violation', () => {
  const seen = [
    { id: 1, to: { bank: 'a', account: 2 } },
    { id: '1', to: { bank: 'a', account: 2 } },
    { id: 1, to: 'b' },
    { id: 1, to: { account: 2, bank: 'a' }, amount: 3 },
  ];
  const repeated = 'paid id=1 to={"account":2,"bank":"a"} was observed twice, first on n1 at 5 ms';
  expect(violationsOf(['id', 'to'], ...seen)).toEqual([undefined, undefined, undefined, repeated]);
});

test('a misspelt field is an error of the property', () => {
  expect(() => violationsOf(['ID'], { id: 1 })).toThrow('paid has no field ID; it has type, id');
});
