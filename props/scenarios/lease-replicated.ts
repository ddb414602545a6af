import { LEASE_FAULT_POINTS } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { RAFT_FAULT_POINTS } from '../../protocols/raft/index.js';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import type { Scenario, Setup } from '../../sim/index.js';
import {
  LEASE_KEEPER,
  leaseKeeper,
  replicatedLeaseProperties,
  type LeaseKeeperParams,
} from '../lease-replicated/index.js';
import {
  bearableDriftPpm,
  drawLeaseWorkload,
  drawReads,
  drawUse,
  marginOf,
  simulateSlowWrite,
  storePrograms,
  type StoreNodeParams,
} from '../lease/index.js';
import { nodesWith } from './nodes.js';

const FAULT_MS = 15_000;
const HEAL_MS = 10_000;
const SINK = 'sink';
/** The maximum clock drift that Raft's lease reads tolerate. */
const LEASE_READS_DRIFT_MAX_PPM = 100_000;

/**
 * The Raft timings to pick from. Short election timeouts cause frequent leader changes. With a wide timeout range, a
 * leader takes a long time to notice that it has been replaced.
 */
const TIMINGS = [
  { electionTimeoutMs: { min: 150, max: 300 }, heartbeatMs: 60 },
  { electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 100 },
  { electionTimeoutMs: { min: 150, max: 3000 }, heartbeatMs: 60 },
  { electionTimeoutMs: { min: 250, max: 5000 }, heartbeatMs: 100 },
] as const;

/**
 * `keeper` configures a test client that keeps renewing a lease. It is optional because older saved regression cases
 * lack it.
 */
type NodeParams = StoreNodeParams & { readonly keeper?: LeaseKeeperParams & { readonly nodes: readonly string[] } };

/** Faults that depose a primary, or that delay the next primary in learning the commit index. */
const DEPOSING_FAULTS = Object.freeze([
  'partition',
  'partition-one-way',
  'partition-bridge',
  'crash',
  'crash-loop',
  'pause',
  'slow-link',
  'latency-offset',
  'hold',
  'clog',
]);

/**
 * The `lease` scenario with the store replicated by Raft across 3 or 5 nodes, and 2 or 3 members as its clients. The
 * store nodes have the server role, so only a minority of them fails at a time. Members are not part of any quorum, so
 * any number of them may crash, pause or be partitioned.
 */
export const leaseReplicatedScenario: Scenario = builtInScenario({
  name: 'lease-replicated',
  programs: withKeepers(),
  setup,
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    maxFaults: 20,
    reactTo: [
      'lock-held',
      'txn-applied',
      'lease-granted',
      'lease-expired',
      'primary-promoted',
      'raft-became-candidate',
    ],
    reactToMessages: ['store-keep-alive', 'append-entries', 'append-accepted', 'request-vote'],
    reactAgain: true,
    cutsSpareClients: true,
    oftenOnly: DEPOSING_FAULTS,
    maxDriftPpm: (setup) => bearableDriftPpm(marginOf(setup)),
    leavesBroken: true,
    faultPoints: [...STORAGE_FAULT_POINTS, ...RAFT_FAULT_POINTS, ...LEASE_FAULT_POINTS],
  },
  whyNotOwed,
  properties: replicatedLeaseProperties,
  sometimesAfterSeeds: 200,
  simulateWork: simulateSlowWrite,
});

/** Adds the `leaseKeeper` client, which renews a lease, to the members that the setup lists in `keeper.nodes`. */
function withKeepers(): Scenario['programs'] {
  const programs = storePrograms(replicatedLeaseCoordinator);
  return Object.freeze({
    ...programs,
    member(node: string, params: Plain): readonly ActorSpec[] {
      const { keeper, stores = [] } = params as NodeParams;
      const others = programs['member']?.(node, params) ?? [];
      if (keeper?.nodes.includes(node) !== true) return others;
      return [...others, { name: LEASE_KEEPER, definition: leaseKeeper, params: { ...keeper, stores } }];
    },
  });
}

/**
 * Returns the reason to skip the liveness checks, or undefined if they apply. They apply whenever a majority of the
 * store nodes is healthy, however many members are down.
 */
function whyNotOwed({ nodes }: Setup, core: readonly string[]): string | undefined {
  const stores = nodes.filter(({ program }) => program === 'store');
  const up = stores.filter(({ id }) => core.includes(id)).length;
  return 2 * up > stores.length ? undefined : `no quorum: only ${up} of ${stores.length} store nodes are up and healed`;
}

function setup(random: Random): Setup {
  const names = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, n) => prefix + (n + 1));
  const stores = names('s', pickOne(random, [3, 3, 3, 5]));
  const members = names('n', random.between(2, 3));
  const sessionTtlMs = pickOne(random, [1000, 2000, 3000]);
  const clockMarginPercent = pickOne(random, [0, 10, 30]);
  const driftPpm = bearableDriftPpm(clockMarginPercent);
  const timing = pickOne(random, TIMINGS);
  const drawn = {
    ...timing,
    compactAfterEntries: pickOne(random, [40, 200, 2000]),
    keepEntries: pickOne(random, [0, 10]),
    snapshotChunkBytes: pickOne(random, [2000, 65_536]),
    maxEntriesPerAppend: pickOne(random, [4, 64]),
    forwardTimeoutMs: 1000,
    preVote: random.between(0, 2) > 0,
    // Without CheckQuorum, a partitioned leader considers itself leader until the partition heals.
    checkQuorum: random.between(0, 1) > 0,
    leaseReads: random.between(0, 1) === 0 && driftPpm <= LEASE_READS_DRIFT_MAX_PPM ? { maxDriftPpm: driftPpm } : null,
  };
  // Use the same size for network chunks and disk writes, so that a snapshot that is sent in many chunks is also
  // written in many steps.
  const raft = { ...drawn, snapshotStepBytes: drawn.snapshotChunkBytes };
  const nodeParams: NodeParams = {
    stores,
    members,
    coordinator: {
      member: { sessionTtlMs, keepAliveEveryMs: sessionTtlMs / 5, clockMarginPercent },
      // Small limits make the store compact its history and split batches within a short simulation.
      store: {
        raft,
        limits: { historyEvents: pickOne(random, [40, 200, 10_000]) },
        maxEventsPerBatch: pickOne(random, [1, 8, 256]),
        fragmentBytes: pickOne(random, [150, 1_000_000, 1_000_000]),
        checkpointEveryMs: pickOne(random, [200, 600, 300_000]),
        // A newly elected store leader extends every lease by `extendMs`. Zero is also safe. It lets leases expire
        // sooner on the new leader, while the old leader may still consider them valid.
        extendMs: pickOne(random, [0, timing.electionTimeoutMs.max]),
      },
    },
    ...drawUse(random, SINK, [60, 150, 400]),
    keeper: {
      nodes: members.slice(0, random.between(1, 2)),
      ttlMs: pickOne(random, [1000, 2000, 4000]),
      everyMs: pickOne(random, [500, 1000]),
      hastyMs: pickOne(random, [5, 10]),
      keepAlives: pickOne(random, [3, 10, 30]),
    },
  };
  const node = nodesWith(nodeParams);
  return {
    nodes: [
      ...stores.map((id) => node(id, 'store', 'server')),
      // The members are clients of the store, but get the simulator role `store`. Nodes with that role can suffer every
      // fault, and the fault injector does not keep a majority of them alive as it does for `server` nodes.
      ...members.map((id) => node(id, 'member', 'store')),
      node(SINK, 'sink', 'sink'),
    ],
    workload: [
      ...drawLeaseWorkload(random, members, FAULT_MS + HEAL_MS - 3000, [200, 500, 1500]),
      ...drawReads(random, members, FAULT_MS, pickOne(random, [100, 400])),
    ].sort((left, right) => left.atMs - right.atMs),
  };
}
