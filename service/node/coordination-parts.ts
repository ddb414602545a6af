import { getHeapStatistics } from 'node:v8';
import type { Coordinator } from '../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Plain, PlainObject } from '../../runtime/schema/data.js';
import { NodeSetupError } from '../../runtime/node/setup-error.js';
import { changeRelayActor } from '../backup/change-relay.js';
import type { NodeConfig } from '../config/config.js';
import { etcdPrefixOf, membersOf, witnessesOf } from '../config/topology.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { sleepsWhenIdle } from './sole-node.js';

/** Most nodes use Raft, and do not load the other coordinators. */
export async function loadCoordinator(config: NodeConfig): Promise<Coordinator> {
  if (config.coordinator === 'raft') return raftCoordinator;
  return (await import('../config/coordinators.js')).coordinatorOf(config);
}

export function storePart({ storeActors, farewell }: Coordinator, config: NodeConfig): NodePart {
  return { actors: storeActors(...coordinationOf(config)), farewell: farewell.store };
}

/** The coordinator's actors on a member node. Throws NodeSetupError if `coordinatorOptions` is invalid. */
export function memberPart({ memberActors, farewell }: Coordinator, config: NodeConfig): NodePart {
  try {
    const actors = [...memberActors(...coordinationOf(config)), changeRelayActor];
    return { actors, farewell: farewell.member };
  } catch (error) {
    throw new NodeSetupError(`coordinatorOptions: ${error instanceof Error ? error.message : String(error)}`);
  }
}

/**
 * The store's size limit is the heap limit divided by this. In memory, the data takes at least two to three times the
 * size of its snapshot, and the Raft log since the snapshot adds to that.
 */
const HEAP_PER_STATE = 8;

/**
 * The size limit of one Raft command. It must fit the largest scheduler transaction: three records that each hold a
 * task of the maximum size. Raft overestimates sizes, so a command at this limit takes under 5 MB on the wire.
 */
const RAFT_LIMITS = Object.freeze({ maxCommandBytes: 8 * 1024 * 1024 });

export function coordinationOf(config: NodeConfig): Parameters<Coordinator['memberActors']> {
  const cluster = { members: membersOf(config), stores: config.stores };
  const options = (config.coordinatorOptions ?? null) as Plain;
  const maxStateBytes = Math.floor(getHeapStatistics().heap_size_limit / HEAP_PER_STATE);
  if (config.coordinator === 'raft') {
    const sleep = sleepsWhenIdle(config) && { sleepsWhenIdle: true };
    const others = witnessesOf(config);
    const witnesses = (cluster.members.length === 1 || others.length > 0) && { witnesses: others };
    return [
      config.node,
      cluster,
      { maxStateBytes, ...RAFT_LIMITS, ...sleep, ...witnesses, ...(options as object | null) },
    ];
  }
  if (config.coordinator === 'lease') {
    const given = options as { readonly store?: PlainObject | null } | null;
    const raft = config.stores.length > 1 && { raft: { ...RAFT_LIMITS, ...(given?.store?.['raft'] as PlainObject) } };
    return [config.node, cluster, { ...given, store: { maxStateBytes, ...given?.store, ...raft } }];
  }
  if (config.etcd === undefined) return [config.node, cluster, options];
  return [config.node, cluster, { ...(options as object | null), prefix: etcdPrefixOf(config) }];
}
