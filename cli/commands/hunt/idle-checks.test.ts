import { expect, test } from 'vitest';
import { Reduction } from '../../../sim/hunt/outcomes/reduction.js';
import { builtInReference, isBuiltInScenario } from '../../../props/built-in-scenarios.js';
import { isVacuous } from './vacuous.js';

test.each([
  ['raft', 100, 0, true],
  ['raft', 100, 7, false],
  ['raft', 99, 0, false],
  ['file:///my-raft.js', 100, 0, false],
])('%s with %i seeds, of which seed %i checks an item, is vacuous: %s', (scenario, last, checkingSeed, expected) => {
  const sum = new Reduction({ first: 1, last }, 1, () => undefined);
  for (let seed = 1; seed <= last; seed++) {
    const exemptions = { 'fast: crash': { checked: Number(seed === checkingSeed), excused: 2 } };
    sum.add({ run: { seed, verdict: 'passed', reached: {}, exemptions } as never });
  }
  expect(sum.totals.exemptions?.['fast: crash']?.excused).toBe(2 * last);
  const reference = builtInReference(scenario) ?? { module: scenario, export: 'default', params: {} };
  const isBuiltIn = isBuiltInScenario({ name: 'raft', reference });
  expect(isVacuous({ isBuiltIn, totals: sum.totals, ending: 'finished', missing: [] }, {})).toBe(expected);
});
