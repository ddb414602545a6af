import { expect, test } from 'vitest';
import { reportLines } from './report.js';

function linesOf(coverage: object): readonly string[] {
  return reportLines({
    operations: ['a', 'b'],
    checks: [],
    findings: [],
    gaps: [],
    warnings: [],
    unusedEntries: [],
    coverage,
    conflictingTriples: Number('a + a + a' in coverage),
    untriedTriples: [],
    acceptedChecks: [],
    tested: [],
    trials: 1,
    boots: 1,
  });
}

/** The legend of a table in which `a + a` has this coverage. */
function legendOf(coverage?: { trials: number; missed: number }): string {
  const checks = {
    'a + b': { trials: 10, missed: 0 },
    'b + b': { trials: 10, missed: 0 },
    ...(coverage && { 'a + a': coverage }),
  };
  const lines = linesOf(checks);
  return lines.slice(lines.findIndex((line) => line.includes('#2 b')) + 1).join('\n');
}

test.each([
  [{ trials: 20, missed: 0 }, /^$/],
  [{ trials: 0, missed: 0 }, /^ {2}0: .*$/],
  [undefined, /^ {2}-: not checked.*$/],
  [{ trials: 9, missed: 1 }, /^ {2}m\/n: .*$/],
])('the legend explains the cell for %j', (coverage, expected) => expect(legendOf(coverage)).toMatch(expected));

test('a run of one triple has no table of pairs', () => {
  const lines = linesOf({ 'a + a + a': { trials: 9, missed: 0, deep: 9, untried: 0 } });
  expect(lines.slice(-2)).toEqual(['', 'Three requests: tried 1 of 1 conflicting triple, with 9 of 9 orders.']);
});
