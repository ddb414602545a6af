import { assert } from '../../../runtime/assert.js';
import { observe } from '../observations.js';
import type { MembershipContext, MembershipState } from './state.js';

/**
 * Adjusts Lifeguard's local health multiplier (Dadgar, Phillips, Currey: *Lifeguard: Local Health Awareness for More
 * Accurate Failure Detection*, DSN 2018, section IV-A). A member that misses expected responses assumes that it may be
 * slow itself and gives its peers more time. As in memberlist, the score ranges from 0 (healthy) to `healthMax - 1`.
 */
export function adjustedHealth(score: number, delta: number, healthMax: number): number {
  return Math.max(0, Math.min(healthMax - 1, score + delta));
}

export function scaledByHealth(timeMs: number, score: number): number {
  return timeMs * (score + 1);
}

/** Updates the health score. A successful probe lowers it; a failed probe or a refutation raises it. */
export function updateHealth(context: MembershipContext, state: MembershipState, delta: number): void {
  const score = adjustedHealth(state.health, delta, state.options.healthMax);
  assert(score >= 0 && score < state.options.healthMax, 'the health score must be in range');
  if (score === state.health) return;
  state.health = score;
  observe(context, { type: 'health-changed', score });
}
