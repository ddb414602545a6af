import { sized } from '../../test-support/long-run.fixture.js';
import type { Program } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { Coordinator } from '../../protocols/coordinator/index.js';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { UPGRADER_ACTOR } from '../../scheduler/upgrade/index.js';
import { storeUpgrader, upgrader } from '../../scheduler/upgrade/upgrader.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../scheduler/model/cluster-versions.js';
import { scenario, type Scenario } from '../../sim/index.js';
import { simulate } from '../../testing/vitest.js';
import { beaconOf } from './beacon.js';
import { goesBack, goesUp, reaches, stepsTogether, waits } from './versions.fixture.js';

// Upgrades a cluster from one version to the next, node by node and with occasional rollbacks, while faults are injected.

const MEMBERS: readonly NodeId[] = Object.freeze(['n1', 'n2', 'n3']);
const NEXT = NEWEST_VERSION;
const FAULTS = Object.freeze([
  'rolling-upgrade',
  'switch-program',
  'crash',
  'pause',
  'partition',
  'drop',
  'duplicate',
  'clock-skew',
  'slow-link',
]);

function upgradeScenario(coordinator: Coordinator, stores: readonly NodeId[]): Scenario {
  const cluster = { members: MEMBERS, stores };
  const ofMember = { actors: [], hasDispatcher: false, isReplica: coordinator === gossipCoordinator };
  const member =
    (newest: number): Program =>
    (node) => [
      beaconOf(newest),
      ...coordinator.memberActors(node, cluster, null),
      { name: UPGRADER_ACTOR, definition: upgrader, params: { newest, ...cluster, ...ofMember } },
    ];
  const store =
    (newest: number): Program =>
    (node) => [
      beaconOf(newest),
      ...coordinator.storeActors(node, cluster, null),
      { name: UPGRADER_ACTOR, definition: storeUpgrader, params: { newest, ...cluster } },
    ];
  return scenario({
    name: `upgrade-${coordinator.name}`,
    programs: {
      member: member(OLDEST_VERSION),
      'member-next': member(NEXT),
      store: store(OLDEST_VERSION),
      'store-next': store(NEXT),
    },
    setup: () => ({
      nodes: [
        ...MEMBERS.map((id) => ({ id, program: 'member', params: null, role: 'server' as const })),
        ...stores.map((id) => ({ id, program: 'store', params: null, role: 'store' as const })),
      ],
      workload: [],
    }),
    faultMs: 40_000,
    healMs: 30_000,
    faults: { faults: FAULTS, builds: { member: ['member-next'], store: ['store-next'] } },
    properties: {
      always: { 'steps-together': stepsTogether },
      eventually: { 'goes-up': goesUp(NEXT, 25_000) },
      sometimes: { 'is-up': reaches(NEXT), waits, 'goes-back': goesBack },
    },
    sometimesAfterSeeds: 1,
  });
}

simulate('a Raft cluster raises its version on all members', upgradeScenario(raftCoordinator, []), {
  seeds: sized(25, 60),
});
simulate(
  'a lease store cluster raises its version on all members and the store',
  upgradeScenario(leaseCoordinator, ['s1']),
  {
    seeds: sized(25, 60),
  },
);
simulate('a gossip cluster raises its version on all members', upgradeScenario(gossipCoordinator, []), {
  seeds: sized(25, 60),
});
