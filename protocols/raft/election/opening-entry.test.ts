import { expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

const machine = {
  init: () => ({}),
  apply: () => ({ result: null }),
  query: () => null,
  openingCommand: (_state, _wallMs, areAllNew) => (areAllNew ? 'open' : undefined),
};
const OLD_LOG = { term: 1, votedFor: '', terms: [1] };
const oldMember = () =>
  new MemberUnderTest(undefined, OLD_LOG, { isDeployed: true, checkQuorum: false }, false, machine);
const commandsOf = ({ state }) => state.log.entries.slice(1).map(({ command }) => command);

function report(member, peer) {
  member.from(peer, { type: 'watermarks', own: { disk: peer, incarnation: 'a', term: 1, index: 0 }, yours: [] });
  member.sync();
}

it('a leader starts its term with the opening entry if all its peers have reported', () => {
  const member = oldMember();
  for (const peer of ['n2', 'n3']) report(member, peer);
  member.lead().advance(20);
  expect(commandsOf(member)).toEqual(['open', null]);
});

it('a report from before a possible rollback does not count, and the entry follows the last report once', () => {
  const member = oldMember().lead();
  report(member, 'n2');
  member.advance(601);
  report(member, 'n3');
  member.advance(20);
  expect(commandsOf(member)).toEqual([null]);
  report(member, 'n2');
  for (let beats = 0; beats < 3; beats++) member.advance(20);
  expect(commandsOf(member)).toEqual([null, 'open']);
});

it('an opening entry in the log is proof without reports, even before it is applied', () => {
  const member = oldMember();
  const entries = [{ term: 1, requestId: 'opening-of-term/1', command: 'open' }];
  member.from('n2', { type: 'append-entries', term: 1, prevIndex: 1, prevTerm: 1, entries, commit: 0, round: 0 });
  expect(commandsOf(member.lead())).toEqual(['open', 'open', null]);
});
