import { applyNotice, applySummary, type StoreNotice, type StoreSummary } from '../../replicated-store/index.js';
import { observedEvents } from '../observations.js';
import { observeApplied, observeCheckpoint } from '../server/observing.js';
import { publish, publishAll } from '../server/sessions.js';
import { observe } from './responses.js';
import type { ReplicaContext, ReplicaServer } from './state.js';

/**
 * Handles an entry that the replica has applied: updates the server's state, emits observations and notifies watches.
 */
export function handleNotice(context: ReplicaContext, server: ReplicaServer, notice: StoreNotice): void {
  if (notice.kind === 'noted') {
    applyNotice(context, server, notice);
    return observeCheckpoint(context, notice.checkpoint, true, notice.index);
  }
  const { command, applied, index } = notice;
  // A watch whose keys have not changed still points at an old revision, and would fail as `compacted`. Move all
  // watches up to the current revision before compacting.
  if (applied.outcome.kind === 'compacted') publishAll(context, server);
  applyNotice(context, server, notice);
  observeApplied(context, { command, applied }, true, index);
  if (applied.events.length > 0) publish(context, server, applied.events);
}

/**
 * Replaces the server's state with a snapshot. A watch continues from its position if the snapshot's history reaches
 * back that far.
 */
export function handleSummary(
  context: ReplicaContext,
  server: ReplicaServer,
  logIndex: number,
  summary: StoreSummary,
): void {
  applySummary(server, summary);
  const { revision, history, leases } = summary;
  const changes = history.map((change) => ({ revision: change.revision, events: observedEvents(change.events) }));
  observe(context, { type: 'replica-restored', logIndex, revision, leases, changes });
  publishAll(context, server);
}
