import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';

type Place = readonly [index: number, term: number];

describe('§5.3: fast log backtracking', () => {
  it.each<[readonly number[], Place, Place]>([
    [
      [1, 1, 1],
      [5, 1],
      [3, 1],
    ],
    [
      [1, 1, 1],
      [3, 2],
      [2, 1],
    ],
    [
      [1, 2, 2, 2],
      [4, 1],
      [1, 1],
    ],
    [
      [1, 2, 2, 3],
      [4, 2],
      [3, 2],
    ],
    [
      [2, 2],
      [2, 1],
      [0, 0],
    ],
    [[], [4, 3], [0, 0]],
  ])('a follower with terms %j that is asked for %j hints %j', (terms, prev, hint) => {
    const member = new MemberUnderTest(undefined, { term: 4, votedFor: '', terms });
    member.append('n2', 4, prev, [4], 0, 9);
    member.sync();
    const [hintIndex, hintTerm] = hint;
    expect(member.taken('n2', 'append-rejected')).toEqual([
      { type: 'append-rejected', term: 4, prevIndex: prev[0], hintIndex, hintTerm, round: 9 },
    ]);
    expect(member.terms).toEqual(terms);
  });

  it.each<[Place, number]>([
    [[3, 3], 3],
    [[3, 1], 2],
    [[2, 1], 2],
    [[1, 1], 1],
    [[0, 0], 0],
    // No real follower sends this hint, but the leader would still move its next index back.
    [[9, 4], 3],
  ])('a leader that gets the hint %j backs up to %j', ([hintIndex, hintTerm], prevIndex) => {
    const leader = new MemberUnderTest(undefined, { term: 4, votedFor: '', terms: [1, 1, 2, 4] }).lead();
    expect(leader.last('n2', 'append-entries')).toMatchObject({ prevIndex: 4, prevTerm: 4 });
    leader.from('n2', { type: 'append-rejected', term: 5, prevIndex: 4, hintIndex, hintTerm, round: 0 });
    const next = leader.last('n2', 'append-entries');
    expect(next).toMatchObject({ prevIndex, prevTerm: [0, 1, 1, 2][prevIndex] });
    expect(next.entries.map(({ term }) => term)).toEqual([1, 1, 2, 4, 5].slice(prevIndex));
  });

  it('a lost probe is resent only with the next heartbeat', () => {
    const leader = new MemberUnderTest(undefined, { term: 1, votedFor: '', terms: [1] }).lead();
    leader.taken('n2', 'append-entries');
    leader.ask(1, { type: 'propose', requestId: 'a', command: 1 });
    expect(leader.taken('n2', 'append-entries')).toEqual([]);
    leader.advance(20);
    expect(leader.taken('n2', 'append-entries')).toMatchObject([{ prevIndex: 1, entries: [{ term: 2 }, { term: 2 }] }]);
  });
});

describe('a follower that rejects an entry that it has acknowledged', () => {
  const afterRejection = (sentAfterMs) => {
    const leader = new MemberUnderTest().lead();
    leader.accept('n2', 1, 0);
    leader.advance(sentAfterMs);
    const { term, round } = leader.last('n2', 'append-entries');
    leader.from('n2', { type: 'append-rejected', term, round, prevIndex: 1, hintIndex: 0, hintTerm: 0 });
    return [leader.taken('n2', 'append-entries'), leader.taken('n2', 'you-accepted'), leader.driven.warnings];
  };

  it('is told so, and does not get the entry again', () => {
    expect(afterRejection(20)).toMatchObject([
      [],
      [{ index: 1, entryTerm: 1 }],
      [expect.stringContaining('n2 has lost')],
    ]);
  });

  it('no longer counts towards the commit of that entry', () => {
    const leader = new MemberUnderTest(['n1', 'n2', 'n3', 'n4', 'n5']).lead(['n2', 'n3']);
    leader.accept('n2', 1, 0);
    leader.advance(20);
    const { term, round } = leader.last('n2', 'append-entries');
    leader.from('n2', { type: 'append-rejected', term, round, prevIndex: 1, hintIndex: 0, hintTerm: 0 });
    leader.accept('n3', 1);
    expect(leader.state.commit).toBe(0);
    leader.accept('n4', 1);
    expect(leader.state.commit).toBe(1);
  });

  it('is ignored if the rejection may be older than the acknowledgement', () => {
    expect(afterRejection(0)).toEqual([[], [], []]);
  });
});

describe('flow control', () => {
  /** The leader's size estimate for one of these entries. */
  const sizeOfOne = (): number => {
    const leader = new MemberUnderTest().lead();
    leader.ask(1, { type: 'propose', requestId: 'r0', command: 'x'.repeat(50) });
    return leader.state.uncommittedBytes;
  };
  const sentBy = (options: ConstructorParameters<typeof MemberUnderTest>[2]): number[] => {
    const leader = new MemberUnderTest(undefined, undefined, { maxAppendsInFlight: 100, ...options }).lead();
    leader.taken('n2', 'append-entries');
    for (let n = 0; n < 6; n++) leader.ask(n + 1, { type: 'propose', requestId: `r${n}`, command: 'x'.repeat(50) });
    leader.accept('n2', 1);
    return leader.taken('n2', 'append-entries').map(({ entries }) => entries.length);
  };

  it('limits an append to maxBytesPerAppend', () => {
    const bytes = sizeOfOne();
    expect(sentBy({ maxBytesPerAppend: 3 * bytes })).toEqual([3, 3]);
    expect(sentBy({ maxBytesPerAppend: 3 * bytes - 1 })).toEqual([2, 2, 2]);
  });

  it('stops sending at maxBytesInFlight', () => {
    const bytes = sizeOfOne();
    expect(sentBy({ maxBytesInFlight: 2 * bytes, maxEntriesPerAppend: 1 })).toEqual([1, 1]);
    expect(sentBy({ maxBytesInFlight: 2 * bytes + 1, maxEntriesPerAppend: 1 })).toEqual([1, 1, 1]);
  });
});

describe('the limit on uncommitted bytes', () => {
  it('is exact for both appended and forwarded proposals', () => {
    const measured = new MemberUnderTest().lead();
    const propose = (n: number) => ({ type: 'propose', requestId: `r${n}`, command: 'x'.repeat(50) }) as const;
    measured.ask(1, propose(1));
    const appended = measured.state.uncommittedBytes;
    measured.append('n2', 2, [0, 0], []);
    measured.sync();
    measured.ask(2, propose(2));
    const forwarded = measured.state.forwardedBytes;
    for (const [over, refused] of [
      [0, undefined],
      [-1, 'propose-failed'],
    ] as const) {
      const leader = new MemberUnderTest(undefined, undefined, {
        maxUncommittedBytes: appended + forwarded + over,
      }).lead();
      leader.ask(1, propose(1));
      leader.ask(2, propose(2));
      leader.sync();
      expect(leader.answerTo(2)?.type).toBe(refused);
      const follower = new MemberUnderTest(undefined, undefined, { maxUncommittedBytes: 2 * forwarded + over });
      follower.append('n2', 1, [0, 0], []);
      follower.sync();
      follower.ask(1, propose(1));
      follower.ask(2, propose(2));
      expect(follower.answerTo(2)?.type).toBe(refused);
    }
  });
});

describe('the responses of a member with an unrecognised disk', () => {
  it.each([true, false])('are all marked as unknown (recognised: %s)', (isKnown) => {
    const member = new MemberUnderTest();
    member.state.identity.isKnown = isKnown;
    member.append('n2', 1, [0, 0], [1]);
    member.append('n2', 1, [5, 1], [1]);
    const { configuration } = member.state;
    const place = { index: 9, term: 1, prefixHash: 0, configurationIndex: 0, configuration };
    const head = { ...place, size: 8, session: 's' };
    const install = { type: 'install-snapshot', head, offset: 0, data: new Uint8Array(4), round: 9 } as const;
    member.from('n2', { ...install, term: 1 });
    member.from('n2', { ...install, term: 0 });
    member.sync();
    const answers = member.driven.sent.filter(({ message }) => /^(append-|snapshot-received)/.test(message.type));
    expect(answers.map(({ message }) => [message.type, 'unknown' in message])).toEqual([
      ['append-accepted', !isKnown],
      ['append-rejected', !isKnown],
      ['snapshot-received', !isKnown],
      ['append-rejected', !isKnown],
    ]);
  });
});
