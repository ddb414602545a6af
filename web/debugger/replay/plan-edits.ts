import type { FaultPlan, PlannedFault } from '../../../sim/faults/plan.js';
import type { SentMessage } from '../../../sim/network/arrival-plan.js';

/** The plan with another fault in the place of the named one, or with none. */
export function replaceFault(plan: FaultPlan, name: string, replacement?: PlannedFault): FaultPlan {
  return { ...plan, faults: plan.faults.flatMap((fault) => (fault.name === name ? (replacement ?? []) : fault)) };
}

/** The plan with one more fault, under a name that is still free. */
export function addFault(plan: FaultPlan, fault: Omit<PlannedFault, 'name'>): FaultPlan {
  let number = 1;
  while (plan.faults.some(({ name }) => name === `${fault.fault}-${number}`)) number++;
  return { ...plan, faults: [...plan.faults, { name: `${fault.fault}-${number}`, ...fault }] };
}

/**
 * A fault that delays this message and no other, or drops it where no delay is given.
 * @param windowUs faults begin at multiples of this, so the fault covers the window in which the message leaves.
 */
export function messageFault(
  { from, to, type, occurrence, sentAtUs }: SentMessage,
  windowUs: number,
  delayMs?: number,
): Omit<PlannedFault, 'name'> {
  return {
    fault: delayMs === undefined ? 'drop' : 'slow-link',
    at: { ms: (sentAtUs - (sentAtUs % windowUs)) / 1000 },
    forMs: windowUs / 1000,
    target: { kind: 'links', from: [from], to: [to] },
    params: { type, occurrence, ...(delayMs === undefined ? { ppm: 1_000_000 } : { extraMs: delayMs }) },
  };
}
