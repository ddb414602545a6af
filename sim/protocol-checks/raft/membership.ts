import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { RaftConfigured } from '../../../runtime/observations/raft.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import type { Monitor, Observer, Shared } from '../../properties/property.js';
import type { Setup } from '../../setup.js';
import { watching } from '../watching.js';
import { ObservedLeaders, ObservedLogs, raftObservation, UNKNOWN_HASH } from './observed-log.js';

// Safety properties of quorums and configurations, checked from observations only. Each member reports its
// configuration at startup.

type Configuration = Pick<RaftConfigured, 'voters' | 'outgoing' | 'learners'>;

/**
 * Returns true if the matching nodes are a majority, or in a joint configuration a majority of each half. It is defined
 * independently of the implementation.
 */
function isQuorum({ voters, outgoing }: Configuration, holds: (node: string) => boolean): boolean {
  return [voters, outgoing].every((half) => half.length === 0 || 2 * half.filter(holds).length > half.length);
}

/**
 * Returns the configurations that could directly follow this one and need fewer nodes for a quorum. For a joint
 * configuration, this is the new voters alone. Otherwise it is the current voters with any one of them removed.
 */
function nextOf({ voters, outgoing, ...rest }: Configuration): Configuration[] {
  if (outgoing.length > 0) return [{ ...rest, voters, outgoing: [] }];
  return voters.map((gone) => ({ ...rest, voters: voters.filter((voter) => voter !== gone), outgoing }));
}

interface Placed {
  readonly index: number;
  readonly configuration: Configuration;
}

const LEADERSHIP_TYPES = ['raft-became-leader', 'raft-became-follower', 'raft-recovered'] as const;

class ObservedConfigurations implements Observer {
  readonly watches = ['raft-configured'];
  private readonly inForce = new Map<string, Placed>();
  private readonly seen = new Map<string, Configuration>();

  of(node: string): Placed | undefined {
    return this.inForce.get(node);
  }

  /** Returns every configuration that has been active on any member. */
  all(): Iterable<Configuration> {
    return this.seen.values();
  }

  observe(record: ObservedRecord): void {
    const observation = raftObservation(record);
    if (observation?.type !== 'raft-configured') return;
    const { index, voters, outgoing, learners } = observation;
    const configuration = { voters: voters.toSorted(), outgoing, learners };
    this.inForce.set(record.node, { index, configuration });
    this.seen.set(described(configuration), configuration);
  }
}

/**
 * Checks that a committed entry is durable on a quorum (Raft paper §5.3, thesis chapter 4). When the leader reports a
 * commit, this must be a quorum of its current configuration. A follower may report a commit long afterwards, when the
 * membership has changed, so for followers a quorum of any configuration seen so far is enough.
 */
export function committedIsOnMajority(_setup: Setup, shared: Shared): Monitor {
  const logs = shared.the(ObservedLogs);
  const configurations = shared.the(ObservedConfigurations);
  const leaders = shared.the(ObservedLeaders);
  return watching(['raft-committed'], ({ index, hash, term }, { node }) => {
    const holds = (member: string): boolean => {
      const held = logs.of(member).hashes[index];
      return held === hash || held === UNKNOWN_HASH;
    };
    const own = configurations.of(node)?.configuration;
    if (own === undefined || isQuorum(own, holds)) return undefined;
    if (leaders.termOf(node) === undefined) {
      if ([...configurations.all()].some((other) => isQuorum(other, holds))) return undefined;
      // A leader uses a new configuration as soon as it appends the entry, but reports it only after writing it to
      // disk. If the leader's disk is slow, a follower can therefore report a commit under a configuration that this
      // monitor has not seen yet. Accept any configuration that could come next. The `follows-model` property checks
      // this case exactly.
      const leader = leaders.ofTerm(term);
      const isOnLeader = leader !== undefined && holds(leader);
      if (!isOnLeader && nextOf(own).some((next) => isQuorum(next, holds))) return undefined;
    }
    const holders = [...own.voters, ...own.outgoing].filter(holds);
    return `${node} committed up to index ${index}, but of the voters ${described(own)}, the entry is only on ${holders.join(', ') || 'no node'}`;
  });
}

function described({ voters, outgoing }: Configuration): string {
  return outgoing.length === 0 ? voters.join(', ') : `${voters.join(', ')} with ${outgoing.join(', ')}`;
}

/**
 * Checks that a leader has received votes in its term from a quorum of its configuration, counting its own vote if it
 * is a voter (§5.2). Only voters campaign, except for a node whose removal is not committed yet.
 */
export function leaderWasElected(_setup: Setup, shared: Shared): Monitor {
  const configurations = shared.the(ObservedConfigurations);
  const votes = new Map<string, Set<string>>();
  const commits = new Map<string, number>();
  const give = (candidate: string, term: number, voter: string): void => {
    const key = `${candidate}/${term}`;
    votes.set(key, (votes.get(key) ?? new Set()).add(voter));
  };
  return watching(
    ['raft-became-candidate', 'raft-vote-received', 'raft-became-leader', 'raft-recovered', 'raft-committed'],
    (observation, record) => {
      const { node } = record;
      if (observation.type === 'raft-became-candidate') give(node, observation.term, node);
      if (observation.type === 'raft-vote-received') give(node, observation.term, observation.voter);
      if (observation.type === 'raft-recovered') commits.delete(node);
      if (observation.type === 'raft-committed') commits.set(node, observation.index);
      const placed = configurations.of(node);
      const own = placed?.configuration;
      if (observation.type === 'raft-became-candidate' && placed !== undefined) {
        // A node that is no longer a voter may still campaign until its removal is committed. It may be the only node
        // whose log is complete enough to win (Raft thesis §4.2.2).
        const { voters, outgoing } = placed.configuration;
        const votes = voters.includes(node) || outgoing.includes(node) || placed.index > (commits.get(node) ?? 0);
        if (!votes) return `${node} started an election in term ${observation.term}, but is not a voter`;
      }
      if (observation.type !== 'raft-became-leader' || own === undefined) return undefined;
      const given = votes.get(`${node}/${observation.term}`);
      if (isQuorum(own, (voter) => given?.has(voter) === true)) return undefined;
      const voters = [...(given ?? [])].join(', ');
      return `${node} became leader of term ${observation.term} without a quorum: it has the votes of ${voters}, and the voters are ${described(own)}`;
    },
  );
}

/**
 * Checks that a leader changes the configuration safely (thesis §4.1, §4.3, and Ongaro's 2015 fix). It must first
 * commit the previous change, and also an entry of its own term. Consecutive configurations must have overlapping
 * quorums: they differ by one voter, or one of them is joint.
 */
export function configurationsChangeSafely(_setup: Setup, shared: Shared): Monitor {
  const configurations = shared.the(ObservedConfigurations);
  /** The last configuration that each member reported. */
  const reported = new Map<string, Placed>();
  /** The index of each leader's no-op entry. */
  const noOps = new Map<string, number>();
  const commits = new Map<string, number>();
  return watching([...LEADERSHIP_TYPES, 'raft-configured', 'raft-committed'], (observation, { node }) => {
    const { type } = observation;
    if (type === 'raft-became-leader') noOps.set(node, observation.lastIndex + 1);
    if (type === 'raft-became-follower' || type === 'raft-recovered') noOps.delete(node);
    if (type === 'raft-recovered') commits.delete(node);
    if (type === 'raft-committed') commits.set(node, observation.index);
    const noOp = noOps.get(node);
    const after = configurations.of(node);
    if (type !== 'raft-configured' || after === undefined) return undefined;
    const before = reported.get(node);
    reported.set(node, after);
    if (noOp === undefined || before === undefined) return undefined;
    const commit = commits.get(node) ?? 0;
    if (commit < noOp) return `${node} changed the configuration before it had committed an entry of its term`;
    if (commit < before.index)
      return `${node} changed the configuration before the previous change at index ${before.index} was committed`;
    if (shareQuorums(before.configuration, after.configuration)) return undefined;
    return `${node} changed the voters from ${described(before.configuration)} to ${described(after.configuration)} in one step, so their quorums may not overlap`;
  });
}

/**
 * Checks that a snapshot carries the configuration as of its last entry (§7). Some member must already have had that
 * configuration at the same index.
 */
export function snapshotsKeepConfigurations(): Monitor {
  const known = new Set<string>();
  const installed = new Set<string>();
  return watching(['raft-configured', 'raft-snapshot-installed'], (observation, { node }) => {
    if (observation.type === 'raft-snapshot-installed') {
      installed.add(node);
      return undefined;
    }
    const { index, voters, outgoing, learners } = observation;
    const placed = `${index}: ${voters.join(' ')} / ${outgoing.join(' ')} / ${learners.join(' ')}`;
    if (installed.delete(node) && !known.has(placed))
      return `${node} installed a snapshot with a configuration that no member ever had: ${placed}`;
    known.add(placed);
    return undefined;
  });
}

function shareQuorums(before: Configuration, after: Configuration): boolean {
  if (before.outgoing.length > 0) return after.outgoing.length === 0 && plainEqual(after.voters, before.voters);
  if (after.outgoing.length > 0) return plainEqual(after.outgoing, before.voters);
  const staying = before.voters.filter((voter) => after.voters.includes(voter)).length;
  return before.voters.length + after.voters.length - 2 * staying <= 1;
}
