import type { WatchEvent } from '../coordinator/index.js';
import { findCommandFault } from './operations/validation.js';
import { failed, type Outcome, type StoreCommand } from './command.js';
import { compactHistory } from './history/history.js';
import { endLease, grantLease } from './leases/leases.js';
import { rememberOutcome, repeatedOutcome } from './requests.js';
import type { Store } from './store.js';
import { applyTransaction } from './operations/transaction.js';

/** The result of applying a command. */
export type Applied = {
  readonly outcome: Outcome;
  /** True for a duplicate request, which had no effect and got the original outcome. */
  readonly repeated: boolean;
  /** The store's revision after the command. */
  readonly revision: number;
  /** The events of `revision` if this command created it, otherwise none. */
  readonly events: readonly WatchEvent[];
};

/** More than a store commits on average. */
const REVISIONS_PER_MS = 10;
/** No store reaches this revision by counting. */
const CLOCK_REVISION_MIN = 1e12;

/** Whether the store has skipped to the clock. No member of such a store runs release 0.5.0. */
export function hasSkipped({ revision }: Pick<Store, 'revision'>): boolean {
  return revision >= CLOCK_REVISION_MIN;
}

/**
 * Fencing tokens are revisions, and the resources that check them outlive a store's disk. So a store skips to a revision
 * that follows from the time whenever it starts to serve. Release 0.5.0 halts at the command, so a store that
 * has never skipped needs `areAllNew`.
 */
export function skipToClock(store: Store, wallMs: number, areAllNew: boolean): StoreCommand | undefined {
  if (!areAllNew && !hasSkipped(store)) return undefined;
  return { kind: 'skip-revisions', revision: Math.max(CLOCK_REVISION_MIN, Math.floor(wallMs) * REVISIONS_PER_MS) };
}

/**
 * Applies one command in place. Every well-formed command has an outcome, so no log entry can halt a replica. A failed
 * command changes nothing except the deduplication table.
 */
export function applyCommand(store: Store, command: StoreCommand): Applied {
  const before = store.revision;
  const requestId = 'requestId' in command ? command.requestId : '';
  const first = repeatedOutcome(store, requestId);
  if (first !== undefined) return { outcome: first, repeated: true, revision: before, events: [] };
  const problem = findCommandFault(command, store.limits);
  // Validation depends only on the command, so a duplicate fails the same way and need not be remembered.
  if (problem !== undefined) {
    return { outcome: failed('invalid', problem), repeated: false, revision: before, events: [] };
  }
  const outcome = executeCommand(store, command);
  rememberOutcome(store, requestId, outcome);
  const last = store.history.at(-1);
  const events = last !== undefined && last.revision > before ? last.events : [];
  return { outcome, repeated: false, revision: store.revision, events };
}

function executeCommand(store: Store, command: StoreCommand): Outcome {
  switch (command.kind) {
    case 'txn':
      return applyTransaction(store, command);
    case 'lease-grant':
      return grantLease(store, command.ttlMs, command.leaseId ?? '');
    case 'lease-revoke':
    case 'lease-expire':
      return endLease(store, command.leaseId);
    case 'skip-revisions':
      store.revision = Math.max(store.revision, command.revision);
      return { kind: 'txn-done', succeeded: true, revision: store.revision, results: [] };
    case 'compact':
      return compactHistory(store, command.revision);
  }
}
