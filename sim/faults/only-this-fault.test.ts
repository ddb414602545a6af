import { describe, expect, it } from 'vitest';
import { storeMistakes } from '../disk/careless-cases.fixture.js';
import { networkMistakes } from '../network/chatter.fixture.js';
import { clockMistakes } from './clock-mistakes.fixture.js';
import { leaseMistakes } from './lease-mistakes.fixture.js';
import { kindsOf, trials, type OnlyThisFault } from './only-this-fault.fixture.js';
import { processMistakes } from './process-mistakes.fixture.js';
import { faultFamilies } from './registry.js';

// Shows that every kind of fault is needed. For each kind there must be a bug that only this kind exposes.

const mistakes: readonly OnlyThisFault[] = [
  ...processMistakes,
  ...leaseMistakes,
  ...clockMistakes,
  ...networkMistakes(),
  ...storeMistakes,
];
// The faults of databases need a real server. sim/database/faults.node.test.ts has the bugs that only they expose.
const families = faultFamilies
  .filter(({ name }) => name !== 'database')
  .map(({ name, entries }) => ({ name, kinds: entries.map((entry) => entry.name) }));

it('tries each kind of fault in a cluster', () => {
  expect([...kindsOf(trials)].sort()).toEqual(families.flatMap(({ kinds }) => kinds).sort());
});

describe.each(families)('$name', ({ kinds }) => {
  it.each(kinds)('%s exposes a bug that no other fault does', { tags: 'long' }, (kind) => {
    const own = mistakes.filter((mistake) => mistake.kind === kind);
    expect(own, 'add a bug that only this kind of fault exposes').not.toEqual([]);
    for (const { mistake, tried, isRightWithoutFaults, finders } of own) {
      expect(tried, mistake).toEqual(expect.arrayContaining(kinds));
      expect(isRightWithoutFaults(), `${mistake}, without faults`).toBe(true);
      expect(finders(), mistake).toEqual([kind]);
    }
  });
});
