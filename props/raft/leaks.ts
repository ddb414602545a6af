import { lastIndex, RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import { addressOf, type NodeId } from '../../runtime/actor/address.js';
import { describeAsk } from '../../runtime/actor/pending-table.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { withExemptions, type Excuses } from '../exemptions.js';

/**
 * The check runs only if clients have been idle for this long at the end of the run. By then, every request forwarded
 * to the leader has been answered or has timed out, unless the network has replayed it.
 */
const QUIET_MS = 3_500;

/**
 * Members enforce request limits with counters. This property checks that the counters return to zero once clients have
 * been idle for a while. Only replayed requests in flight may be counted. If the leader's log is fully committed, no
 * uncommitted bytes or pending proposals may remain counted. A leaking counter would eventually make the member
 * reject all requests.
 */
export function nothingIsLeftOver(): Monitor {
  let lastMs = 0;
  return withExemptions((excuses) => ({
    watches: ['client-invoked', 'client-completed', 'client-repeated', 'client-abandoned'],
    observe({ atUs }) {
      lastMs = atUs / 1000;
      return undefined;
    },
    end(end) {
      if (excuses('clients still active', end.simulatedMs - lastMs < QUIET_MS)) return undefined;
      for (const node of end.core) {
        const state = end.state(node, RAFT_ACTOR) as RaftState | undefined;
        const left = state === undefined ? undefined : findLeftOver(state, replayedInFlight(end, node), excuses);
        if (left !== undefined) return `${node} ${left}, although clients have been idle for ${QUIET_MS} ms`;
      }
      return undefined;
    },
  }));
}

/** Counts the node's forwarded requests in flight after a `replay` fault, which can deliver old requests until the run ends. */
function replayedInFlight(end: EndOfRun, node: NodeId): number {
  if (!end.faults['replay']) return 0;
  const forwards = new Set(end.nodes.map((leader) => describeAsk(RAFT_ACTOR, addressOf(leader, RAFT_ACTOR))));
  return (end.waits?.(node) ?? []).filter((wait) => forwards.has(wait)).length;
}

function findLeftOver(state: RaftState, inFlight: number, excuses: Excuses): string | undefined {
  const { forwardedCount, forwardedBytes, role, commit, log, uncommittedBytes, proposals } = state;
  if (forwardedCount !== inFlight) return `still counts ${forwardedCount} forwarded requests instead of ${inFlight}`;
  if (!excuses('replayed request in flight', inFlight > 0) && forwardedBytes !== 0)
    return `still counts ${forwardedBytes} forwarded bytes`;
  if (role !== 'leader' || commit < lastIndex(log)) return undefined;
  if (uncommittedBytes !== 0) return `still counts ${uncommittedBytes} uncommitted bytes`;
  return proposals.size === 0 ? undefined : `still has ${proposals.size} pending proposals`;
}
