import { describe, expect, it } from 'vitest';
import { alive, dead, Member, suspect } from './member.fixture.js';
import type { Rumour } from './messages.js';
import { firstIncarnationOf } from './table.js';

describe('rumours about other members', () => {
  it('add a new member and ignore duplicates', () => {
    const member = new Member();
    member.hear('n2', 1, alive('n9', 4));
    expect(member.statusOf('n9')).toBe('alive 4');
    const seen = member.observed('member-alive').length;
    member.hear('n2', 1, alive('n9', 4));
    expect(member.observed('member-alive').length).toBe(seen);
  });

  it('are ignored if they suspect an old incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, alive('n3', 10));
    member.hear('n2', 1, suspect('n3', 9, 'n2'));
    expect(member.statusOf('n3')).toBe('alive 10');
  });

  it('get a correction if they are stale', () => {
    const member = new Member();
    member.hear('n2', 1, alive('n3', 10));
    member.hear('n4', 1, dead('n3', 9, 'n4'));
    expect(member.lastTo('n4')?.rumours).toContainEqual(alive('n3', 10));
  });

  it('do not clear a suspicion with an alive of the same incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'), alive('n3', 1));
    expect(member.statusOf('n3')).toBe('suspect 1');
    member.hear('n2', 1, alive('n3', 2));
    expect(member.statusOf('n3')).toBe('alive 2');
    member.passAnsweredMs(30_000);
    expect(member.observed('member-dead').filter(({ incarnation }) => incarnation === 1)).toEqual([]);
  });

  it('revive a dead member only with a higher incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, dead('n3', 5, 'n2'), suspect('n3', 5, 'n4'), alive('n3', 5));
    expect(member.statusOf('n3')).toBe('dead 5');
    member.hear('n2', 1, alive('n3', 6));
    expect(member.statusOf('n3')).toBe('alive 6');
  });

  it('are sent to an accused member that uses an overridden incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, dead('n3', 5, 'n2'));
    member.say('n3', { type: 'ping', sequence: 7, incarnation: 5, rumours: [] });
    expect(member.lastTo('n3')).toMatchObject({
      type: 'ack',
      sequence: 7,
      rumours: expect.arrayContaining([dead('n3', 5, 'n1')]),
    });
    member.hear('n3', 6);
    expect(member.statusOf('n3')).toBe('alive 6');
  });

  it('are rejected if malformed or beyond membersMax', () => {
    const member = new Member(['n1', 'n2'], { membersMax: 3 });
    member.hear(
      'n2',
      1,
      alive('no/node', 1),
      alive('n3', -4),
      alive('n3', 2 ** 52 + 1),
      alive('n4', 1),
      alive('n5', 1),
    );
    expect([...member.state.members.keys()]).toEqual(['n2', 'n4']);
    expect(member.observed('member-refused')).toMatchObject([{ member: 'n5', membersMax: 3 }]);
  });
});

describe('suspicion', () => {
  it('declares the member dead after the maximum timeout without confirmations', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    // The suspicion timeout is at least 4 * max(1, log10 5) * 500 ms, and six times as long without confirmations.
    member.passAnsweredMs(11_900);
    expect(member.statusOf('n3')).toBe('suspect 1');
    member.passAnsweredMs(200);
    expect(member.statusOf('n3')).toBe('dead 1');
  });

  it('expires sooner when confirmed, measured from its start', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    member.passAnsweredMs(1000);
    member.hear('n2', 1, suspect('n3', 1, 'n4'));
    member.hear('n2', 1, suspect('n3', 1, 'n5'));
    expect(member.observed('suspicion-timed').filter(({ member }) => member === 'n3')).toMatchObject([
      { confirmations: 0, timeoutMs: 12_000, remainingMs: 12_000 },
      { confirmations: 1, timeoutMs: 5690, remainingMs: 4690 },
      { confirmations: 2, timeoutMs: 2000, remainingMs: 1000 },
    ]);
    member.passAnsweredMs(1010);
    expect(member.statusOf('n3')).toBe('dead 1');
  });

  it('counts each accuser once', () => {
    const member = new Member();
    member.hear(
      'n2',
      1,
      suspect('n3', 1, 'n2'),
      suspect('n3', 1, 'n2'),
      suspect('n3', 1, 'n4'),
      suspect('n3', 1, 'n4'),
    );
    expect(member.state.members.get('n3')?.suspicion?.accusers).toEqual(['n2', 'n4']);
  });

  it('restarts for a new incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    member.passAnsweredMs(8000);
    member.hear('n2', 1, suspect('n3', 2, 'n2'));
    member.passAnsweredMs(8000);
    expect(member.statusOf('n3')).toBe('suspect 2');
  });
});

describe('a member that receives rumours about itself', () => {
  const own = firstIncarnationOf(1);

  it('refutes a suspicion with a higher incarnation and notifies the sender', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n1', own, 'n4'));
    expect(member.state.incarnation).toBe(own + 1);
    expect(member.observed('refuted')).toMatchObject([{ incarnation: own + 1, accused: own, accuser: 'n4' }]);
    expect(member.lastTo('n2')).toMatchObject({ incarnation: own + 1 });
    member.hear('n2', 1, suspect('n1', own, 'n4'));
    expect(member.state.incarnation).toBe(own + 1);
  });

  it('replies to a correction only if it has to refute it', () => {
    const member = new Member();
    member.say('n2', { type: 'correction', incarnation: 1, rumours: [dead('n1', own, 'n2')] });
    expect(member.lastTo('n2')).toMatchObject({ type: 'rumours', incarnation: own + 1 });
    const sent = member.node.sent.length;
    member.say('n2', { type: 'correction', incarnation: 1, rumours: [dead('n1', own, 'n2'), alive('n3', 0)] });
    expect(member.node.sent.length).toBe(sent);
  });

  it('refutes its death, and an incarnation higher than its own', () => {
    const member = new Member();
    member.hear('n2', 1, dead('n1', own + 7, 'n4'));
    expect(member.state.incarnation).toBe(own + 8);
    member.hear('n2', 1, alive('n1', own + 20));
    expect(member.state.incarnation).toBe(own + 21);
  });

  it('spreads its refutation', () => {
    const member = new Member();
    member.hear('n2', 1, dead('n1', own, 'n4'));
    member.passAnsweredMs(300);
    const sentRumours = member.node.sent.flatMap(
      ({ message }) => (message as { rumours?: readonly Rumour[] }).rumours ?? [],
    );
    expect(sentRumours).toContainEqual(alive('n1', own + 1));
  });
});

describe('probing (SWIM section 3.1)', () => {
  it('pings directly, then indirectly, then suspects', () => {
    const member = new Member();
    member.passMs(500);
    const probe = member.state.probe;
    expect(probe).not.toBeNull();
    const target = probe?.target ?? '';
    member.passMs(210);
    const asked = ['n2', 'n3', 'n4', 'n5'].filter((node) => member.sentTo(node, 'ping-req').length > 0);
    expect(asked.length).toBe(3);
    expect(asked).not.toContain(target);
    expect(member.statusOf(target)).toBe('alive 0');
    member.passMs(300);
    expect(member.statusOf(target)).toBe('suspect 0');
  });

  it('accepts an indirect ack', () => {
    const member = new Member();
    member.passMs(500);
    const { target, sequence } = member.state.probe ?? { target: '', sequence: 0 };
    const relay = ['n2', 'n3', 'n4', 'n5'].find((node) => node !== target) ?? '';
    member.passMs(210);
    member.say(relay, { type: 'ack', sequence, of: target, incarnation: 1, rumours: [] });
    member.passMs(300);
    expect(member.statusOf(target)).toBe('alive 0');
    expect(member.observed('probe-relayed')).toMatchObject([{ member: target }]);
  });

  it('ignores an ack for another ping', () => {
    const member = new Member();
    member.passMs(500);
    const { target, sequence } = member.state.probe ?? { target: '', sequence: 0 };
    member.say(target, { type: 'ack', sequence: sequence + 1, of: target, incarnation: 0, rumours: [] });
    member.passMs(500);
    expect(member.statusOf(target)).toBe('suspect 0');
  });

  it('pings on behalf of another member and forwards the ack', () => {
    const member = new Member();
    member.say('n2', { type: 'ping-req', sequence: 77, target: 'n3', timeoutMs: 200, incarnation: 1, rumours: [] });
    const ping = member.sentTo('n3', 'ping').at(-1);
    member.say('n3', { type: 'ack', sequence: ping?.sequence ?? 0, of: 'n3', incarnation: 1, rumours: [] });
    expect(member.sentTo('n2', 'ack')).toMatchObject([{ sequence: 77, of: 'n3' }]);
  });

  it('probes every member once per round, and dead members occasionally', () => {
    const member = new Member(['n1', 'n2', 'n3', 'n4', 'n5', 'n6'], { deadProbePeriods: 2 });
    member.hear('n2', 1, dead('n6', 0, 'n2'));
    const probed: string[] = [];
    for (let period = 0; period < 8; period++) {
      member.passMs(500);
      const { target = '', sequence = 0 } = member.state.probe ?? {};
      probed.push(target);
      member.say(target, { type: 'ack', sequence, of: target, incarnation: 1, rumours: [] });
    }
    expect(new Set(probed.slice(0, 4)).size).toBe(4);
    expect(new Set(probed.slice(4)).size).toBe(4);
    expect(probed).not.toContain('n6');
    expect(member.sentTo('n6', 'ping').length).toBe(4);
  });

  it('accepts timer messages only from itself', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 1, 'n2'));
    member.say('n2', { type: 'suspicion-due', member: 'n3', incarnation: 1 });
    expect(member.statusOf('n3')).toBe('suspect 1');
  });
});

describe('push/pull', () => {
  it('replies with newer entries and with members that the sender did not list', () => {
    const member = new Member(['n1', 'n2', 'n3', 'n4']);
    member.hear('n2', 1, alive('n3', 9), dead('n4', 3, 'n2'));
    member.say('n2', { type: 'sync', incarnation: 1, rumours: [alive('n3', 4), alive('n7', 2)] });
    expect(member.statusOf('n7')).toBe('alive 2');
    const answer = member.sentTo('n2', 'rumours').at(-1);
    expect(answer?.rumours).toContainEqual(alive('n3', 9));
    expect(answer?.rumours).toContainEqual(dead('n4', 3, 'n1'));
  });
});
