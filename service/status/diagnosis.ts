import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import type { RunningNode } from '../../runtime/node/index.js';
import { RUNNER_ACTOR } from '../../scheduler/model/index.js';
import type { RunnerState } from '../../scheduler/worker/index.js';
import { readOpenBreakers } from '../client/node-queries.js';
import { readBacklogAgeMs } from './backlog.js';
import type { Capacity } from './capacity.js';
import { readCapacity, readReserveHolders } from './watch-capacity.js';
import { summariseRemoteWorkers, type RemoteWorkers } from './remote-workers.js';

/** A node's view of its cluster, in addition to its own status. */
export type Diagnosis = {
  /** The Raft leader. Null without Raft, or if no leader is known. */
  readonly leader: string | null;
  /** Lagging members, with the number of committed entries that they lack. Only the leader reports this. */
  readonly behind: readonly { readonly node: string; readonly entries: number }[];
  /** The current slot count, if it is lower than at startup. Otherwise null. */
  readonly loweredSlots: number | null;
  /** The `limit` keys that have an open circuit breaker. Empty if the cluster does not respond. */
  readonly openBreakers: readonly string[];
  /** Absent if there is no remote worker, or the cluster does not respond. */
  readonly remoteWorkers?: RemoteWorkers;
  /** Absent if the store does not respond, or does not report its size. */
  readonly capacity?: Capacity;
  /** The runs that have spent the store's reserve. Absent if there are none. */
  readonly reserveHolders?: readonly string[];
  /** How long the oldest due run has been waiting, or 0 if none is. Absent if the cluster does not respond. */
  readonly backlogAgeMs?: number;
};

export async function diagnose(node: RunningNode, serves: boolean): Promise<Diagnosis> {
  const group = node.stateOf(RAFT_ACTOR, groupOf) ?? { leader: null, behind: [] };
  const loweredSlots =
    node.stateOf(RUNNER_ACTOR, ({ slots, options }: RunnerState) => (slots < options.slots ? slots : null)) ?? null;
  const [openBreakers = [], remoteWorkers, capacity, backlogAgeMs] = serves
    ? await Promise.all([
        readOpenBreakers(node),
        summariseRemoteWorkers(node),
        readCapacity(node),
        readBacklogAgeMs(node),
      ])
    : [];
  const reserveHolders = await readReserveHolders(node, capacity);
  return {
    ...group,
    loweredSlots,
    openBreakers,
    ...(remoteWorkers && { remoteWorkers }),
    ...(capacity && { capacity }),
    ...(reserveHolders.length > 0 && { reserveHolders }),
    ...(backlogAgeMs !== undefined && { backlogAgeMs }),
  };
}

function groupOf({ self, role, leader, commit, progress }: RaftState): Pick<Diagnosis, 'leader' | 'behind'> {
  const others = role === 'leader' ? [...progress].filter(([node]) => node !== self) : [];
  const behind = others.map(([node, { match }]) => ({ node, entries: commit - match }));
  return { leader: leader === '' ? null : leader, behind: behind.filter(({ entries }) => entries > 0) };
}
