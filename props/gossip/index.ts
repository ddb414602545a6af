import { checksInSet, propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
import { GOSSIP_CHECKS, GossipGroups } from '../../sim/protocol-checks/gossip/groups.js';
import { perGroup } from '../../sim/protocol-checks/groups.js';
import { checkedWritesHold } from './checked-writes.js';
import {
  accurateAfter,
  coreSeesCoreAlive,
  coreSeesDownDead,
  leasesEnd,
  oneLeads,
  registersConverge,
  viewsAgree,
  writesSurvive,
} from './convergence.js';
import { gossipCoverage } from './sometimes.js';
import { siblingsSurvive } from './siblings.js';

export { replicaUser } from './workloads/replica-user.js';

const SET = 'gossip-properties';

/** Safety properties of any gossip group, regardless of its workload. They also apply without being listed. */
export const gossipSafety: Properties['always'] = checksInSet(
  SET,
  Object.freeze(perGroup(GossipGroups, GOSSIP_CHECKS)),
);

/**
 * Properties of a gossip group with the `replicaUser` workload. Faults cause false suspicions. All of those must be
 * refuted or time out by `accurateFromMs`.
 */
export function gossipProperties(accurateFromMs: number): Properties {
  return propertiesInSet(SET, {
    always: { ...gossipSafety, 'checked-writes-hold': checkedWritesHold },
    eventually: {
      'core-sees-core-alive': coreSeesCoreAlive,
      'core-sees-down-dead': coreSeesDownDead,
      'views-agree': viewsAgree,
      'accurate-after-healing': accurateAfter(accurateFromMs),
      'registers-converge': registersConverge,
      'writes-survive': writesSurvive,
      'siblings-survive': siblingsSurvive,
      'one-leads': oneLeads,
      'leases-end': leasesEnd,
    },
    sometimes: gossipCoverage,
  });
}
