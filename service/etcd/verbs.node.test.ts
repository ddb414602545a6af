import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Operation } from '../../protocols/coordinator/index.js';
import type { Outcome } from '../../protocols/store/index.js';
import { TestStore } from './test-store.fixture.js';
import { hasPrograms, startEtcd, type EtcdCluster } from './etcd-cluster.fixture.js';

const put = (key: string, leaseId = ''): Operation => ({ kind: 'put', key, value: 1, leaseId });
const requestId = '';

describe.skipIf(!hasPrograms('the operations of a store in etcd', 'etcd'))('a store in etcd', () => {
  let etcd: EtcdCluster;
  let asked: TestStore;
  beforeAll(async () => {
    etcd = await startEtcd();
    asked = new TestStore({ endpoints: etcd.endpoints });
  });
  afterAll(async () => {
    await asked.close();
    await etcd.close();
  });

  it('grants leases in whole seconds with generated ids, renews them, and revokes them with their keys', async () => {
    const granted = await asked.execute({ kind: 'lease-grant', requestId, ttlMs: 20_001 });
    expect(granted).toEqual({ kind: 'lease-granted', leaseId: expect.stringMatching(/^[1-9]\d*$/), ttlMs: 21_000 });
    const { leaseId } = granted as Extract<Outcome, { kind: 'lease-granted' }>;
    await asked.change(put('leased/b', leaseId), put('leased/a', leaseId));

    const kept = asked.waitFor('store-kept', () => true);
    asked.store.take({ type: 'store-keep-alive', leaseId, attempt: 7 });
    expect(await kept).toEqual({ type: 'store-kept', leaseId, attempt: 7, ttlMs: 21_000 });

    const response = asked.waitFor('store-lease-time-left', () => true);
    asked.store.take({ type: 'store-time-to-live', readId: 'left', leaseId, keys: true });
    const { remainingMs, ...left } = await response;
    expect(remainingMs).toBeGreaterThan(0);
    expect(left).toMatchObject({ ttlMs: 21_000, keys: ['leased/a', 'leased/b'], more: false });

    const listed = asked.waitFor('store-leases-listed', () => true);
    asked.store.take({ type: 'store-leases', readId: 'all' });
    expect(await listed).toMatchObject({ leases: [leaseId], more: false });

    expect(await asked.execute({ kind: 'lease-revoke', requestId, leaseId })).toEqual({ kind: 'lease-ended', leaseId });
    expect(await asked.read({ kind: 'range', prefix: 'leased/', limit: 0 })).toMatchObject({
      results: [{ found: [] }],
    });
  });

  it('reports a lease as gone, even one whose id is invalid', async () => {
    for (const [leaseId, attempt] of [
      ['99', 1],
      ['lease-1', 2],
    ] as const) {
      const gone = asked.waitFor('store-lease-gone', (reply) => reply.attempt === attempt);
      asked.store.take({ type: 'store-keep-alive', leaseId, attempt });
      expect(await gone).toEqual({ type: 'store-lease-gone', leaseId, attempt });
      const unknown = asked.waitFor('store-lease-unknown', () => true);
      asked.store.take({ type: 'store-time-to-live', readId: leaseId, leaseId, keys: false });
      expect(await unknown).toEqual({ type: 'store-lease-unknown', readId: leaseId, leaseId });
    }
  });

  it('reports why a command failed', async () => {
    const errorOf = async (outcome: Promise<Outcome>): Promise<unknown> => {
      const { error, detail } = (await outcome) as Extract<Outcome, { kind: 'failed' }>;
      return [error, detail];
    };
    const granted = { kind: 'lease-grant', requestId, ttlMs: 60_000, leaseId: '5' } as const;
    await asked.execute(granted);
    expect(await errorOf(asked.execute(granted))).toEqual(['lease-exists', expect.stringContaining('choose another')]);
    const cases: readonly [Operation[], string, string][] = [
      [[put('k', '6')], 'lease-not-found', 'it has expired'],
      [[put('k', 'lease-6')], 'invalid', '"lease-6" is not a valid lease id'],
      [
        [{ kind: 'put', key: 'none', value: null, leaseId: '', ignoreValue: true }],
        'key-not-found',
        'create the key first',
      ],
      [[put('k'), put('k')], 'invalid', 'then[1].key: "k" is put twice'],
      [[{ kind: 'put', key: 'k', value: 'x'.repeat(1_700_000), leaseId: '' }], 'invalid', '--max-request-bytes'],
      [[{ kind: 'put', key: 'k', value: 'x'.repeat(4_000_000), leaseId: '' }], 'invalid', '--max-request-bytes'],
      [Array.from({ length: 129 }, (_, index) => put(`k${index}`)), 'invalid', '--max-txn-ops'],
      [[{ kind: 'get', key: 'k', revision: 9999 }], 'future-revision', 'future'],
    ];
    for (const [operations, error, detail] of cases) {
      expect(await errorOf(asked.change(...operations))).toEqual([error, expect.stringContaining(detail)]);
    }
    const compact = { kind: 'compact', requestId, revision: 2 } as const;
    await asked.execute(compact);
    expect(await errorOf(asked.execute(compact))).toEqual(['compacted', expect.any(String)]);
    expect(await errorOf(asked.execute({ kind: 'lease-expire', leaseId: '5' }))).toEqual([
      'invalid',
      expect.any(String),
    ]);
    expect(asked.outages).toEqual([]);
  });

  it('reads past and current revisions together, and fails only the compacted read', async () => {
    const { revision } = (await asked.change(put('past'))) as Extract<Outcome, { kind: 'txn-done' }>;
    await asked.change({ kind: 'delete', key: 'past' });
    const get = { kind: 'get', key: 'past' } as const;
    const reply = await asked.read({ ...get, revision: 1 }, get, { ...get, revision }, { ...get, revision: 9999 });
    expect(reply).toMatchObject({
      revision: revision + 1,
      results: [
        { kind: 'refused', error: 'compacted' },
        { kind: 'get', found: null },
        { kind: 'get', found: { key: 'past', modRevision: revision } },
        { kind: 'refused', error: 'future-revision', detail: expect.stringContaining(`at ${revision + 1}`) },
      ],
    });
    const bad = await asked.read(put('past'));
    expect(bad).toMatchObject({ type: 'store-read-failed', detail: expect.stringContaining('use a transaction') });
  });

  it('reads many megabytes in one request', async () => {
    const value = new Uint8Array(1_000_000);
    for (let index = 0; index < 20; index++) {
      await asked.change({ kind: 'put', key: `large/${index}`, value, leaseId: '' });
    }
    const reply = await asked.read({ kind: 'range', prefix: 'large/', limit: 0 });
    const [result] = reply.type === 'store-read-done' ? reply.results : [];
    const sizes = result?.kind === 'range' ? result.found.map((entry) => (entry.value as Uint8Array).length) : [];
    expect(sizes).toEqual(Array(20).fill(value.length));
  });
});
