import { ESCALATE, type ActorSpec } from '../../../runtime/actor/actor.js';
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { COORDINATOR_ACTOR, type Coordinator, type CoordinatorCluster } from '../../coordinator/index.js';
import { replicatedStore } from '../../replicated-store/index.js';
import { CHECKPOINT_EVERY_MS } from '../../store/index.js';
import { handOver } from '../hand-over.js';
import type { RaftParameters } from '../parameters.js';
import { raftMember } from '../raft.js';
import { raftCoordinatorActor } from './coordinator-actor.js';
import { ELECTION_PREFIX } from './elections.js';
import type { CoordinatorParameters } from './state.js';

/**
 * Coordination by a store that Raft replicates across the members themselves, without separate store nodes. The options
 * are Raft's parameters, `checkpointEveryMs` and `sleepsWhenIdle`. With `sleepsWhenIdle: true`, the only member of a
 * cluster stops its periodic timers and tells its clients to do the same.
 */
export const raftCoordinator: Coordinator = Object.freeze({
  name: 'raft',
  guarantees: Object.freeze({
    consistency: 'linearizable',
    exclusiveLeader: true,
    tokensGrow: true,
    transactionsOnce: true,
    safetyRestsOn: 'a majority of the members and their disks; no clock',
    state: 'replicated across the members',
    effectOnce: 'always',
  }),
  farewell: { member: handOver, store: null },
  memberActors: (_node: NodeId, cluster: CoordinatorCluster, options: Plain) => memberActors(cluster, options),
  storeActors: () => [],
});

/** A leader change extends a lease by at most `checkpointEveryMs`. */
type Options = Partial<RaftParameters> & { readonly checkpointEveryMs?: number };

/** The default `batchWithinMs`. Members in the same region respond within this time, even under load. */
const NEAR_MS = 20;

function memberActors({ members }: CoordinatorCluster, options: Plain): readonly ActorSpec[] {
  const { checkpointEveryMs = CHECKPOINT_EVERY_MS, ...raft } = (options ?? {}) as Options;
  const machine = replicatedStore({
    summarized: [ELECTION_PREFIX],
    packs: true,
    maxStateBytes: raft.maxStateBytes,
  });
  const member = raftMember(machine, { announceCommit: true, batchWithinMs: NEAR_MS, ...raft, members });
  const { electionTimeoutMs, forwardTimeoutMs } = member.params as RaftParameters;
  const parameters: CoordinatorParameters = {
    members,
    takeoverMs: 2 * electionTimeoutMs.max,
    checkpointEveryMs,
    // A new leader gives leases no extra time after an election. A live holder restores the full TTL with its next
    // keep-alive. A dead holder's lease should expire without extra delay.
    extendMs: 0,
    raftTimeoutMs: forwardTimeoutMs + 1000,
  };
  return [
    member,
    {
      name: COORDINATOR_ACTOR,
      definition: raftCoordinatorActor,
      params: parameters,
      deployedParams: () => ({ isDeployed: true }),
      supervision: ESCALATE,
    },
  ];
}
