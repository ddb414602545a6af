import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Monitor, Shared } from '../../properties/property.js';
import type { Setup } from '../../setup.js';
import { firstViolation, watching } from '../watching.js';
import { ObservedLeaders, ObservedLogs, UNKNOWN_HASH } from './observed-log.js';

// The five properties in Figure 3 of the Raft paper, and the invariants that they depend on, checked from observations
// only.

/** Election Safety (§5.2): at most one leader can be elected in a given term. */
export function electionSafety(): Monitor {
  const leaders = new Map<number, string>();
  return watching(['raft-became-leader'], ({ term }, record) => {
    const leader = `${record.node} (incarnation ${record.incarnation})`;
    const other = leaders.get(term);
    leaders.set(term, leader);
    return other === undefined ? undefined : `term ${term} has two leaders: ${other} and ${leader}`;
  });
}

/** Leader Append-Only (§5.3): a leader never overwrites or deletes entries in its log; it only appends. */
export function leaderAppendOnly(): Monitor {
  const leading = new Map<string, { readonly term: number; lastIndex: number }>();
  return watching(
    [
      'raft-became-leader',
      'raft-became-follower',
      'raft-became-candidate',
      'raft-recovered',
      'raft-truncated',
      'raft-appended',
    ],
    (observation, record) => {
      const { node } = record;
      const leadership = leading.get(node);
      switch (observation.type) {
        case 'raft-became-leader':
          leading.set(node, { term: observation.term, lastIndex: observation.lastIndex });
          return undefined;
        case 'raft-became-follower':
        case 'raft-became-candidate':
        case 'raft-recovered':
          leading.delete(node);
          return undefined;
        case 'raft-truncated':
          if (leadership === undefined) return undefined;
          return `${node}, leader of term ${leadership.term}, truncated its log from index ${observation.fromIndex}`;
        case 'raft-appended': {
          if (leadership === undefined) return undefined;
          const expected = leadership.lastIndex + 1;
          leadership.lastIndex = observation.fromIndex + observation.terms.length - 1;
          if (observation.fromIndex === expected) return undefined;
          return `${node}, leader of term ${leadership.term}, appended at index ${observation.fromIndex} instead of ${expected}`;
        }
      }
    },
  );
}

/**
 * Log Matching (§5.3): if two logs contain an entry with the same index and term, then the logs are identical in all
 * entries up to the given index. An entry's prefix hash covers all of those entries.
 */
export function logMatching(): Monitor {
  const hashesOfTerm = new Map<number, Map<number, number>>();
  const differs = (index: number, term: number, hash: number): boolean => {
    const hashes = getOrInsert(hashesOfTerm, term, () => new Map());
    return getOrInsert(hashes, index, () => hash) !== hash;
  };
  return watching(['raft-appended', 'raft-recovered'], (observation, record) => {
    const { terms, hashes } = observation;
    const fromIndex =
      observation.type === 'raft-appended' ? observation.fromIndex : observation.lastIndex - terms.length + 1;
    for (let i = 0; i < terms.length; i++) {
      const index = fromIndex + i;
      const term = terms[i] ?? 0;
      if (differs(index, term, hashes[i] ?? UNKNOWN_HASH)) {
        return `${record.node} and another member both have the entry at index ${index} with term ${term}, but their logs differ up to that entry`;
      }
    }
    return undefined;
  });
}

/**
 * Leader Completeness (§5.4): if an entry is committed in a given term, it is present in the logs of the leaders of all
 * higher terms. A slow disk can delay observations, so a commit may be reported after the election of a later leader.
 * The check therefore runs on both events.
 */
export function leaderCompleteness(_setup: Setup, shared: Shared): Monitor {
  const logs = shared.the(ObservedLogs);
  /** For each term, the highest index committed in it and that entry's prefix hash. */
  const commits = new Map<number, { index: number; hash: number; node: string }>();
  const leaders = new Map<number, { readonly node: string; readonly hashes: readonly number[] }>();
  const missing = (term: number, commitTerm: number): string | undefined => {
    const leader = leaders.get(term);
    const commit = commits.get(commitTerm);
    if (leader === undefined || commit === undefined) return undefined;
    const hash = leader.hashes[commit.index];
    if (hash === commit.hash || hash === UNKNOWN_HASH) return undefined;
    return `${leader.node} is leader of term ${term}, but lacks the log up to index ${commit.index}, which ${commit.node} committed in term ${commitTerm}`;
  };
  return watching(['raft-became-leader', 'raft-committed'], (observation, record) => {
    if (observation.type === 'raft-became-leader') {
      const { term, lastIndex } = observation;
      leaders.set(term, { node: record.node, hashes: logs.of(record.node).hashes.slice(0, lastIndex + 1) });
      return firstViolation(commits.keys(), (earlier) => (earlier < term ? missing(term, earlier) : undefined));
    }
    const { index, term, hash } = observation;
    if (index <= (commits.get(term)?.index ?? 0)) return undefined;
    commits.set(term, { index, hash, node: record.node });
    return firstViolation(leaders.keys(), (later) => (later > term ? missing(later, term) : undefined));
  });
}

/** The first hash reported for each index, and the node that reported it. */
type FirstHashes = Map<number, { readonly hash: number; readonly node: string }>;

/**
 * State Machine Safety (§5.4.3): if a member has applied an entry at an index, no other member ever applies a different
 * one there. This also checks that members commit identical logs and reach identical states.
 */
export function stateMachineSafety(): Monitor {
  const committed: FirstHashes = new Map();
  const applied: FirstHashes = new Map();
  const check = (known: FirstHashes, what: string, index: number, hash: number, node: string): string | undefined => {
    const first = getOrInsert(known, index, () => ({ hash, node }));
    return first.hash === hash ? undefined : `${node} and ${first.node} ${what} up to index ${index}`;
  };
  return watching(['raft-committed', 'raft-snapshot-installed', 'raft-applied'], (observation, record) => {
    const { node } = record;
    if (observation.type === 'raft-committed') {
      return check(committed, 'committed different logs', observation.index, observation.hash, node);
    }
    if (observation.type === 'raft-snapshot-installed') {
      const { index, hash, stateHash } = observation;
      const log = check(committed, 'have different logs in snapshots', index, hash, node);
      return log ?? check(applied, 'have different states', index, stateHash, node);
    }
    const differs = check(applied, 'have different states', observation.index, observation.stateHash, node);
    return differs && `${differs}; a command's result may depend on a value from outside its state and input`;
  });
}

/** The observations that carry the member's own term. `raft-vote-received` carries the message's term instead. */
const OWN_TERM_TYPES = [
  'raft-recovered',
  'raft-voted',
  'raft-became-leader',
  'raft-committed',
  'raft-configured',
  'raft-became-follower',
  'raft-became-pre-candidate',
  'raft-became-candidate',
] as const;

/**
 * Checks that a member's term never decreases, even across restarts, and it votes for at most one candidate per term
 * (§5.1, §5.2).
 */
export function votesAndTermsHold(): Monitor {
  const terms = new Map<string, number>();
  const votes = new Map<string, string>();
  return watching(OWN_TERM_TYPES, (observation, record) => {
    const { node } = record;
    const { term } = observation;
    const before = terms.get(node) ?? 0;
    terms.set(node, term);
    if (term < before) return `${node} went back from term ${before} to ${term}`;
    if (observation.type !== 'raft-voted') return undefined;
    const earlier = votes.get(`${node}/${term}`);
    votes.set(`${node}/${term}`, observation.candidate);
    if (earlier === undefined || earlier === observation.candidate) return undefined;
    return `${node} voted for ${earlier} and for ${observation.candidate} in term ${term}`;
  });
}

/** Checks that every term is started by a candidate (§5.2). No other member increments the term (thesis §9.6). */
export function termsStartWithCandidates(): Monitor {
  const started = new Set<number>([0]);
  return watching([...OWN_TERM_TYPES, 'raft-vote-received'], (observation, record) => {
    const { type, term } = observation;
    if (type === 'raft-became-candidate' || type === 'raft-recovered') started.add(term);
    return started.has(term)
      ? undefined
      : `${record.node} is in term ${term}, but no member has been a candidate in that term`;
  });
}

/**
 * Checks that a vote is on the voter's disk before the candidate receives it, and is still there after the voter
 * crashes (Raft paper, Figure 2, "persistent state"). A voter emits `raft-voted` once its vote is durable, so
 * `raft-voted` must precede the candidate's `raft-vote-received`.
 */
export function receivedVotesAreDurable(): Monitor {
  const given = new Map<string, string>();
  const received = new Map<string, { readonly term: number; readonly candidate: string }>();
  return watching(['raft-voted', 'raft-vote-received', 'raft-recovered'], (observation, record) => {
    const { node } = record;
    switch (observation.type) {
      case 'raft-voted':
        given.set(`${node}/${observation.term}`, observation.candidate);
        return undefined;
      case 'raft-vote-received': {
        const { term, voter } = observation;
        if (term > (received.get(voter)?.term ?? 0)) received.set(voter, { term, candidate: node });
        const candidate = given.get(`${voter}/${term}`);
        if (candidate === node) return undefined;
        return `${node} received a vote from ${voter} in term ${term}, but that member's durable vote is for ${candidate ?? 'nobody'}`;
      }
      case 'raft-recovered': {
        const { term, votedFor } = observation;
        if (votedFor !== '') given.set(`${node}/${term}`, votedFor);
        const vote = received.get(node);
        if (vote === undefined || term > vote.term) return undefined;
        if (term === vote.term && votedFor === vote.candidate) return undefined;
        return `${node} voted for ${vote.candidate} in term ${vote.term}, but restarted in term ${term} with a vote for ${votedFor || 'nobody'}`;
      }
    }
  });
}

/** Checks that a leader commits by counting replicas only for entries of its own term (§5.4.2). */
export function leaderCommitsOwnTerm(_setup: Setup, shared: Shared): Monitor {
  const logs = shared.the(ObservedLogs);
  const leaders = shared.the(ObservedLeaders);
  return watching(['raft-committed'], (observation, { node }) => {
    if (leaders.termOf(node) !== observation.term) return undefined;
    const term = logs.of(node).terms[observation.index];
    if (term === observation.term) return undefined;
    return `${node}, leader of term ${observation.term}, committed up to index ${observation.index}, an entry of term ${term}`;
  });
}
