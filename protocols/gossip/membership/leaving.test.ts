import { describe, expect, it } from 'vitest';
import { alive, dead, Member, suspect } from './member.fixture.js';
import type { Rumour } from './messages.js';
import { firstIncarnationOf } from './table.js';

const own = firstIncarnationOf(1);
const left = (member: string, incarnation: number): Rumour => ({
  member,
  incarnation,
  status: 'left',
  accuser: member,
});

describe('leaving', () => {
  it('is broadcast with a status that overrides dead, and then acknowledged', () => {
    const member = new Member();
    member.ask('leave');
    member.ask('leave');
    // Peers are notified over five gossip intervals of 100 ms: four to send the update, and one for it to arrive.
    member.passMs(490);
    expect(member.received).toEqual([]);
    member.passMs(10);
    const hasLeft = { type: 'has-left', incarnation: own };
    expect(member.received).toEqual([hasLeft, hasLeft]);
    member.ask('leave');
    expect(member.received).toEqual([hasLeft, hasLeft, hasLeft]);
    const sent = member.node.sent.flatMap(({ message }) => (message as { rumours?: readonly Rumour[] }).rumours ?? []);
    expect(sent).toContainEqual(left('n1', own));
    expect(member.observed('group-left')).toMatchObject([{ incarnation: own }]);
  });

  it('is ignored if requested by another node', () => {
    const member = new Member();
    member.say('n2', { type: 'leave' });
    expect(member.state.hasLeft).toBe(false);
  });

  it('stops probes and suspicions, and acks pings with the left status', () => {
    const member = new Member(['n1', 'n2', 'n3', 'n4', 'n5', 'n6']);
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    member.ask('leave');
    const before = member.node.sent.filter(({ message }) => message.type === 'ping').length;
    member.hear('n2', 1, suspect('n4', 1, 'n2'));
    member.passMs(60_000);
    expect(member.node.sent.filter(({ message }) => message.type === 'ping').length).toBe(before);
    expect(member.observed('member-dead')).toEqual([]);
    member.say('n2', { type: 'ping', sequence: 9, incarnation: 1, rumours: [] });
    expect(member.lastTo('n2')).toMatchObject({ type: 'ack', sequence: 9, rumours: [left('n1', own)] });
  });

  it('is not refuted, and overrides claims about a later incarnation', () => {
    const member = new Member();
    member.ask('leave');
    member.hear('n2', 1, left('n1', own), dead('n1', own, 'n3'));
    expect(member.state.incarnation).toBe(own);
    member.hear('n2', 1, dead('n1', own + 4, 'n3'));
    expect(member.state.incarnation).toBe(own + 5);
    expect(member.lastTo('n2')?.rumours).toContainEqual(left('n1', own + 5));
  });

  it('ends on rejoin with a higher incarnation, and suspicions resume', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    member.ask('leave');
    member.passMs(1000);
    member.ask('rejoin');
    expect(member.state).toMatchObject({ hasLeft: false, incarnation: own + 1 });
    member.passAnsweredMs(20_000);
    expect(member.statusOf('n3')).toBe('dead 1');
  });
});

describe('rejoining', () => {
  it('resumes probing and push/pull, and is broadcast', () => {
    const member = new Member(['n1', 'n2'], { membershipSyncIntervalMs: 1000 });
    member.passMs(600);
    member.ask('leave');
    member.ask('rejoin');
    expect(member.observed('group-rejoined')).toMatchObject([{ incarnation: own + 1 }]);
    const before = ['ping', 'sync'].map((type) => member.sentTo('n2', type as 'ping').length);
    // The probe that was in flight when the member left does not count as failed.
    member.passMs(500);
    expect(member.observed('probe-failed')).toEqual([]);
    member.passAnsweredMs(3000);
    const after = ['ping', 'sync'].map((type) => member.sentTo('n2', type as 'ping').length);
    expect(after.map((count, n) => count - (before[n] ?? 0) > 1)).toEqual([true, true]);
    expect(member.sentTo('n2', 'rumours').flatMap(({ rumours }) => rumours)).toContainEqual(alive('n1', own + 1));
  });

  it('works only after leaving and only for a local actor', () => {
    const member = new Member();
    member.ask('rejoin');
    expect(member.state.incarnation).toBe(own);
    member.ask('leave');
    member.say('n2', { type: 'rejoin' });
    expect(member.state).toMatchObject({ hasLeft: true, incarnation: own });
  });
});

describe('a member that has left', () => {
  it('is not probed, and is revived only by a higher incarnation', () => {
    const member = new Member(['n1', 'n2', 'n3'], { deadProbePeriods: 1 });
    member.hear('n2', 1, dead('n3', 0, 'n2'), left('n3', 0), dead('n3', 0, 'n2'), alive('n3', 0));
    expect(member.statusOf('n3')).toBe('left 0');
    member.passAnsweredMs(5000);
    expect(member.sentTo('n3', 'ping')).toEqual([]);
    member.hear('n2', 1, alive('n3', 1));
    expect(member.statusOf('n3')).toBe('alive 1');
  });
});

describe('a member that restarts with a lower incarnation', () => {
  it.each([
    ['alive', { member: 'n1', incarnation: own + 40, status: 'alive', accuser: '' }],
    ['dead', dead('n1', own + 40, 'n2')],
    ['left', left('n1', own + 40)],
  ] as const)('overrides its old %s status with a higher incarnation', (_, rumour) => {
    const member = new Member();
    member.say('n2', { type: 'correction', incarnation: 1, rumours: [rumour] });
    expect(member.state.incarnation).toBe(own + 41);
    expect(member.lastTo('n2')?.rumours).toContainEqual(alive('n1', own + 41));
  });
});

describe('tombstones', () => {
  const options = { tombstoneMs: 10_000, probeIntervalMs: 1000 };

  it('are collected after tombstoneMs', () => {
    const member = new Member(['n1', 'n2'], options);
    member.hear('n2', 1, alive('x', 3), dead('x', 3, 'n2'));
    member.passAnsweredMs(4000);
    member.hear('n2', 1, alive('y', 3), left('y', 3));
    member.passAnsweredMs(5980);
    expect(member.statusOf('x')).toBe('dead 3');
    member.hear('n2', 1, alive('x', 3));
    expect(member.statusOf('x')).toBe('dead 3');
    member.passAnsweredMs(40);
    expect([...member.state.members.keys()]).toEqual(['n2', 'y']);
    member.passAnsweredMs(4000);
    expect([...member.state.members.keys()]).toEqual(['n2']);
    expect(member.observed('member-forgotten')).toMatchObject([{ member: 'x' }, { member: 'y' }]);
    expect(member.state.probeOrder).toEqual(['n2']);
  });

  it('restart if the member returns and dies again', () => {
    const member = new Member(['n1', 'n2'], options);
    member.hear('n2', 1, alive('x', 3), dead('x', 3, 'n2'));
    member.passAnsweredMs(9000);
    member.hear('n2', 1, alive('x', 4), dead('x', 4, 'n2'));
    member.passAnsweredMs(9000);
    expect(member.statusOf('x')).toBe('dead 4');
    member.passAnsweredMs(1100);
    expect(member.state.members.has('x')).toBe(false);
  });

  it('restart if a dead member turns out to have left, without delaying other tombstones', () => {
    const member = new Member(['n1', 'n2'], options);
    member.hear('n2', 1, alive('x', 3), dead('x', 3, 'n2'));
    member.passAnsweredMs(2000);
    member.hear('n2', 1, alive('y', 3), dead('y', 3, 'n2'));
    member.passAnsweredMs(2000);
    member.hear('n2', 1, left('x', 3));
    member.passAnsweredMs(8050);
    expect([...member.state.members.keys()]).toEqual(['n2', 'x']);
    member.passAnsweredMs(2000);
    expect([...member.state.members.keys()]).toEqual(['n2']);
  });

  it('are not recreated by a peer that still has them', () => {
    const member = new Member(['n1', 'n2'], options);
    member.hear('n2', 1, dead('x', 3, 'n2'), left('y', 3));
    expect([...member.state.members.keys()]).toEqual(['n2']);
  });

  it('of seeds are kept forever, so that the sides of a partition can reconnect', () => {
    const member = new Member(['n1', 'n2', 'n3'], options);
    member.hear('n2', 1, dead('n3', 0, 'n2'));
    member.passAnsweredMs(30_000);
    expect(member.statusOf('n3')).toBe('dead 0');
    expect(member.sentTo('n3', 'ping').length).toBeGreaterThan(5);
  });
});
