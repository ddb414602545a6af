import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import type { Outcome } from '../store/index.js';

/** Smaller results are bounded by their count. */
const LARGE_FROM_BYTES = 2_048;
const LARGE_BYTES_MAX = 16 * 1024 * 1024;

/** The outcomes of finished writes, kept for duplicate requests. */
export interface CachedOutcomes {
  /** By request id, oldest first. */
  readonly outcomes: Map<string, Outcome>;
  /** The sizes of the large outcomes by request id, oldest first. */
  readonly largeOutcomes: Map<string, number>;
  largeOutcomeBytes: number;
}

/** An outcome that is dropped for its size leaves this behind, so that a duplicate still has no effect. */
const DROPPED: Outcome = Object.freeze({
  kind: 'failed',
  error: 'unknown',
  detail: 'the transaction was already executed, but its results are no longer cached',
});

export function cacheOutcome(cache: CachedOutcomes, requestId: string, outcome: Outcome, maxCount: number): void {
  const { outcomes, largeOutcomes } = cache;
  outcomes.set(requestId, outcome);
  const bytes = outcome.kind === 'txn-done' ? estimatedBytes(outcome.results) : 0;
  if (bytes >= LARGE_FROM_BYTES) {
    largeOutcomes.set(requestId, bytes);
    cache.largeOutcomeBytes += bytes;
  }
  for (const oldest of outcomes.keys()) {
    if (outcomes.size <= maxCount) break;
    outcomes.delete(oldest);
    uncount(cache, oldest);
  }
  for (const oldest of largeOutcomes.keys()) {
    if (cache.largeOutcomeBytes <= LARGE_BYTES_MAX) break;
    outcomes.set(oldest, DROPPED);
    uncount(cache, oldest);
  }
}

function uncount(cache: CachedOutcomes, requestId: string): void {
  cache.largeOutcomeBytes -= cache.largeOutcomes.get(requestId) ?? 0;
  cache.largeOutcomes.delete(requestId);
}
