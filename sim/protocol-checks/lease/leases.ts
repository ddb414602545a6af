import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Monitor } from '../../properties/property.js';
import { checkingAgainst, leaseObservation } from './observed-store.js';

/** Tolerance for rounding, because deadlines and remaining TTLs are whole milliseconds. */
export const ROUNDED_MS = 2;

interface LiveLease {
  readonly ttlMs: number;
  /** The time of the last grant, renewal or restart, on the store's clock. */
  keptAtMs: number;
  /** The remaining TTL at `keptAtMs`. */
  basisMs: number;
  /** The remaining TTL checkpointed in the log. A restart resumes from this value. */
  notedMs: number;
  /** The simulated time at which the last grant, renewal or restart was observed. */
  observedAtUs: number;
}

/** Tracks live and ended leases from the store's observations. */
export class ObservedLeases {
  readonly watches = [
    'store-opened',
    'leases-checkpointed',
    'replica-restored',
    'lease-granted',
    'lease-kept',
    'lease-expired',
    'lease-revoked',
  ];
  readonly live = new Map<string, LiveLease>();
  readonly ended = new Set<string>();
  /** The ended leases that were revoked instead of expiring. */
  readonly revoked = new Set<string>();

  observe(record: ObservedRecord): void {
    const observation = leaseObservation(record);
    switch (observation?.type) {
      case 'store-opened':
        for (const lease of this.live.values()) {
          lease.keptAtMs = observation.atMs;
          lease.basisMs = lease.notedMs;
          lease.observedAtUs = record.atUs;
        }
        break;
      case 'leases-checkpointed':
        for (const { leaseId, remainingMs } of observation.leases) {
          const lease = this.live.get(leaseId);
          if (lease === undefined) continue;
          lease.notedMs = remainingMs;
          if (observation.recovered) lease.basisMs = remainingMs;
        }
        break;
      case 'replica-restored':
        for (const { leaseId, ttlMs, remainingMs } of observation.leases) {
          if (this.ended.has(leaseId) || this.live.has(leaseId)) continue;
          // A replica restored this lease from a snapshot, but only a primary counts down TTLs, so the lease's timing
          // is not known yet.
          const unknown = { keptAtMs: 0, basisMs: 0, observedAtUs: record.atUs };
          this.live.set(leaseId, { ttlMs, notedMs: remainingMs, ...unknown });
        }
        break;
      case 'lease-granted':
        if (this.ended.has(observation.leaseId)) break;
        this.live.set(observation.leaseId, {
          ttlMs: observation.ttlMs,
          keptAtMs: observation.atMs,
          basisMs: observation.ttlMs,
          notedMs: observation.ttlMs,
          observedAtUs: record.atUs,
        });
        break;
      case 'lease-kept': {
        const lease = this.live.get(observation.leaseId);
        if (lease === undefined) break;
        lease.keptAtMs = observation.atMs;
        lease.basisMs = lease.ttlMs;
        // The store resets the checkpoint to the full TTL before it reports the renewal.
        lease.notedMs = lease.ttlMs;
        lease.observedAtUs = record.atUs;
        break;
      }
      case 'lease-expired':
      case 'lease-revoked':
        this.live.delete(observation.leaseId);
        this.ended.add(observation.leaseId);
        if (observation.type === 'lease-revoked') this.revoked.add(observation.leaseId);
        break;
    }
  }
}

/**
 * Checks that a lease never expires before its TTL has elapsed since the last renewal, or before its holder's own
 * deadline.
 */
export function neverExpiresEarly(): Monitor {
  const leases = new ObservedLeases();
  const reliedUntilUs = new Map<string, number>();
  return {
    watches: [...leases.watches, 'session-started', 'session-extended'],
    observe(record) {
      const observation = leaseObservation(record);
      if (observation?.type === 'session-started' || observation?.type === 'session-extended') {
        reliedUntilUs.set(observation.leaseId, record.atUs + observation.remainingMs * 1000);
      }
      if (observation?.type === 'lease-expired' && !observation.recovered) {
        const { leaseId, atMs } = observation;
        const lease = leases.live.get(leaseId);
        if (lease === undefined) return `${leaseId} expired, but was not live`;
        const livedMs = atMs - lease.keptAtMs;
        if (livedMs < lease.basisMs)
          return `${leaseId} expired ${livedMs} ms after it was renewed or restored, but it had ${lease.basisMs} ms left`;
        const relied = reliedUntilUs.get(leaseId) ?? 0;
        if (record.atUs < relied)
          return `${leaseId} expired ${(relied - record.atUs) / 1000} ms before its holder's deadline`;
      }
      leases.observe(record);
      return undefined;
    },
  };
}

/**
 * Checks that the store renews only live leases. Once the TTL has elapsed, a lease must not be renewed, even if the
 * expiry timer has not fired yet.
 */
export function keptBeforeItsEnd(): Monitor {
  const leases = new ObservedLeases();
  return checkingAgainst(leases, ['lease-kept'], ({ leaseId, atMs }) => {
    const lease = leases.live.get(leaseId);
    if (lease === undefined) return `${leaseId} was renewed, but is not live`;
    const overMs = atMs - lease.keptAtMs - lease.basisMs;
    return overMs > ROUNDED_MS ? `${leaseId} was renewed ${overMs} ms after its TTL had elapsed` : undefined;
  });
}

/**
 * Checks that keys are attached only to live leases. A put with an ended lease fails, and a lease's keys are deleted
 * when it ends.
 */
export function keysEndWithLease(): Monitor {
  const leases = new ObservedLeases();
  const attached = new Map<string, string>();
  let known = 0;
  return {
    watches: [...leases.watches, 'revision-made'],
    observe(record) {
      const observation = leaseObservation(record);
      leases.observe(record);
      if (observation?.type === 'revision-made' && observation.revision > known) {
        known = observation.revision;
        for (const { kind, key, leaseId } of observation.events) {
          attached.delete(key);
          if (kind === 'delete' || leaseId === '') continue;
          attached.set(key, leaseId);
          if (!leases.live.has(leaseId)) return `${key} was put with ${leaseId}, which is not live`;
        }
      }
      if (observation?.type !== 'lease-expired' && observation?.type !== 'lease-revoked') return undefined;
      for (const [key, leaseId] of attached) {
        if (leaseId === observation.leaseId) return `${leaseId} has ended, but its key ${key} still exists`;
      }
      return undefined;
    },
  };
}

/**
 * Checks that a restart preserves each lease's remaining TTL. Checkpoints must be accurate and at most
 * `checkpointEveryMs` apart, and a restart must resume from the last checkpoint.
 */
export function leaseTimeCountsOn(): Monitor {
  const leases = new ObservedLeases();
  let checkpointEveryMs = Infinity;
  const types = ['store-opened', 'lease-kept', 'lease-times-restored', 'leases-checkpointed'] as const;
  return checkingAgainst(leases, types, (observation) => {
    if (observation.type === 'store-opened') return void ({ checkpointEveryMs } = observation);
    if (observation.type === 'lease-kept') return findUnsaved(leases, observation.atMs, checkpointEveryMs);
    if (observation.type === 'lease-times-restored') return findNotRestored(leases, observation.leases);
    return observation.recovered ? undefined : findMisnoted(leases, observation.leases, observation.atMs);
  });
}

type TimesLeft = readonly { readonly leaseId: string; readonly remainingMs: number }[];

function findMisnoted(leases: ObservedLeases, noted: TimesLeft, atMs: number): string | undefined {
  for (const { leaseId, remainingMs } of noted) {
    const lease = leases.live.get(leaseId);
    if (lease === undefined) continue;
    const leftMs = lease.basisMs - (atMs - lease.keptAtMs);
    if (remainingMs < leftMs || remainingMs > leftMs + ROUNDED_MS) {
      return `${leaseId} has ${leftMs} ms left, but its checkpoint has ${remainingMs} ms`;
    }
  }
  return undefined;
}

function findNotRestored(leases: ObservedLeases, restored: TimesLeft): string | undefined {
  for (const { leaseId, remainingMs } of restored) {
    const lease = leases.live.get(leaseId);
    if (lease === undefined) continue;
    if (remainingMs < lease.notedMs || remainingMs > lease.notedMs + ROUNDED_MS) {
      return `${leaseId} resumed with ${remainingMs} ms after a restart, but its checkpoint has ${lease.notedMs} ms`;
    }
  }
  return undefined;
}

function findUnsaved(leases: ObservedLeases, atMs: number, checkpointEveryMs: number): string | undefined {
  for (const [leaseId, lease] of leases.live) {
    const livedMs = atMs - lease.keptAtMs;
    const unsavedMs = lease.notedMs - (lease.basisMs - livedMs);
    if (lease.ttlMs > checkpointEveryMs && livedMs < lease.basisMs && unsavedMs > checkpointEveryMs + ROUNDED_MS) {
      return `${Math.round(unsavedMs)} ms of ${leaseId} elapsed without a checkpoint, so a restart would extend the lease by that much`;
    }
  }
  return undefined;
}
