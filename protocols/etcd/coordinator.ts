import { ESCALATE } from '../../runtime/actor/actor.js';
import { addressOf, localEdgeOf, type NodeId } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import { COORDINATOR_ACTOR, type Coordinator, type CoordinatorCluster } from '../coordinator/index.js';
import { LEASE_STORE_ACTOR, leaseMember, leaseStore } from '../lease/index.js';
import { ETCD_CHANGES_ACTOR } from './routing.js';
import { etcdChanges } from './changes.js';
import { defaultChangeOptions, type ChangeOptions } from './options.js';
import type { ChangeParams } from './state.js';

/** Options of the `etcd` coordinator, as plain data. Every field has a default. */
export type EtcdCoordinatorOptions = {
  /** The prefix of all keys, so that several clusters and applications can share one etcd. Default `orrery/`. */
  readonly prefix?: string;
  /** The same member options as for the `lease` coordinator. `namespace` is derived from `prefix`. */
  readonly member?: Plain;
  readonly changes?: Partial<ChangeOptions>;
  /** `maxStateBytes` sets the capacity. The other fields apply only to the store that stands in for etcd in simulation. */
  readonly store?: Plain;
};

export const DEFAULT_ETCD_PREFIX = 'orrery/';

/**
 * Lease-based coordination on an existing etcd cluster. It runs the same member actor as the `lease` coordinator. In
 * production there are no store nodes, and each member reaches etcd through a client in its own process. In simulation,
 * a store node stands in for etcd.
 */
export const etcdCoordinator: Coordinator = Object.freeze({
  name: 'etcd',
  guarantees: Object.freeze({
    consistency: 'linearizable',
    exclusiveLeader: true,
    tokensGrow: true,
    transactionsOnce: true,
    safetyRestsOn:
      "etcd's guarantees; the etcd leader's clock for leases; fencing tokens checked where the effect happens",
    state: 'an etcd cluster',
    effectOnce: 'always',
  }),
  // As with the `lease` coordinator, a member revokes its session when it stops.
  farewell: { member: null, store: null },
  memberActors(node: NodeId, { members, stores }: CoordinatorCluster, options: Plain) {
    const { prefix = DEFAULT_ETCD_PREFIX, member, changes } = (options ?? {}) as EtcdCoordinatorOptions;
    const store = stores[0] ?? localEdgeOf(node);
    const params: ChangeParams = {
      server: addressOf(store, LEASE_STORE_ACTOR),
      marksPrefix: `${prefix}requests/${node}/`,
      options: { ...defaultChangeOptions, ...changes },
    };
    return [
      { name: ETCD_CHANGES_ACTOR, definition: etcdChanges, params },
      {
        name: COORDINATOR_ACTOR,
        definition: leaseMember,
        params: {
          stores: [store],
          members,
          options: { ...(member as object | null), namespace: namespaceOf(prefix) },
          changesBy: addressOf(node, ETCD_CHANGES_ACTOR),
        },
        supervision: ESCALATE,
      },
    ];
  },
  storeActors(_node: NodeId, _cluster: CoordinatorCluster, options: Plain) {
    const { store = null } = (options ?? {}) as EtcdCoordinatorOptions;
    return [{ name: LEASE_STORE_ACTOR, definition: leaseStore, params: store }];
  },
});

function namespaceOf(prefix: string): string {
  return `${prefix}store/`;
}
