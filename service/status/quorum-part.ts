import { RAFT_ACTOR, type RaftConfigured, type RaftState } from '../../protocols/raft/index.js';
import type { NodeEvent, RunningNode } from '../../runtime/node/index.js';
import { clearInterval, performance, setInterval } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import { describeSilence } from './node-status.js';
import { describeDiskProblem, type DiskProblem, type DiskProblems } from '../membership/disk-problems.js';
import type { Membership } from '../membership/membership.js';
import type { NodePart } from '../lifecycle/node-part.js';

const POLL_MS = 500;
/** A missing quorum counts as an outage after this long, which is enough for a member's restart or an election. */
const OUTAGE_AFTER_MS = 5_000;
/** A missing leader counts as an outage after this many election timeouts, if that is longer. */
const OUTAGE_AFTER_ELECTIONS = 5;
/** Raft sends nothing to a removed member, so the leader reports this condition to it with every keep-alive. */
const NOT_A_MEMBER = 'not-a-member';

/** The nodes that count towards the quorum. Empty if the coordinator needs no quorum of nodes. */
function votersOf(config: NodeConfig, membership: Pick<Membership, 'voters'> | undefined): readonly string[] {
  if (membership !== undefined) return membership.voters;
  return config.coordinator === 'lease' ? config.stores : [];
}

function waitsToBeKnown({ identity, leader }: RaftState): boolean {
  return !identity.isKnown && leader === '';
}

/** Detects a member that reaches a quorum but not the leader. */
class LeaderSilence {
  isTooLong = false;
  #heardMs = -Infinity;
  /** This counts polls, so it excludes time in which the event loop was blocked. */
  #silentMs = 0;
  /**
   * The peers that have reported this node as removed. A deposed leader can be wrong about that, so the reports are
   * ignored while this node receives heartbeats from a leader.
   */
  readonly #removedBy = new Set<string>();

  poll({ role, leaderHeardMs, parameters }: RaftState, expectsLeader: boolean): void {
    const isSilent = expectsLeader && role !== 'leader' && leaderHeardMs === this.#heardMs;
    this.#heardMs = leaderHeardMs;
    this.#silentMs = isSilent ? this.#silentMs + POLL_MS : 0;
    const limitMs = Math.max(OUTAGE_AFTER_MS, OUTAGE_AFTER_ELECTIONS * parameters.electionTimeoutMs.max);
    this.isTooLong = isSilent && (this.#removedBy.size > 0 || this.#silentMs >= limitMs);
  }

  noticed(event: NodeEvent): void {
    if (event.type !== 'peer-condition') return;
    if (event.condition === NOT_A_MEMBER) this.#removedBy.add(event.peer);
    else this.#removedBy.delete(event.peer);
  }

  /** A node that was added again must serve immediately, before the next keep-alive withdraws the leader's report. */
  configured(node: string, { voters, learners }: RaftConfigured): void {
    this.isTooLong = false;
    if (voters.includes(node) || learners.includes(node)) this.#removedBy.clear();
  }

  describe(node: string): string {
    return this.#removedBy.size > 0
      ? `${node} was removed from its cluster; stop it, or run "orrery member add ${node}" on a member`
      : `${node} hears from no leader; run "orrery status" on another member, to check that ${node} is still a member and can reach the leader`;
  }
}

function conditionFor(peer: string, node: RunningNode | undefined, members: readonly string[] | undefined): string {
  if (node === undefined || members?.includes(peer) !== false) return '';
  return node.stateOf(RAFT_ACTOR, ({ role }: RaftState) => role) === 'leader' ? NOT_A_MEMBER : '';
}

/** Reports an outage when no quorum or no leader is reachable, so that clients fail immediately instead of timing out. */
export function quorumPart(
  config: NodeConfig,
  membership?: Pick<Membership, 'voters' | 'members'>,
  disks?: Pick<DiskProblems, 'ofPeers'>,
): NodePart & { conditionFor(peer: string): string } {
  const voters = (): readonly string[] => votersOf(config, membership);
  const silence = new LeaderSilence();
  let isNew = false;
  // The quorum size. On its first start, a founder needs all the other members to register its disk id, and a later
  // member needs a majority of them.
  const needed = (): number =>
    isNew && config.members?.includes(config.node) !== false
      ? voters().length
      : Math.floor((voters().length + Number(isNew)) / 2) + 1;
  let running: RunningNode | undefined;
  let timer: NodeJS.Timeout | undefined;
  let missing: readonly string[] = [];
  let uncounted: readonly DiskProblem[] = [];
  let reachedMs = performance.now();
  const isEnough = (): boolean => {
    const absent = missing.length + uncounted.length;
    return absent === 0 || voters().length - absent >= needed();
  };
  const check = (node: RunningNode): void => {
    isNew = membership !== undefined && node.stateOf(RAFT_ACTOR, waitsToBeKnown) === true;
    missing = voters().filter((voter) => voter !== config.node && !node.isConnectedTo(voter));
    uncounted = disks?.ofPeers.filter((peer) => voters().includes(peer.node) && !missing.includes(peer.node)) ?? [];
    if (isEnough()) reachedMs = performance.now();
    const isOnlyVoter = voters().every((voter) => voter === config.node);
    if (membership !== undefined)
      node.stateOf(RAFT_ACTOR, (state: RaftState) => silence.poll(state, isEnough() && !isOnlyVoter));
    // The only voter cannot lose its quorum. A change of membership restarts the checks.
    if (isOnlyVoter) stopChecks();
  };
  const startChecks = (): void => {
    if (running === undefined || timer !== undefined) return;
    reachedMs = performance.now();
    timer = setInterval(check, POLL_MS, running).unref();
  };
  const stopChecks = (): void => {
    clearInterval(timer);
    timer = undefined;
  };
  return {
    started(node) {
      running = node;
      startChecks();
    },
    observedTypes: ['raft-configured'],
    observed({ observation }) {
      if (observation.type !== 'raft-configured') return;
      silence.configured(config.node, observation as RaftConfigured);
      startChecks();
    },
    noticed: (event) => silence.noticed(event),
    conditionFor: (peer) => conditionFor(peer, running, membership?.members),
    outage() {
      if (silence.isTooLong) return silence.describe(config.node);
      if (isEnough() || performance.now() - reachedMs < OUTAGE_AFTER_MS) return undefined;
      const causes = uncounted.map((problem) => describeDiskProblem(problem, config.coordinator));
      if (missing.length > 0) causes.unshift(describeSilence(missing));
      const count = voters().length;
      const quorum = count === 1 ? 'the store is needed' : `${needed()} of ${count} members are needed`;
      return `${isNew ? 'at the first start ' : ''}${quorum}, and ${causes.join('. ')}`;
    },
    async close() {
      running = undefined;
      stopChecks();
    },
  };
}
