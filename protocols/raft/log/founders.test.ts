import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

const FOUNDERS = ['n1', 'n2', 'n3'];

describe('editing `members`', () => {
  it('does not let a member elect itself', () => {
    const member = new MemberUnderTest().lead().crashed(['n1']).lead([]);
    expect(member.state).toMatchObject({ role: 'candidate', configuration: { voters: FOUNDERS } });
    expect(member.driven.warnings).toEqual([expect.stringMatching(/^members: \[n1] is ignored.*\[n1, n2, n3]/)]);
    expect(member.crashed(['n1']).state.configuration.voters).toEqual(FOUNDERS);
  });

  it('has no effect on a disk of release 0.4.0 that has started once since', () => {
    const upgraded = new MemberUnderTest(FOUNDERS, [
      { kind: 'put', actor: 'raft', cell: 'hard-state', value: { term: 1, votedFor: 'n2' } },
    ]);
    expect(upgraded.crashed(['n1']).state.configuration.voters).toEqual(FOUNDERS);
  });

  it('gives no warning for another order, or for the current members', () => {
    const leader = new MemberUnderTest().lead();
    expect(leader.crashed(FOUNDERS.toReversed()).driven.warnings).toEqual([]);
    leader.accept('n2', 1);
    const changes = [{ change: 'add-learner', node: 'n4' } as const];
    leader.ask(1, { type: 'change-configuration', requestId: 'add', changes, transition: 'simple' });
    leader.sync();
    const { state, driven } = leader.crashed([...FOUNDERS, 'n4']);
    expect([state.configuration.voters, state.configuration.learners, driven.warnings]).toEqual([FOUNDERS, ['n4'], []]);
  });

  it('corrects a mistake if the member has never been in a term', () => {
    const corrected = new MemberUnderTest(['n1', 'n2', 'typo']).crashed(FOUNDERS).lead();
    expect(corrected.crashed(['n1']).state.configuration.voters).toEqual(FOUNDERS);
  });
});
