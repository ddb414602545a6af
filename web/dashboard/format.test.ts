import { expect, it } from 'vitest';
import { formatDuration, formatRelative } from './page/format.js';

it.each([
  [-5, '0 ms'],
  [999.6, '1 s'],
  [4_240, '4.2 s'],
  [59_700, '1 min'],
  [125_000, '2 min 5 s'],
  [3_599_900, '1 h'],
  [11_100_000, '3 h 5 min'],
  [93_600_000, '1 d 2 h'],
])('formats a duration of %d ms as %s', (ms, text) => {
  expect(formatDuration(ms)).toBe(text);
});

it('formats past and future times', () => {
  const texts = [-300_000, 500, 10_800_000, -259_200_000].map((atMs) => formatRelative(atMs, 0));
  expect(texts).toEqual(['5 min ago', 'now', 'in 3 h', '3 days ago']);
});
