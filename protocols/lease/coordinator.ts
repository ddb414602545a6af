import { ESCALATE } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import { assert } from '../../runtime/assert.js';
import { validateOptionNames } from '../../runtime/parsing/did-you-mean.js';
import type { Plain } from '../../runtime/schema/data.js';
import { COORDINATOR_ACTOR, type Coordinator, type CoordinatorCluster } from '../coordinator/index.js';
import { leaseMember } from './member/member.js';
import { defaultMemberOptions } from './member/options.js';
import { LEASE_STORE_ACTOR } from './messages.js';
import { leaseStore } from './server/server.js';
import { defaultServerOptions } from './server/state.js';

/** Options of the `lease` coordinator, as plain data. Every member and store option has a default. */
export type LeaseCoordinatorOptions = { readonly member?: Plain; readonly store?: Plain };

/** These store options have no default. A single store ignores the last three, which are for a replicated one. */
const OTHER_STORE_OPTIONS = Object.freeze(['maxStateBytes', 'extendMs', 'raftTimeoutMs', 'raft']);

/** Throws TypeError for an unknown option, which would otherwise leave the default in effect. */
export function leaseOptions(given: Plain): LeaseCoordinatorOptions {
  const options = (given ?? {}) as LeaseCoordinatorOptions;
  for (const [path, fields, known] of [
    ['', options, ['member', 'store']],
    ['member.', options.member, Object.keys(defaultMemberOptions)],
    ['store.', options.store, [...Object.keys(defaultServerOptions), ...OTHER_STORE_OPTIONS]],
  ] as const) {
    const problem = validateOptionNames((fields ?? {}) as object, known);
    if (problem !== undefined) throw new TypeError(`lease option ${path}${problem}`);
  }
  return options;
}

const deployedParams = (): object => ({ isDeployed: true });

/** Lease-based coordination on one durable store node. It has etcd's semantics, without replication. */
export const leaseCoordinator: Coordinator = Object.freeze({
  name: 'lease',
  guarantees: Object.freeze({
    consistency: 'linearizable',
    exclusiveLeader: true,
    tokensGrow: true,
    transactionsOnce: true,
    safetyRestsOn: "the store's disk; its clock for leases; fencing tokens checked where the effect happens",
    state: 'a lease store on one node',
    effectOnce: 'always',
  }),
  // A member revokes its session when it stops, which deletes its member key and its candidacies.
  farewell: { member: null, store: null },
  memberActors(_node: NodeId, cluster: CoordinatorCluster, options: Plain) {
    const { stores } = cluster;
    assert(stores.length > 0, 'the lease coordinator needs a store node; name one in `stores`');
    const { member = null } = leaseOptions(options);
    const params = { stores, members: cluster.members, options: member };
    return [{ name: COORDINATOR_ACTOR, definition: leaseMember, params, deployedParams, supervision: ESCALATE }];
  },
  storeActors(_node: NodeId, { stores }: CoordinatorCluster, options: Plain) {
    assert(stores.length <= 1, 'several store nodes need replicatedLeaseCoordinator of orrery/lease-replicated');
    const { store = null } = leaseOptions(options);
    return [{ name: LEASE_STORE_ACTOR, definition: leaseStore, params: store, deployedParams }];
  },
});
