import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';
import type { RaftMessageOf } from '../messages.js';
import { beginSession, noteAnswered, proposalIn, sessionRequestId, takeNumber } from './client-session.js';
import { imageOfSessions, sessionsOfImage } from './session-image.js';
import {
  admitToSession,
  ENDED_SESSIONS_MAX,
  findOutcome,
  IDLE_ENTRIES_MAX,
  noSessions,
  recordSessionResult,
  registerSession,
  SESSIONS_MAX,
  UNACKNOWLEDGED_MAX,
  type SessionTable,
} from './sessions.js';

let asked = 0;
const ask = (member: MemberUnderTest, message: Parameters<MemberUnderTest['ask']>[1]): number => {
  member.ask(++asked, message);
  return asked;
};
/** Sends a request, commits its entry and returns the response. */
const settled = (
  member: MemberUnderTest,
  message: Parameters<MemberUnderTest['ask']>[1],
): ReturnType<MemberUnderTest['answerTo']> => {
  const question = ask(member, message);
  member.sync();
  member.accept('n2', member.state.log.firstIndex + member.state.log.entries.length - 1);
  member.sync();
  return member.answerTo(question);
};
const register = (idleEntries?: number): RaftMessageOf<'register-session'> => ({
  type: 'register-session',
  requestId: `register-${++asked}`,
  ...(idleEntries === undefined ? {} : { idleEntries }),
});
const propose = (id: number, number: number, acknowledged: number, command: number): RaftMessageOf<'propose'> => ({
  type: 'propose',
  requestId: sessionRequestId(id, number),
  command,
  session: { id, number, acknowledged },
});
const plain = (n: number): RaftMessageOf<'propose'> => ({
  type: 'propose',
  requestId: `plain-${n}-${++asked}`,
  command: 0,
});

/** A leader with a session that was registered at index 2. */
function withSession(idleEntries?: number): MemberUnderTest {
  const member = new MemberUnderTest().lead();
  expect(settled(member, register(idleEntries))).toMatchObject({ type: 'proposed', result: 2 });
  return member;
}
const totalOf = ({ state }: MemberUnderTest): number => (state.replica.machine as { total: number }).total;

describe('thesis §6.3: client sessions', () => {
  it('a session that pending entries will expire gets a retryable error and no entry', () => {
    const member = withSession(3);
    const entries = (): number => member.state.log.entries.length;
    const first = ask(member, propose(2, 1, 0, 5));
    for (let n = 0; n < 3; n++) ask(member, plain(n));
    const before = entries();
    const late = ask(member, propose(2, 2, 0, 5));
    member.sync();
    expect(member.answerTo(late)).toMatchObject({ type: 'propose-failed', error: 'unavailable' });
    expect(entries()).toBe(before);
    member.accept('n2', 6);
    member.sync();
    expect(member.answerTo(first)).toMatchObject({ type: 'proposed' });
    expect(member.answerTo(ask(member, propose(2, 2, 1, 5)))).toMatchObject({
      type: 'propose-failed',
      error: 'invalid',
      reason: 'session-expired',
    });
    expect(entries()).toBe(before);
  });

  it('a session’s own pending entries keep it alive', () => {
    const member = withSession(3);
    for (let n = 1; n <= 8; n++) ask(member, propose(2, n, 0, 1));
    const last = ask(member, propose(2, 9, 0, 1));
    member.sync();
    member.accept('n2', 11);
    member.sync();
    expect(member.answerTo(last)).toMatchObject({ type: 'proposed', result: 9 });
    expect(member.state.sessionEntries.size).toBe(0);
  });

  it('a duplicate takes effect once and gets the original result', () => {
    const member = withSession();
    expect(settled(member, propose(2, 1, 0, 5))).toMatchObject({ type: 'proposed', index: 3, result: 5 });
    expect(settled(member, propose(2, 1, 0, 5))).toMatchObject({ type: 'proposed', index: 3, result: 5 });
    expect(totalOf(member)).toBe(5);
  });

  it('other requests cannot use a session request id', () => {
    const member = new MemberUnderTest().lead();
    const requestId = sessionRequestId(2, 1);
    const named = [
      ask(member, { type: 'register-session', requestId }),
      ask(member, { type: 'change-configuration', requestId, changes: [], transition: 'auto' }),
      ask(member, { type: 'propose', requestId, command: 5 }),
    ];
    member.sync();
    for (const question of named) {
      expect(member.answerTo(question)).toMatchObject({ error: 'invalid', detail: expect.stringMatching('session/') });
    }
    expect(member.state.proposals.size).toBe(0);
  });

  it('a duplicate appended by a later leader also takes effect once', () => {
    const member = new MemberUnderTest();
    const entries = [
      { term: 1, requestId: 'r', command: null, session: { kind: 'register', idleEntries: 9 } },
      ...[1, 2].map((term) => ({
        term,
        requestId: sessionRequestId(1, 1),
        command: 5,
        session: { kind: 'propose', id: 1, number: 1, acknowledged: 0 } as const,
      })),
    ] as const;
    member.from('n2', { type: 'append-entries', term: 2, prevIndex: 0, prevTerm: 0, entries, commit: 3, round: 0 });
    expect(totalOf(member)).toBe(5);
    expect(member.state.replica.sessions.open.get(1)).toMatchObject({ lastIndex: 3, highest: 1 });
  });

  it('acknowledged results are dropped, and a late duplicate has no effect', () => {
    const member = withSession();
    settled(member, propose(2, 1, 0, 5));
    settled(member, propose(2, 2, 1, 6));
    expect([...(member.state.replica.sessions.open.get(2)?.answers.keys() ?? [])]).toEqual([2]);
    expect(settled(member, propose(2, 1, 0, 5))).toMatchObject({ error: 'unknown', reason: 'answer-dropped' });
    expect(totalOf(member)).toBe(11);
  });

  it('a session expires after idleEntries, and the error says whether the proposal may have taken effect', () => {
    const member = withSession(2);
    settled(member, propose(2, 1, 0, 5));
    settled(member, plain(1));
    settled(member, plain(2));
    // Append one more entry, so that the session has exceeded its idle limit by the time of its next entry.
    settled(member, plain(3));
    expect(settled(member, propose(2, 2, 1, 7))).toMatchObject({ error: 'invalid', reason: 'session-expired' });
    // A registration evicts expired sessions and their results.
    settled(member, register());
    expect(settled(member, propose(2, 1, 0, 5))).toMatchObject({ error: 'unknown', reason: 'session-expired' });
    expect(totalOf(member)).toBe(5);
  });

  it('a session that is about to expire is refused immediately, but its results are still available', () => {
    const member = withSession(2);
    settled(member, propose(2, 1, 0, 5));
    settled(member, plain(1));
    expect(member.answerTo(ask(member, propose(2, 2, 0, 7)))).toBeUndefined();
    settled(member, plain(2));
    for (const n of [3, 4, 5]) settled(member, plain(n));
    const entries = member.state.log.entries.length;
    const refused = member.answerTo(ask(member, propose(2, 3, 0, 8)));
    expect(refused).toMatchObject({ error: 'invalid', reason: 'session-expired' });
    expect(member.answerTo(ask(member, propose(2, 2, 0, 7)))).toMatchObject({ type: 'proposed', result: 12 });
    expect(member.state.log.entries).toHaveLength(entries);
  });

  it('proposals of an unknown session fail with unknown', () => {
    const member = new MemberUnderTest().lead();
    expect(settled(member, propose(77, 3, 2, 5))).toMatchObject({ error: 'unknown', reason: 'session-expired' });
    expect(totalOf(member)).toBe(0);
  });

  it('a duplicate registration returns the same session', () => {
    const member = new MemberUnderTest().lead();
    const registration = register();
    expect(settled(member, registration)).toMatchObject({ result: 2 });
    expect(settled(member, registration)).toMatchObject({ result: 2 });
    expect(member.state.replica.sessions.open.size).toBe(1);
  });

  it.each([
    [propose(0, 1, 0, 1), /session/],
    [propose(1, 0, -1, 1), /numbers start at 1/],
    [propose(1, 1, 1, 1), /must exceed acknowledged/],
    [
      { ...propose(1, 1, 0, 1), requestId: 'x' },
      /requestId: got x, but proposal 1 of session 1 must use session\/1\/1/,
    ],
    [{ type: 'propose', requestId: 'session/1/1', command: 1 } as const, /reserved for session proposals/],
    [{ type: 'register-session', requestId: 'r', idleEntries: 0 } as const, /idleEntries: 0; it must be 1 to/],
    [{ type: 'register-session', requestId: 'r', idleEntries: 1_000_001 } as const, /must be 1 to 1000000/],
  ])('%j is rejected with the field and the fix', (message, detail) => {
    const member = new MemberUnderTest().lead();
    const answer = settled(member, message);
    expect(answer).toMatchObject({ type: 'propose-failed', error: 'invalid' });
    expect((answer as RaftMessageOf<'propose-failed'>).detail).toMatch(detail);
    expect(member.state.log.entries).toHaveLength(1);
  });

  it('the state hash differs if the session tables differ but the state machines do not', () => {
    const hashOf = (highestFirst: number): number => {
      const member = new MemberUnderTest();
      const proposalOf = (number: number, acknowledged: number) => ({
        term: 1,
        requestId: sessionRequestId(1, number),
        command: 0,
        session: { kind: 'propose', id: 1, number, acknowledged } as const,
      });
      const entries = [
        { term: 1, requestId: 'r', command: null, session: { kind: 'register', idleEntries: 9 } as const },
        proposalOf(2, 0),
        proposalOf(3, highestFirst),
      ];
      const append = { type: 'append-entries', term: 1, round: 0 } as const;
      member.from('n2', { ...append, prevIndex: 0, prevTerm: 0, entries, commit: 3 });
      const before = member.state.replica.stateHash;
      // The two session tables differ: only one still holds the result of proposal 2. Reset the hash, so that any later
      // mismatch must come from that difference.
      member.state.replica.stateHash = 0;
      member.from('n2', { ...append, prevIndex: 3, prevTerm: 1, entries: [proposalOf(2, 0)], commit: 4 });
      expect(before).not.toBe(0);
      return member.state.replica.stateHash;
    };
    expect(hashOf(0)).not.toBe(hashOf(2));
    expect(hashOf(0)).toBe(hashOf(0));
  });
});

describe('the session table', () => {
  const proposalOf = (id: number, number: number) => ({ kind: 'propose', id, number, acknowledged: 0 }) as const;

  it('evicts expired sessions on registration and remembers their highest number', () => {
    const table = noSessions();
    registerSession(table, 1, 2);
    const admitted = admitToSession(table, proposalOf(1, 5), 2);
    for (const number of [5, 2]) {
      if ('session' in admitted) recordSessionResult(admitted.session, number, { index: 2, result: null });
    }
    registerSession(table, 4, IDLE_ENTRIES_MAX);
    expect([...table.open.keys()]).toEqual([1, 4]);
    registerSession(table, 5, 2);
    expect([...table.open.keys()]).toEqual([4, 5]);
    expect(findOutcome(table, proposalOf(1, 5), 5)).toMatchObject({ refusal: { error: 'unknown' } });
    expect(findOutcome(table, proposalOf(1, 6), 5)).toMatchObject({ refusal: { error: 'invalid' } });
    expect(findOutcome(table, proposalOf(3, 1), 5)).toBeUndefined();
  });

  it('remembers 10,000 ended sessions and evicts the oldest', () => {
    const table = noSessions();
    for (let n = 1; n <= ENDED_SESSIONS_MAX + 2; n++) registerSession(table, 10 * n, 1);
    expect([table.open.size, table.ended.size]).toEqual([1, ENDED_SESSIONS_MAX]);
    expect([table.ended.has(10), table.ended.has(20)]).toEqual([false, true]);
  });

  it('evicts the least recently used session when full', () => {
    const table = noSessions();
    for (let index = 1; index <= SESSIONS_MAX; index++) registerSession(table, index, 1_000_000);
    admitToSession(table, { kind: 'propose', id: 1, number: 1, acknowledged: 0 }, SESSIONS_MAX + 1);
    registerSession(table, SESSIONS_MAX + 2, 1_000_000);
    expect(table.open.size).toBe(SESSIONS_MAX);
    expect([table.open.has(1), table.open.has(2)]).toEqual([true, false]);
  });

  it('ends a session that acknowledges nothing, and fails its later proposals with invalid', () => {
    const table = noSessions();
    registerSession(table, 1, 10_000);
    for (let number = 1; number <= UNACKNOWLEDGED_MAX; number++) {
      const admitted = admitToSession(table, { kind: 'propose', id: 1, number, acknowledged: 0 }, 1 + number);
      if ('session' in admitted) recordSessionResult(admitted.session, number, { index: 1 + number, result: null });
    }
    const beyond = { kind: 'propose', id: 1, number: UNACKNOWLEDGED_MAX + 1, acknowledged: 0 } as const;
    const acknowledging = { ...beyond, acknowledged: UNACKNOWLEDGED_MAX };
    for (const proposal of [beyond, acknowledging]) {
      expect(admitToSession(table, proposal, 5000)).toMatchObject({ refusal: { error: 'invalid' } });
    }
  });

  it('applies each number at most once and keeps its outcomes, across a snapshot at any point', async () => {
    const steps = fc.array(
      fc.record({ register: fc.nat(9), session: fc.nat(3), number: fc.integer({ min: 1, max: 6 }), back: fc.nat(3) }),
      { maxLength: 60 },
    );
    await fc.assert(
      fc.property(steps, fc.nat(60), (drawn, snapshotAt) => {
        let table: SessionTable = noSessions();
        const ids: number[] = [];
        const effects = new Map<string, number>();
        const refusedForGood = new Set<string>();
        for (const [n, { register: kind, session, number, back }] of drawn.entries()) {
          const index = n + 1;
          if (n === snapshotAt) table = sessionsOfImage(structuredClone(imageOfSessions(table)));
          if (kind === 0 || ids.length === 0) {
            registerSession(table, index, 6);
            ids.push(index);
            continue;
          }
          const id = ids[session % ids.length] ?? 0;
          const name = sessionRequestId(id, number);
          const acknowledged = Math.max(0, number - 1 - back);
          const admitted = admitToSession(table, { kind: 'propose', id, number, acknowledged }, index);
          if ('session' in admitted) {
            expect(effects.has(name)).toBe(false);
            expect(refusedForGood.has(name)).toBe(false);
            effects.set(name, index);
            recordSessionResult(admitted.session, number, { index, result: null });
          } else if ('first' in admitted) expect(admitted.first.index).toBe(effects.get(name));
          else if (admitted.refusal.error === 'invalid') {
            expect(effects.has(name)).toBe(false);
            refusedForGood.add(name);
          }
        }
      }),
    );
  });
});

describe('a session client', () => {
  it('acknowledges everything below its lowest unanswered proposal', () => {
    const session = beginSession(7);
    const [first, second, third] = [takeNumber(session), takeNumber(session), takeNumber(session)];
    noteAnswered(session, second);
    expect(proposalIn(session, third, 'x').session).toEqual({ id: 7, number: 3, acknowledged: 0 });
    noteAnswered(session, first);
    expect(proposalIn(session, third, 'x').session).toEqual({ id: 7, number: 3, acknowledged: 2 });
    expect(() => proposalIn(session, first, 'x')).toThrow(/proposal 1 of session 7 was already answered/);
  });
});
