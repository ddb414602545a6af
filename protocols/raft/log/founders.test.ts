import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

const FOUNDERS = ['n1', 'n2', 'n3'];

describe('editing `members`', () => {
  const refused = { errors: [expect.stringMatching(/members: .*\[n1].*set members to \[n1, n2, n3]/)], sent: [] };

  it('halts the member before it can elect itself, until the list is restored', () => {
    const edited = new MemberUnderTest().lead().crashed(['n1']);
    expect(edited.driven).toMatchObject(refused);
    expect(edited.crashed(FOUNDERS).driven.node.status).toBe('up');
  });

  it('is refused on a disk of release 0.4.0 that has started once since', () => {
    const upgraded = new MemberUnderTest(FOUNDERS, [
      { kind: 'put', actor: 'raft', cell: 'hard-state', value: { term: 1, votedFor: 'n2' } },
    ]);
    expect(upgraded.crashed(['n1']).driven).toMatchObject(refused);
  });

  it('accepts another order, or the current members', () => {
    const leader = new MemberUnderTest().lead();
    expect(leader.crashed(FOUNDERS.toReversed()).driven.errors).toEqual([]);
    leader.accept('n2', 1);
    const changes = [{ change: 'add-learner', node: 'n4' } as const];
    leader.ask(1, { type: 'change-configuration', requestId: 'add', changes, transition: 'simple' });
    leader.sync();
    const { state, driven } = leader.crashed([...FOUNDERS, 'n4']);
    expect([state.configuration.voters, state.configuration.learners, driven.errors]).toEqual([FOUNDERS, ['n4'], []]);
  });

  it('corrects a mistake if the member has never been in a term', () => {
    const corrected = new MemberUnderTest(['n1', 'n2', 'typo']).crashed(FOUNDERS).lead();
    expect(corrected.crashed(['n1']).driven).toMatchObject(refused);
  });
});
