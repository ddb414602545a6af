import { expect, test } from 'vitest';
import { configurationOf } from '../../protocols/raft/index.js';
import { violationIn } from '../planted/made-up-run.fixture.js';
import type { Observed } from '../scheduler/observations.fixture.js';
import { onceFoundersHaveMet } from './founders.js';

const members = ['n1', 'n2', 'n3'];

/** n3 is broken, and n1 cannot vote. `knownBy` lists the peers that have recognised its disk. */
function violationWith(knownBy: string[], seen: Observed[] = []) {
  const common = { parameters: { members }, configuration: configurationOf(members) };
  return violationIn(onceFoundersHaveMet({ eventually: { stalls: () => ({ end: () => 'no progress' }) } }), 'stalls', {
    seen,
    states: {
      'n1/raft': { ...common, self: 'n1', identity: { isKnown: false, knownBy: new Set(knownBy) } },
      'n2/raft': { ...common, self: 'n2', identity: { isKnown: true, knownBy: new Set() } },
    },
  });
}

test('a stall is excused only if the member needs the broken founder, and was never recognised', () => {
  expect(violationWith(['n2'])).toBeUndefined();
  expect(violationWith([])).toBe('no progress');
  expect(violationWith(['n2'], [['n1', 0, 'raft-disk-known', {}]])).toBe('no progress');
});
