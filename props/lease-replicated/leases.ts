import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { leaseObservation, checkingAgainst, checkingStore } from '../../sim/protocol-checks/lease/observed-store.js';
import { marginOf } from '../lease/workloads/workload.js';
import { raftObservation } from '../../sim/protocol-checks/raft/observed-log.js';
import { keeperLeaseGone } from './workloads/lease-keeper.js';
import { ObservedPrimary } from './observed-primary.js';

/** Tolerance for rounding, because deadlines and remaining TTLs are whole milliseconds. */
const ROUNDED_MS = 2;

/**
 * Checks that a lease never expires early. The primary proposes the expiry only after the TTL has elapsed on the
 * primary's clock, and no replica applies the expiry before the lease holder's deadline.
 */
export function neverEndsEarly(): Monitor {
  const primary = new ObservedPrimary();
  const reliedUntilUs = new Map<string, number>();
  const types = ['session-started', 'session-extended', 'lease-due', 'lease-expired'] as const;
  return checkingAgainst(primary, types, (observation, { atUs }) => {
    const { leaseId } = observation;
    if (observation.type === 'lease-due') {
      const lease = primary.leases.get(leaseId);
      if (lease === undefined || observation.term !== primary.term) return undefined;
      const livedMs = observation.atMs - lease.keptAtMs;
      if (livedMs >= lease.basisMs - ROUNDED_MS) return undefined;
      return `the expiry of ${leaseId} was proposed ${livedMs} ms after its last renewal or takeover, but it had ${lease.basisMs} ms left`;
    }
    if (observation.type !== 'lease-expired')
      return void reliedUntilUs.set(leaseId, atUs + observation.remainingMs * 1000);
    const earlyUs = (reliedUntilUs.get(leaseId) ?? 0) - atUs;
    if (earlyUs <= 0 || primary.ended.has(leaseId)) return undefined;
    return `${leaseId} expired ${earlyUs / 1000} ms before its holder's deadline`;
  });
}

/**
 * Checks that a failover preserves each lease's remaining TTL. The new primary must resume each lease with the TTL from
 * its last checkpoint in the Raft log, plus `extendedMs`, the grace period that a new primary adds to all leases.
 */
export function timeLeftIsHandedOver(): Monitor {
  const primary = new ObservedPrimary();
  /** For each Raft term, the last index in the leader's log when it was elected. */
  const lastIndex = new Map<number, number>();
  return {
    watches: [...primary.watches, 'raft-became-leader'],
    observe(record) {
      const raft = raftObservation(record);
      if (raft?.type === 'raft-became-leader') lastIndex.set(raft.term, raft.lastIndex);
      const observation = leaseObservation(record);
      let problem: string | undefined;
      if (observation?.type === 'primary-promoted' && observation.term > primary.term) {
        const { term, logIndex } = observation;
        const before = lastIndex.get(term) ?? 0;
        if (logIndex <= before) {
          problem = `${record.node} became primary in term ${term} with ${logIndex} entries applied, but must first apply more than the ${before} from earlier terms`;
        }
        for (const { leaseId, remainingMs } of observation.leases) {
          const leastMs = primary.notedMs(leaseId, observation.logIndex) + observation.extendedMs;
          if (!primary.ttlMs.has(leaseId) || (remainingMs >= leastMs && remainingMs <= leastMs + ROUNDED_MS)) continue;
          problem = `${record.node} took over ${leaseId} with ${remainingMs} ms left, but it should have ${leastMs} ms`;
        }
      }
      primary.observe(record);
      return problem;
    },
  };
}

/**
 * Checks that an acknowledged keep-alive would survive a failover. A new primary resumes each lease from the remaining
 * TTL in the last checkpoint of the Raft log. If that TTL is too low, the lease expires early, so the keep-alive must
 * not be acknowledged yet. For a 10 s lease, the checkpoint must say 10 s. It may say 9 s only if the current primary
 * wrote it at least 1 s after the keep-alive arrived.
 */
export function wholeTimeIsNoted(): Monitor {
  const primary = new ObservedPrimary();
  /**
   * The latest checkpoint that a primary proposed for each lease. `untilMs` is the expiry time that the checkpoint
   * implies, on that primary's clock.
   */
  const noted = new Map<string, { readonly term: number; readonly remainingMs: number; readonly untilMs: number }>();
  return checkingAgainst(primary, ['leases-noted', 'lease-kept-alive'], (observation) => {
    if (observation.type === 'leases-noted') {
      const { term, atMs } = observation;
      for (const { leaseId, remainingMs } of observation.leases)
        noted.set(leaseId, { term, remainingMs, untilMs: atMs + remainingMs });
      return undefined;
    }
    const { leaseId, ttlMs, logIndex, term, sinceMs } = observation;
    const notedMs = primary.notedMs(leaseId, logIndex);
    const own = noted.get(leaseId);
    const isOurs = own?.term === term && own.remainingMs === notedMs;
    const isLater = isOurs && own.untilMs >= sinceMs + ttlMs - ROUNDED_MS;
    if (!primary.ttlMs.has(leaseId) || notedMs >= ttlMs || isLater) return undefined;
    return `${leaseId} was renewed for ${ttlMs} ms, but its checkpoint in the log has ${notedMs} ms`;
  });
}

/** Checks that a checkpoint records each lease's true remaining TTL, as measured by the primary that proposes it. */
export function notesAreTrue(): Monitor {
  const primary = new ObservedPrimary();
  return checkingAgainst(primary, ['leases-noted'], ({ term, atMs, leases }) => {
    if (term !== primary.term) return undefined;
    for (const { leaseId, remainingMs } of leases) {
      const lease = primary.leases.get(leaseId);
      if (lease === undefined) continue;
      const leftMs = lease.basisMs - (atMs - lease.keptAtMs);
      // The checkpoint may exceed `leftMs`, because the primary may be processing a keep-alive that it has not
      // reported yet. It must never exceed the full TTL.
      if (remainingMs > lease.ttlMs)
        return `${leaseId} has a TTL of ${lease.ttlMs} ms, but its checkpoint has ${remainingMs} ms`;
      if (remainingMs < leftMs - ROUNDED_MS)
        return `${leaseId} has ${leftMs} ms left, but its checkpoint has ${remainingMs} ms`;
    }
    return undefined;
  });
}

/**
 * Checks that a pending keep-alive never shortens a lease. The previous renewal stays valid until the keep-alive is
 * acknowledged.
 */
export function unansweredTakeNothing(): Monitor {
  const primary = new ObservedPrimary();
  return checkingAgainst(primary, ['lease-kept-alive'], ({ leaseId, term, leftMs, atMs }) => {
    const lease = primary.leases.get(leaseId);
    const dueMs = lease === undefined ? 0 : lease.basisMs - (atMs - lease.keptAtMs);
    if (term !== primary.term || leftMs >= dueMs - ROUNDED_MS) return undefined;
    return `${leaseId} had ${leftMs} ms left when it was renewed, but should have had ${dueMs} ms`;
  });
}

/**
 * Checks that the primary renews only live leases. The lease must still have time left on the primary's clock. The
 * primary must not have proposed or applied an expiry or a revocation for it.
 */
export function keptBeforeItsEnd(): Monitor {
  /** For each lease, the term in which its expiry was proposed. */
  const due = new Map<string, number>();
  /** Each server and lease, once the server has applied the lease's expiry or revocation. */
  const ended = new Set<string>();
  const types = ['lease-due', 'lease-kept-alive', 'lease-expired', 'lease-revoked'] as const;
  return checkingStore(types, (observation, { node }) => {
    const { leaseId } = observation;
    if (observation.type === 'lease-due') return void due.set(leaseId, observation.term);
    if (observation.type !== 'lease-kept-alive') return void ended.add(`${node} ${leaseId}`);
    if (ended.has(`${node} ${leaseId}`)) return `${node} renewed ${leaseId} after applying its expiry or revocation`;
    if (due.get(leaseId) === observation.term) return `${node} renewed ${leaseId} after proposing its expiry`;
    return observation.leftMs > 0 ? undefined : `${node} renewed ${leaseId} after its TTL had elapsed`;
  });
}

/** Checks that a keep-alive does not succeed if it was sent after the lease ended. */
export function keptWhileLeaseIsAlive(setup: Setup): Monitor {
  const primary = new ObservedPrimary();
  const endedAtUs = new Map<string, number>();
  const marginPercent = marginOf(setup);
  const types = ['lease-expired', 'lease-revoked', 'session-extended'] as const;
  return checkingAgainst(primary, types, (observation, { node, atUs }) => {
    const { leaseId } = observation;
    if (observation.type !== 'session-extended') return void endedAtUs.set(leaseId, endedAtUs.get(leaseId) ?? atUs);
    const ttlMs = primary.ttlMs.get(leaseId) ?? 0;
    const passedMs = ttlMs - (ttlMs * marginPercent) / 100 - observation.remainingMs;
    // Estimate the earliest time at which the keep-alive can have been sent. `passedMs` is its round-trip time on the
    // client's clock, which may be slow by up to `marginPercent`.
    const askedUs = atUs - passedMs * 10 * (100 + marginPercent) - ROUNDED_MS * 1000;
    const ended = endedAtUs.get(leaseId) ?? Infinity;
    if (ended >= askedUs) return undefined;
    return `${node} renewed ${leaseId} successfully, but it had ended ${(askedUs - ended) / 1000} ms before the request was sent`;
  });
}

/** Checks that a keep-alive fails with "lease gone" only if the lease has really ended. */
export function goneWhenItHasEnded(): Monitor {
  const primary = new ObservedPrimary();
  return {
    watches: [...primary.watches, 'session-lost', 'keeper-told-gone'],
    observe(record) {
      primary.observe(record);
      const leaseId = leaseReportedGone(record);
      if (leaseId === undefined || primary.ended.has(leaseId)) return undefined;
      return `${record.node} got "lease gone" for ${leaseId}, but the lease is live`;
    },
  };
}

function leaseReportedGone(record: ObservedRecord): string | undefined {
  const observation = leaseObservation(record);
  if (observation?.type === 'session-lost' && observation.reason === 'gone') return observation.leaseId;
  return keeperLeaseGone(record);
}

/** Checks the remaining lease TTLs in each snapshot. They must match the log as of the snapshot's index. */
export function snapshotsKeepTimeLeft(): Monitor {
  const primary = new ObservedPrimary();
  const restored: { node: string; logIndex: number; leaseId: string; remainingMs: number }[] = [];
  return {
    ...checkingAgainst(primary, ['replica-restored'], ({ logIndex, leases }, { node }): undefined => {
      for (const { leaseId, remainingMs } of leases) restored.push({ node, logIndex, leaseId, remainingMs });
    }),
    // Compare snapshots with the log only at the end of the run. A checkpoint entry can be reported later than a
    // snapshot that includes it, for example if the first server to apply the entry crashed.
    end() {
      for (const { node, logIndex, leaseId, remainingMs } of restored) {
        const notedMs = primary.notedMs(leaseId, logIndex);
        if (remainingMs !== notedMs) {
          return `the snapshot of ${node} at index ${logIndex} has ${remainingMs} ms for ${leaseId}, but the log has ${notedMs} ms`;
        }
      }
      return undefined;
    },
  };
}

const LATE_MS = 1500;

/** Checks that, after the faults are healed, a lease that is not renewed expires on time. */
export function deadLeasesEnd(): Monitor {
  const primary = new ObservedPrimary();
  return {
    watches: primary.watches,
    observe: (record) => primary.observe(record) as undefined,
    end(end: EndOfRun) {
      for (const [leaseId, { observedAtUs, basisMs }] of primary.leases) {
        const overMs = end.simulatedMs - observedAtUs / 1000 - basisMs;
        if (overMs > LATE_MS) return `${leaseId} should have expired ${overMs} ms before the end of the run`;
      }
      return undefined;
    },
  };
}
