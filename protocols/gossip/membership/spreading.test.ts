import { describe, expect, it } from 'vitest';
import { alive, dead, Member, suspect } from './member.fixture.js';
import { firstIncarnationOf } from './table.js';

const own = firstIncarnationOf(1);
const named = (count: number): string[] => Array.from({ length: count }, (_, n) => `n${n + 1}`);

/** All messages of one type that n1 has sent, with their receivers. */
function sent(member: Member, type: string): { readonly to: string; readonly members: string[] }[] {
  return member.node.sent
    .filter(({ message }) => message.type === type)
    .map(({ to, message }) => {
      const { rumours } = message as unknown as { rumours: { member: string }[] };
      return { to: to.split('/')[0] ?? '', members: rumours.map((rumour) => rumour.member) };
    });
}

describe('news', () => {
  it('goes to gossipFanout live members per interval until the queue is empty', () => {
    const member = new Member(named(9), { gossipFanout: 3, probeIntervalMs: 100_000, gossipIntervalMs: 1000 });
    member.hear('n2', 0, dead('n3', 0, 'n2'));
    const rounds: string[][] = [];
    for (let round = 0; round < 6; round++) {
      const before = sent(member, 'rumours').length;
      member.passMs(1000);
      rounds.push(
        sent(member, 'rumours')
          .slice(before)
          .map(({ to }) => to),
      );
    }
    // Each update is sent four times: three in the first interval and one in the second.
    expect(rounds.map((to) => to.length)).toEqual([3, 1, 0, 0, 0, 0]);
    expect(new Set(rounds[0]).size).toBe(3);
    expect(rounds.flat()).not.toContain('n3');
  });

  it('fills the space that corrections leave in a message', () => {
    const member = new Member(named(5), { rumoursPerMessage: 2 });
    member.hear('n2', 0, alive('n3', 4), alive('n4', 4), alive('n5', 4));
    member.say('n2', { type: 'ping', sequence: 1, incarnation: 0, rumours: [alive('n3', 1)] });
    expect(member.lastTo('n2')?.rumours).toHaveLength(2);
    expect(member.lastTo('n2')?.rumours[0]).toEqual(alive('n3', 4));
    const stale = ['n3', 'n4', 'n5'].map((name) => alive(name, 1));
    member.say('n2', { type: 'ping', sequence: 2, incarnation: 0, rumours: stale });
    expect(member.lastTo('n2')?.rumours).toEqual(['n3', 'n4', 'n5'].map((name) => alive(name, 4)));
  });

  it('is limited to 256 rumours per received message', () => {
    const member = new Member(['n1', 'n2']);
    member.hear('n2', 0, ...Array.from({ length: 257 }, (_, n) => alive(`x${n}`, 1)));
    expect([member.statusOf('x255'), member.state.members.has('x256')]).toEqual(['alive 1', false]);
  });
});

describe('push/pull', () => {
  it('periodically sends the whole table to a live member', () => {
    const member = new Member(named(4), { membershipSyncIntervalMs: 2000, probeIntervalMs: 1000 });
    member.hear('n2', 0, dead('n4', 0, 'n2'), suspect('n3', 0, 'n2'));
    member.passAnsweredMs(10_000);
    const syncs = sent(member, 'sync');
    expect(syncs).toHaveLength(5);
    expect(new Set(syncs.map(({ to }) => to))).toEqual(new Set(['n2', 'n3']));
    for (const { members } of syncs) expect([...members].sort()).toEqual(['n2', 'n3', 'n4']);
  });

  it('pages through the table of a large group, at a longer interval', () => {
    const member = new Member(named(601), { membershipSyncIntervalMs: 1000, probeIntervalMs: 1000 });
    const atMs: number[] = [];
    for (let nowMs = 0; atMs.length < 3 && nowMs < 20_000; nowMs += 100) {
      member.passMs(100);
      if (sent(member, 'sync').length > atMs.length) atMs.push(nowMs);
    }
    // The sync interval multiplier grows by one for each doubling of the group beyond 32 members, so the interval here
    // is six times as long.
    expect(atMs.map((ms) => ms - (atMs[0] ?? 0))).toEqual([0, 6000, 12_000]);
    const parts = sent(member, 'sync').map(({ members }) => members);
    expect(parts.map((part) => part.length)).toEqual([256, 256, 256]);
    const sentRumours = parts.flat();
    expect(new Set(sentRumours.slice(0, 600)).size).toBe(600);
    expect(sentRumours.slice(600)).toEqual(sentRumours.slice(0, 168));
  });

  it('replies without the requester’s own entry or the entries it sent', () => {
    const member = new Member(named(4));
    member.say('n2', { type: 'sync', incarnation: 0, rumours: [alive('n3', 0)] });
    expect(member.lastTo('n2')).toMatchObject({ type: 'rumours', incarnation: own, rumours: [alive('n4', 0)] });
  });
});
