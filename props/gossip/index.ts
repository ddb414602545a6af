import { checksInSet, propertiesInSet } from '../../sim/properties/property-set.js';
import type { Properties } from '../../sim/properties/property.js';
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
import { incarnationsGrow, noResurrection, precedenceHolds, suspicionsEnd, tombstonesKept } from './membership.js';
import { checkedWritesHold, tokensGrow, versionsAreWrittenOnce, versionsGrow } from './registers.js';
import { gossipCoverage } from './sometimes.js';
import { siblingsSurvive } from './siblings.js';

import { registerTombstonesKept } from './register-tombstones.js';

export { replicaUser } from './workloads/replica-user.js';

const SET = 'gossip-properties';

/** Safety properties of any gossip group, regardless of its workload. */
export const gossipSafety: Properties['always'] = checksInSet(
  SET,
  Object.freeze({
    'incarnations-grow': incarnationsGrow,
    'precedence-holds': precedenceHolds,
    'no-resurrection': noResurrection,
    'suspicions-end': suspicionsEnd,
    'tombstones-kept': tombstonesKept,
    'register-tombstones-kept': registerTombstonesKept,
    'versions-grow': versionsGrow,
    'versions-are-written-once': versionsAreWrittenOnce,
    'tokens-grow-at-each-node': tokensGrow,
  }),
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
