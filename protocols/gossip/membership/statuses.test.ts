import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { alive, dead, Member, suspect } from './member.fixture.js';
import type { Rumour } from './messages.js';
import { INCARNATION_MAX, isLive } from './table.js';

const OTHERS = ['n2', 'n3', 'x', 'y'];

const rumour: fc.Arbitrary<Rumour> = fc.record({
  member: fc.constantFrom(...OTHERS),
  incarnation: fc.integer({ min: 0, max: 4 }),
  status: fc.constantFrom('alive' as const, 'suspect' as const, 'dead' as const, 'left' as const),
  accuser: fc.constantFrom('n4', 'n5'),
});

/** Checks that the member's derived state matches the statuses in its table. */
function expectConsistent({ state }: Member): void {
  const members = [...state.members];
  const named = (isMeant: (status: Rumour['status']) => boolean): string[] =>
    members.filter(([, { status }]) => isMeant(status)).map(([name]) => name);
  const suspected = members.filter(([, { suspicion }]) => suspicion !== null).map(([name]) => name);
  expect(suspected).toEqual(named((status) => status === 'suspect'));
  expect([...state.dead].sort()).toEqual(named((status) => status === 'dead').sort());
  const forgettable = named((status) => !isLive(status)).filter((name) => !state.seeds.has(name));
  expect([...state.goneAtMs.keys()].sort()).toEqual(forgettable.sort());
  expect([...state.probeOrder].sort()).toEqual(members.map(([name]) => name).sort());
}

describe('member statuses', () => {
  it('stay consistent with suspicions, tombstones and the probe order under any rumours and timing', async () => {
    const step = fc.record({ heard: fc.array(rumour, { maxLength: 3 }), passesMs: fc.constantFrom(0, 0, 300, 2500) });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
        const member = new Member(['n1', 'n2', 'n3'], { tombstoneMs: 2000 });
        for (const { heard, passesMs } of steps) {
          member.hear('n5', 0, ...heard);
          expectConsistent(member);
          for (let passed = 0; passed < passesMs; passed += 100) member.node.advance(100_000);
          expectConsistent(member);
        }
      }),
      { numRuns: 40, seed: 1 },
    );
  });

  it('are observed and broadcast once per change', () => {
    const member = new Member(['n1', 'n2', 'n3'], { gossipFanout: 8 });
    const changes = [alive('x', 1), suspect('x', 1, 'n4'), alive('x', 2), dead('x', 2, 'n5')];
    for (const change of changes) {
      member.hear('n2', 0, change, change);
      member.passAnsweredMs(200);
      const sent = [...member.sentTo('n3', 'rumours'), ...member.sentTo('n3', 'ping')].flatMap((one) => one.rumours);
      expect(sent).toContainEqual(change);
    }
    const observed = ['member-alive', 'member-suspect', 'member-dead'].map(
      (type) => member.observed(type).filter((one) => one['member'] === 'x').length,
    );
    expect(observed).toEqual([2, 1, 1]);
  });

  it('are accepted up to the highest incarnation that can still be refuted', () => {
    const member = new Member();
    member.hear('n2', 1, alive('n3', INCARNATION_MAX), alive('n4', INCARNATION_MAX + 1));
    expect([member.statusOf('n3'), member.statusOf('n4')]).toEqual([`alive ${INCARNATION_MAX}`, 'alive 0']);
  });
});

describe('a suspicion', () => {
  it('applies to one incarnation, so stale probes and timers do not affect the next', () => {
    const member = new Member(['n1', 'n2', 'n3', 'n4', 'n5']);
    member.passMs(500);
    const target = member.state.probe?.target ?? '';
    member.hear('n9', 0, alive(target, 1));
    member.passMs(500);
    expect(member.observed('probe-failed')).toMatchObject([{ member: target, incarnation: 0 }]);
    expect(member.statusOf(target)).toBe('alive 1');
    member.hear('n9', 0, suspect(target, 1, 'n9'), suspect(target, 2, 'n9'));
    member.say('n1', { type: 'suspicion-due', member: target, incarnation: 1 });
    expect(member.statusOf(target)).toBe('suspect 2');
    member.say('n1', { type: 'suspicion-due', member: target, incarnation: 2 });
    expect(member.statusOf(target)).toBe('dead 2');
  });

  it('is not confirmed by an accusation of an earlier incarnation', () => {
    const member = new Member();
    member.hear('n2', 1, suspect('n3', 2, 'n2'), suspect('n3', 1, 'n4'));
    expect(member.state.members.get('n3')?.suspicion?.accusers).toEqual(['n2']);
  });

  it('is rebroadcast with each confirmation until it has enough', () => {
    const member = new Member(['n1', 'n2', 'n3', 'n4', 'n5', 'n6']);
    for (const accuser of ['n2', 'n4', 'n5', 'n6']) member.hear('n2', 1, suspect('n3', 1, accuser));
    const { accusers, confirmationsExpected } = member.state.members.get('n3')?.suspicion ?? { accusers: [] };
    expect(confirmationsExpected).toBe(2);
    expect(accusers).toEqual(['n2', 'n4', 'n5']);
    expect(member.state.news.current.get('n3')?.piece).toEqual(suspect('n3', 1, 'n5'));
  });

  it('ends with its timer when the member leaves, dies or refutes', () => {
    const ends: Rumour[] = [alive('n3', 2), dead('n3', 1, 'n4'), { ...dead('n3', 1, 'n3'), status: 'left' }];
    for (const end of ends) {
      const member = new Member();
      const before = member.node.timers.size;
      member.hear('n2', 1, suspect('n3', 1, 'n2'));
      const during = member.node.timers.size;
      member.hear('n2', 1, end);
      // The gossip timer was added, and the suspicion timer removed.
      expect([during - before, member.node.timers.size - during]).toEqual([1, -1]);
    }
  });
});
