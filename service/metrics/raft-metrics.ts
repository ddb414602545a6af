import type { RaftObservation } from '../../protocols/raft/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { ScrapedMetrics } from './scraped-metrics.js';

const APPLY_SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5];

export function raftMetrics(metrics: ScrapedMetrics): (record: ObservedRecord) => void {
  let isLeader = false;
  let lastIndex = 0;
  let commitIndex = 0;
  let timed: { readonly index: number; readonly sinceUs: number } | undefined;
  metrics.gauge('orrery_raft_leader', '1 if this member is the Raft leader, and otherwise 0.', () => Number(isLeader));
  metrics.gauge('orrery_raft_last_index', 'Index of the last entry in the log of this member.', () => lastIndex);
  metrics.gauge(
    'orrery_raft_commit_index',
    'Index of the last entry that this member knows to be committed. If far behind the last index, commits are stalled.',
    () => commitIndex,
  );
  const elections = metrics.tally('orrery_raft_elections_won_total', 'Elections that this member has won.');
  const countApplying = metrics.histogram(
    'orrery_raft_apply_duration_seconds',
    'Time from appending an entry on this member until applying it. One entry is sampled at a time.',
    APPLY_SECONDS,
  );
  return ({ observation, atUs }) => {
    const event = observation as RaftObservation;
    if (event.type === 'raft-committed') commitIndex = event.index;
    else if (event.type === 'raft-appended') {
      lastIndex = event.fromIndex + event.terms.length - 1;
      // Measure one log entry at a time. Pick a new entry if there is none, or if this append overwrote the current
      // one.
      if (timed === undefined || timed.index >= event.fromIndex) timed = { index: lastIndex, sinceUs: atUs };
    } else if (event.type === 'raft-applied' && timed !== undefined && event.index >= timed.index) {
      countApplying((atUs - timed.sinceUs) / 1e6);
      timed = undefined;
    } else if (event.type.startsWith('raft-became-')) {
      isLeader = event.type === 'raft-became-leader';
      elections.count += Number(isLeader);
    }
  };
}
