import { ESCALATE, type ActorSpec } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import { COORDINATOR_ACTOR, type Coordinator, type CoordinatorCluster, type Guarantees } from '../coordinator/index.js';
import { gossipCoordinatorActor } from './coordination/actor.js';
import { membershipSpec } from './membership/actor.js';
import { MEMBERSHIP_ACTOR } from './membership/sending.js';
import { gossipOptions } from './options.js';

const guarantees: Guarantees = Object.freeze({
  consistency: 'eventual',
  exclusiveLeader: false,
  // Tokens increase on each side of a partition, but both sides may issue the same token.
  tokensGrow: false,
  // Only the node that first received a request detects its duplicates, and only until that node restarts.
  transactionsOnce: false,
  safetyRestsOn: 'nothing: partitioned members act independently, and versions later decide which write wins',
  state: 'durable versioned registers on every member, replicated by gossip',
  effectOnce: 'while-connected',
});

/**
 * Coordination without a central store or a quorum, built on SWIM membership and last-writer-wins registers. Every
 * member stays available during a partition. When the partition heals, the replicas converge, and a lease or leadership
 * held on both sides ends up with one holder.
 */
export const gossipCoordinator: Coordinator = Object.freeze({
  name: 'gossip',
  guarantees,
  farewell: { member: { actor: MEMBERSHIP_ACTOR, message: { type: 'leave' } }, store: null },
  /** `options` is a partial `GossipOptions`. Throws an Error that names any invalid option. */
  memberActors(node: NodeId, cluster: CoordinatorCluster, given: Plain): readonly ActorSpec[] {
    const options = gossipOptions(given);
    return [
      membershipSpec({ node, seeds: cluster.members, options }),
      {
        name: COORDINATOR_ACTOR,
        definition: gossipCoordinatorActor,
        params: { node, members: cluster.members, options },
        deployedParams: () => ({ isDeployed: true }),
        supervision: ESCALATE,
      },
    ];
  },
  storeActors: (): readonly ActorSpec[] => [],
});
