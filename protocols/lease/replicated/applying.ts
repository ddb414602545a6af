import { CLUSTER_VERSION_KEY, clusterVersionOf, type KeyValue } from '../../coordinator/index.js';
import { learnNotice, learnSummary, type StoreNotice, type StoreSummary } from '../../replicated-store/index.js';
import { observedEvents } from '../observations.js';
import { observeApplied, observeCheckpoint } from '../server/observing.js';
import { publish, publishAll } from '../server/sessions.js';
import { observe } from './asking.js';
import type { ReplicaContext, ReplicaServer } from './state.js';

/** The replica has applied an entry: what it did becomes known here, is told, and goes to the watches that it concerns. */
export function takeNotice(context: ReplicaContext, server: ReplicaServer, notice: StoreNotice): void {
  if (notice.kind === 'noted') {
    learnNotice(context, server, notice);
    return observeCheckpoint(context, notice.checkpoint, true, notice.index);
  }
  const { command, applied, index } = notice;
  // Who was told all that there was for it loses nothing by a compaction: it must not be taken for one that is behind.
  if (applied.outcome.kind === 'compacted') publishAll(context, server);
  learnNotice(context, server, notice);
  for (const { entry } of applied.events) learnVersion(server, entry);
  observeApplied(context, { command, applied }, true, index);
  if (applied.events.length > 0) publish(context, server, applied.events);
}

/** A snapshot has taken the place of what was known; watches go on from where they stand, as far as its history goes back. */
export function takeSummary(
  context: ReplicaContext,
  server: ReplicaServer,
  logIndex: number,
  summary: StoreSummary,
): void {
  learnSummary(server, summary);
  for (const entry of summary.entries) learnVersion(server, entry);
  const { revision, history, leases } = summary;
  const changes = history.map((change) => ({ revision: change.revision, events: observedEvents(change.events) }));
  observe(context, { type: 'replica-restored', logIndex, revision, leases, changes });
  publishAll(context, server);
}

function learnVersion(server: ReplicaServer, { key, value }: KeyValue): void {
  if (key === CLUSTER_VERSION_KEY) server.clusterVersion = clusterVersionOf(value);
}
