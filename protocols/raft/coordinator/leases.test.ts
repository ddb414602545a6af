import { describe, expect, it } from 'vitest';
import type { RaftMessage } from '../messages.js';
import type { StoreCommand, StoreEntry } from '../../store/index.js';
import { CoordinatorUnderTest, put } from './coordinator-under-test.fixture.js';

const grant = (member: CoordinatorUnderTest, requestId: string, ttlMs: number): string => {
  const [granted] = member.ask({ type: 'lease-grant', requestId, ttlMs });
  expect(granted).toMatchObject({ type: 'lease-granted', requestId, ttlMs });
  return String(granted?.['leaseId']);
};
/** Attaches a key, named after the lease, to the lease. */
const attach = (member: CoordinatorUnderTest, leaseId: string): void => {
  const then = [{ kind: 'put', key: leaseId, value: 1, leaseId } as const];
  expect(member.ask({ type: 'txn', requestId: `key of ${leaseId}`, compare: [], then, else: [] })[0]?.type).toBe(
    'txn-done',
  );
};
const keep = (member: CoordinatorUnderTest, leaseId: string): unknown =>
  member.ask({ type: 'lease-keep-alive', leaseId })[0];
const isThere = (member: CoordinatorUnderTest, leaseId: string): boolean => member.value(leaseId) !== undefined;
const GRANT = (ttlMs: number): StoreCommand => ({ kind: 'lease-grant', requestId: '', ttlMs });

describe('leases on the Raft leader', () => {
  it('each expire with their keys at their own deadline', () => {
    const member = new CoordinatorUnderTest().lead();
    const leases = [600, 300, 900].map((ttlMs, i) => {
      const leaseId = grant(member, `g${i}`, ttlMs);
      attach(member, leaseId);
      return leaseId;
    });
    const there = (): boolean[] => leases.map((leaseId) => isThere(member, leaseId));
    // Leases are not extended just because a member is unreachable.
    member.up.delete('n3');
    member.passMs(290);
    expect(there()).toEqual([true, true, true]);
    member.passMs(20);
    expect(there()).toEqual([true, false, true]);
    member.passMs(280);
    expect(there()).toEqual([true, false, true]);
    member.passMs(20);
    expect(there()).toEqual([false, false, true]);
    member.passMs(300);
    expect(there()).toEqual([false, false, false]);
    expect(member.state.store.leases.size).toBe(0);
  });

  it('get their full TTL on a keep-alive', () => {
    const member = new CoordinatorUnderTest().lead();
    const [kept, other] = [grant(member, 'a', 300), grant(member, 'b', 300)];
    attach(member, kept);
    attach(member, other);
    for (let n = 0; n < 3; n++) {
      member.passMs(200);
      member.tell('n1', { type: 'keep-lease', leaseId: kept }, 1);
    }
    expect([isThere(member, kept), isThere(member, other)]).toEqual([true, false]);
    expect(member.taken('n1/coordinator', 'lease-keeping')).toEqual([]);
    expect(keep(member, kept)).toEqual({ type: 'lease-kept', leaseId: kept, ttlMs: 300 });
    member.passMs(290);
    expect(isThere(member, kept)).toBe(true);
    member.passMs(20);
    expect(isThere(member, kept)).toBe(false);
    expect(keep(member, kept)).toMatchObject({ type: 'failed', requestId: '', error: 'lease-not-found' });
  });

  it('end immediately when revoked', () => {
    const member = new CoordinatorUnderTest().lead();
    const leaseId = grant(member, 'a', 300);
    attach(member, leaseId);
    expect(member.ask({ type: 'lease-revoke', requestId: 'r', leaseId })).toEqual([{ type: 'lease-revoked', leaseId }]);
    expect(isThere(member, leaseId)).toBe(false);
    expect(keep(member, leaseId)).toMatchObject({ type: 'failed', error: 'lease-not-found' });
  });

  it('are expired only by the leader, and get their full TTL from a new leader', () => {
    const member = new CoordinatorUnderTest().lead();
    const leaseId = grant(member, 'a', 700);
    attach(member, leaseId);
    member.passMs(600);
    member.follow('n2', put('k', 1));
    member.passMs(1000);
    expect(isThere(member, leaseId)).toBe(true);
    expect(member.taken('n2/raft', 'propose')).toEqual([]);
    member.lead();
    member.passMs(690);
    expect(isThere(member, leaseId)).toBe(true);
    member.passMs(20);
    expect(isThere(member, leaseId)).toBe(false);
  });

  it('cannot be renewed once their expiry is proposed, and expire in the next term if it is lost', () => {
    const member = new CoordinatorUnderTest().lead();
    const leaseId = grant(member, 'a', 100);
    attach(member, leaseId);
    member.takenUpTo = member.raft.commit;
    member.passMs(110);
    expect(isThere(member, leaseId)).toBe(true);
    expect(keep(member, leaseId)).toBeUndefined();
    member.takenUpTo = Infinity;
    member.follow('n2', put('k', 1));
    expect(member.heard().at(-1)).toMatchObject({ type: 'failed', error: 'unavailable' });
    member.lead().passMs(90);
    expect(isThere(member, leaseId)).toBe(true);
    member.passMs(20);
    expect(isThere(member, leaseId)).toBe(false);
  });

  it('expire soon after the leader accepts proposals again', () => {
    const member = new CoordinatorUnderTest().lead();
    const leaseId = grant(member, 'a', 100);
    attach(member, leaseId);
    const transfer: RaftMessage = { type: 'transfer-leadership', to: 'n3' };
    member.node.tell('n1/raft', transfer, { correlation: 1 });
    member.passMs(150);
    expect(isThere(member, leaseId)).toBe(true);
    member.passMs(200);
    expect(isThere(member, leaseId)).toBe(false);
  });

  it('are not expired by a stale leader', () => {
    const member = new CoordinatorUnderTest().follow('n2', GRANT(100));
    const { term } = member.raft;
    const late = { type: 'raft-status', role: 'leader', term, leader: 'n1', inContact: ['n1'] } as const;
    member.node.tell('n1/coordinator', late, { from: 'n1/raft' });
    member.passMs(200);
    expect(member.taken('n2/raft', 'propose')).toEqual([]);
  });

  it('get their full TTL from a snapshot, and are dropped if it lacks them', () => {
    const member = new CoordinatorUnderTest().lead();
    const lost = [grant(member, 'a', 300), grant(member, 'b', 300), grant(member, 'c', 300)];
    member.restore([GRANT(300), put('k', 1)]);
    const [left] = [...member.state.store.leases.keys()];
    expect(member.state.store.leases.size).toBe(1);
    expect(lost.slice(1)).not.toContain(left);
    member.lead();
    member.passMs(290);
    expect(member.store.leases.size).toBe(1);
    member.passMs(20);
    expect(member.store.leases.size).toBe(0);
  });

  it('that are known only from a snapshot expire normally', () => {
    const member = new CoordinatorUnderTest().follow();
    member.restore([GRANT(300), put('k', 1)]);
    member.lead().passMs(290);
    expect(member.store.leases.size).toBe(1);
    member.passMs(20);
    expect(member.store.leases.size).toBe(0);
  });
});

describe('the remaining TTL of a long lease', () => {
  const options = { checkpointEveryMs: 200 };
  const notesIn = ({ raft }: CoordinatorUnderTest): number =>
    raft.log.entries.filter(({ command }) => (command as StoreEntry | null)?.kind === 'lease-checkpoint').length;

  it('is checkpointed, and a new leader resumes from it', () => {
    const member = new CoordinatorUnderTest(options).lead();
    const leaseId = grant(member, 'a', 1000);
    attach(member, leaseId);
    member.passMs(600);
    expect(notesIn(member)).toBeGreaterThan(1);
    member.follow('n2', put('k', 1)).lead();
    member.passMs(390);
    expect(isThere(member, leaseId)).toBe(true);
    member.passMs(220);
    expect(isThere(member, leaseId)).toBe(false);
  });

  it('is reset by a keep-alive, even across a leader change', () => {
    const member = new CoordinatorUnderTest(options).lead();
    const leaseId = grant(member, 'a', 1000);
    attach(member, leaseId);
    member.passMs(600);
    expect(keep(member, leaseId)).toEqual({ type: 'lease-kept', leaseId, ttlMs: 1000 });
    member.follow('n2', put('k', 1)).lead();
    member.passMs(990);
    expect(isThere(member, leaseId)).toBe(true);
  });
});

describe('leases on a Raft follower', () => {
  it('are renewed through the leader’s coordinator, whose response is relayed', () => {
    const member = new CoordinatorUnderTest();
    expect(keep(member, 'l')).toMatchObject({ type: 'failed', error: 'unavailable' });
    member.follow('n3', GRANT(300));
    const answers: [object, object][] = [
      [
        { ttlMs: 300, error: '' },
        { type: 'lease-kept', leaseId: 'l', ttlMs: 300 },
      ],
      [
        { ttlMs: 0, error: 'lease-not-found' },
        { type: 'failed', requestId: '', error: 'lease-not-found' },
      ],
      [
        { ttlMs: 0, error: 'unavailable' },
        { type: 'failed', requestId: '', error: 'unavailable' },
      ],
    ];
    for (const [answer, expected] of answers) {
      expect(keep(member, 'l')).toBeUndefined();
      const [asked] = member.taken('n3/coordinator', 'keep-lease');
      expect(asked?.message).toEqual({ type: 'keep-lease', leaseId: 'l' });
      member.tell('n3', { type: 'lease-keeping', leaseId: 'l', ...answer }, -(asked?.correlation ?? 0));
      expect(member.heard().at(-1)).toMatchObject(expected);
    }
  });

  it('are not renewed locally', () => {
    const member = new CoordinatorUnderTest().follow('n2', GRANT(300));
    const [leaseId = ''] = [...member.store.leases.keys()];
    member.tell('n3', { type: 'keep-lease', leaseId }, 9);
    const [asked] = member.taken('n2/raft', 'read-index');
    const confirmed = { type: 'read-index-confirmed', index: member.raft.applied } as const;
    member.node.tell('n1/raft', confirmed, { from: 'n2/raft', correlation: -(asked?.correlation ?? 0) });
    member.settle();
    expect(member.taken('n3/coordinator', 'lease-keeping')).toMatchObject([
      { message: { leaseId, ttlMs: 0, error: 'unavailable' }, correlation: -9 },
    ]);
  });
});
