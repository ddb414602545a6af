import type { Durable } from '../../../runtime/actor/actor.js';
import { assert } from '../../../runtime/assert.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { Operation } from '../../coordinator/index.js';
import type { RaftState } from '../../raft/index.js';
import type { Store, StoreCommand } from '../../store/index.js';
import type { StoreAnswer, StoreRequest } from '../messages.js';
import { leaseStore } from '../server/server.js';
import type { LeaseServer, LeaseServerOptions, WatchServer } from '../server/state.js';
import { replicatedLeaseCoordinator } from './coordinator.js';
import type { ReplicaServer } from './state.js';

/** A kind of store under test: how to create a ready node and inspect it. */
export interface StoreKind {
  readonly name: string;
  /**
   * Creates a ready node from the options of the single-node store. To simulate a restart, pass the disk contents as
   * `found` and the number of earlier starts as `incarnations`.
   */
  make(
    options: Partial<LeaseServerOptions>,
    found?: ReadonlyMap<string, Durable>,
    incarnations?: number,
  ): HandDrivenNode;
  storeOf(node: HandDrivenNode): Store;
  serverOf(node: HandDrivenNode): WatchServer;
}

/** Syncs the disk until all writes are durable. */
export function settle(node: HandDrivenNode): void {
  for (let n = 0; n < 100 && node.storage.durableLsn < node.storage.lastLsn; n++) node.storage.sync();
  assert(node.storage.durableLsn === node.storage.lastLsn, 'all writes must become durable');
}

/** Sends a request, syncs the disk, and returns the responses. */
export function ask(node: HandDrivenNode, request: StoreRequest): StoreAnswer[] {
  const before = node.sent.length;
  node.tell('n1/lease-store', request);
  settle(node);
  const answers = node.sent.slice(before).map((envelope) => envelope.message as StoreAnswer);
  return answers.filter(({ type }) => type !== 'store-watching');
}

export function execute(node: HandDrivenNode, command: StoreCommand): StoreAnswer | undefined {
  return ask(node, { type: 'store-execute', command }).find((answer) => answer.type === 'store-executed');
}

export function put(requestId: string, key: string, leaseId = ''): StoreCommand {
  return { kind: 'txn', requestId, compare: [], then: [{ kind: 'put', key, value: 1, leaseId }], else: [] };
}

export function grant(requestId: string, ttlMs: number): StoreCommand {
  return { kind: 'lease-grant', requestId, ttlMs };
}

export function read(node: HandDrivenNode, operations: Operation[]): StoreAnswer | undefined {
  return ask(node, { type: 'store-read', readId: 'r', operations })[0];
}

export function round(watches: { watchId: string; prefix: string; nextRevision: number }[], number = 1): StoreRequest {
  return { type: 'store-watch', session: 's', round: number, watches };
}

export function advance(node: HandDrivenNode, us: number): void {
  node.advance(us);
  settle(node);
}

/** Runs the steps of the single store's background snapshot, if it is taking one. */
export function finishSnapshot(node: HandDrivenNode): void {
  const isTaking = (): boolean => (node.node.stateOf('lease-store') as LeaseServer).taking !== undefined;
  for (let step = 0; step < 100 && isTaking(); step++) {
    const prepared = node.storage.prepared.get('lease-store');
    if (prepared !== undefined) prepared.state = 'ready';
    advance(node, 5_000);
  }
  assert(!isTaking(), 'the snapshot must finish');
}

/** Advances time in small steps, so that timers fire on time. */
export function advanceSlowly(node: HandDrivenNode, forMs: number): void {
  for (let ms = 0; ms < forMs; ms += 10) advance(node, 10_000);
}

/** Returns the disk contents that result from applying all of the node's writes to `found`. */
export function durableOf(
  node: HandDrivenNode,
  found: ReadonlyMap<string, Durable> = new Map(),
): ReadonlyMap<string, Durable> {
  const actors = new Set([...found.keys(), ...node.storage.records.flat().map(({ actor }) => actor)]);
  return new Map([...actors].map((actor) => [actor, durableOfActor(node, actor, found.get(actor))]));
}

function durableOfActor(node: HandDrivenNode, actor: string, found: Durable | undefined): Durable {
  const firstFound = found?.log.firstIndex ?? 1;
  let entries = (found?.log.entries ?? []).map((entry, offset) => ({ index: firstFound + offset, entry }));
  let { snapshot } = found ?? { snapshot: undefined };
  let firstIndex = firstFound;
  const cells = new Map(found?.cells ?? []);
  for (const write of node.storage.records.flat()) {
    if (write.actor !== actor) continue;
    if (write.kind === 'append') entries.push(write);
    else if (write.kind === 'put') cells.set(write.cell, write.value);
    else if (write.kind === 'snapshot') snapshot = write.value;
    else if (write.kind === 'compact') {
      entries = entries.filter(({ index }) => index > write.uptoIndex);
      firstIndex = Math.max(firstIndex, write.uptoIndex + 1);
    }
  }
  return { cells, log: { firstIndex, entries: entries.map(({ entry }) => entry) }, snapshot };
}

export const single: StoreKind = {
  name: 'store on one node',
  make(options, found, incarnations = 1) {
    const actors = [{ name: 'lease-store', definition: leaseStore, params: options as never }];
    return new HandDrivenNode(actors, found === undefined ? {} : { found, incarnations });
  },
  storeOf: (node) => (single.serverOf(node) as LeaseServer).store,
  serverOf: (node) => node.node.stateOf('lease-store') as LeaseServer,
};

/** Node `n1` of a replicated store, with short elections. */
export function replicaNode(
  stores: readonly string[],
  { raft = {}, ...store }: { readonly raft?: object; readonly [option: string]: unknown },
  found?: { readonly found: ReadonlyMap<string, Durable>; readonly incarnations: number },
): HandDrivenNode {
  const options = { ...store, raft: { electionTimeoutMs: { min: 50, max: 60 }, heartbeatMs: 10, ...raft } };
  const cluster = { members: ['m1'], stores };
  return new HandDrivenNode(replicatedLeaseCoordinator.storeActors('n1', cluster, { store: options as never }), found);
}

export function replicaServerOf(node: HandDrivenNode): ReplicaServer {
  return node.node.stateOf('lease-store') as ReplicaServer;
}

export function raftOf(node: HandDrivenNode): RaftState {
  return node.node.stateOf('raft') as RaftState;
}

/** The replicated store as a single-member Raft group. */
export const replicated: StoreKind = {
  name: 'replicated store',
  make({ snapshotEvery = 1000, ...given }, found, incarnations = 1) {
    const store = { ...given, extendMs: 0, raft: { compactAfterEntries: snapshotEvery, keepEntries: 0 } };
    const node = replicaNode(['n1'], store, found === undefined ? undefined : { found, incarnations });
    for (let ms = 0; ms < 200 && replicaServerOf(node).office !== 'primary'; ms++) advance(node, 1000);
    assert(replicaServerOf(node).office === 'primary', 'a single member must elect itself');
    return node;
  },
  storeOf: (node) => raftOf(node).replica.machine as Store,
  serverOf: replicaServerOf,
};
