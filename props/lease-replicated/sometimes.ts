import type { Lookout } from '../../sim/properties/property.js';
import { leaseObservation } from '../../sim/protocol-checks/lease/observed-store.js';
import { storeReports } from '../lease/sometimes.js';

// `sometimes` properties: situations that at least one seed must reach. Otherwise the other properties would pass
// without testing anything.

/** Detects that a different server became primary while leases were live. */
export function primaryChanged(): Lookout {
  let before = '';
  return storeReports('primary-promoted', ({ leases }, { node }) => {
    const isOther = before !== '' && before !== node;
    before = node;
    return isOther && leases.length > 0;
  });
}

/** Detects that a primary took over a lease whose TTL had partly elapsed. */
export function checkpointUsed(): Lookout {
  const ttlMs = new Map<string, number>();
  return {
    watches: ['lease-granted', 'primary-promoted'],
    observe(record) {
      const observation = leaseObservation(record);
      if (observation?.type === 'lease-granted') ttlMs.set(observation.leaseId, observation.ttlMs);
      if (observation?.type !== 'primary-promoted') return false;
      const { extendedMs, leases } = observation;
      return leases.some(({ leaseId, remainingMs }) => remainingMs - extendedMs < (ttlMs.get(leaseId) ?? 0));
    },
  };
}
