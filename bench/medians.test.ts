import { expect, it } from 'vitest';
import { median, medianRatio } from './medians.js';

it('takes the median of the rounds that have a result', () => {
  expect(median([30, undefined, 4, 10])).toBe(10);
  expect(median([10, 4])).toBe(7);
  expect(median([undefined])).toBeUndefined();
});

it('divides within each round, and skips a round that either side failed', () => {
  expect(medianRatio([2, 30, 40, 1, undefined], [1, 10, 40, undefined, 1])).toBe(2);
});
