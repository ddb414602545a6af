import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { StorageWrite } from '../../../runtime/storage/storage.js';
import { changeSimply } from '../configuration/changer.js';
import { MemberUnderTest } from '../member.fixture.js';
import { sessionRequestId } from '../sessions/client-session.js';
import { imageOfSessions } from '../sessions/session-image.js';
import { lastIndex, termAt, type LogEntry } from './log.js';

const SMALL = Object.freeze({ compactAfterEntries: 5, keepEntries: 2 });

type Step =
  | { readonly kind: 'lead' | 'commit' | 'crash' }
  | { readonly kind: 'propose' | 'register' | 'in-session' | 'learner'; readonly n: number }
  /** Another leader replaces up to `back` uncommitted entries with `entries`, and commits `committed` more. */
  | { readonly kind: 'other'; readonly back: number; readonly entries: readonly number[]; readonly committed: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({ kind: fc.constantFrom('lead' as const, 'commit' as const, 'commit' as const, 'crash' as const) }),
  fc.record({
    kind: fc.constantFrom('propose' as const, 'register' as const, 'in-session' as const, 'learner' as const),
    n: fc.nat(5),
  }),
  fc.record({
    kind: fc.constant('other' as const),
    back: fc.nat(3),
    entries: fc.array(fc.nat(9), { maxLength: 4 }),
    committed: fc.nat(9),
  }),
);

/** The state that must survive a crash, regardless of the commit index. */
function durableParts({ state }: MemberUnderTest): object {
  const { term, votedFor, log, configuration, configurations, peers, snapshot, identity } = state;
  const { firstIndex, baseTerm, baseHash, entries, prefixHashes, sizes } = log;
  const { disk, isKnown, acquaintances } = identity;
  const ofLog = { firstIndex, baseTerm, baseHash, entries, prefixHashes, sizes };
  const ofIdentity = { disk, isKnown, acquaintances: [...acquaintances] };
  return { term, votedFor, ofLog, configuration, configurations, peers, snapshot: snapshot?.head, ofIdentity };
}

/** The state that is the same on all members at the same applied index. */
function replicatedParts({ state }: MemberUnderTest): object {
  const { machine, requests, sessions, stateHash } = state.replica;
  return { applied: state.applied, machine, requests: [...requests], sessions: imageOfSessions(sessions), stateHash };
}

/** Delivers an append from a leader of the next term. */
function hearLeader(member: MemberUnderTest, prevIndex: number, entries: readonly LogEntry[], commit: number): void {
  const term = member.state.term + 1;
  const prevTerm = termAt(member.state.log, prevIndex) ?? 0;
  const own = entries.map((entry) => ({ ...entry, term }));
  member.from('n2', { type: 'append-entries', term, prevIndex, prevTerm, entries: own, commit, round: 0 });
  member.sync();
}

function take(member: MemberUnderTest, taken: Exclude<Step, { kind: 'crash' }>, id: number): void {
  const { state } = member;
  const end = lastIndex(state.log);
  switch (taken.kind) {
    case 'lead':
      if (state.role !== 'leader') member.lead();
      return;
    case 'commit':
      member.sync();
      return state.role === 'leader' ? member.accept('n2', end) : undefined;
    case 'propose':
      // Occasionally a duplicate.
      return member.ask(id, { type: 'propose', requestId: `p${id % 7}`, command: taken.n });
    case 'register':
      return member.ask(id, { type: 'register-session', requestId: `s${id}`, idleEntries: 3 + 4 * taken.n });
    case 'in-session': {
      const [session = 0] = [...state.replica.sessions.open.keys()].slice(taken.n % 2);
      if (session === 0) return;
      const number = 1 + taken.n;
      const inSession = { id: session, number, acknowledged: taken.n >> 1 };
      const requestId = sessionRequestId(session, number);
      return member.ask(id, { type: 'propose', requestId, command: id, session: inSession });
    }
    case 'learner': {
      const changes = [{ change: taken.n < 3 ? 'add-learner' : 'remove', node: `l${taken.n % 3}` } as const];
      return member.ask(id, { type: 'change-configuration', requestId: `c${id}`, changes, transition: 'simple' });
    }
    case 'other': {
      const prevIndex = Math.max(state.commit, end - taken.back);
      const entries = taken.entries.map((n, i): LogEntry => {
        const entry = { term: 0, requestId: `o${id}-${i}`, command: n };
        const changed = changeSimply(state.configuration, [{ change: 'add-learner', node: `m${n}` }]);
        return n === 9 && !('fault' in changed) ? { ...entry, command: null, configuration: changed } : entry;
      });
      return hearLeader(
        member,
        prevIndex,
        entries,
        Math.min(state.commit + taken.committed, prevIndex + entries.length),
      );
    }
  }
}

describe('after a crash', () => {
  it('a member recovers its durable state, and its replicated state once the same entries commit', async () => {
    let compacted = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 40, size: 'max' }), (steps) => {
        let member = new MemberUnderTest(undefined, undefined, SMALL);
        member.from('n3', { type: 'introduce', disk: 'of n3' });
        for (const [id, taken] of [...steps, { kind: 'crash' } as const].entries()) {
          if (taken.kind !== 'crash') {
            take(member, taken, id + 1);
            continue;
          }
          member.sync();
          const before = member;
          const [durable, replicated] = [durableParts(before), replicatedParts(before)];
          const { commit } = before.state;
          member = before.crashed();
          expect(durableParts(member)).toEqual(durable);
          expect(member.state).toMatchObject({
            role: 'follower',
            leader: '',
            durableIndex: lastIndex(member.state.log),
          });
          expect(member.state.applied).toBe(member.state.snapshot?.head.index ?? 0);
          if (member.state.snapshot !== undefined) compacted++;
          hearLeader(member, lastIndex(member.state.log), [], commit);
          expect(replicatedParts(member)).toEqual(replicated);
        }
      }),
      { numRuns: 25 },
    );
    expect(compacted).toBeGreaterThan(5);
  });

  it.each([1, 4, 5])(
    'a member recovers its configuration from a snapshot taken %s entries after the change',
    (after) => {
      const member = new MemberUnderTest(undefined, undefined, SMALL).lead();
      member.accept('n2', 1);
      take(member, { kind: 'learner', n: 1 }, 1);
      for (let n = 1; n <= after; n++) take(member, { kind: 'propose', n }, 1 + n);
      member.sync();
      member.accept('n2', 2 + after);
      take(member, { kind: 'learner', n: 2 }, 90);
      member.sync();
      const again = member.crashed();
      expect(again.state.configuration.learners).toEqual(['l1', 'l2']);
      expect(durableParts(again)).toEqual(durableParts(member));
      again.append('n2', 3, [2 + after, 1], [3]);
      expect(again.state.configuration.learners).toEqual(['l1']);
    },
  );

  it('a configuration entry at the snapshot index is recorded once', () => {
    const member = new MemberUnderTest(undefined, undefined, SMALL).lead();
    member.accept('n2', 1);
    for (let n = 1; n <= 4; n++) take(member, { kind: 'propose', n }, n);
    take(member, { kind: 'learner', n: 1 }, 9);
    member.sync();
    member.accept('n2', 6);
    member.sync();
    const again = member.crashed();
    expect(again.state.snapshot?.head).toMatchObject({ index: 6, configurationIndex: 6 });
    expect(again.state.configurations).toHaveLength(1);
  });

  it('raft-recovered has at most the last 128 terms and hashes', () => {
    const terms = Array.from({ length: 130 }, (_, i) => (i < 2 ? 1 : 2));
    const member = new MemberUnderTest(undefined, { term: 2, votedFor: 'n2', terms });
    const hashes = member.state.log.prefixHashes.slice(2);
    expect(member.observed('raft-recovered')).toEqual([
      { type: 'raft-recovered', term: 2, votedFor: 'n2', lastIndex: 130, terms: terms.slice(2), hashes },
    ]);
  });

  it('raft-recovered is emitted, unlike on an empty disk', () => {
    const member = new MemberUnderTest();
    expect(member.observed('raft-recovered')).toEqual([]);
    hearLeader(member, 0, [{ term: 1, requestId: 'a', command: 1 }], 1);
    const { prefixHashes: hashes } = member.state.log;
    expect(member.crashed().observed('raft-recovered')).toEqual([
      { type: 'raft-recovered', term: 1, votedFor: '', lastIndex: 1, terms: [1], hashes },
    ]);
  });

  it.each<[string, (write: StorageWrite) => StorageWrite | undefined]>([
    ['its term', (write) => (write.kind === 'put' && write.cell === 'hard-state' ? undefined : write)],
    ['its snapshot', (write) => (write.kind === 'snapshot' ? undefined : write)],
    ['the end of its snapshot', (write) => (write.kind === 'snapshot' ? cut(write) : write)],
    ['the start of its log', (write) => (write.kind === 'compact' ? undefined : write)],
  ])('a member whose disk has lost %s halts', (_, damaged) => {
    const member = new MemberUnderTest(undefined, undefined, SMALL);
    const entries = [1, 2, 3, 4, 5, 6].map((n) => ({ term: 1, requestId: `r${n}`, command: n }));
    hearLeader(member, 0, entries, 0);
    hearLeader(member, 6, [], 6);
    expect(member.crashed().driven.halted).toBe('');
    const writes = member.driven.storage.durableWrites().flatMap((write) => damaged(write) ?? []);
    expect(new MemberUnderTest(undefined, writes, SMALL).driven.halted).toMatch(/raft failed/);
  });
});

function cut(write: Extract<StorageWrite, { kind: 'snapshot' }>): StorageWrite {
  const value = write.value as { readonly image: Uint8Array };
  return { ...write, value: { ...value, image: value.image.slice(0, -1) } };
}

it.each([
  { hasVersion15: true, length: 20_000, hashesWords: true },
  { hasVersion15: true, length: 1_000, hashesWords: undefined },
  { hasVersion15: false, length: 20_000, hashesWords: undefined },
])(
  'an entry has one hash on the leader, on a follower and after a crash: %j',
  ({ hasVersion15, length, hashesWords }) => {
    const machine = { init: () => ({}), apply: () => ({ result: null }), query: () => null };
    const leader = new MemberUnderTest(undefined, undefined, {}, false, {
      ...machine,
      hasVersion15: () => hasVersion15,
    });
    leader.lead().ask(1, { type: 'propose', requestId: 'a', command: 'x'.repeat(length) });
    leader.sync();
    const { entries, prefixHashes } = leader.state.log;
    expect(entries.at(-1)).toMatchObject({ requestId: 'a' });
    expect(entries.at(-1)?.hashesWords).toBe(hashesWords);
    expect(leader.crashed().state.log.prefixHashes).toEqual(prefixHashes);
    // A follower may not have applied the new version yet.
    const follower = new MemberUnderTest(undefined, undefined, {}, false, machine);
    hearLeader(follower, 0, entries, 0);
    expect(follower.state.log.prefixHashes).toEqual(prefixHashes);
  },
);
