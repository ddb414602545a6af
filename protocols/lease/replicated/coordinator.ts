import { ESCALATE, type ActorSpec } from '../../../runtime/actor/actor.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { Coordinator, CoordinatorCluster } from '../../coordinator/index.js';
import { handOver, raftMember, type RaftParameters } from '../../raft/index.js';
import { leaseCoordinator, leaseOptions } from '../coordinator.js';
import { LEASE_STORE_ACTOR } from '../messages.js';
import { replicatedLeaseStore } from './machine.js';
import { replicatedLeaseServer } from './server.js';
import { replicaDefaults, type ReplicaOptions } from './state.js';

/** The shape of `options.store`: server options and Raft parameters. They must be the same on all servers. */
type ReplicatedStoreOptions = Partial<ReplicaOptions> & {
  readonly raft?: Partial<RaftParameters>;
  readonly maxStateBytes?: number;
};

/**
 * Lease-based coordination on a store that Raft replicates across `cluster.stores`. It has etcd's semantics and fault
 * tolerance.
 */
export const replicatedLeaseCoordinator: Coordinator = Object.freeze({
  name: 'lease',
  guarantees: Object.freeze({
    ...leaseCoordinator.guarantees,
    safetyRestsOn:
      "a majority of the store nodes and their disks; the leader's clock for leases; fencing tokens checked where the effect happens",
    state: 'a lease store replicated by Raft among the store nodes',
  }),
  farewell: { member: leaseCoordinator.farewell.member, store: handOver },
  memberActors: leaseCoordinator.memberActors,
  storeActors: (_node: NodeId, cluster: CoordinatorCluster, options: Plain) => storeActors(cluster, options),
});

function storeActors({ stores }: CoordinatorCluster, options: Plain): readonly ActorSpec[] {
  assert(stores.length > 0, 'a replicated lease store needs its nodes; name 3 or 5 in `stores`');
  const { store } = leaseOptions(options);
  const { raft = {}, maxStateBytes, ...given } = (store ?? {}) as ReplicatedStoreOptions;
  const limits = (given.limits ?? replicaDefaults.limits) as ReplicaOptions['limits'];
  const size = maxStateBytes === undefined ? {} : { maxStateBytes };
  const member = raftMember(replicatedLeaseStore(limits, raft.maxStateBytes ?? maxStateBytes), {
    ...size,
    ...raft,
    members: stores,
  });
  const { electionTimeoutMs, forwardTimeoutMs } = member.params as RaftParameters;
  const params: Partial<ReplicaOptions> = {
    extendMs: electionTimeoutMs.max,
    raftTimeoutMs: forwardTimeoutMs + 1000,
    ...given,
  };
  return [
    member,
    { name: LEASE_STORE_ACTOR, definition: replicatedLeaseServer, params: params as Plain, supervision: ESCALATE },
  ];
}
