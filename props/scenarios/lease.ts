import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { LEASE_FAULT_POINTS, leaseCoordinator } from '../../protocols/lease/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import { smallerMemberships, type Scenario, type Setup } from '../../sim/index.js';
import {
  bearableDriftPpm,
  drawLeaseWorkload,
  drawUse,
  leaseProperties,
  marginOf,
  simulateSlowWrite,
  storePrograms,
  type StoreNodeParams,
} from '../lease/index.js';
import { nodesWith } from './nodes.js';

const FAULT_MS = 15_000;
const HEAL_MS = 10_000;
const STORE = 'store';
const SINK = 'sink';

/**
 * One durable lease store and 3 or 4 members. Each member runs three actors. A worker acquires a lock through an
 * election, and uses its fencing token to write to the store and to an external resource (the sink). A client updates
 * registers with compare-and-set. A watcher follows the changes. Occasionally an operator revokes a session.
 */
export const leaseScenario: Scenario = builtInScenario({
  name: 'lease',
  programs: storePrograms(leaseCoordinator, [STORE]),
  setup,
  shrinkSetup: (setup) => smallerMemberships(setup, 3),
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    maxDown: 2,
    maxFaults: 16,
    reactTo: ['lock-held', 'lock-held', 'txn-applied', 'lease-expired'],
    maxDriftPpm: (setup) => bearableDriftPpm(marginOf(setup)),
    leavesBroken: true,
    faultPoints: [...STORAGE_FAULT_POINTS, ...LEASE_FAULT_POINTS],
    // A member keeps no state outside the store, so it can be replaced by a fresh node. The replacement has a new
    // incarnation number.
    alsoFaults: ['replace'],
  },
  // Members need only the store, not a quorum.
  whyNotOwed: (_setup, core) => (core.includes(STORE) ? undefined : 'the store is still down or faulty'),
  properties: leaseProperties,
  sometimesAfterSeeds: 200,
  simulateWork: simulateSlowWrite,
});

function setup(random: Random, params: Plain): Setup {
  const given = (params ?? {}) as { readonly members?: number };
  const count = given.members ?? random.between(3, 4);
  const members = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  const sessionTtlMs = pickOne(random, [1000, 2000, 3000]);
  const nodeParams: StoreNodeParams = {
    members,
    coordinator: {
      // Some seeds use no safety margin for clock drift. A margin can mask bugs, and none is needed when all clocks run
      // at the same rate. See `bearableDriftPpm`.
      member: { sessionTtlMs, keepAliveEveryMs: sessionTtlMs / 5, clockMarginPercent: pickOne(random, [0, 10, 30]) },
      // Small limits make the store compact its history, split batches and take snapshots within a short simulation.
      store: {
        limits: { historyEvents: pickOne(random, [40, 200, 10_000]) },
        snapshotEvery: pickOne(random, [50, 300, 1000]),
        maxEventsPerBatch: pickOne(random, [1, 8, 256]),
        fragmentBytes: pickOne(random, [150, 1_000_000, 1_000_000]),
        checkpointEveryMs: pickOne(random, [200, 600, 300_000]),
      },
    },
    ...drawUse(random, SINK),
  };
  const node = nodesWith(nodeParams);
  return {
    nodes: [
      node(STORE, 'store', 'store'),
      ...members.map((id) => node(id, 'member', 'server')),
      node(SINK, 'sink', 'sink'),
    ],
    workload: drawLeaseWorkload(random, members, FAULT_MS + HEAL_MS - 3000),
  };
}
