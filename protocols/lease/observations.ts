import type { ObservedEvent } from '../../runtime/observations/lease.js';
import type { KeyValue, WatchEvent } from '../coordinator/index.js';
import { fingerprintOf } from '../store/index.js';

export function observedEvents(events: readonly WatchEvent[]): ObservedEvent[] {
  return events.map(({ kind, entry }) => ({ kind, ...observedEntry(entry) }));
}

function observedEntry(entry: KeyValue): Omit<ObservedEvent, 'kind'> {
  const { key, value, createRevision, modRevision, version, leaseId } = entry;
  return { key, value: fingerprintOf(value), createRevision, modRevision, version, leaseId };
}
