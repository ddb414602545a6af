import { expect, test } from 'vitest';
import { checking } from './check.js';

test.each([
  [false, 'the check returned false'],
  [0, 'the check returned 0'],
  ['', "the check returned ''"],
  [null, 'the check returned null'],
  [undefined, undefined],
  [1, undefined],
])('the verdict of a check that returns %j', (returned, failure) => {
  expect(checking(() => returned).end({})).toBe(failure);
});
