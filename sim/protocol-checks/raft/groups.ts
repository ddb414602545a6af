import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { append } from '../../../runtime/collections/lists.js';
import type { RaftObservation } from '../../../runtime/observations/raft.js';
import { Groups, type Assumption } from '../groups.js';
import { RAFT_ACTOR } from '../watching.js';
import { configuredNodes, RaftMembers } from './members.js';
import {
  committedIsOnMajority,
  configurationsChangeSafely,
  leaderWasElected,
  snapshotsKeepConfigurations,
} from './membership.js';
import { logsMatchReports } from './reported-logs.js';
import {
  electionSafety,
  leaderAppendOnly,
  leaderCommitsOwnTerm,
  leaderCompleteness,
  logMatching,
  receivedVotesAreDurable,
  stateMachineSafety,
  termsStartWithCandidates,
  votesAndTermsHold,
} from './safety.js';

export const RAFT_CHECKS = Object.freeze({
  'election-safety': electionSafety,
  'leader-was-elected': leaderWasElected,
  'configurations-change-safely': configurationsChangeSafely,
  'snapshots-keep-configurations': snapshotsKeepConfigurations,
  'leader-append-only': leaderAppendOnly,
  'log-matching': logMatching,
  'logs-are-as-told': logsMatchReports,
  'leader-completeness': leaderCompleteness,
  'state-machine-safety': stateMachineSafety,
  'terms-begin-with-candidates': termsStartWithCandidates,
  'votes-and-terms-hold': votesAndTermsHold,
  'received-votes-are-durable': receivedVotesAreDurable,
  'leader-commits-own-term': leaderCommitsOwnTerm,
  'committed-is-on-majority': committedIsOnMajority,
});

export const RAFT_ASSUMPTIONS = Object.freeze({
  'state-machine-safety': ['same-results'],
} satisfies Partial<Record<keyof typeof RAFT_CHECKS, readonly Assumption[]>>);

export const RAFT_TYPES: readonly RaftObservation['type'][] = Object.freeze([
  'raft-recovered',
  'raft-configured',
  'raft-became-follower',
  'raft-became-pre-candidate',
  'raft-became-candidate',
  'raft-became-leader',
  'raft-voted',
  'raft-vote-received',
  'raft-appended',
  'raft-truncated',
  'raft-committed',
  'raft-applied',
  'raft-snapshot-installed',
  'raft-disk-noted',
  'raft-disk-known',
]);

export class RaftGroups extends Groups {
  readonly watches = RAFT_TYPES;
  readonly checkedTypes = RAFT_TYPES;
  private readonly members = new RaftMembers((actor) =>
    this.add(actor === RAFT_ACTOR ? undefined : `the group "${actor}"`),
  );
  /** A member reports its recovery just before its configuration, which identifies its group. */
  private readonly recoveries = new Map<string, ObservedRecord[]>();

  observe(record: ObservedRecord): void {
    const { node, actor, observation } = record;
    let group = this.members.groupOf(record);
    if (group === undefined && observation.type === 'raft-recovered')
      return append(this.recoveries, `${node}/${actor}`, record);
    if (group === undefined || observation.type === 'raft-configured') {
      const nodes = configuredNodes(record);
      group = this.members.join(record, nodes);
      if (nodes.length > 0) group.unmet.delete('own-actors');
      for (const recovery of this.recoveries.get(`${node}/${actor}`) ?? []) group.observe(recovery);
      this.recoveries.delete(`${node}/${actor}`);
    }
    group.observe(record);
  }
}
