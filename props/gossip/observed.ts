import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { GossipObservation } from '../../protocols/gossip/index.js';
import type { ReplicaUserObservation } from './workloads/replica-user.js';

type Observed = GossipObservation | ReplicaUserObservation;

/**
 * Casts a record's observation to the gossip types. Other observations have other `type` values, so they match no case.
 */
export function observed(record: ObservedRecord): Observed {
  return record.observation as Observed;
}
