import { expect, it } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import type { Operation } from '../../sim/checkers/histories/index.js';
import { casRegister, checkLinearizable } from '../../sim/checkers/linearizability/index.js';
import { historyPicture } from './history-picture.js';

/**
 * Draws a failing history. It has `writes` sequential writes, then a read, and then one more write by the same process.
 * The read returns a value that was never written.
 */
function pictureOf(writes: number, value: Plain): string {
  const base = { key: null, argument: null, result: null } as const;
  const operations: Operation[] = Array.from({ length: writes }, (_, index) => {
    const [calledAt, line] = [2 * index, 2 * index + 1];
    return { ...base, process: index % 3, f: 'write', argument: value, calledAt, returnedAt: calledAt + 1, line };
  });
  const at = 2 * writes;
  operations.push({
    ...base,
    process: 1,
    f: 'read',
    result: [value, 'never'],
    calledAt: at,
    returnedAt: at + 1,
    line: at,
  });
  operations.push({
    ...base,
    process: 1,
    f: 'write',
    argument: value,
    calledAt: at + 2,
    returnedAt: at + 3,
    line: at + 2,
  });
  const { counterexample } = checkLinearizable(casRegister(), operations);
  if (counterexample === undefined) throw new Error('the history is linearizable');
  return historyPicture('h', counterexample);
}

const textsOf = (
  picture: string,
  name: string,
): readonly { readonly x: number; readonly y: number; readonly text: string }[] =>
  [...picture.matchAll(/<text x="([\d.]+)" y="([\d.]+)"[^>]*class="label (\w+)"[^>]*>([^<]*)</g)]
    .filter(([, , , role]) => name === '' || role === name)
    .map(([, x, y, , text = '']) => ({ x: Number(x), y: Number(y), text: text.replace(/&#\d+;/g, '"') }));

it.each<[string, Plain]>([
  ['short values', 1],
  ['long values', 'the quick brown fox jumps over the lazy dog'],
  ['wide characters', '漢字漢字漢字漢字漢字漢字漢字'],
])('shows the failing operation in full and no overlapping labels, with %s', (_, value) => {
  const picture = pictureOf(12, value);
  const [culprit] = textsOf(picture, 'culprit');
  expect(culprit?.text).toContain('never');
  expect(culprit?.text).not.toMatch(/…$/);
  const labels = textsOf(picture, '');
  for (const one of labels) {
    const next = labels.filter(({ x, y }) => y === one.y && x > one.x).sort((left, right) => left.x - right.x)[0];
    const characters = [...one.text].reduce((sum, character) => sum + (character > '\u2e80' ? 2 : 1), 0);
    expect(one.x + characters * 6).toBeLessThan(next?.x ?? Infinity);
  }
  const width = Number(/width="([\d.]+)"/.exec(picture)?.[1]);
  for (const { x, text } of labels) expect(x + text.length * 6).toBeLessThanOrEqual(width);
});

it.each([5, 50, 500, 5000])('fits the numbers into their badges for %i operations', (writes) => {
  const badges = [
    ...pictureOf(writes, 1).matchAll(
      /<rect x="[\d.]+" y="[\d.]+" rx="[\d.]+" width="([\d.]+)"[^>]*\/><text[^>]*>(\d+)</g,
    ),
  ];
  expect(badges.length).toBeGreaterThan(4);
  for (const [, width, number = ''] of badges) expect(Number(width)).toBeGreaterThan(number.length * 6.2 + 2);
});
