import type { Declared, ObservedRecord } from '../../runtime/actor/observation.js';
import type { GossipObservation } from '../../runtime/observations/gossip.js';
import type { RaftObservation } from '../../runtime/observations/raft.js';
import type { Monitor } from '../properties/property.js';

// The paths of the protocols' actors. They are public addresses, so they never change.
export const RAFT_ACTOR = 'raft';
export const LEASE_STORE_ACTOR = 'lease-store';
export const COORDINATOR_ACTOR = 'coordinator';
export const MEMBERSHIP_ACTOR = 'membership';

type Watched = RaftObservation | GossipObservation;

/** Creates a monitor that receives only observations of the given types. */
export function watching<const Type extends Watched['type']>(
  types: readonly Type[],
  observe: (observation: Declared<Watched, Type>, record: ObservedRecord) => string | undefined,
): Monitor {
  return { watches: types, observe: (record) => observe(record.observation as never, record) };
}

export function firstViolation<T>(items: Iterable<T>, check: (item: T) => string | undefined): string | undefined {
  for (const item of items) {
    const violation = check(item);
    if (violation !== undefined) return violation;
  }
  return undefined;
}
