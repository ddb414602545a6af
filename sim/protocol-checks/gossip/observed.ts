import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { GossipObservation } from '../../../runtime/observations/gossip.js';

export function observed(record: ObservedRecord): GossipObservation {
  return record.observation as GossipObservation;
}

/**
 * Names a node together with the number of times it has started. That number is the runtime's `incarnation`, which is
 * unrelated to SWIM's incarnation number.
 */
export function describeNode({ node, incarnation }: ObservedRecord): string {
  return `${node} (start ${incarnation})`;
}
