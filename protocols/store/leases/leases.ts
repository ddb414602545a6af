import { t, type Infer } from '../../../runtime/schema/schema.js';
import type { WatchEvent } from '../../coordinator/index.js';
import { failed, type Outcome, type StoreCommand } from '../command.js';
import { commitEvents } from '../history/history.js';
import type { Store } from '../store.js';
import { deleteKey } from '../operations/transaction.js';

/**
 * A checkpoint of remaining lease TTLs. A restarted server or a new leader resumes counting from these values. A
 * checkpoint belongs to no request and changes no key.
 */
export const leaseCheckpointType = t.variants({
  'lease-checkpoint': { leases: t.array(t.object({ leaseId: t.string, remainingMs: t.int })) },
});
export type LeaseCheckpoint = Infer<typeof leaseCheckpointType>;

export type StoreEntry = StoreCommand | LeaseCheckpoint;

/** Applies a checkpoint. It cannot fail: ended leases are skipped, and times are clamped to the lease's TTL. */
export function checkpointLeases(store: Store, { leases }: LeaseCheckpoint): void {
  for (const { leaseId, remainingMs } of leases) {
    const lease = store.leases.get(leaseId);
    if (lease !== undefined) lease.remainingMs = Math.max(0, Math.min(remainingMs, lease.ttlMs));
  }
}

export function grantLease(store: Store, ttlMs: number, chosenId: string): Outcome {
  if (store.leases.size >= store.limits.maxLeases) {
    return failed('invalid', `${store.limits.maxLeases} leases live already; revoke some, or share one among keys`);
  }
  if (store.leases.has(chosenId)) {
    return failed(
      'lease-exists',
      `leaseId: "${chosenId}" is already in use; choose another id, or let the store generate one`,
    );
  }
  const leaseId = chosenId === '' ? generateLeaseId(store) : chosenId;
  store.leases.set(leaseId, { ttlMs, remainingMs: ttlMs, keys: new Set() });
  return { kind: 'lease-granted', leaseId, ttlMs };
}

/** Returns an id that the store has never generated and that no live lease has. */
function generateLeaseId(store: Store): string {
  let leaseId: string;
  do {
    store.leasesGranted += 1;
    leaseId = `lease-${store.leasesGranted}`;
  } while (store.leases.has(leaseId));
  return leaseId;
}

/** Ends a lease and deletes its keys, in key order and in one revision. */
export function endLease(store: Store, leaseId: string): Outcome {
  const lease = store.leases.get(leaseId);
  if (lease === undefined) {
    return failed('lease-not-found', `leaseId: there is no lease "${leaseId}"; it has ended or never was`);
  }
  const events: WatchEvent[] = [];
  const revision = store.revision + 1;
  for (const key of [...lease.keys].sort()) deleteKey(store, key, revision, events);
  store.leases.delete(leaseId);
  commitEvents(store, events);
  return { kind: 'lease-ended', leaseId };
}
