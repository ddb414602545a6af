import { expect, test } from 'vitest';
import { reportLines } from './report.js';

/** The legend of a table in which `a + a` has this coverage. */
function legendOf(coverage?: { trials: number; missed: number }): string {
  const checks = {
    'a + b': { trials: 10, missed: 0 },
    'b + b': { trials: 10, missed: 0 },
    ...(coverage && { 'a + a': coverage }),
  };
  const lines = reportLines({
    operations: ['a', 'b'],
    checks: [],
    findings: [],
    gaps: [],
    warnings: [],
    unusedEntries: [],
    coverage: checks,
    acceptedChecks: [],
    tested: [],
    trials: 1,
    boots: 1,
  });
  return lines.slice(lines.findIndex((line) => line.includes('#2 b')) + 1).join('\n');
}

test.each([
  [{ trials: 20, missed: 0 }, /^$/],
  [{ trials: 0, missed: 0 }, /^ {2}0: .*$/],
  [undefined, /^ {2}-: not checked.*$/],
  [{ trials: 9, missed: 1 }, /^ {2}m\/n: .*$/],
])('the legend explains the cell for %j', (coverage, expected) => expect(legendOf(coverage)).toMatch(expected));
