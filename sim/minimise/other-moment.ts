import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { isAimed } from '../faults/aiming/activity.js';
import type { PlannedFault } from '../faults/plan.js';
import type { TraceRecord } from '../run.js';
import { faultStartsUs } from './causal-past.js';

/**
 * The minimiser can replace a fault's fixed start time with a triggering observation. The observation must have
 * occurred at most this long before the fault.
 */
const REACTED_WITHIN_US = 250_000;

/**
 * Switches a fault between a fixed start time and a triggering observation. A timed fault gets the preceding
 * observation as its trigger. A triggered fault gets its actual start time as a fixed time. Returns undefined if the
 * switch is not possible.
 * @param reactTo The observation types that can trigger faults in this scenario.
 */
export function otherMoment(
  fault: PlannedFault,
  trace: readonly TraceRecord[],
  reactTo: readonly string[],
): PlannedFault | undefined {
  const startedUs = faultStartsUs(trace).get(fault.name);
  if (startedUs === undefined) return undefined;
  // A fault that starts on a message is left unchanged, because the trace does not record which node triggered it.
  if ('onMessage' in fault.at) return undefined;
  // An aimed fault follows its work when the code changes, which a fixed time would not.
  if (isAimed(fault)) return undefined;
  return 'on' in fault.at ? atItsTime(fault, fault.at, trace, startedUs) : asReaction(fault, trace, reactTo, startedUs);
}

function atItsTime(
  fault: PlannedFault,
  at: Extract<PlannedFault['at'], { on: string }>,
  trace: readonly TraceRecord[],
  startedUs: number,
): PlannedFault | undefined {
  const moment = { ms: startedUs / 1000 };
  if (fault.target.kind !== 'observer') return { ...fault, at: moment };
  const observer = observationsBefore(trace, startedUs).findLast(({ observation }) => observation.type === at.on);
  return observer === undefined ? undefined : { ...fault, at: moment, target: { kind: 'node', node: observer.node } };
}

function asReaction(
  fault: PlannedFault,
  trace: readonly TraceRecord[],
  reactTo: readonly string[],
  startedUs: number,
): PlannedFault | undefined {
  const { target } = fault;
  const before = observationsBefore(trace, startedUs);
  const cause = before.findLast(
    ({ observation, node, atUs }) =>
      reactTo.includes(observation.type) &&
      (target.kind !== 'node' || target.node === node) &&
      atUs >= startedUs - REACTED_WITHIN_US,
  );
  if (cause === undefined) return undefined;
  const { node, observation } = cause;
  const occurrence = before.filter(
    (other) => other.node === node && other.observation.type === observation.type,
  ).length;
  return { ...fault, at: { on: observation.type, occurrence, node } };
}

function observationsBefore(trace: readonly TraceRecord[], timeUs: number): readonly ObservedRecord[] {
  return trace.flatMap((line) => (line.kind === 'observation' && line.record.atUs < timeUs ? [line.record] : []));
}
