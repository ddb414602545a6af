import { expect, test } from 'vitest';
import { violationIn } from '../planted/made-up-run.fixture.js';
import { acknowledgedSurvives } from './clients.js';

const logOf = (commands: (string | null)[], term = 1) => ({
  firstIndex: 1,
  entries: commands.map((command) => ({ term, command })),
});

/** Runs the property after the append `a` was acknowledged at index 2. The healthy members are n1 and n2. */
function violationWith(
  applied: number,
  commands: (string | null)[],
  ids: string[] = [],
  n2 = {},
  voters = ['n1', 'n2', 'n3'],
) {
  const state = {
    configuration: { voters, outgoing: [] },
    applied,
    log: logOf(commands),
    replica: { machine: { ids } },
  };
  return violationIn({ always: { acknowledgedSurvives } }, 'acknowledgedSurvives', {
    seen: [['c1', 0, 'client-completed', { id: 'a', kind: 'append', index: 2 }]],
    states: { 'n1/raft': state, 'n2/raft': { ...state, ...n2 } },
  });
}

test('an append that was applied must be in the journal', () => {
  expect(violationWith(2, [null, 'a'], ['a'])).toBeUndefined();
  expect(violationWith(2, [null, 'a'])).toContain('is lost');
});

test('an append that a restarted quorum has not applied yet must be in a log, at its index', () => {
  expect(violationWith(0, [null, 'a'])).toBeUndefined();
  expect(violationWith(0, [null])).toContain('is lost');
  expect(violationWith(0, [null, 'b', 'a'])).toContain('is lost');
});

test('only the most up-to-date log counts, because no other member can become leader', () => {
  expect(violationWith(0, [null, 'a'], [], { log: logOf([null]) })).toBeUndefined();
  expect(violationWith(0, [null, 'a', 'c'], [], { log: logOf([null, 'b'], 2) })).toContain('is lost');
});

test('a healthy minority may lack an append, unless it has applied that index', () => {
  const five = ['n1', 'n2', 'n3', 'n4', 'n5'];
  expect(violationWith(1, [null], [], {}, five)).toBeUndefined();
  expect(violationWith(2, [null, 'b'], ['b'], {}, five)).toContain('is lost');
  // Half of the voters still overlap with every majority.
  expect(violationWith(1, [null], [], {}, five.slice(0, 4))).toContain('is lost');
});
