import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { clearInterval, performance, setInterval } from '../../runtime/node/real-time.js';
import type { NodeConfig } from '../config/config.js';
import { describeSilence } from './node-status.js';
import { describeDiskProblem, type DiskProblem, type DiskProblems } from '../membership/disk-problems.js';
import type { Membership } from '../membership/membership.js';
import type { NodePart } from '../lifecycle/node-part.js';

const POLL_MS = 500;
/** A missing quorum counts as an outage after this long, which is enough for a member's restart or an election. */
const OUTAGE_AFTER_MS = 5_000;

/** The nodes that count towards the quorum. Empty if the coordinator needs no quorum of nodes. */
function votersOf(config: NodeConfig, membership: Pick<Membership, 'voters'> | undefined): readonly string[] {
  if (membership !== undefined) return membership.voters;
  return config.coordinator === 'lease' ? config.stores : [];
}

function waitsToBeKnown({ identity, leader }: RaftState): boolean {
  return !identity.isKnown && leader === '';
}

/** Reports an outage when no quorum is reachable, so that clients fail immediately instead of timing out. */
export function quorumPart(
  config: NodeConfig,
  membership?: Pick<Membership, 'voters'>,
  disks?: Pick<DiskProblems, 'ofPeers'>,
): NodePart {
  const voters = (): readonly string[] => votersOf(config, membership);
  let isNew = false;
  // The quorum size. On its first start, a node needs a majority of the other members to register its disk id.
  const needed = (): number => Math.floor((voters().length + Number(isNew)) / 2) + 1;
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
    // The only voter cannot lose its quorum. A change of membership restarts the checks.
    if (voters().every((voter) => voter === config.node)) stopChecks();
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
      if (observation.type === 'raft-configured') startChecks();
    },
    outage() {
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
