import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { ObservedLeases, ROUNDED_MS } from '../../sim/protocol-checks/lease/leases.js';
import { leaseObservation } from '../../sim/protocol-checks/lease/observed-store.js';

const LATE_MS = 1000;

/** Checks that, after the faults are healed, a lease that is not renewed expires on time. */
export function deadLeasesEnd(): Monitor {
  const leases = new ObservedLeases();
  let late: string | undefined;
  return {
    watches: leases.watches,
    observe(record) {
      late ??= findOverdue(leases, record);
      leases.observe(record);
      return undefined;
    },
    end(end: EndOfRun) {
      if (late !== undefined) return late;
      for (const [leaseId, { observedAtUs, basisMs }] of leases.live) {
        const overMs = end.simulatedMs - observedAtUs / 1000 - basisMs;
        if (overMs > LATE_MS) return `${leaseId} should have expired ${overMs} ms before the end of the run`;
      }
      return undefined;
    },
  };
}

/**
 * Finds a lease that should already have expired when the store granted or renewed another lease. The store must expire
 * overdue leases before handling any request.
 */
function findOverdue({ live }: ObservedLeases, record: ObservedRecord): string | undefined {
  const observation = leaseObservation(record);
  if (observation?.type !== 'lease-granted' && observation?.type !== 'lease-kept') return undefined;
  if (observation.type === 'lease-granted' && observation.recovered) return undefined;
  for (const [leaseId, { keptAtMs, basisMs }] of live) {
    const overMs = observation.atMs - keptAtMs - basisMs;
    if (overMs > ROUNDED_MS)
      return `${leaseId} was still live ${overMs} ms after its TTL had elapsed, while the store was serving requests`;
  }
  return undefined;
}
