import type { Lookout, Shared, Properties } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/scenario.js';
import { watching, reachedBy } from '../watching.js';
import { ObservedLeaders, ObservedLogs, raftObservation } from '../../sim/protocol-checks/raft/observed-log.js';

// `sometimes` properties: situations that at least one seed must reach. Otherwise the other properties would pass
// without testing anything.

/** Detects that a second leader was elected. */
export function leaderChanged(): Lookout {
  let leaders = 0;
  return watching(['raft-became-leader'], () => ++leaders > 1);
}

/** Detects that two members were candidates in the same term. */
function voteSplit(): Lookout {
  const candidates = new Map<number, string>();
  return watching(['raft-became-candidate'], (observation, record) => {
    const other = candidates.get(observation.term);
    candidates.set(observation.term, record.node);
    return other !== undefined && other !== record.node;
  });
}

/** Detects that a term ended without a leader, and an election started in a later term. */
function termWithoutLeader(): Lookout {
  const led = new Set<number>();
  let candidateTerm = 0;
  return watching(['raft-became-leader', 'raft-became-candidate'], (observation) => {
    if (observation.type === 'raft-became-leader') led.add(observation.term);
    if (observation.type !== 'raft-became-candidate' || observation.term <= candidateTerm) return false;
    const before = candidateTerm;
    candidateTerm = observation.term;
    return before > 0 && !led.has(before);
  });
}

/** Detects that a leader crashed with uncommitted entries in its log. */
function leaderCrashedWithUncommitted(_setup: Setup, shared: Shared): Lookout {
  const logs = shared.the(ObservedLogs);
  const leaders = shared.the(ObservedLeaders);
  /** Each leader's commit index since its election. */
  const commits = new Map<string, number>();
  return {
    watches: ['raft-became-leader', 'raft-committed', 'node-crashed'],
    observe(record) {
      const { node } = record;
      const observation = raftObservation(record);
      if (observation === undefined) {
        return leaders.termOf(node) !== undefined && logs.of(node).terms.length - 1 > (commits.get(node) ?? 0);
      }
      if (observation.type === 'raft-became-leader') commits.set(node, 0);
      else if (observation.type === 'raft-committed') commits.set(node, observation.index);
      return false;
    },
  };
}

/** Detects that a leader committed an entry of an earlier term along with one of its own (§5.4.2). */
function earlierTermCommittedIndirectly(_setup: Setup, shared: Shared): Lookout {
  const logs = shared.the(ObservedLogs);
  const commits = new Map<string, number>();
  const leaders = shared.the(ObservedLeaders);
  return watching(['raft-recovered', 'raft-committed'], (observation, { node }) => {
    if (observation.type === 'raft-recovered') {
      commits.delete(node);
      return false;
    }
    const from = commits.get(node) ?? 0;
    commits.set(node, observation.index);
    if (leaders.termOf(node) !== observation.term) return false;
    const { terms } = logs.of(node);
    return terms.slice(from + 1, observation.index).some((term) => term > 0 && term < observation.term);
  });
}

export function requestRepeated(): Lookout {
  return {
    watches: ['client-completed'],
    observe: ({ observation }) => Number(observation['attempts']) > 1,
  };
}

export const journalCoverage: Properties['sometimes'] = Object.freeze({
  'leader-changed': leaderChanged,
  'leader-stepped-down': () => watching(['raft-became-follower'], ({ from }) => from === 'leader'),
  'conflict-truncated': reachedBy('raft-truncated'),
  'leadership-transferred': reachedBy('client-transferred'),
  // The member returned to follower without incrementing its term.
  'pre-vote-spared-term': () => watching(['raft-became-follower'], ({ from }) => from === 'pre-candidate'),
  'snapshot-installed': reachedBy('raft-snapshot-installed'),
  'vote-split': voteSplit,
  'term-without-leader': termWithoutLeader,
  'leader-crashed-with-uncommitted': leaderCrashedWithUncommitted,
  'earlier-term-committed-indirectly': earlierTermCommittedIndirectly,
  'log-recovered': () => watching(['raft-recovered'], ({ lastIndex }) => lastIndex > 0),
  'request-repeated': requestRepeated,
  'session-expired': reachedBy('client-session-expired'),
  'messages-duplicated': (): Lookout => ({ end: ({ faults }) => (faults['duplicate'] ?? 0) > 0 }),
});
