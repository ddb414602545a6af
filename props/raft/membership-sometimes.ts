import type { RaftConfigured } from '../../protocols/raft/index.js';
import type { Lookout, Shared, Properties } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/scenario.js';
import { watching, reachedBy } from '../watching.js';
import { ObservedLeaders } from '../../sim/protocol-checks/raft/observed-log.js';

// `sometimes` properties for scenarios with membership changes.

/**
 * Builds a `sometimes` property that calls `isSeen` each time a member's Raft configuration changes, with the old and
 * the new configuration. The first configuration after a restart does not count as a change. `leader` is the member's
 * id if it is the leader, otherwise undefined.
 */
function onChange(isSeen: (before: RaftConfigured, after: RaftConfigured, leader: string | undefined) => boolean) {
  return (_setup: Setup, shared: Shared): Lookout => {
    const inForce = new Map<string, RaftConfigured>();
    const leaders = shared.the(ObservedLeaders);
    return watching(['raft-recovered', 'raft-configured'], (observation, { node }) => {
      if (observation.type === 'raft-recovered') {
        inForce.delete(node);
        return false;
      }
      const before = inForce.get(node);
      inForce.set(node, observation);
      return before !== undefined && isSeen(before, observation, leaders.termOf(node) !== undefined ? node : undefined);
    });
  };
}

export const membershipCoverage: Properties['sometimes'] = Object.freeze({
  'voter-added': onChange((before, after) => after.voters.some((voter) => !before.voters.includes(voter))),
  'voter-removed': onChange((before, after) => before.voters.some((voter) => !after.voters.includes(voter))),
  'learner-promoted': onChange((before, after) => before.learners.some((node) => after.voters.includes(node))),
  'configuration-was-joint': onChange((_before, after) => after.outgoing.length > 0),
  'leader-removed': onChange(
    (_before, { voters, outgoing }, leader) => leader !== undefined && ![...voters, ...outgoing].includes(leader),
  ),
  // A configuration entry was truncated from a log, which restored the previous configuration.
  'configuration-taken-back': onChange((before, after) => after.index < before.index),
  'snapshot-installed': reachedBy('raft-snapshot-installed'),
});
