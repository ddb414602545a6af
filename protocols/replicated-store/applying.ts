import { assert } from '../../runtime/assert.js';
import { compactChanges, forgetDeadline, recordChange } from '../store/index.js';
import type { Lessor, LessorContext } from './lessor.js';
import type { StoreNotice, StoreSummary } from './machine.js';
import { setTimeLeft } from './lease-clock.js';
import { propose } from './raft-requests.js';

/** Handles an applied log entry. Updates the leases and the watch history in the lease manager (lessor). */
export function applyNotice(context: LessorContext, lessor: Lessor, notice: StoreNotice): void {
  const { store } = lessor;
  if (notice.kind === 'noted') {
    for (const { leaseId, remainingMs } of notice.checkpoint.leases) {
      const lease = store.leases.get(leaseId);
      if (lease !== undefined) lease.remainingMs = Math.max(0, Math.min(remainingMs, lease.ttlMs));
    }
    return;
  }
  const { outcome, events, revision } = notice.applied;
  if (outcome.kind === 'lease-granted') {
    const { leaseId, ttlMs } = outcome;
    store.leases.set(leaseId, { ttlMs, remainingMs: ttlMs, notesUnderWay: 0 });
    setTimeLeft(context, lessor, leaseId, ttlMs);
  } else if (outcome.kind === 'lease-ended') {
    store.leases.delete(outcome.leaseId);
    forgetDeadline(lessor, outcome.leaseId);
    lessor.ending.delete(outcome.leaseId);
  } else if (outcome.kind === 'compacted') {
    compactChanges(store, outcome.revision);
  }
  lessor.usage = notice.usage;
  if (notice.command.kind === 'compact') lessor.compactingUntilMs = 0;
  if (notice.compactAt !== undefined) proposeCompaction(context, lessor, notice.compactAt);
  store.revision = revision;
  if (events.length > 0) recordChange(store, events);
}

/**
 * The leader proposes to compact the history at `revision`. A proposal that fails is not retried, because the next
 * write reports again that the history is too large.
 */
function proposeCompaction(context: LessorContext, lessor: Lessor, revision: number): void {
  if (lessor.role !== 'leader' || context.nowMs() < lessor.compactingUntilMs) return;
  lessor.compactingUntilMs = context.nowMs() + lessor.options.raftTimeoutMs;
  const command = { kind: 'compact', requestId: '', revision } as const;
  propose(context, lessor, context.uniqueId(), command, { for: 'compaction' }, { direct: true });
}

/**
 * Replaces the lessor's leases and watch history after Raft has installed a snapshot. A leader never installs
 * snapshots, and only the leader tracks lease deadlines, so there are no deadlines to update.
 */
export function applySummary(lessor: Lessor, summary: StoreSummary): void {
  const { store, deadlines } = lessor;
  lessor.usage = summary.usage;
  assert(deadlines.size === 0, 'only the primary has deadlines, and it never installs a snapshot');
  const { revision, compactedRevision, history, historyEvents, leases } = summary;
  Object.assign(store, { revision, compactedRevision, history: [...history], historyEvents });
  store.leases.clear();
  for (const { leaseId, ttlMs, remainingMs } of leases) {
    store.leases.set(leaseId, { ttlMs, remainingMs, notesUnderWay: 0 });
  }
}
