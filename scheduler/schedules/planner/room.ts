import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import { freeBytesOf, hasRoom, measureIfIdle } from '../../capacity/gate.js';
import { LARGE_BYTES } from '../../store/inputs.js';
import type { Plan } from './plan-ticks.js';
import type { PlannerContext, PlannerState } from './state.js';

/** A tick that adds a run waits while the store is full. It is then late, so its schedule's misfire policy applies. */
export function mustAwaitRoom(context: PlannerContext, { store }: PlannerState, plan: Plan): boolean {
  if (plan.runs.length === 0 || plan.replacesLast === true) return false;
  // The number of plans in flight is limited, so only large ones have to be added up.
  const fits = estimatedBytes(plan.runs) < LARGE_BYTES ? hasRoom(store, 'intake') : freeBytesOf(store, 'intake') > 0;
  if (!fits) measureIfIdle(context, store, { kind: 'measure' });
  return !fits;
}
