import { expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

const machine = {
  init: () => ({}),
  apply: () => ({ result: null }),
  query: () => null,
  openingCommand: (_state, _wallMs, areAllNew) => (areAllNew ? 'open' : undefined),
};
const OLD_LOG = { term: 1, votedFor: '', terms: [1] };
const oldMember = (options) =>
  new MemberUnderTest(undefined, OLD_LOG, { isDeployed: true, checkQuorum: false, ...options }, false, machine);
const CAMPAIGN = { type: 'request-pre-vote', term: 2, lastIndex: 0, lastTerm: 0 };
const HEARTBEAT = { type: 'append-entries', term: 1, prevIndex: 1, prevTerm: 1, entries: [], commit: 0, round: 0 };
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
  const member = oldMember();
  member.from('n3', HEARTBEAT);
  member.lead();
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
  member.from('n2', { ...HEARTBEAT, entries });
  expect(commandsOf(member.lead())).toEqual(['open', 'open', null]);
});

it('a member whose data may be an old backup does not campaign while a peer is missing', () => {
  const member = oldMember();
  for (let n = 0; n < 5; n++) {
    report(member, 'n2');
    member.from('n2', CAMPAIGN);
    member.advance(200);
  }
  expect(member.state).toMatchObject({ role: 'follower', term: 1 });
});

it('a candidate does not take the leadership once the reports are outdated', () => {
  const member = oldMember();
  for (const peer of ['n2', 'n3']) report(member, peer);
  for (let n = 0; n < 4; n++) member.advance(200);
  member.sync();
  member.from('n2', { type: 'vote', term: member.state.term, granted: true });
  expect(member.state.role).toBe('candidate');
});

it.each([
  [{ ...CAMPAIGN, term: 5, lastIndex: 1, lastTerm: 1 }, 'pre-vote'],
  [{ ...CAMPAIGN, term: 5, lastIndex: 1, lastTerm: 1, type: 'request-vote', transfer: true }, 'vote'],
])('a candidate of release 0.5.0 gets a vote only after a leader has proved the upgrade: %#', (request, reply) => {
  const member = oldMember();
  const isGranted = () => {
    member.advance(200);
    member.from('n2', request);
    member.sync();
    return member.taken('n2', reply).some(({ granted }) => granted);
  };
  expect([isGranted(), isGranted(), member.state.role]).toEqual([false, false, 'follower']);
  member.from('n3', HEARTBEAT);
  expect(isGranted()).toBe(true);
});

it.each([{ prevIndex: 5, commit: 5 }, { commit: 5 }])(
  'a backup behind a leader of release 0.5.0 still waits: %j',
  (ahead) => {
    const member = oldMember();
    member.from('n3', { ...HEARTBEAT, ...ahead });
    for (let n = 0; n < 5; n++) member.advance(200);
    expect(member.state).toMatchObject({ role: 'follower', term: 1 });
  },
);

it('a peer that has seen release 0.5.0 ends the wait, because its own log may be too short', () => {
  const [peer, member] = [oldMember(), oldMember()];
  peer.from('n3', HEARTBEAT);
  peer.advance(200);
  peer.sync();
  member.from('n2', peer.last('n2', 'watermarks'));
  expect(commandsOf(member.lead())).toEqual([null]);
});

it('a leader of this release does not end the wait, because its opening entry may never arrive', () => {
  const member = oldMember();
  report(member, 'n3');
  member.from('n3', HEARTBEAT);
  for (let n = 0; n < 5; n++) member.advance(200);
  expect(member.state).toMatchObject({ role: 'follower', term: 1 });
});

it('allMembersUpgraded replaces the reports', () => {
  expect(commandsOf(oldMember({ allMembersUpgraded: true }).lead())).toEqual(['open', null]);
});
