import type { Monitor } from '../../properties/property.js';
import { checkingStore, leaseObservation, ObservedStore, STORE_TYPES } from './observed-store.js';

/**
 * Checks that revisions increase by one. No revision is created twice, and a crash never loses or changes an observed
 * revision.
 */
export function revisionsMonotone(): Monitor {
  const store = new ObservedStore();
  return {
    watches: [...STORE_TYPES, 'store-opened'],
    observe(record) {
      const problem = store.observe(record);
      if (problem !== undefined) return problem;
      const observation = leaseObservation(record);
      if (observation?.type !== 'store-opened' || observation.revision >= store.revision) return undefined;
      return `the store restarted at revision ${observation.revision}, but had already reached revision ${store.revision}`;
    },
  };
}

/** Checks that a transaction takes effect at most once per requestId. */
export function transactionsOnce(): Monitor {
  const applied = new Map<string, number>();
  const changed = new Map<string, number>();
  return checkingStore(['revision-made', 'txn-applied'], (observation) => {
    if (observation.type === 'revision-made') {
      const { cause, revision } = observation;
      const before = changed.get(cause) ?? revision;
      changed.set(cause, revision);
      return before === revision ? undefined : `"${cause}" took effect twice: in revisions ${before} and ${revision}`;
    }
    const { requestId, recovered, logIndex = 0 } = observation;
    const first = applied.get(requestId);
    if (first === undefined) return void applied.set(requestId, logIndex);
    // Seeing a transaction again is fine if it is the same log entry: either another replica applied it at the same
    // `logIndex`, or an unreplicated store (`logIndex` 0) replayed its log after a restart.
    const isSameEntry = first === logIndex && (logIndex !== 0 || recovered);
    return isSameEntry ? undefined : `transaction "${requestId}" was applied twice`;
  });
}

/**
 * Checks that clients receive the true outcome of each transaction. The outcome must remain true even after the store
 * crashes.
 */
export function acknowledgedSurvives(): Monitor {
  const applied = new Map<string, { revision: number; succeeded: boolean }>();
  let acknowledged = 0;
  return checkingStore(['txn-applied', 'txn-acknowledged', 'store-opened'], (observation) => {
    if (observation.type === 'txn-applied') return void applied.set(observation.requestId, observation);
    if (observation.type === 'store-opened') {
      if (observation.revision >= acknowledged) return undefined;
      return `revision ${acknowledged} was acknowledged, but the store restarted at revision ${observation.revision}`;
    }
    const { requestId, revision, succeeded } = observation;
    acknowledged = Math.max(acknowledged, revision);
    const effect = applied.get(requestId);
    if (effect === undefined) return `"${requestId}" was acknowledged, but the store never applied it`;
    if (effect.revision === revision && effect.succeeded === succeeded) return undefined;
    return `"${requestId}" was acknowledged at revision ${revision} (succeeded: ${succeeded}), but applied at revision ${effect.revision} (succeeded: ${effect.succeeded})`;
  });
}
