import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import type { Coordinator } from '../../protocols/coordinator/index.js';
import { GOSSIP_FAULT_POINTS, gossipCoordinator } from '../../protocols/gossip/index.js';
import { LEASE_FAULT_POINTS, leaseCoordinator } from '../../protocols/lease/index.js';
import { replicatedLeaseCoordinator } from '../../protocols/lease/replicated/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { RAFT_FAULT_POINTS } from '../../protocols/raft/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import type { Scenario, Setup } from '../../sim/index.js';
import { drawRecipesWorkload, recipesProperties, recipesUsers } from '../recipes/index.js';
import { nodesWith } from './nodes.js';

const FAULT_MS = 8_000;
const HEAL_MS = 20_000;
const MEMBERS = Object.freeze(['n1', 'n2', 'n3']);

/** The settings that differ between the Raft, lease and gossip variants of this scenario. */
interface World {
  readonly name: string;
  readonly stores: readonly NodeId[];
  readonly faultPoints: readonly string[];
  readonly drawOptions: (random: Random) => Plain;
  readonly whyNotOwed?: NonNullable<Scenario['whyNotOwed']>;
}

/**
 * Builds a scenario that tests the cached view and the sharded locks on the given coordinator. Each of three members
 * runs both, together with test actors that use them.
 */
function recipesScenario(coordinator: Coordinator, world: World): Scenario {
  const { name, stores, faultPoints, drawOptions } = world;
  const cluster = { members: MEMBERS, stores };
  return builtInScenario({
    name,
    programs: {
      member(node, params): readonly ActorSpec[] {
        const { coordinator: options, ...use } = params as NodeParams;
        return [...coordinator.memberActors(node, cluster, options), ...recipesUsers(use)];
      },
      store: (node, params) => coordinator.storeActors(node, cluster, (params as NodeParams).coordinator),
    },
    setup(random): Setup {
      const params = { coordinator: drawOptions(random), resyncMs: pickOne(random, [1000, 5000]) };
      const node = nodesWith(params);
      return {
        nodes: [
          ...stores.map((id) => node(id, 'store', 'store')),
          ...MEMBERS.map((id) => node(id, 'member', 'server')),
        ],
        workload: drawRecipesWorkload(random, MEMBERS, FAULT_MS + HEAL_MS - 5000),
      };
    },
    faultMs: FAULT_MS,
    healMs: HEAL_MS,
    faults: { maxFaults: 10, faultPoints: [...STORAGE_FAULT_POINTS, ...faultPoints] },
    ...(world.whyNotOwed === undefined ? {} : { whyNotOwed: world.whyNotOwed }),
    properties: recipesProperties(coordinator.guarantees),
  });
}

type NodeParams = { readonly coordinator: Plain; readonly resyncMs: number };

function drawStore(random: Random): Plain {
  return { store: { limits: { historyEvents: pickOne(random, [5, 40, 10_000]) } } };
}

export const recipesRaftScenario: Scenario = recipesScenario(raftCoordinator, {
  name: 'recipes-raft',
  stores: [],
  faultPoints: RAFT_FAULT_POINTS,
  drawOptions: () => null,
});

export const recipesLeaseScenario: Scenario = recipesScenario(leaseCoordinator, {
  name: 'recipes-lease',
  stores: ['store'],
  faultPoints: LEASE_FAULT_POINTS,
  drawOptions: drawStore,
  whyNotOwed: (_setup, core) => (core.includes('store') ? undefined : 'the store is still down or faulty'),
});

export const recipesLeaseReplicatedScenario: Scenario = recipesScenario(replicatedLeaseCoordinator, {
  name: 'recipes-lease-replicated',
  stores: ['s1', 's2', 's3'],
  faultPoints: [...RAFT_FAULT_POINTS, ...LEASE_FAULT_POINTS],
  drawOptions: drawStore,
  whyNotOwed: (_setup, core) =>
    core.filter((node) => node.startsWith('s')).length > 1
      ? undefined
      : 'a majority of the store nodes is still down or faulty',
});

export const recipesGossipScenario: Scenario = recipesScenario(gossipCoordinator, {
  name: 'recipes-gossip',
  stores: [],
  faultPoints: GOSSIP_FAULT_POINTS,
  drawOptions: () => null,
  whyNotOwed: () => undefined,
});
