import type { Plain } from '../../runtime/schema/data.js';
import type { Program } from '../../runtime/actor/actor.js';
import type { Random } from '../../runtime/ports.js';
import { etcdCoordinator } from '../../protocols/etcd/index.js';
import { LEASE_FAULT_POINTS } from '../../protocols/lease/index.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import { smallerMemberships, type Scenario, type Setup, type WorkItem } from '../../sim/index.js';
import { ETCD_NODE, etcdProperties, tallyClient } from '../etcd/index.js';
import { drawLeaseWorkload } from '../lease/index.js';
import { registerClient } from '../lease/workloads/register-client.js';

const FAULT_MS = 12_000;
const HEAL_MS = 12_000;
/** How long clients keep sending requests: until shortly after the last fault. All requests must then complete. */
const ASKED_MS = FAULT_MS + 2000;

type NodeParams = { readonly members: readonly string[]; readonly coordinator: Plain };

const programs: Readonly<Record<string, Program>> = Object.freeze({
  store(node, params) {
    const { members, coordinator } = params as NodeParams;
    return etcdCoordinator.storeActors(node, { members, stores: [ETCD_NODE] }, coordinator);
  },
  member(node, params) {
    const { members, coordinator } = params as NodeParams;
    return [
      ...etcdCoordinator.memberActors(node, { members, stores: [ETCD_NODE] }, coordinator),
      { name: 'client', definition: registerClient, params: null },
      { name: 'tallies', definition: tallyClient, params: null },
    ];
  },
});

/**
 * Two or three members whose clients send non-idempotent transactions to etcd. etcd is simulated by a lease store that
 * receives each retry as a separate request. Like etcd, the store therefore cannot deduplicate retries.
 */
export const etcdScenario: Scenario = builtInScenario({
  name: 'etcd',
  programs,
  setup,
  shrinkSetup: (setup) => smallerMemberships(setup, 2),
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    maxDown: 2,
    maxFaults: 16,
    reactToMessages: ['store-execute', 'store-executed'],
    reactAgain: true,
    faultPoints: [...STORAGE_FAULT_POINTS, ...LEASE_FAULT_POINTS],
  },
  whyNotOwed: (_setup, core) => (core.includes(ETCD_NODE) ? undefined : 'the store is still down or faulty'),
  properties: etcdProperties,
  sometimesAfterSeeds: 100,
});

function setup(random: Random): Setup {
  const members = Array.from({ length: random.between(2, 3) }, (_, n) => `n${n + 1}`);
  const params: NodeParams = {
    members,
    coordinator: {
      member: { giveUpAfterMs: pickOne(random, [500, 5000]) },
      // A shorter retry delay puts more copies of a write in flight.
      changes: {
        retryAfterMs: pickOne(random, [50, 200, 500]),
        retryAtMostMs: pickOne(random, [1000, 4000]),
        forgottenAfterMs: pickOne(random, [100, 1000]),
      },
    },
  };
  return {
    nodes: [
      { id: ETCD_NODE, program: 'store', params, role: 'store' },
      ...members.map((id) => ({ id, program: 'member', params, role: 'server' as const })),
    ],
    workload: [...drawTallies(random, members), ...drawLeaseWorkload(random, members, FAULT_MS).filter(isForClient)],
  };
}

function isForClient({ to }: WorkItem): boolean {
  return to.endsWith('/client');
}

function drawTallies(random: Random, members: readonly string[]): WorkItem[] {
  return members.flatMap((member) => {
    const items: WorkItem[] = [];
    const pauseMs = pickOne(random, [100, 300, 600]);
    for (let atMs = random.between(100, 1500); atMs < ASKED_MS; atMs += random.between(1, 2 * pauseMs)) {
      const id = `${member}-${items.length}`;
      const message =
        random.between(0, 3) === 0
          ? { type: 'signal', id, isUp: random.between(0, 1) === 0 }
          : { type: 'tally', id, onlyWithFlag: random.between(0, 1) === 0 };
      items.push({ atMs, to: `${member}/tallies`, message });
    }
    return items;
  });
}
