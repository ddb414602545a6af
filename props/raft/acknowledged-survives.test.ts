import { expect, test } from 'vitest';
import { configurationOf } from '../../protocols/raft/index.js';
import { violationIn } from '../planted/made-up-run.fixture.js';
import { acknowledgedSurvives } from './clients.js';

const logOf = (commands: (string | null)[], term = 1) => ({
  firstIndex: 1,
  entries: commands.map((command) => ({ term, command })),
});

/** Runs the property after the append `a` was acknowledged at index 2. The healthy members are n1 and n2. */
function violationWith(voters: string[], applied: number, commands: (string | null)[], ids: string[] = [], n2 = {}) {
  const state = {
    applied,
    commit: applied,
    configuration: configurationOf(voters),
    identity: { isKnown: true },
    log: logOf(commands),
    replica: { machine: { ids } },
  };
  return violationIn({ always: { acknowledgedSurvives } }, 'acknowledgedSurvives', {
    seen: [['c1', 0, 'client-completed', { id: 'a', kind: 'append', index: 2 }]],
    states: { 'n1/raft': { ...state, self: 'n1' }, 'n2/raft': { ...state, self: 'n2', ...n2 } },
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

test('only the most up-to-date log counts, because no other member can become leader', () => {
  expect(violationWith(THREE, 0, [null, 'a'], [], { log: logOf([null]) })).toBeUndefined();
  expect(violationWith(THREE, 0, [null, 'a', 'c'], [], { log: logOf([null, 'b'], 2) })).toContain('is lost');
});

test('a missing append is reported even without a quorum', () => {
  expect(violationWith(FIVE, 0, [null])).toContain('is lost');
});
