import type { Failure } from './failure.js';
import type { FaultEvent } from './story-event.js';

const FAULTS_MAX = 4;

/** The time from a call of a command until the command was applied. */
export interface Span {
  readonly fromUs: number;
  readonly untilUs: number;
}

/**
 * Picks the faults to show. Of too many, it prefers those that lasted longest while the shown commands were in flight,
 * because they have probably delayed them. Without such faults, it picks those nearest to the failure.
 */
export function chooseFaults(failure: Failure, calls: readonly Span[]): readonly FaultEvent[] {
  const { trace, untilUs, focus } = failure;
  const faults = faultsOf(failure);
  const endsUs = new Map(
    trace.flatMap((record) => (record.kind === 'fault' && record.what === 'undo' ? [[record.name, record.atUs]] : [])),
  );
  const overlapUs = ({ name, atUs }: FaultEvent): number =>
    Math.max(
      0,
      ...calls.map((call) => Math.min(call.untilUs, endsUs.get(name) ?? untilUs) - Math.max(call.fromUs, atUs)),
    );
  const distanceUs = ({ atUs }: FaultEvent): number => Math.abs(atUs - (focus?.atUs ?? untilUs));
  return faults.toSorted((a, b) => overlapUs(b) - overlapUs(a) || distanceUs(a) - distanceUs(b)).slice(0, FAULTS_MAX);
}

function faultsOf({ result: { plan }, trace, untilUs }: Failure): readonly FaultEvent[] {
  const planned = new Map(plan.faults.map((fault) => [fault.name, fault]));
  const events: FaultEvent[] = [];
  for (const record of trace) {
    if (record.kind !== 'fault' || record.what === 'undo' || record.atUs > untilUs) continue;
    const { atUs, name, fault, triggeredBy } = record;
    const trigger = triggeredBy === undefined ? {} : { triggeredBy };
    events.push({ kind: 'fault', atUs, name, fault, planned: planned.get(name), ...trigger });
  }
  return events;
}
