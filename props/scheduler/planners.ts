import { revisionOfToken } from '../../scheduler/store/index.js';
import type { Monitor } from '../../sim/properties/property.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { watching } from '../watching.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { factOf } from './facts.js';

interface Commit {
  readonly token: number;
  readonly revision: number;
}

/**
 * No split brain: after a planner has committed a transaction, no planner with a lower leadership token commits one.
 * Commits can be observed late, so they are ordered by store revision instead of observation time.
 */
export function deposedPlannersCommitNothing(): Monitor {
  return deposedCommitNothing('planner', plannersCommitIn);
}

/**
 * After a dispatcher has committed a transaction, no dispatcher with a lower leadership token assigns or reclaims runs.
 */
export function deposedDispatchersCommitNothing(): Monitor {
  return deposedCommitNothing('dispatcher', dispatchersCommitIn);
}

/**
 * If the observation shows that a dispatcher committed a transaction, returns its leadership token and store revision.
 * A deposed dispatcher no longer reports its commits. Those are inferred from `attempt-claimed`, which a worker emits
 * when it receives a run.
 */
function dispatchersCommitIn(record: ObservedRecord): Commit | undefined {
  const fact = factOf(record, 'attempt-claimed', 'dispatcher-announced', 'executions-assigned', 'execution-taken-back');
  if (fact?.type !== 'attempt-claimed') return fact;
  const { dispatcherToken, token } = fact;
  return dispatcherToken === undefined ? undefined : { token: dispatcherToken, revision: revisionOfToken(token) };
}

function deposedCommitNothing(role: string, commitIn: (record: ObservedRecord) => Commit | undefined): Monitor {
  // The commits, sorted by revision. In this order, their leadership tokens must never decrease.
  const commits: Commit[] = [];
  return {
    observe(record) {
      const commit = commitIn(record);
      if (commit === undefined) return undefined;
      const at = commits.findLastIndex(({ revision }) => revision <= commit.revision);
      const same = commits[at];
      if (same?.revision === commit.revision && same.token === commit.token) return undefined;
      commits.splice(at + 1, 0, commit);
      return findOutOfOrder(role, commits[at], commit) ?? findOutOfOrder(role, commit, commits[at + 2]);
    },
  };
}

/**
 * Extracts a planner's commit from an observation. Each stored tick names the planner that recorded it, which reveals
 * the commit even if the planner never received the store's response.
 */
function plannersCommitIn(record: ObservedRecord): Commit | undefined {
  const tick = factOf(record, 'tick-recorded');
  if (tick !== undefined) return { token: tick.plannerToken, revision: tick.revision };
  return factOf(record, 'plan-committed', 'execution-reaped');
}

function findOutOfOrder(role: string, earlier: Commit | undefined, later: Commit | undefined): string | undefined {
  if (earlier === undefined || later === undefined || earlier.token <= later.token) return undefined;
  const describe = ({ token, revision }: Commit): string => `token ${token} committed revision ${revision}`;
  return `the ${role} with ${describe(earlier)}, and then the deposed one with ${describe(later)}`;
}

/** Each election has one winner: no two nodes hold the same leadership token. */
export function mandatesExclusive(): Monitor {
  const holders = new Map<string, string>();
  return watching(['planner-active', 'dispatcher-active', 'conductor-active'], ({ type, token }, { node }) => {
    const leadership = `${type} ${token}`;
    const holder = getOrInsert(holders, leadership, () => node);
    if (holder === node) return undefined;
    return `${holder} and ${node} both hold the same leadership: ${leadership}`;
  });
}
