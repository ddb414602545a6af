import { expect, it } from 'vitest';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { cacheOutcome, type CachedOutcomes } from './outcomes.js';

it.each([5, 100])('bounds %i cached outcomes in bytes, and still recognises their requests', (maxCount) => {
  const cache: CachedOutcomes = { outcomes: new Map(), largeOutcomes: new Map(), largeOutcomeBytes: 0 };
  const found = { key: 'k', value: 'x'.repeat(900_000), createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
  const outcome = { kind: 'txn-done', succeeded: true, revision: 1, results: [{ kind: 'get', found }] } as const;
  for (let n = 0; n < 200; n++) cacheOutcome(cache, `r${n}`, outcome, maxCount);
  const kept = [...cache.outcomes.values()];
  expect(kept).toHaveLength(maxCount);
  expect(kept.slice(-5).every((one) => one === outcome)).toBe(true);
  expect(estimatedBytes(kept)).toBeLessThan(17_000_000);
});
