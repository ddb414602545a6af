import { describe, expect, it } from 'vitest';
import type { Durable } from '../../../runtime/actor/actor.js';
import type { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
// Behaviour shared with the replicated store is tested in ../replicated/stores.test.ts.
import { durableOf, execute, finishSnapshot, grant, put, settle, single } from '../replicated/stores.fixture.js';
import { imageOfStore, type StoreCommand } from '../../store/index.js';
import { leaseStore } from './server.js';
import type { LeaseServer } from './state.js';

function serverOf(node: HandDrivenNode): LeaseServer {
  return node.node.stateOf('lease-store') as LeaseServer;
}

function executeAndSnapshot(node: HandDrivenNode, command: StoreCommand): void {
  execute(node, command);
  finishSnapshot(node);
}

describe('store on one node: its own log', () => {
  it('checkpoints all leases when it stops', () => {
    const first = single.make({});
    execute(first, grant('c#1', 1000));
    first.advance(300_000);
    first.node.stop();
    settle(first);
    const second = single.make({}, durableOf(first));
    expect(serverOf(second).store.leases.get('lease-1')?.remainingMs).toBe(700);
  });

  it('does not start with limits that reject an entry in its log', () => {
    const first = single.make({});
    execute(first, put('c#1', 'a-long-key'));
    const found = durableOf(first).get('lease-store') as Durable;
    expect(() => leaseStore.recover?.(found, { limits: { maxKeyLength: 3 } })).toThrow(
      /entry 1 of the log was accepted.*longer than 3 characters.*its original limits/,
    );
    expect(serverOf(single.make({}, durableOf(first))).store.revision).toBe(1);
  });

  it('keeps the limits stored in its snapshot', () => {
    const first = single.make({ snapshotEvery: 1 });
    executeAndSnapshot(first, put('c#1', 'a-long-key'));
    const second = single.make({ limits: { maxKeyLength: 3 } }, durableOf(first));
    expect(serverOf(second).store.limits.maxKeyLength).toBe(1024);
  });

  it('opens a snapshot that has its entries in the image', () => {
    const first = single.make({});
    execute(first, put('c#1', 'k'));
    const snapshot = { logIndex: 1, image: imageOfStore(serverOf(first).store) };
    const found = {
      ...(durableOf(first).get('lease-store') as Durable),
      snapshot,
      log: { firstIndex: 2, entries: [] },
    };
    const second = single.make({}, new Map([['lease-store', found]]));
    expect(imageOfStore(serverOf(second).store).entries).toMatchObject([{ key: 'k' }]);
  });

  it('replaces a long log with a snapshot', () => {
    const first = single.make({ snapshotEvery: 3 });
    for (const n of [1, 2, 3, 4, 5]) executeAndSnapshot(first, put(`c#${n}`, 'k'));
    expect(durableOf(first).get('lease-store')?.log.entries.length).toBeLessThan(3);
    const second = single.make({ snapshotEvery: 3 }, durableOf(first));
    expect(serverOf(second).logged).toBeLessThan(3);
    expect(serverOf(second).store.revision).toBe(5);
  });

  it('does not replay entries that the snapshot includes', () => {
    const first = single.make({ snapshotEvery: 2 });
    for (const n of [1, 2, 3]) executeAndSnapshot(first, put(`c#${n}`, 'k'));
    const found = durableOf(first).get('lease-store') as Durable;
    const entries = first.storage.records.flat().flatMap((write) => (write.kind === 'append' ? [write.entry] : []));
    const whole = { ...found, log: { firstIndex: 1, entries } };
    const second = single.make({}, new Map([['lease-store', whole]]));
    expect(entries).toHaveLength(3);
    expect(second.observed.map(({ observation }) => observation)).toContainEqual(
      expect.objectContaining({ type: 'store-opened', revision: 3, replayed: 1 }),
    );
  });

  it('delays a snapshot until the log is durable', () => {
    const node = single.make({ snapshotEvery: 3 });
    const snapshots = (): number => node.storage.records.flat().filter(({ kind }) => kind === 'snapshot').length;
    for (const n of [1, 2, 3])
      node.tell('n1/lease-store', { type: 'store-execute', command: put(`c#${n}`, 'k') } as never);
    // The snapshot starts while the disk is one entry behind.
    node.storage.sync(node.storage.lastLsn - 1);
    for (let step = 0; step < 10; step++) {
      node.advance(5_000);
      for (const prepared of node.storage.prepared.values()) prepared.state = 'ready';
    }
    expect(snapshots()).toBe(0);
    finishSnapshot(node);
    expect(snapshots()).toBe(1);
  });

  it('takes a snapshot once the log has `snapshotEvery` entries', () => {
    const calm = single.make({ snapshotEvery: 3 });
    for (const n of [1, 2]) executeAndSnapshot(calm, put(`c#${n}`, 'k'));
    expect(calm.types()).not.toContain('store-snapshot');
    executeAndSnapshot(calm, put('c#3', 'k'));
    expect(calm.types()).toContain('store-snapshot');
  });

  it('observes the entries after the snapshot as recovered at startup', () => {
    const first = single.make({ snapshotEvery: 2 });
    execute(first, put('c#1', 'a'));
    executeAndSnapshot(first, { kind: 'lease-grant', requestId: 'c#2', ttlMs: 1000 });
    execute(first, put('c#3', 'b'));
    const observationsOf = (node: HandDrivenNode): unknown[] => node.observed.map(({ observation }) => observation);
    expect(observationsOf(first)).toContainEqual(expect.objectContaining({ type: 'txn-applied', recovered: false }));
    expect(observationsOf(single.make({}, durableOf(first)))).toMatchObject([
      { type: 'node-started' },
      { type: 'store-opened', revision: 2, leases: ['lease-1'], replayed: 1 },
      { type: 'txn-applied', requestId: 'c#3', revision: 2, recovered: true },
      { type: 'revision-made', revision: 2, recovered: true },
      { type: 'lease-times-restored', leases: [{ leaseId: 'lease-1', remainingMs: 1000 }] },
    ]);
  });
});
