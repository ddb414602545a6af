import { expect, test } from 'vitest';
import { verdictOn } from '../planted/made-up-run.fixture.js';
import { unlessFounderIsLost } from './lost-founder.js';

const stalled = unlessFounderIsLost(() => ({ watches: [], end: () => 'no leader' }));

/** n1 and n2 are healed, and n3 is not. By default, n1 may vote, and n2 waits for n3. */
function verdictWith({ n2 = {}, members = ['n1', 'n2', 'n3'], seen = [] } = {}) {
  const stateOf = (self: string, identity: object) => ({ self, parameters: { members }, identity });
  const states = {
    'n1/raft': stateOf('n1', { isKnown: true }),
    'n2/raft': stateOf('n2', { isKnown: false, isDisowned: false, knownBy: new Set(['n1']), ...n2 }),
  };
  return verdictOn({ eventually: { stalled } }, 'stalled', { states, seen });
}

test('a group that cannot form without a lost founder is excused, and counted', () => {
  expect(verdictWith()).toEqual({ violation: undefined, exemptions: { 'lost founder': { checked: 0, excused: 1 } } });
});

test.each([
  ['a majority may vote', { n2: { isKnown: true } }],
  ['a healed founder has not confirmed another', { n2: { knownBy: new Set() } }],
  ['a founder has all confirmations', { n2: { knownBy: new Set(['n1', 'n3']) } }],
  ['a founder has lost its disk', { n2: { isDisowned: true } }],
  ['no founder is lost', { members: ['n1', 'n2'] }],
  ['the group has had a leader', { seen: [['n3', 0, 'raft-became-leader']] }],
])('a run is not excused if %s', (_, run) => {
  expect(verdictWith(run)).toEqual({
    violation: 'no leader',
    exemptions: { 'lost founder': { checked: 1, excused: 0 } },
  });
});
