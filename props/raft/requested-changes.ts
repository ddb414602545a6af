import type { ConfigurationChange, RaftObservation } from '../../protocols/raft/index.js';
import type { Monitor } from '../../sim/properties/property.js';
import type { Transition } from './workloads/administrator.js';
import { raftObservation } from '../../sim/protocol-checks/raft/observed-log.js';

type Parts = Pick<Extract<RaftObservation, { type: 'raft-configured' }>, 'index' | 'voters' | 'outgoing' | 'learners'>;

/** A configuration that a leader appended, and the previous configuration. */
interface Appended {
  readonly term: number;
  readonly before: Parts;
  readonly after: Parts;
}

interface Asked {
  readonly id: string;
  readonly index: number;
  readonly changes: readonly ConfigurationChange[];
  readonly transition: Transition;
}

/**
 * Checks that a membership change produces the requested configuration (Raft thesis, chapter 4). Each node named in the
 * change gets the requested role, and all other nodes keep theirs. A voter demoted in a joint configuration becomes a
 * learner when the joint configuration ends.
 */
export function changesDoWhatWasAsked(): Monitor {
  const leading = new Map<string, number>();
  const inForce = new Map<string, Parts>();
  /**
   * The appended configurations, keyed by log index. If several leaders appended at the same index, only the latest
   * leader's entry is kept: the earlier ones were overwritten, so they were never committed.
   */
  const appended = new Map<number, Appended>();
  const asked: Asked[] = [];
  return {
    watches: ['raft-became-leader', 'raft-became-follower', 'raft-recovered', 'raft-configured', 'change-completed'],
    observe(record) {
      const { node, observation } = record;
      const raft = raftObservation(record);
      if (observation.type === 'change-completed' && observation['done'] === true) {
        asked.push(observation as unknown as Asked);
      } else if (raft?.type === 'raft-became-leader') leading.set(node, raft.term);
      else if (raft?.type === 'raft-configured') {
        const term = leading.get(node);
        const before = inForce.get(node);
        inForce.set(node, raft);
        if (term === undefined || before === undefined || term < (appended.get(raft.index)?.term ?? 0))
          return undefined;
        appended.set(raft.index, { term, before, after: raft });
      } else leading.delete(node);
      return undefined;
    },
    // Check at the end, because a leader with a slow disk may report its entry after the client has seen the result.
    end() {
      for (const change of asked) {
        const found = appended.get(change.index);
        if (found === undefined) continue;
        // Find the entries that replaced this configuration. The entry at the next reported index may be unrelated,
        // because a new leader can overwrite entries, and a leader can crash before it reports one.
        const successors = [...appended.values()].filter(({ before }) => before.index === change.index);
        const problem = validateChange(change, found) ?? findForgotten(change, found, successors);
        if (problem !== undefined) return `${change.id} (${described(change)}) succeeded, but ${problem}`;
      }
      return undefined;
    },
  };
}

function described({ changes, transition }: Asked): string {
  return [transition, ...changes.map(({ change, node }) => `${change} ${node}`)].join(', ');
}

type Part = 'a voter' | 'a learner' | 'not a member';

function validateChange({ changes, transition }: Asked, { before, after }: Appended): string | undefined {
  const isJoint = after.outgoing.length > 0;
  if (isJoint && (transition === 'simple' || transition === 'leave')) return 'the configuration is joint';
  if (!isJoint && (transition === 'joint' || transition === 'joint-auto')) return 'the configuration is not joint';
  const parts = new Map<string, Part>();
  for (const node of before.learners) parts.set(node, 'a learner');
  for (const node of before.voters) parts.set(node, 'a voter');
  // A `leave` request ends a joint configuration and lists no changes. Whether an outgoing voter is then removed or
  // becomes a learner depends on the earlier request, so those voters are not checked here (see `findForgotten`).
  const leftJoint = new Set(transition === 'leave' ? before.outgoing : []);
  for (const { change, node } of changes) parts.set(node, PARTS[change]);
  for (const node of new Set([...parts.keys(), ...after.voters, ...after.learners])) {
    const expected = parts.get(node) ?? 'not a member';
    const found = partOf(after, node);
    // During a joint configuration, a voter that is being demoted is listed only in `outgoing`. It appears in
    // `learners` once the joint configuration ends.
    const isToLearn = expected === 'a learner' && after.outgoing.includes(node) && found === 'not a member';
    if (found !== expected && !isToLearn && !leftJoint.has(node)) return `${node} is ${found}; expected: ${expected}`;
  }
  return undefined;
}

/** A voter demoted in a joint configuration must be a learner in the next configuration. */
function findForgotten({ changes }: Asked, { after }: Appended, successors: readonly Appended[]): string | undefined {
  if (after.outgoing.length === 0) return undefined;
  const last = new Map(changes.map(({ node, change }) => [node, change]));
  for (const [node, change] of last) {
    if (change === 'add-learner' && successors.some((next) => !next.after.learners.includes(node)))
      return `${node} is not a learner after the joint configuration ended`;
  }
  return undefined;
}

const PARTS: Readonly<Record<ConfigurationChange['change'], Part>> = Object.freeze({
  'add-voter': 'a voter',
  'add-learner': 'a learner',
  remove: 'not a member',
});

function partOf({ voters, learners }: Parts, node: string): Part {
  if (voters.includes(node)) return 'a voter';
  return learners.includes(node) ? 'a learner' : 'not a member';
}
