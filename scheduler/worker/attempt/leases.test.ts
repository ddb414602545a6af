import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { LEASE_STAGES, leaseFor, leaseHandlers, leaseStage, untilNextStageMs } from './leases.js';

test('stages follow in order, and a lease is lost when its TTL has passed', () => {
  expect([0, 499, 500, 749, 750, 999, 1_000, 9_999].map((elapsedMs) => leaseStage(elapsedMs, 0, 1_000))).toEqual([
    'held',
    'held',
    'warned',
    'warned',
    'draining',
    'draining',
    'lost',
    'lost',
  ]);
});

test('waking after untilNextStageMs observes every stage on time', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 500, max: 3_600_000 }), fc.nat(1_000_000), (ttlMs, confirmedMs) => {
      const seen: string[] = [];
      for (let nowMs = confirmedMs; ; nowMs += untilNextStageMs(nowMs, confirmedMs, ttlMs)) {
        const stage = leaseStage(nowMs, confirmedMs, ttlMs);
        seen.push(stage);
        if (stage !== 'lost') continue;
        expect(nowMs - confirmedMs).toBeLessThan(ttlMs + 1);
        break;
      }
      expect(seen).toEqual(LEASE_STAGES);
    }),
  );
});

test.each([
  [2_000, 'warned'],
  [3_000, 'lost'],
])('a lease whose grant is repeated after %i ms counts from the first request, and is %s', (retryMs, stage) => {
  let nowMs = 1_000;
  const ignore = (): void => undefined;
  const context = {
    ...{ node: 'n1', answerTag: null, nowMs: () => nowMs, uniqueId: () => 'id', setTimer: ignore, observe: ignore },
    random: () => ({ between: () => 0 }),
    ask: (_to, _request, { tag }) => void (context.answerTag = tag),
  };
  const state = { options: DEFAULT_SCHEDULER_OPTIONS, leases: new Map() };
  const handlers = leaseHandlers(ignore, ignore);
  leaseFor(context, state, 3_000);
  nowMs += retryMs;
  handlers['lease-due'](context, state, { type: 'lease-due', ttlMs: 3_000 });
  // The store may have granted the lease for the first request, and only repeats its response.
  handlers['lease-granted'](context, state, { type: 'lease-granted', leaseId: 'l', ttlMs: 3_000 });
  expect(state.leases.get(3_000)).toMatchObject({ leaseId: 'l', confirmedMs: 1_000, stage });
});
