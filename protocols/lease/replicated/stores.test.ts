import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Durable } from '../../../runtime/actor/actor.js';
import type { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { applyCommand, stateHash, type StoreCommand } from '../../store/index.js';
import type { StoreRequest } from '../messages.js';
import type { LeaseServerOptions } from '../server/state.js';
import {
  advance,
  advanceSlowly,
  ask,
  durableOf,
  execute,
  grant,
  put,
  read,
  replicated,
  round,
  settle,
  single,
} from './stores.fixture.js';

// One suite for the guarantees shared by the single-node and the replicated lease store.

const kinds = [single, replicated].map((kind) => ({
  ...kind,
  storeNode: (
    options: Partial<LeaseServerOptions> = {},
    found?: ReadonlyMap<string, Durable>,
    incarnations?: number,
  ): HandDrivenNode => kind.make(options, found, incarnations),
}));

describe.each(kinds)('$name: requests', ({ storeNode, storeOf }) => {
  it('responds and sends events only once the write is durable', () => {
    const node = storeNode();
    ask(node, round([{ watchId: 'w', prefix: 'k', nextRevision: 1 }]));
    const before = node.sent.length;
    const request: StoreRequest = { type: 'store-execute', command: put('c#1', 'k') };
    node.tell('n1/lease-store', request);
    expect(node.sent.length).toBe(before);
    expect(node.types()).not.toContain('revision-made');
    settle(node);
    expect(node.sent.slice(before).map((envelope) => envelope.message.type)).toEqual([
      'store-watch-batch',
      'store-executed',
    ]);
  });

  it('returns the original response for a duplicate request', () => {
    const node = storeNode();
    const first = execute(node, put('c#1', 'k'));
    execute(node, put('c#2', 'k'));
    expect(execute(node, put('c#1', 'k'))).toEqual(first);
    expect(storeOf(node).revision).toBe(2);
    expect(node.types()).toContain('request-repeated');
  });

  it('recovers the same state from snapshot and log', async () => {
    const command = fc.oneof(
      fc
        .record({ n: fc.nat(20), key: fc.constantFrom('a', 'b', 'c'), lease: fc.constantFrom('', 'lease-1') })
        .map(({ n, key, lease }) => put(`c#${n}`, key, lease)),
      fc.nat(20).map((n) => grant(`g#${n}`, 5000)),
      fc.nat(20).map((n): StoreCommand => ({ kind: 'lease-revoke', requestId: `v#${n}`, leaseId: 'lease-1' })),
      fc.nat(9).map((n): StoreCommand => ({ kind: 'compact', requestId: `k#${n}`, revision: n })),
    );
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 40 }), fc.integer({ min: 1, max: 9 }), (commands, snapshotEvery) => {
        const first = storeNode({ snapshotEvery });
        for (const next of commands) execute(first, next);
        const second = storeNode({ snapshotEvery }, durableOf(first));
        expect(stateHash(storeOf(second))).toBe(stateHash(storeOf(first)));
      }),
      { numRuns: 60 },
    );
  });

  it('explains why a request is invalid and keeps serving', () => {
    const node = storeNode({ maxWatchesPerSession: 1, maxSessions: 1 });
    expect(execute(node, put('', 'k'))).toMatchObject({ outcome: { error: 'invalid' } });
    expect(execute(node, { kind: 'lease-expire', leaseId: 'lease-1' })).toMatchObject({
      outcome: { error: 'invalid' },
    });
    expect(execute(node, put('c#1', ''))).toMatchObject({
      outcome: { error: 'invalid', detail: 'then[0].key: is empty' },
    });
    expect(read(node, [{ kind: 'delete', key: 'k' }])).toMatchObject({
      type: 'store-read-failed',
      detail: expect.stringMatching(/use a transaction/),
    });
    expect(read(node, [{ kind: 'range', prefix: '', limit: -1 }])).toMatchObject({
      detail: expect.stringMatching(/limit: -1 is negative/),
    });
    const two = [
      { watchId: 'one', prefix: '', nextRevision: 0 },
      { watchId: 'two', prefix: '', nextRevision: 0 },
    ];
    expect(ask(node, round(two))).toMatchObject([
      { type: 'store-watch-batch', watchId: 'one' },
      {
        type: 'store-watch-failed',
        watchId: 'two',
        error: 'invalid',
        detail: expect.stringMatching(/at most 1 watches/),
      },
    ]);
    const other: StoreRequest = { ...round(two.slice(0, 1)), session: 'other' } as StoreRequest;
    expect(ask(node, other)).toMatchObject([{ type: 'store-watch-failed', error: 'unavailable' }]);
    expect(execute(node, put('c#2', 'k'))).toMatchObject({ outcome: { kind: 'txn-done', revision: 1 } });
  });
});

describe.each(kinds)('$name: leases', ({ storeNode, storeOf }) => {
  const incarnations = (node: HandDrivenNode, leaseId = 'lease-1'): boolean => storeOf(node).leases.has(leaseId);

  it('expires a lease and its keys exactly at its deadline', () => {
    const node = storeNode();
    execute(node, grant('c#1', 1000));
    execute(node, put('c#2', 'a', 'lease-1'));
    advance(node, 600_000);
    expect(ask(node, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 7 })).toEqual([
      { type: 'store-kept', leaseId: 'lease-1', attempt: 7, ttlMs: 1000 },
    ]);
    advance(node, 999_999);
    expect(incarnations(node)).toBe(true);
    advance(node, 1);
    expect(incarnations(node)).toBe(false);
    expect(read(node, [{ kind: 'get', key: 'a' }])).toMatchObject({ results: [{ kind: 'get', found: null }] });
    expect(ask(node, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 8 })).toEqual([
      { type: 'store-lease-gone', leaseId: 'lease-1', attempt: 8 },
    ]);
  });

  it('expires a lease before responding if the timer is late', () => {
    const node = storeNode();
    execute(node, grant('c#1', 1000));
    node.nowUs += 1_000_000;
    const [answer] = ask(node, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 1 });
    expect(answer?.type).toBe('store-lease-gone');
  });

  it('resumes from the last checkpointed TTL after a restart', () => {
    const params = { checkpointEveryMs: 400 };
    const first = storeNode(params);
    execute(first, grant('c#1', 1000));
    advanceSlowly(first, 500);
    const second = storeNode(params, durableOf(first));
    // The remaining TTL is checkpointed every 200 ms, and the last checkpoint recorded 600 ms.
    expect(ask(second, { type: 'store-time-to-live', readId: 'r', leaseId: 'lease-1', keys: true })).toMatchObject([
      { type: 'store-lease-time-left', ttlMs: 1000, remainingMs: 600, keys: [] },
    ]);
    advance(second, 599_999);
    expect(incarnations(second)).toBe(true);
    advance(second, 1);
    expect(incarnations(second)).toBe(false);
  });

  it('extends a lease by at most the checkpoint interval per restart', () => {
    const params = { checkpointEveryMs: 100 };
    let node = storeNode(params);
    let found: ReadonlyMap<string, Durable> | undefined;
    execute(node, grant('c#1', 1000));
    for (let incarnation = 0; incarnation < 6; incarnation++) {
      advanceSlowly(node, 180);
      found = durableOf(node, found);
      node = storeNode(params, found, incarnation + 1);
    }
    const { remainingMs } = storeOf(node).leases.get('lease-1') ?? { remainingMs: 0 };
    expect(remainingMs).toBe(1000 - 6 * 150);
  });

  it('restores the full TTL on a keep-alive, regardless of checkpoints', () => {
    const node = storeNode({ checkpointEveryMs: 400 });
    execute(node, grant('c#1', 1000));
    advanceSlowly(node, 500);
    expect(storeOf(node).leases.get('lease-1')?.remainingMs).toBe(600);
    ask(node, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 1 });
    expect(ask(node, { type: 'store-time-to-live', readId: 'r', leaseId: 'lease-1', keys: false })).toMatchObject([
      { remainingMs: 1000 },
    ]);
  });

  it('does not fall back to a checkpoint older than the last keep-alive', () => {
    const params = { checkpointEveryMs: 400 };
    const first = storeNode(params);
    execute(first, grant('c#1', 1000));
    advanceSlowly(first, 500);
    ask(first, { type: 'store-keep-alive', leaseId: 'lease-1', attempt: 1 });
    const second = storeNode(params, durableOf(first));
    advance(second, 999_000);
    expect(incarnations(second)).toBe(true);
  });

  it('reports a lease’s remaining TTL and sorted keys, and lists leases', () => {
    const node = storeNode();
    execute(node, { kind: 'lease-grant', requestId: 'c#1', ttlMs: 1000, leaseId: 'mine' });
    execute(node, grant('c#2', 2000));
    for (const [n, key] of ['b', 'a'].entries()) execute(node, put(`c#${n + 3}`, key, 'mine'));
    advance(node, 250_000);
    const question: StoreRequest = { type: 'store-time-to-live', readId: 'r', leaseId: 'mine', keys: true };
    const times = { ttlMs: 1000, remainingMs: 750 };
    expect(ask(node, question)).toEqual([
      { type: 'store-lease-time-left', readId: 'r', leaseId: 'mine', ...times, keys: ['a', 'b'], more: false },
    ]);
    expect(ask(node, { type: 'store-leases', readId: 'l' })).toEqual([
      { type: 'store-leases-listed', readId: 'l', leases: ['mine', 'lease-1'], more: false },
    ]);
    expect(ask(node, { ...question, leaseId: 'no' })).toMatchObject([{ type: 'store-lease-unknown', leaseId: 'no' }]);
    const again = execute(node, { kind: 'lease-grant', requestId: 'c#9', ttlMs: 1000, leaseId: 'mine' });
    expect(again).toMatchObject({ outcome: { kind: 'failed', error: 'lease-exists' } });
  });

  it('lists at most 10,000 leases or keys and reports truncation', () => {
    const node = storeNode();
    execute(node, grant('c#1', 1000));
    const addKeys = (from: number, to: number): void => {
      const keys = Array.from({ length: to - from }, (_, n) => `k${String(from + n).padStart(5, '0')}`);
      const then = keys.map((key) => ({ kind: 'put' as const, key, value: 1, leaseId: 'lease-1' }));
      applyCommand(storeOf(node), { kind: 'txn', requestId: '', compare: [], then, else: [] });
    };
    const listed = (request: StoreRequest): unknown => {
      const [answer] = ask(node, request);
      if (answer?.type === 'store-leases-listed') return [answer.leases.length, answer.leases[0], answer.more];
      return answer?.type === 'store-lease-time-left' && [answer.keys.length, answer.keys.at(-1), answer.more];
    };
    const keys: StoreRequest = { type: 'store-time-to-live', readId: 'r', leaseId: 'lease-1', keys: true };
    for (let from = 0; from < 10_000; from += 100) addKeys(from, from + 100);
    expect(listed(keys)).toEqual([10_000, 'k09999', false]);
    addKeys(10_000, 10_001);
    expect(listed(keys)).toEqual([10_000, 'k09999', true]);
    expect(listed({ ...keys, keys: false })).toEqual([0, undefined, false]);
    for (const [leases, more] of [
      [10_000, false],
      [10_001, true],
    ] as const) {
      while (storeOf(node).leases.size < leases) applyCommand(storeOf(node), grant('', 1000));
      expect(listed({ type: 'store-leases', readId: 'r' })).toEqual([10_000, 'lease-1', more]);
    }
  });
});

describe.each(kinds)('$name: watches', ({ storeNode, serverOf }) => {
  it('delivers every revision from the requested one, with previous entries', () => {
    const node = storeNode();
    for (const n of [1, 2]) execute(node, put(`c#${n}`, 'k'));
    const watches = [{ watchId: 'w', prefix: 'k', nextRevision: 2, previous: true }];
    const [batch] = ask(node, { type: 'store-watch', session: 's', round: 1, watches });
    expect(batch).toMatchObject({ fromRevision: 2, nextRevision: 3, changes: [{ revision: 2 }] });
    expect(batch).toMatchObject({ changes: [{ events: [{ previous: { modRevision: 1, version: 1 } }] }] });
    const plain = ask(node, round([{ watchId: 'x', prefix: 'k', nextRevision: 1 }], 2))[0];
    expect(JSON.stringify(plain)).not.toContain('previous');
  });

  it('omits previous entries from before the compacted revision', () => {
    const node = storeNode();
    for (const n of [1, 2, 3]) execute(node, put(`c#${n}`, 'k'));
    execute(node, { kind: 'compact', requestId: 'c#4', revision: 2 });
    const watches = [{ watchId: 'w', prefix: 'k', nextRevision: 2, previous: true }];
    const [batch] = ask(node, { type: 'store-watch', session: 's', round: 1, watches });
    const changes = batch?.type === 'store-watch-batch' ? batch.changes : [];
    expect(changes.map(({ events }) => events[0]?.previous?.modRevision)).toEqual([undefined, 2]);
  });

  it('starts "from now on" after the current revision', () => {
    const node = storeNode();
    execute(node, put('c#1', 'k'));
    expect(ask(node, round([{ watchId: 'w', prefix: 'k', nextRevision: 0 }]))).toMatchObject([
      { type: 'store-watch-batch', fromRevision: 2, nextRevision: 2, changes: [] },
    ]);
  });

  it('ends a watch whose revision is compacted', () => {
    const node = storeNode();
    for (const n of [1, 2, 3]) execute(node, put(`c#${n}`, 'k'));
    execute(node, { kind: 'compact', requestId: 'c#4', revision: 2 });
    const watches = [{ watchId: 'w', prefix: '', nextRevision: 1 }];
    expect(ask(node, round(watches))).toMatchObject([{ type: 'store-watch-failed', error: 'compacted' }]);
  });

  it('does not end a watch that lost no events to compaction', () => {
    const node = storeNode();
    ask(node, round([{ watchId: 'w', prefix: 'w/', nextRevision: 0 }]));
    for (const n of [1, 2, 3, 4]) execute(node, put(`c#${n}`, `k${n}`));
    execute(node, { kind: 'compact', requestId: 'c#5', revision: 4 });
    const before = node.sent.length;
    execute(node, put('c#6', 'w/1'));
    const received = node.sent.slice(before).filter(({ to }) => to === 'n2/peer');
    expect(received.map(({ message }) => message).filter(({ type }) => type !== 'store-executed')).toMatchObject([
      { type: 'store-watch-batch', changes: [{ revision: 5, events: [{ entry: { key: 'w/1' } }] }] },
    ]);
  });

  it('removes an idle session and its watches', () => {
    const node = storeNode({ sessionIdleMs: 1000 });
    ask(node, round([{ watchId: 'w', prefix: '', nextRevision: 0 }]));
    advance(node, 1_000_000);
    advance(node, 1_000_000);
    expect(serverOf(node).sessions.size).toBe(0);
    expect(serverOf(node).hub.watches.size).toBe(0);
  });

  it('ignores a stale round', () => {
    const node = storeNode();
    ask(node, round([{ watchId: 'w', prefix: '', nextRevision: 0 }], 2));
    ask(node, round([], 1));
    expect(serverOf(node).hub.watches.size).toBe(1);
  });
});
