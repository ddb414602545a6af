import { describe, expect, it } from 'vitest';
import { prefixHashAt } from './log/log.js';
import { MemberUnderTest } from './member.fixture.js';
import type { RaftMessageOf } from './messages.js';
import type { RaftObservation } from '../../runtime/observations/raft.js';

// Property checks see a group only through these observations, both in simulation and in production.

/** Removes and returns the member's observations since the last call. */
function observationsOf({ driven }: MemberUnderTest): RaftObservation[] {
  const observed = driven.observed.splice(0).map(({ observation }) => observation as RaftObservation);
  return observed.filter(({ type }) => type.startsWith('raft-'));
}

const THREE = Object.freeze({ voters: ['n1', 'n2', 'n3'], outgoing: [], learners: [] });
const SMALL = Object.freeze({ compactAfterEntries: 3, keepEntries: 1, snapshotChunkBytes: 1000 });

describe('a member emits observations for', () => {
  it('its initial configuration and the disks it recognises', () => {
    const member = new MemberUnderTest();
    member.from('n3', { type: 'introduce', disk: 'of n3' });
    member.from('n3', { type: 'introduce', disk: 'another' });
    member.sync();
    expect(observationsOf(member)).toEqual([
      { type: 'raft-configured', index: 0, term: 0, ...THREE },
      { type: 'raft-disk-known', disk: member.state.identity.disk },
      { type: 'raft-disk-noted', member: 'n3', disk: 'of n3' },
    ]);
  });

  it('its election, commits and applied entries', () => {
    const member = new MemberUnderTest(undefined, { term: 4, votedFor: 'n3', terms: [2, 4] }, { preVote: true });
    observationsOf(member);
    member.advance(200);
    member.from('n2', { type: 'pre-vote', term: 5, granted: true });
    member.sync();
    member.from('n3', { type: 'vote', term: 5, granted: false });
    member.from('n2', { type: 'vote', term: 5, granted: true });
    member.sync();
    const hash = (index: number): number => prefixHashAt(member.state.log, index);
    expect(observationsOf(member)).toEqual([
      { type: 'raft-became-pre-candidate', term: 4, from: 'follower' },
      { type: 'raft-became-candidate', term: 5, from: 'pre-candidate' },
      { type: 'raft-voted', term: 5, candidate: 'n1' },
      { type: 'raft-vote-received', term: 5, voter: 'n2' },
      { type: 'raft-became-leader', term: 5, lastIndex: 2 },
      { type: 'raft-appended', fromIndex: 3, terms: [5], hashes: [hash(3)] },
    ]);
    member.accept('n2', 3);
    const { stateHash } = member.state.replica;
    expect(observationsOf(member)).toEqual([
      { type: 'raft-committed', index: 3, term: 5, hash: hash(3) },
      { type: 'raft-applied', index: 3, stateHash },
    ]);
    member.from('n3', { type: 'vote', term: 9, granted: false });
    member.sync();
    expect(observationsOf(member)).toEqual([{ type: 'raft-became-follower', term: 9, from: 'leader' }]);
  });

  it('its single vote, and the truncation and appends that repair its log', () => {
    const member = new MemberUnderTest(undefined, { term: 2, votedFor: '', terms: [1, 2, 2] });
    observationsOf(member);
    const request = { type: 'request-vote', term: 3, lastIndex: 9, lastTerm: 2, transfer: false } as const;
    for (const candidate of ['n3', 'n3', 'n2']) member.from(candidate, request);
    member.append('n3', 3, [1, 1], [1, 3], 2);
    member.append('n3', 3, [1, 1], [1, 3], 2);
    member.sync();
    const { log, replica } = member.state;
    expect(observationsOf(member)).toEqual([
      { type: 'raft-voted', term: 3, candidate: 'n3' },
      { type: 'raft-truncated', fromIndex: 2 },
      { type: 'raft-appended', fromIndex: 2, terms: [1, 3], hashes: [prefixHashAt(log, 2), prefixHashAt(log, 3)] },
      { type: 'raft-committed', index: 2, term: 3, hash: prefixHashAt(log, 2) },
      { type: 'raft-applied', index: 2, stateHash: replica.stateHash },
    ]);
  });

  it('each configuration that becomes active, including after a truncation', () => {
    const member = new MemberUnderTest();
    observationsOf(member);
    const configuration = {
      voters: ['n1', 'n2'],
      outgoing: ['n1', 'n2', 'n3'],
      learners: ['n4'],
      learnersNext: ['n3'],
      autoLeave: false,
    };
    const entries = [{ term: 1, requestId: 'a', command: null, configuration }];
    member.from('n2', { type: 'append-entries', term: 1, prevIndex: 0, prevTerm: 0, entries, commit: 0, round: 0 });
    member.append('n3', 2, [0, 0], [2]);
    member.sync();
    const { voters, outgoing, learners } = configuration;
    expect(observationsOf(member).filter(({ type }) => type === 'raft-configured')).toEqual([
      { type: 'raft-configured', index: 1, term: 1, voters, outgoing, learners },
      { type: 'raft-configured', index: 0, term: 2, ...THREE },
    ]);
  });

  it('a snapshot, both where it is taken and where it is installed', () => {
    const leader = new MemberUnderTest(undefined, undefined, SMALL).lead();
    for (const n of [1, 2]) leader.ask(n, { type: 'propose', requestId: `r${n}`, command: n });
    const hash = prefixHashAt(leader.state.log, 3);
    leader.sync();
    observationsOf(leader);
    leader.accept('n2', 3);
    leader.sync();
    expect(observationsOf(leader).at(-1)).toEqual({ type: 'raft-compacted', index: 3, firstIndex: 3 });
    leader.from('n3', { type: 'append-rejected', term: 1, prevIndex: 0, hintIndex: 0, hintTerm: 0, round: 0 });
    const piece: RaftMessageOf<'install-snapshot'> = leader.last('n3', 'install-snapshot');
    const member = new MemberUnderTest(undefined, { term: 2, votedFor: '', terms: [2, 2, 2, 2, 2] }, SMALL);
    observationsOf(member);
    member.from('n2', { ...piece, term: 2 });
    member.sync();
    const { stateHash } = leader.state.replica;
    expect(observationsOf(member)).toEqual([
      { type: 'raft-snapshot-installed', index: 3, entryTerm: 1, hash, stateHash, lastIndex: 3 },
      { type: 'raft-configured', index: 0, term: 2, ...THREE },
    ]);
  });
});
