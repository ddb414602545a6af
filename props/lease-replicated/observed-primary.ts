import { getOrInsert } from '../../runtime/collections/lists.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { leaseObservation } from '../../sim/protocol-checks/lease/observed-store.js';

/** A lease as measured by the clock of the current primary. */
export interface CountedLease {
  ttlMs: number;
  /**
   * When the lease was last granted, renewed or inherited by a new primary, on the primary's clock. The lease expires
   * `basisMs` after this time.
   */
  keptAtMs: number;
  basisMs: number;
  /** The simulated time at which the monitor learned of `keptAtMs`. A slow disk can delay this. */
  observedAtUs: number;
}

/** A checkpoint of a lease's remaining TTL in the replicated log. */
interface Note {
  readonly logIndex: number;
  readonly remainingMs: number;
}

/**
 * Tracks the leases of a replicated store from the point of view of the latest term's primary. Late observations from
 * an earlier primary, which a slow disk can cause, are ignored.
 */
export class ObservedPrimary {
  readonly watches = [
    'primary-promoted',
    'lease-granted',
    'replica-restored',
    'lease-kept-alive',
    'leases-checkpointed',
    'lease-expired',
    'lease-revoked',
  ];
  term = 0;
  node = '';
  readonly leases = new Map<string, CountedLease>();
  readonly ended = new Set<string>();
  readonly ttlMs = new Map<string, number>();
  /** The checkpoints of each lease, in log order. */
  readonly notes = new Map<string, Note[]>();

  observe(record: ObservedRecord): void {
    const observation = leaseObservation(record);
    switch (observation?.type) {
      case 'primary-promoted':
        if (observation.term <= this.term) break;
        this.term = observation.term;
        this.node = record.node;
        this.leases.clear();
        for (const { leaseId, remainingMs } of observation.leases) {
          this.count(record, leaseId, observation.atMs, remainingMs);
        }
        break;
      case 'lease-granted':
        this.ttlMs.set(observation.leaseId, observation.ttlMs);
        if (record.node === this.node) this.count(record, observation.leaseId, observation.atMs, observation.ttlMs);
        break;
      case 'replica-restored':
        for (const { leaseId, ttlMs } of observation.leases) this.ttlMs.set(leaseId, ttlMs);
        break;
      case 'lease-kept-alive':
        if (observation.term !== this.term) break;
        this.count(record, observation.leaseId, observation.atMs, observation.ttlMs);
        break;
      case 'leases-checkpointed':
        for (const { leaseId, remainingMs } of observation.leases) {
          const notes = getOrInsert(this.notes, leaseId, () => []);
          const { logIndex = 0 } = observation;
          if (logIndex > (notes.at(-1)?.logIndex ?? 0)) notes.push({ logIndex, remainingMs });
        }
        break;
      case 'lease-expired':
      case 'lease-revoked':
        this.ended.add(observation.leaseId);
        this.leases.delete(observation.leaseId);
        break;
    }
  }

  private count(record: ObservedRecord, leaseId: string, keptAtMs: number, basisMs: number): void {
    if (this.ended.has(leaseId)) return;
    const ttlMs = this.ttlMs.get(leaseId) ?? basisMs;
    this.leases.set(leaseId, { ttlMs, keptAtMs, basisMs, observedAtUs: record.atUs });
  }

  /**
   * Returns the remaining TTL in the lease's last checkpoint at or before log index `upto`, or the full TTL if there is
   * no such checkpoint.
   */
  notedMs(leaseId: string, upto = Infinity): number {
    const note = this.notes.get(leaseId)?.findLast(({ logIndex }) => logIndex <= upto);
    return note?.remainingMs ?? this.ttlMs.get(leaseId) ?? 0;
  }
}
