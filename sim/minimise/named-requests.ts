import type { NodeId } from '../../runtime/actor/address.js';
import { findSubjects, subjectsOf } from '../properties/subjects.js';
import { isAimed, operationOf } from '../faults/aiming/activity.js';
import type { FirstWrite } from '../faults/aiming/first-writes.js';
import type { FaultTarget, OnObservation, PlannedFault } from '../faults/plan.js';
import type { Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { WorkItem } from '../setup.js';
import { withFaults, withWorkload, type RunCase } from './run-case.js';
import { strongerFault } from './simpler-fault.js';

/** Delta debugging is cheap for a shorter workload. */
const MANY_REQUESTS = 4;
const FAULTS_MAX = 3;
/** Each write costs a run for each fault. */
const WRITES_MAX = 6;
const REQUESTS_MAX = 10;
const ATTEMPTS_MAX = 4;
/** Without faults, the writes of a request come within this time, even if an election comes first. */
const WORK_MS = 2000;
/** A pause of this many timeouts makes a request time out, and lets its caller keep a lease. */
const TIMEOUTS_PER_PAUSE = 1.2;

/** How a search executes its runs. */
export interface Runner<Asked, Result> {
  trace(runCase: RunCase): Generator<Asked, RunResult | undefined, Result>;
  stillFails(runCase: RunCase): Generator<Asked, boolean, Result>;
}

/**
 * Tries a run with processes with only the requests that its violation names. Without the other requests, an aimed fault's
 * activity has another count, and often happens on another server. Delta debugging cannot remove them then, so this aims
 * the fault again.
 */
export function* tryNamedRequests<Asked, Result>(
  runCase: RunCase,
  violation: Violation,
  runner: Runner<Asked, Result>,
): Generator<Asked, void, Result> {
  const { stillFails } = runner;
  const { setup, plan } = runCase;
  if (plan.processes === undefined || setup.workload.length < MANY_REQUESTS) return;
  const nodes = setup.nodes.map(({ id }) => id);
  const subjects = subjectsOf(violation.message, nodes);
  const ids = subjects.named.filter(({ value }) => typeof value === 'string');
  const named = setup.workload.filter((item) => findSubjects(item.message, ids).size > 0);
  if (named.length === setup.workload.length) return;
  const smaller = withWorkload(runCase, named);
  const servers = setup.nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
  const aimed = plan.faults.filter((fault) => isAimed(fault) && fault.target.kind !== 'all').slice(-FAULTS_MAX);
  const singles = [
    ...(named.length === 0 ? [] : aimed.toReversed()).flatMap((fault) => aimedAgain(fault, servers)),
    ...servers.filter((id) => subjects.nodes.has(id)).flatMap((id) => longPartition(plan.faults, id, servers)),
  ];
  for (const fault of singles) if (yield* stillFails(withFaults(smaller, [fault]))) return;
  if (yield* stillFails(smaller)) return;
  const inOrder = setup.workload.toSorted((a, b) => a.atMs - b.atMs).slice(0, REQUESTS_MAX);
  const workloads = [...(named.length > 0 ? [named] : []), ...inOrder.map((item) => [item])];
  yield* tryEachWrite(runCase, workloads, aimed.filter(isAtWrite), runner);
}

/**
 * Aims one fault at each write of a few requests. A client may have made up the violation's ids, and a named request may
 * be too late for a long fault. So any workload is tried that leads to the operation at which the last fault started.
 */
function* tryEachWrite<Asked, Result>(
  runCase: RunCase,
  workloads: readonly (readonly WorkItem[])[],
  faults: readonly PlannedFault[],
  { trace, stillFails }: Runner<Asked, Result>,
): Generator<Asked, void, Result> {
  const trigger = faults.at(-1)?.at;
  if (trigger === undefined || !('on' in trigger)) return;
  const operation = operationOf(trigger.subject ?? '');
  let attempts = 0;
  for (const workload of workloads) {
    // A fault's effect depends on which nodes lead, and that depends on the seed.
    const quiet = withFaults(withWorkload({ ...runCase, seed: runCase.seed + attempts }, workload), []);
    const timesMs = workload.map(({ atMs }) => atMs);
    const result = yield* trace({ ...quiet, cutAtMs: Math.ceil(Math.max(...timesMs)) + WORK_MS });
    const writes = result?.firstWrites?.filter(({ atMs }) => atMs >= Math.min(...timesMs)) ?? [];
    if (!writes.some(({ subject }) => operationOf(subject) === operation)) continue;
    for (const fault of aimedAtWrites(faults, writes.slice(0, WRITES_MAX)))
      if (yield* stillFails(withFaults(quiet, [fault]))) return;
    if (++attempts === ATTEMPTS_MAX) return;
  }
}

function isAtWrite({ at }: PlannedFault): boolean {
  return 'on' in at && at.on === 'actor:write';
}

/**
 * The last fault of each kind at each of the writes, and then a pause that only makes each write time out. The former are
 * made longer, because one fault must now do the work of several.
 */
function aimedAtWrites(faults: readonly PlannedFault[], writes: readonly FirstWrite[]): readonly PlannedFault[] {
  const lastOfKind = new Map(faults.map((fault) => [fault.fault, fault]));
  const pause = lastOfKind.get('pause');
  const aim = (fault: PlannedFault, { node, subject }: FirstWrite): PlannedFault =>
    movedTo(fault, { on: 'actor:write', subject, occurrence: 1, node });
  return [
    ...[...lastOfKind.values()].flatMap((fault) => writes.map((write) => aim(strongerFault(fault), write))),
    ...writes.flatMap((write) =>
      pause === undefined || write.timeoutMs === undefined
        ? []
        : { ...aim(pause, write), name: 'short-pause', forMs: Math.ceil(TIMEOUTS_PER_PAUSE * write.timeoutMs) },
    ),
  ];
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
  return [own, ...others].map((node) => movedTo(fault, { ...at, node, occurrence: 1 }));
}

/** Gives a fault another trigger. In its target, the nodes of the two triggers change places. */
function movedTo(fault: PlannedFault, at: OnObservation & { readonly node: NodeId }): PlannedFault {
  const own = ('on' in fault.at ? fault.at.node : undefined) ?? at.node;
  return { ...fault, at, target: renamed(fault.target, (id) => (id === own ? at.node : id === at.node ? own : id)) };
}

function renamed(target: FaultTarget, rename: (id: NodeId) => NodeId): FaultTarget {
  if (target.kind === 'node') return { ...target, node: rename(target.node) };
  return target.kind === 'links' ? { ...target, from: target.from.map(rename), to: target.to.map(rename) } : target;
}
