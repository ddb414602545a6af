import type { NodeId } from '../../runtime/actor/address.js';
import { findSubjects, subjectsOf } from '../properties/subjects.js';
import { isAimed } from '../faults/aiming/activity.js';
import type { FaultTarget, PlannedFault } from '../faults/plan.js';
import type { Violation } from '../properties/property.js';
import { withFaults, withWorkload, type RunCase } from './run-case.js';

/** Delta debugging is cheap for a shorter workload. */
const MANY_REQUESTS = 4;
const FAULTS_MAX = 3;

/**
 * Candidates for a run with processes that keep only the requests that its violation names. Without the other requests, an
 * aimed fault's activity has another count, and often happens on another server. Delta debugging cannot remove them then,
 * so these candidates aim the fault again.
 */
export function withNamedRequests(runCase: RunCase, violation: Violation): readonly RunCase[] {
  const { setup, plan } = runCase;
  if (plan.processes === undefined || setup.workload.length < MANY_REQUESTS) return [];
  const nodes = setup.nodes.map(({ id }) => id);
  const subjects = subjectsOf(violation.message, nodes);
  const ids = subjects.named.filter(({ value }) => typeof value === 'string');
  const named = setup.workload.filter((item) => findSubjects(item.message, ids).size > 0);
  if (named.length === setup.workload.length) return [];
  const smaller = withWorkload(runCase, named);
  const servers = setup.nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
  const aimed = plan.faults.filter((fault) => isAimed(fault) && fault.target.kind !== 'all').slice(-FAULTS_MAX);
  const singles = [
    ...(named.length === 0 ? [] : aimed.toReversed().flatMap((fault) => aimedAgain(fault, servers))),
    ...servers.filter((id) => subjects.nodes.has(id)).flatMap((id) => longPartition(plan.faults, id, servers)),
  ];
  return [...singles.map((fault) => withFaults(smaller, [fault])), smaller];
}

/** Many short partitions often do what one long partition would. It starts with the first of them, or with the run. */
function longPartition(faults: readonly PlannedFault[], node: NodeId, servers: readonly NodeId[]): PlannedFault[] {
  const first = faults.find(({ fault, at }) => fault.startsWith('partition') && 'ms' in at);
  if (first === undefined || faults.length <= FAULTS_MAX || servers.length < 2) return [];
  const target = { kind: 'links', from: [node], to: servers.filter((id) => id !== node) } as const;
  return [first.at, { ms: 0 }].map((at) => ({ name: 'partition', fault: 'partition', at, target, params: {} }));
}

/** The fault at the first occurrence of its activity: on its own node, and then on each other server. */
function aimedAgain(fault: PlannedFault, servers: readonly NodeId[]): readonly PlannedFault[] {
  const { at } = fault;
  if (!('on' in at) || at.node === undefined) return [];
  const own = at.node;
  const others = servers.includes(own) ? servers.filter((id) => id !== own) : [];
  return [own, ...others].map((node) => ({
    ...fault,
    at: { ...at, node, occurrence: 1 },
    target: renamed(fault.target, (id) => (id === own ? node : id === node ? own : id)),
  }));
}

function renamed(target: FaultTarget, rename: (id: NodeId) => NodeId): FaultTarget {
  if (target.kind === 'node') return { ...target, node: rename(target.node) };
  return target.kind === 'links' ? { ...target, from: target.from.map(rename), to: target.to.map(rename) } : target;
}
