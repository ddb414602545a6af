import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import { stateHash, type Store } from '../../protocols/store/index.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { checkingStore } from '../../sim/protocol-checks/lease/observed-store.js';
import { shortValue } from '../../sim/explanation/format/short-value.js';
import { changesBetween } from '../../sim/explanation/state/state-changes.js';
import { checkedAtEnd } from '../watching.js';

/** Replicas that have applied the same entries have identical state. */
export const replicasAreEqual = checkedAtEnd((end) => {
  const first = new Map<number, { readonly node: string; readonly hash: string; readonly store: unknown }>();
  for (const node of end.nodes) {
    const raft = end.state(node, RAFT_ACTOR) as RaftState | undefined;
    if (raft === undefined) continue;
    const hash = stateHash(raft.replica.machine as Store);
    const other = first.get(raft.applied);
    if (other === undefined) first.set(raft.applied, { node, hash, store: raft.replica.machine });
    else if (other.hash !== hash)
      return `${other.node} and ${node} have applied ${raft.applied} entries and differ: ${describeDifference(other.store, raft.replica.machine)}`;
  }
  return undefined;
});

/** Checks that, after the faults are healed, every server catches up with the acknowledged revisions. */
export function replicasCatchUp(): Monitor {
  let acknowledged = 0;
  return {
    ...checkingStore(['txn-acknowledged'], ({ revision }) => void (acknowledged = Math.max(acknowledged, revision))),
    end(end: EndOfRun) {
      for (const node of end.core) {
        const raft = end.state(node, RAFT_ACTOR) as RaftState | undefined;
        if (raft === undefined) continue;
        const { revision } = raft.replica.machine as Store;
        // Allow some lag, because a follower may not learn of the latest commits until the next heartbeat.
        if (revision < acknowledged - LAG_MAX)
          return `${node} is at revision ${revision}, but ${acknowledged} was acknowledged`;
      }
      return undefined;
    },
  };
}

const LAG_MAX = 50;

/** Describes the first few differences between two stores. */
function describeDifference(one: unknown, other: unknown): string {
  return changesBetween(one, other)
    .slice(0, 3)
    .map(({ path, before, after }) => `${path} is ${shortValue(before)} and ${shortValue(after)}`)
    .join('; ');
}
