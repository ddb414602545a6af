import type { Context } from '../../runtime/actor/context.js';
import type { GossipObservation } from '../../runtime/observations/gossip.js';
import type { Rumour } from './membership/messages.js';

/**
 * Emits an observation (an event for logs and property checks) once the state that it describes has been written to
 * disk.
 */
export function observe(context: Pick<Context, 'observe'>, observation: GossipObservation): void {
  context.observe(observation);
}

export function observeStatus(
  context: Pick<Context, 'observe'>,
  { member, incarnation, status, accuser }: Rumour,
): void {
  observe(context, { type: `member-${status}`, member, incarnation, accuser });
}
