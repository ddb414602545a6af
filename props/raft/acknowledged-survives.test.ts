import { expect, test } from 'vitest';
import { configurationOf } from '../../protocols/raft/index.js';
import { violationIn } from '../planted/made-up-run.fixture.js';
import { acknowledgedSurvives } from './clients.js';

/** Runs the property after the append `a` was acknowledged at index 2. Both healthy members have the same state. */
function violationWith(voters: string[], applied: number, commands: (string | null)[], ids: string[] = []) {
  const state = {
    applied,
    commit: applied,
    configuration: configurationOf(voters),
    identity: { isKnown: true },
    log: { firstIndex: 1, entries: commands.map((command) => ({ command })) },
    replica: { machine: { ids } },
  };
  return violationIn({ always: { acknowledgedSurvives } }, 'acknowledgedSurvives', {
    seen: [['c1', 0, 'client-completed', { id: 'a', kind: 'append', index: 2 }]],
    states: { 'n1/raft': { ...state, self: 'n1' }, 'n2/raft': { ...state, self: 'n2' } },
  });
}

const THREE = ['n1', 'n2', 'n3'];
const FIVE = [...THREE, 'n4', 'n5'];

test('an append that was applied must be in the journal, even without a quorum', () => {
  expect(violationWith(THREE, 2, [null, 'a'], ['a'])).toBeUndefined();
  expect(violationWith(THREE, 2, [null, 'a'])).toContain('is lost');
  expect(violationWith(FIVE, 2, [null, 'a'])).toContain('is lost');
});

test('an append that a restarted quorum has not applied yet must be in a log, at its index', () => {
  expect(violationWith(THREE, 0, [null, 'a'])).toBeUndefined();
  expect(violationWith(THREE, 0, [null])).toContain('is lost');
  expect(violationWith(THREE, 0, [null, 'b', 'a'])).toContain('is lost');
});

test('a minority may never have received an append', () => {
  expect(violationWith(FIVE, 0, [null])).toBeUndefined();
});
