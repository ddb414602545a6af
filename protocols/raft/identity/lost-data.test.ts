import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

const heartbeat = (term) => ({
  type: 'append-entries',
  term,
  prevIndex: 0,
  prevTerm: 0,
  entries: [],
  commit: 0,
  round: 1,
});
const REMEDY = [expect.stringMatching(/n1 has lost data.*backup.*remove n1 from the group/)];

function followerAfter(reminder): MemberUnderTest {
  const member = new MemberUnderTest();
  member.from('n2', { ...heartbeat(2), entries: [{ term: 2, requestId: '', command: null }] });
  member.sync();
  member.from('n2', reminder);
  member.sync();
  return member;
}

describe('a member that is reminded of what it did', () => {
  it.each([
    { type: 'you-accepted', term: 2, index: 2 },
    // The disk has another entry in that place.
    { type: 'you-accepted', term: 2, index: 1, entryTerm: 1 },
    { type: 'you-led', term: 1 },
  ])('halts if its disk does not show it, and does not start again: %o', (reminder) => {
    const member = followerAfter(reminder);
    for (const { driven } of [member, member.crashed()])
      expect([driven.node.status, driven.errors]).toEqual(['halted', REMEDY]);
  });

  it.each([
    { type: 'you-accepted', term: 2, index: 1 },
    { type: 'you-accepted', term: 2, index: 1, entryTerm: 2 },
    // A later leader may have replaced that entry.
    { type: 'you-accepted', term: 1, index: 2 },
  ])('goes on after %o', (reminder) => expect(followerAfter(reminder).driven.node.status).toBe('up'));

  it('goes on if it led that term, in this incarnation or before', () => {
    const leader = new MemberUnderTest().lead();
    leader.sync();
    for (const member of [leader, leader.crashed()]) {
      member.from('n2', { type: 'you-led', term: 1 });
      member.sync();
      expect(member.driven.node.status).toBe('up');
    }
  });
});

it.each([
  ['n2', 0, [{ type: 'you-led', term: 1 }]],
  ['n2', 1, []],
  ['n3', 0, []],
])('a leader reminds only the last leader, if its log lacks its term (%s, term %i)', (peer, hintTerm, reminders) => {
  const member = new MemberUnderTest();
  member.from('n2', heartbeat(1));
  member.lead();
  member.from(peer, { type: 'append-rejected', term: 2, prevIndex: 1, hintIndex: 0, hintTerm, round: 0 });
  member.sync();
  expect(member.taken(peer, 'you-led')).toEqual(reminders);
});
