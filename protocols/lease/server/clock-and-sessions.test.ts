import { describe, expect, it } from 'vitest';
import type { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { StoreAnswer, StoreRequest, WatchSpec } from '../messages.js';
import { advance, ask, durableOf, execute, grant, put, settle, single } from '../replicated/stores.fixture.js';

const LEASE = 'lease-1';

function remainingMs(node: HandDrivenNode): number | undefined {
  const [answer] = ask(node, { type: 'store-time-to-live', readId: 'r', leaseId: LEASE, keys: false });
  return answer?.type === 'store-lease-time-left' ? answer.remainingMs : undefined;
}

function keepAlive(node: HandDrivenNode): string | undefined {
  return ask(node, { type: 'store-keep-alive', leaseId: LEASE, attempt: 1 })[0]?.type;
}

/** A store with a one-second lease that has one key. */
function withLease(options = {}): HandDrivenNode {
  const node = single.make(options);
  execute(node, grant('c#1', 1000));
  execute(node, put('c#2', 'k', LEASE));
  return node;
}

describe('the lease clock', () => {
  it('expires a lease exactly at its deadline, and a keep-alive just before restores the full TTL', () => {
    const node = withLease();
    advance(node, 999_000);
    expect(remainingMs(node)).toBe(1);
    expect(keepAlive(node)).toBe('store-kept');
    expect(remainingMs(node)).toBe(1000);
    advance(node, 999_999);
    expect(single.storeOf(node).entries.has('k')).toBe(true);
    advance(node, 1);
    expect(single.storeOf(node).entries.has('k')).toBe(false);
    expect([keepAlive(node), remainingMs(node)]).toEqual(['store-lease-gone', undefined]);
  });

  it('expires overdue leases before any response, even if the timer is late', () => {
    const requests: readonly StoreRequest[] = [
      { type: 'store-execute', command: put('c#9', 'other') },
      { type: 'store-read', readId: 'r', operations: [{ kind: 'get', key: 'k' }] },
      { type: 'store-time-to-live', readId: 'r', leaseId: LEASE, keys: false },
      { type: 'store-leases', readId: 'r' },
      { type: 'store-keep-alive', leaseId: LEASE, attempt: 1 },
      { type: 'store-watch', session: 's', round: 1, watches: [] },
      { type: 'store-watch-next', session: 's', watchId: 'w', nextRevision: 1 },
    ];
    for (const request of requests) {
      const node = withLease();
      node.nowUs += 1_000_000;
      ask(node, request);
      expect(single.storeOf(node).entries.has('k'), request.type).toBe(false);
    }
  });

  it('expires each lease at its own deadline, in any order of grants and revocations', () => {
    const node = single.make({});
    for (const [n, ttlMs] of [3000, 1000, 2000, 500].entries()) execute(node, grant(`c#${n + 1}`, ttlMs));
    execute(node, { kind: 'lease-revoke', requestId: 'c#9', leaseId: 'lease-4' });
    const living: number[] = [];
    for (let ms = 0; ms < 3500; ms += 500) {
      living.push(single.storeOf(node).leases.size);
      advance(node, 500_000);
    }
    expect(living).toEqual([3, 3, 2, 2, 1, 1, 0]);
  });

  it('writes no checkpoints for a lease that is renewed often enough', () => {
    const node = withLease({ checkpointEveryMs: 400 });
    const { lastLsn } = node.storage;
    for (let n = 0; n < 12; n++) {
      advance(node, 100_000);
      expect(keepAlive(node)).toBe('store-kept');
    }
    expect(node.storage.lastLsn).toBe(lastLsn);
  });

  it('resumes from the checkpoint after a restart and does not count downtime', () => {
    const first = withLease();
    advance(first, 400_000);
    first.node.stop();
    settle(first);
    const second = single.make({}, durableOf(first));
    expect(remainingMs(second)).toBe(600);
    advance(second, 600_000);
    expect(single.storeOf(second).leases.size).toBe(0);
  });
});

describe('watch sessions', () => {
  const round = (session: string, number: number, ...watchIds: string[]): StoreAnswer[] => {
    const watches: WatchSpec[] = watchIds.map((watchId) => ({ watchId, prefix: '', nextRevision: 1 }));
    return ask(node, { type: 'store-watch', session, round: number, watches });
  };
  const watching = (): string[] => [...single.serverOf(node).hub.watches.keys()];
  let node = single.make({});

  it('have exactly the watches listed in their latest round', () => {
    node = single.make({});
    round('s', 1, 'a', 'b');
    round('s', 3, 'b', 'c');
    round('s', 2, 'a');
    round('s', 3, 'a');
    round('two words', 1, 'a');
    round('', 1, 'a');
    expect(watching()).toEqual(['s b', 's c']);
    round('s', 4);
    expect(watching()).toEqual([]);
  });

  it('reject sessions and watches beyond the limits', () => {
    node = single.make({ maxSessions: 2, maxWatchesPerSession: 2 });
    const refused = [round('s', 1, 'a', 'b', 'c'), round('t', 1, 'a'), round('u', 1, 'a'), round('t', 2, 'a', 'b')];
    const errors = refused.map((answers) =>
      answers.flatMap((answer) => (answer.type === 'store-watch-failed' ? [`${answer.watchId} ${answer.error}`] : [])),
    );
    expect(errors).toEqual([['c invalid'], [], ['a unavailable'], []]);
    expect(watching()).toEqual(['s a', 's b', 't a', 't b']);
  });

  it('are kept while rounds keep arriving', () => {
    node = single.make({ sessionIdleMs: 1000 });
    for (let number = 1; number <= 8; number++) {
      round('s', number, 'a');
      advance(node, 400_000);
      expect(watching()).toEqual(['s a']);
    }
  });

  it('are each removed after the idle timeout', () => {
    node = single.make({ sessionIdleMs: 1000 });
    round('s', 1, 'a');
    advance(node, 400_000);
    round('t', 1, 'a');
    advance(node, 599_999);
    expect(watching()).toEqual(['s a', 't a']);
    advance(node, 1);
    expect(watching()).toEqual(['t a']);
    round('t', 2, 'a');
    advance(node, 1_000_000);
    expect(watching()).toEqual([]);
  });
});

describe('a watch', () => {
  const K = 4;
  let node = single.make({});
  let rounds = 0;
  function watching(...watches: (Partial<WatchSpec> & { readonly watchId: string })[]): StoreAnswer[] {
    const specs = watches.map((one): WatchSpec => ({ prefix: '', nextRevision: 1, ...one }));
    return ask(node, { type: 'store-watch', session: 's', round: ++rounds, watches: specs });
  }
  const next = (watchId: string, nextRevision: number, session = 's'): StoreAnswer[] =>
    ask(node, { type: 'store-watch-next', session, watchId, nextRevision });
  const start = (options = {}, ...keys: string[]): void => {
    node = single.make(options);
    rounds = 0;
    for (const [n, key] of keys.entries()) execute(node, put(`c#${n + 1}`, key));
  };
  const received = (answers: readonly StoreAnswer[]): unknown[] =>
    answers.map((answer) =>
      answer.type === 'store-watch-batch' ? answer.changes.map(({ revision }) => revision) : answer.type,
    );

  it.each([
    { before: 'b', after: 'b', expected: [[], []] },
    { before: 'b', after: 'a', expected: [[], [4]] },
    { before: 'a', after: 'b', expected: ['store-watch-failed'] },
  ])('resumes from a compacted position only if it has missed nothing: %j', ({ before, after, expected }) => {
    start();
    const spec = { watchId: 'w', prefix: 'a' };
    watching(spec);
    for (const [n, key] of [before, 'b', 'b'].entries()) execute(node, put(`c#${n + 1}`, key));
    execute(node, { kind: 'compact', requestId: 'c#4', revision: 3 });
    execute(node, put('c#5', after));
    expect(received(watching(spec))).toEqual(expected);
  });

  it('survives the trimming of a history that holds none of its events', () => {
    start({ limits: { historyEvents: 16 } });
    const spec = { watchId: 'w', prefix: 'a' };
    watching(spec);
    for (let n = 1; n <= 50; n++) execute(node, put(`c#${n}`, n < 50 ? 'b' : 'a'));
    expect(received(watching(spec))).toEqual([[], [50]]);
  });

  it('is rejected if its range can match no key, and accepted at the boundary', () => {
    const cases: readonly (readonly [Partial<WatchSpec>, boolean])[] = [
      [{ end: `${'k'.repeat(K)}\0` }, true],
      [{ end: `${'k'.repeat(K)}\0\0` }, false],
      [{ from: 'k'.repeat(K + 2) }, false],
      [{ prefix: 'k'.repeat(K + 2) }, false],
      [{ end: 'a' }, true],
      [{ end: '' }, false],
      [{ from: 'a', end: 'b' }, true],
      [{ from: 'a', end: 'a' }, false],
      [{ nextRevision: -1 }, false],
      [{ nextEvent: -1 }, false],
    ];
    for (const [filter, isAccepted] of cases) {
      start({ limits: { maxKeyLength: K } });
      const failures = watching({ watchId: 'w', ...filter }).filter(({ type }) => type === 'store-watch-failed');
      expect(failures, JSON.stringify(filter)).toMatchObject(isAccepted ? [] : [{ watchId: 'w', error: 'invalid' }]);
      expect(single.serverOf(node).hub.watches.size).toBe(isAccepted ? 1 : 0);
    }
  });

  it('that is up to date gets no batch unless it requests a report', () => {
    start({}, 'a');
    expect(received(watching({ watchId: 'w' }))).toEqual([[1]]);
    expect(received(watching({ watchId: 'w', nextRevision: 2 }))).toEqual([]);
    expect(watching({ watchId: 'w', nextRevision: 2, report: true })).toMatchObject([
      { type: 'store-watch-batch', fromRevision: 2, nextRevision: 2, revision: 1, changes: [] },
    ]);
  });

  it('gets its next matching batch on request, if the store knows it', () => {
    start({ batchesPerRequest: 1, maxEventsPerBatch: 1 }, 'a', 'b', 'a', 'a');
    expect(received(watching({ watchId: 'w', prefix: 'a' }))).toEqual([[1]]);
    expect(received(next('w', 2))).toEqual([[3]]);
    expect(received(next('w', 1))).toEqual([[1]]);
    for (const [watchId, revision, session] of [
      ['w', 0, 's'],
      ['x', 1, 's'],
      ['w', 1, 'other'],
    ] as const) {
      expect(next(watchId, revision, session)).toEqual([]);
    }
  });

  it('continues within a fragmented revision', () => {
    start({ batchesPerRequest: 1, fragmentBytes: 1 });
    const then = ['a', 'b', 'c'].map((key) => ({ kind: 'put' as const, key, value: 1, leaseId: '' }));
    execute(node, { kind: 'txn', requestId: 'c#1', compare: [], then, else: [] });
    const first = { fromRevision: 1, nextRevision: 1, nextEvent: 1, changes: [{ events: [{ entry: { key: 'a' } }] }] };
    expect(watching({ watchId: 'w' })).toMatchObject([first]);
    const place = { session: 's', watchId: 'w', nextRevision: 1, nextEvent: 2 };
    expect(ask(node, { type: 'store-watch-next', ...place })).toMatchObject([
      { fromRevision: 1, fromEvent: 2, nextRevision: 2, changes: [{ events: [{ entry: { key: 'c' } }] }] },
    ]);
  });

  it('continues from its position with the new filter when any option changes', () => {
    const changes: readonly [Partial<WatchSpec>, Partial<WatchSpec>][] = [
      [{ prefix: 'a' }, { prefix: 'b' }],
      [{ from: 'c' }, { from: 'b' }],
      [{ end: 'b' }, { end: 'c' }],
      [{ without: ['put'] }, { without: ['delete'] }],
      [{ without: ['put'] }, {}],
    ];
    for (const [before, after] of changes) {
      start({});
      watching({ watchId: 'w', ...before });
      watching({ watchId: 'w', ...after });
      const since = node.sent.length;
      execute(node, put('c#1', 'b'));
      const batches = node.sent.slice(since).filter(({ message }) => message.type === 'store-watch-batch');
      expect(batches, JSON.stringify(after)).toHaveLength(1);
    }
    start({}, 'b');
    watching({ watchId: 'w', nextRevision: 2 });
    watching({ watchId: 'w', nextRevision: 2, previous: true });
    execute(node, put('c#2', 'b'));
    expect(JSON.stringify(node.sent.at(-2)?.message)).toContain('previous');
  });

  it('frees its place in the session when it ends', () => {
    start({ maxWatchesPerSession: 1 }, 'a', 'a', 'a');
    execute(node, { kind: 'compact', requestId: 'c#9', revision: 3 });
    expect(watching({ watchId: 'old' })).toMatchObject([{ type: 'store-watch-failed', error: 'compacted' }]);
    expect(received(watching({ watchId: 'old' }, { watchId: 'new', nextRevision: 3 }))).toEqual([
      'store-watch-failed',
      [3],
    ]);
  });
});
