import { describe, expect, it } from 'vitest';
import type { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { fingerprintOf } from '../../store/index.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import { advance, ask, execute, grant, put, single } from '../replicated/stores.fixture.js';

// Property checks see a store only through these observations, both in simulation and in production.

/** Removes and returns the observations that the store has emitted since the last call. */
function observationsOf(node: HandDrivenNode): StoreObservation[] {
  const observed = node.observed.splice(0).map(({ observation }) => observation as StoreObservation);
  return observed.filter(({ type }) => (type as string) !== 'node-started');
}

describe('a store emits observations for', () => {
  it('each request and the revision it created', () => {
    const node = single.make({});
    observationsOf(node);
    execute(node, put('c#1', 'k'));
    execute(node, put('c#1', 'k'));
    execute(node, put('c#2', 'k', 'lease-9'));
    const absent = { key: 'k', target: 'version', operator: '=', operand: 0 } as const;
    const removal = [{ kind: 'delete', key: 'k' }] as const;
    execute(node, { kind: 'txn', requestId: 'c#3', compare: [absent], then: [], else: removal });
    execute(node, { kind: 'compact', requestId: 'c#4', revision: 2 });
    const entry = { key: 'k', value: fingerprintOf(1), createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
    const deleted = { ...entry, kind: 'delete', value: fingerprintOf(null), modRevision: 2 };
    const applied = { type: 'txn-applied', recovered: false } as const;
    const made = { type: 'revision-made', recovered: false } as const;
    expect(observationsOf(node)).toEqual([
      { ...applied, requestId: 'c#1', revision: 1, succeeded: true, error: '' },
      { ...made, revision: 1, cause: 'c#1', events: [{ kind: 'put', ...entry }] },
      { type: 'request-repeated', requestId: 'c#1' },
      { ...applied, requestId: 'c#2', revision: 1, succeeded: false, error: 'lease-not-found' },
      { ...applied, requestId: 'c#3', revision: 2, succeeded: false, error: '' },
      { ...made, revision: 2, cause: 'c#3', events: [deleted] },
      { type: 'history-compacted', revision: 2 },
    ]);
  });

  it('each lease’s TTL and the reason it ended', () => {
    const node = single.make({ checkpointEveryMs: 800 });
    observationsOf(node);
    execute(node, grant('c#1', 1000));
    execute(node, put('c#2', 'k', 'lease-1'));
    execute(node, grant('c#3', 500));
    const granted = { type: 'lease-granted', recovered: false, atMs: 0 };
    expect(observationsOf(node).filter(({ type }) => type === 'lease-granted')).toEqual([
      { ...granted, leaseId: 'lease-1', ttlMs: 1000, requestId: 'c#1' },
      { ...granted, leaseId: 'lease-2', ttlMs: 500, requestId: 'c#3' },
    ]);
    advance(node, 400_000);
    ask(node, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 1 });
    execute(node, { kind: 'lease-revoke', requestId: 'c#4', leaseId: 'lease-1' });
    advance(node, 100_000);
    const kept = [{ leaseId: 'lease-1', remainingMs: 1000 }];
    expect(observationsOf(node).filter(({ type }) => type !== 'revision-made')).toEqual([
      {
        type: 'leases-checkpointed',
        leases: [
          { leaseId: 'lease-1', remainingMs: 600 },
          { leaseId: 'lease-2', remainingMs: 100 },
        ],
        recovered: false,
        atMs: 400,
      },
      { type: 'lease-kept', leaseId: 'lease-1', ttlMs: 1000, atMs: 400 },
      { type: 'leases-checkpointed', leases: kept, recovered: false, atMs: 400 },
      { type: 'lease-revoked', leaseId: 'lease-1', requestId: 'c#4', recovered: false, atMs: 400 },
      { type: 'lease-expired', leaseId: 'lease-2', recovered: false, atMs: 500 },
    ]);
  });

  it('a watch that resumes from an unexpected position', () => {
    const node = single.make({});
    execute(node, put('c#1', 'k'));
    observationsOf(node);
    const watch = (round: number, nextRevision: number): void => {
      const watches = [{ watchId: 'w', prefix: 'k', nextRevision }];
      ask(node, { type: 'store-watch', session: 's', round, watches });
    };
    const resumed = { type: 'watch-resumed', session: 's', watchId: 'w', prefix: 'k' };
    watch(1, 0);
    watch(2, 2);
    watch(3, 1);
    expect(observationsOf(node)).toEqual([
      { ...resumed, fromRevision: 2 },
      { ...resumed, fromRevision: 1 },
    ]);
  });
});
