import { describe, expect, it } from 'vitest';
import { IsolatedMember } from './isolated-member.fixture.js';

const GONE = { kind: 'failed', error: 'lease-not-found', detail: '' } as const;

function phaseOf(member: IsolatedMember): string {
  const { session } = member.state;
  return session.phase === 'live' ? session.leaseId : session.phase;
}

/** The number of distinct lease grant requests. */
function grants(member: IsolatedMember): number {
  const ids = member.commands().flatMap((one) => (one.kind === 'lease-grant' ? [one.requestId] : []));
  return new Set(ids).size;
}

describe('a session', () => {
  it('does not start if its lease has locally expired when the grant arrives', () => {
    for (const [afterMs, isLive] of [
      [899, true],
      [900, false],
    ] as const) {
      const member = new IsolatedMember();
      member.node.nowUs += afterMs * 1000;
      member.startSession();
      expect(phaseOf(member)).toBe(isLive ? 'lease-1' : 'granting');
      expect(member.revoked()).toEqual(isLive ? [] : ['lease-1']);
      expect(grants(member)).toBe(isLive ? 1 : 2);
    }
  });

  it('counts its TTL from the first grant attempt', () => {
    const member = new IsolatedMember();
    member.passMs(500);
    expect(member.commands().filter(({ kind }) => kind === 'lease-grant').length).toBeGreaterThan(1);
    member.startSession();
    expect(member.state.session).toMatchObject({ phase: 'live', deadlineMs: 900 });
  });

  it('is requested again one second after the store rejected it', () => {
    const member = new IsolatedMember();
    const requestId = member.requestIdOf('lease-grant');
    member.store({ type: 'store-executed', requestId, outcome: { kind: 'failed', error: 'invalid', detail: 'full' } });
    member.passMs(999);
    expect([phaseOf(member), grants(member)]).toEqual(['none', 1]);
    member.passMs(1);
    expect([phaseOf(member), grants(member)]).toEqual(['granting', 2]);
  });

  it('is not shortened by a stale keep-alive response, nor extended by one for another lease', () => {
    const member = new IsolatedMember();
    member.startSession();
    const first = member.sentToStore('store-keep-alive').at(-1)?.attempt ?? 0;
    member.passMs(400);
    const later = member.sentToStore('store-keep-alive').at(-1)?.attempt ?? 0;
    expect(later).toBeGreaterThan(first);
    member.store({ type: 'store-kept', leaseId: 'lease-0', attempt: later, ttlMs: 1000 });
    expect(member.state.session).toMatchObject({ deadlineMs: 900 });
    member.store({ type: 'store-kept', leaseId: 'lease-1', attempt: later, ttlMs: 1000 });
    expect(member.state.session).toMatchObject({ deadlineMs: 1300 });
    expect(member.node.observed.at(-1)?.observation).toEqual({
      type: 'session-extended',
      leaseId: 'lease-1',
      remainingMs: 900,
    });
    member.store({ type: 'store-kept', leaseId: 'lease-1', attempt: first, ttlMs: 1000 });
    expect(member.state.session).toMatchObject({ deadlineMs: 1300 });
    member.passMs(899);
    expect(phaseOf(member)).toBe('lease-1');
    member.passMs(1);
    expect(phaseOf(member)).toBe('granting');
  });

  it('is renewed from the start, and tracks a bounded number of unanswered keep-alives', () => {
    const member = new IsolatedMember({ sessionTtlMs: 100_000, keepAliveEveryMs: 10 });
    const requestId = member.requestIdOf('lease-grant');
    const outcome = { kind: 'lease-granted', leaseId: 'lease-1', ttlMs: 100_000 } as const;
    member.store({ type: 'store-executed', requestId, outcome });
    expect(member.sentToStore('store-keep-alive')).toHaveLength(1);
    member.passMs(400);
    expect(member.sentToStore('store-keep-alive')).toHaveLength(41);
    const { session } = member.state;
    const last = member.sentToStore('store-keep-alive').slice(-16);
    expect(session.phase === 'live' && [...session.sentMs.keys()]).toEqual(last.map(({ attempt }) => attempt));
  });

  it('is revoked and replaced immediately when it expires locally', () => {
    const member = new IsolatedMember();
    member.startSession();
    member.passMs(900);
    expect(member.node.observed.at(-1)?.observation.type).toBe('session-lost');
    expect([phaseOf(member), grants(member), member.revoked()]).toEqual(['granting', 2, ['lease-1']]);
    member.startSession('lease-2');
    expect(phaseOf(member)).toBe('lease-2');
  });

  it('ends on any response that shows its lease is gone', () => {
    const ways: ((member: IsolatedMember) => void)[] = [
      (member) => member.store({ type: 'store-lease-gone', leaseId: 'lease-1', attempt: 1 }),
      (member) => {
        const requestId = member.requestIdOf('txn', 'members/n1');
        member.store({ type: 'store-executed', requestId, outcome: GONE });
      },
      (member) => {
        member.ask({ type: 'campaign', election: 'e', candidate: 'me' });
        const requestId = member.requestIdOf('txn', 'election/e/');
        member.store({ type: 'store-executed', requestId, outcome: GONE });
      },
    ];
    for (const learn of ways) {
      const member = new IsolatedMember();
      member.startSession();
      member.store({ type: 'store-lease-gone', leaseId: 'lease-0', attempt: 0 });
      expect(phaseOf(member)).toBe('lease-1');
      learn(member);
      expect([phaseOf(member), grants(member), member.revoked()]).toEqual(['granting', 2, []]);
    }
  });

  it('is not ended by late responses from an earlier session', () => {
    const member = new IsolatedMember();
    member.startSession();
    member.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    const late = ['members/n1', 'election/e/'].map((key) => member.requestIdOf('txn', key));
    member.passMs(900);
    member.startSession('lease-2');
    for (const requestId of late) member.store({ type: 'store-executed', requestId, outcome: GONE });
    expect(phaseOf(member)).toBe('lease-2');
  });

  it('keeps its leadership when a watch is compacted and the key still exists', () => {
    const member = new IsolatedMember();
    member.win();
    const [candidacy] = member.state.candidacies.values();
    const { key = '', watchId = '' } = candidacy ?? {};
    const received = member.answers().length;
    const failed = { type: 'store-watch-failed', error: 'compacted', detail: '' } as const;
    member.store({ ...failed, session: member.state.name, watchId });
    const entry = { key, value: 'me', createRevision: 5, modRevision: 5, version: 1, leaseId: 'lease-1' };
    const readId = member.sentToStore('store-read').at(-1)?.readId ?? '';
    const results = [{ kind: 'range' as const, found: [entry], more: false }];
    member.store({ type: 'store-read-done', readId, revision: 9, results });
    expect(member.state.candidacies.get('e')).toMatchObject({ phase: 'elected', token: 5 });
    expect(member.answers()).toHaveLength(received);
  });

  it('drops its pending requests when it ends', () => {
    const member = new IsolatedMember();
    member.win();
    const watchId = [...member.state.watches.values()].find(({ owner }) => owner.for === 'candidacy')?.id ?? '';
    member.store({
      type: 'store-watch-failed',
      session: member.state.name,
      watchId,
      error: 'compacted',
      detail: '',
    });
    const continuations = (): string[] =>
      [...member.state.pending.values()].map(({ continuation }) => continuation.for);
    expect(continuations()).toEqual(expect.arrayContaining(['registration', 'refresh']));
    member.store({ type: 'store-lease-gone', leaseId: 'lease-1', attempt: 0 });
    expect(continuations().filter((continuation) => continuation !== 'roll-call')).toEqual(['session']);
  });

  it('completes pending resignations when it ends', () => {
    const member = new IsolatedMember();
    member.win();
    member.ask({ type: 'resign', election: 'e', token: 5 });
    expect(member.answers().at(-1)).toMatchObject({ type: 'elected' });
    member.passMs(900);
    expect(member.answers().at(-1)).toEqual({ type: 'resigned', election: 'e' });
    expect([...member.state.pending.values()].filter(({ continuation }) => continuation.for === 'resignation')).toEqual(
      [],
    );
  });

  it('is revoked when the node stops', () => {
    const member = new IsolatedMember();
    member.startSession();
    member.node.node.stop();
    expect(member.revoked()).toEqual(['lease-1']);
    const early = new IsolatedMember();
    early.node.node.stop();
    expect([early.revoked(), early.node.types()]).toEqual([[], []]);
  });

  it('that expired during a stall ends before any message is handled', () => {
    const { outcome, ...executed } = { type: 'store-executed', requestId: 'x', outcome: GONE } as const;
    const awake: ((member: IsolatedMember) => void)[] = [
      (member) => member.ask({ type: 'campaign', election: 'e', candidate: 'me' }),
      (member) => member.ask({ type: 'try-lock', election: 'e', candidate: 'me' }),
      (member) => member.ask({ type: 'resign', election: 'e', token: 5 }),
      (member) => member.ask({ type: 'proclaim', requestId: 'p', election: 'e', token: 5, candidate: 'x' }),
      (member) => member.store({ type: 'store-elsewhere', leader: '' }),
      (member) => member.store({ ...executed, outcome }),
      (member) => member.store({ type: 'store-read-done', readId: 'x', revision: 9, results: [] }),
      (member) => member.keepAlive(),
      (member) => {
        const [watchId = ''] = member.state.watches.keys();
        const place = { fromRevision: 6, nextRevision: 7, revision: 6, changes: [] };
        member.store({ type: 'store-watch-batch', session: member.state.name, watchId, ...place });
      },
    ];
    for (const [index, wake] of awake.entries()) {
      const member = new IsolatedMember();
      member.win();
      member.node.nowUs += 900_000;
      wake(member);
      const received = member.answers().map(({ type }) => type as string);
      expect(received.slice(0, 2), `${index}`).toEqual(['elected', 'deposed']);
      expect(received).not.toContain('proclaimed');
      expect(phaseOf(member)).toBe('granting');
    }
  });
});
