import { nodeOf, type NodeId } from '../../runtime/actor/address.js';
import type { PlannedFault } from '../faults/plan.js';
import type { Violation } from '../properties/property.js';
import type { TraceRecord } from '../run.js';
import { stepOf, timeOfUs } from '../trace/first-difference.js';

/** For each node, the last step that could have influenced a violation. Nodes that had no influence are absent. */
export type CausalPast = ReadonlyMap<NodeId, { readonly step: number; readonly atUs: number }>;

const WORD = /[A-Za-z0-9][A-Za-z0-9_-]*(\.[A-Za-z0-9_-]+)*/g;

/**
 * Computes the events that happened before a violation (Lamport, "Time, Clocks, and the Ordering of Events in a
 * Distributed System", CACM 1978). It starts with the earlier steps of the violating node. It then follows each
 * received message back to its sender, recursively. A property can compare nodes that never communicated. So any node
 * named in the violation's message is also included, up to the time of the violation.
 * @param trace The run's trace, including deliveries.
 */
export function causalPastOf(trace: readonly TraceRecord[], violation: Violation): CausalPast {
  const past = new Map<NodeId, { step: number; atUs: number }>();
  const atUs = Math.round(violation.atMs * 1000);
  const reach = (node: NodeId, step: number, whenUs: number): void => {
    const known = past.get(node);
    if (known === undefined || known.step < step) past.set(node, { step, atUs: whenUs });
  };
  const named = new Set(violation.message.match(WORD) ?? []);
  for (const record of trace) {
    if (record.kind === 'fault' || timeOfUs(record) > atUs) continue;
    const { node, step } = record.kind === 'observation' ? record.record : record;
    if (named.has(node) || stepOf(record) === violation.step) reach(node, step, timeOfUs(record));
  }
  for (let i = trace.length - 1; i >= 0; i--) {
    const record = trace[i]!;
    if (record.kind !== 'delivery' || record.causeStep === 0) continue;
    const reached = past.get(record.node);
    if (reached === undefined || record.step > reached.step) continue;
    reach(nodeOf(record.from), record.causeStep, record.sentAtUs);
  }
  return past;
}

/** The start time of each fault in a run. Faults that never started are absent. */
export function faultStartsUs(trace: readonly TraceRecord[]): ReadonlyMap<string, number> {
  const started = new Map<string, number>();
  for (const record of trace) {
    if (record.kind === 'fault' && record.what === 'do' && !started.has(record.name))
      started.set(record.name, record.atUs);
  }
  return started;
}

/**
 * Whether a fault could have influenced the violation. One of its target nodes must have taken a step after the fault
 * started. That step must be in the violation's causal past.
 */
export function isInPast(past: CausalPast, { target }: PlannedFault, startedUs: number): boolean {
  const isReached = (node: NodeId): boolean => (past.get(node)?.atUs ?? -1) >= startedUs;
  switch (target.kind) {
    case 'node':
      return isReached(target.node);
    case 'links':
      return target.from.some(isReached) || target.to.some(isReached);
    default:
      return [...past.values()].some(({ atUs }) => atUs >= startedUs);
  }
}
