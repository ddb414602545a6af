import type { RaftObservation } from '../../protocols/raft/index.js';
import type { NodeId } from '../../runtime/actor/address.js';
import { observationReader } from '../../runtime/actor/observation.js';
import type { EndOfRun, Monitor } from '../../sim/index.js';
import { withExemptions } from '../exemptions.js';

const raftFactOf = observationReader<RaftObservation>();

/**
 * Excuses a liveness property if a new Raft group cannot form. A member votes only after a majority of its peers has
 * stored its disk id, so the loss of one member at the start can leave the others without a quorum.
 */
export function onceFormed(monitor: Monitor): Monitor {
  const voters = new Set<NodeId>();
  let isRaft = false;
  let hadLeader = false;
  const cannotForm = ({ setup, core }: EndOfRun): boolean => {
    const members = setup.nodes.filter(({ role }) => role === 'server');
    const healed = members.filter(({ id }) => core.includes(id));
    const voterCount = healed.filter(({ id }) => voters.has(id)).length;
    const needsLostMember = healed.length < members.length && 2 * (healed.length - 1) <= members.length - 1;
    return !hadLeader && needsLostMember && 2 * voterCount <= members.length;
  };
  return withExemptions((excuses) => ({
    observe(record) {
      isRaft ||= raftFactOf(record, 'raft-disk-noted') !== undefined;
      hadLeader ||= raftFactOf(record, 'raft-became-leader') !== undefined;
      if (raftFactOf(record, 'raft-disk-known') !== undefined) voters.add(record.node);
      return monitor.observe?.(record);
    },
    end: (end) =>
      isRaft && excuses('member lost before the group formed', cannotForm(end)) ? undefined : monitor.end?.(end),
  }));
}
