import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  CLOCK_TOLERANCE_MS,
  CONFIRM_MS,
  forgetClocks,
  isLagUnexplained,
  LAG_TIMEOUT_MS,
  recordClock,
  recordOwnReading,
  recordPeerReading,
  newClusterTime,
  notePublished,
  settleTime,
  SILENT_MS,
} from './cluster-time.js';

test('has no cluster time until a quorum of clocks is known', () => {
  const time = newClusterTime();
  recordClock(time, 'n1', 1_000, 0);
  expect(settleTime(time, 2, 'own', 0)).toBe(false);
  expect(time.epochMs).toBeNull();
  recordClock(time, 'n2', 1_010, 0);
  expect(settleTime(time, 2, 'own', 0)).toBe(true);
  expect(time.epochMs).toBe(1_000);
});

test('ignores latency and drift', () => {
  const time = newClusterTime();
  recordClock(time, 'n1', 50_000, 0);
  settleTime(time, 1, 'own', 0);
  recordClock(time, 'n1', 50_000 + CLOCK_TOLERANCE_MS, 0);
  expect(settleTime(time, 1, 'own', 0)).toBe(false);
  recordClock(time, 'n1', 50_001 + CLOCK_TOLERANCE_MS, 0);
  expect(settleTime(time, 1, 'own', 0)).toBe(true);
});

test('a minority of wrong clocks cannot move the time outside the range of the correct ones', async () => {
  const offset = fc.integer({ min: -86_400_000, max: 86_400_000 });
  const good = fc.integer({ min: -100, max: 100 });
  await fc.assert(
    fc.property(fc.array(good, { minLength: 2, maxLength: 4 }), fc.array(offset, { maxLength: 3 }), (right, wrong) => {
      fc.pre(wrong.length < right.length);
      const time = newClusterTime();
      const clocks = [...right, ...wrong];
      clocks.forEach((ms, index) => recordClock(time, `n${index}`, 1_000_000_000 + ms, 0));
      settleTime(time, clocks.length, 'own', 0);
      expect(Math.abs((time.epochMs ?? 0) - 1_000_000_000)).toBeLessThanOrEqual(100);
    }),
  );
});

describe('a clock that was an hour ahead when its node went silent', () => {
  const nowMs = SILENT_MS + 1;
  const timeOf = (heard: readonly string[]): number | null => {
    const time = newClusterTime();
    recordClock(time, 'gone', 3_600_000, 0);
    for (const node of heard) recordClock(time, node, nowMs + (node === 'ahead' ? 3_600_000 : 0), nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1, 'own', 0);
    return time.epochMs;
  };
  test('does not help another wrong clock to outvote the correct one', () => {
    expect(timeOf(['right', 'ahead'])).toBe(0);
  });
  test('is not dropped by a node that is isolated from the others', () => {
    const time = newClusterTime();
    for (const node of ['a', 'b']) recordClock(time, node, 0, 0);
    recordClock(time, 'own', nowMs + 3_600_000, nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1, 'own', 0);
    expect(time.epochMs).toBe(0);
  });
});

test('with one of three members down, follows two clocks backwards but not one', () => {
  const time = newClusterTime();
  recordClock(time, 'away', 900_000, 0);
  settleTime(time, 1, 'own', 0);
  const epochWith = (...epochsMs: number[]): number | null => {
    const nowMs = 2 * SILENT_MS;
    for (const [n, epochMs] of epochsMs.entries()) recordClock(time, `n${n}`, epochMs + nowMs, nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1, 'own', 0);
    return time.epochMs;
  };
  expect([epochWith(900_000, 100_000), epochWith(100_000, 100_000)]).toEqual([900_000, 100_000]);
});

describe('readings that are behind', () => {
  /**
   * Feeds in the clock values that one member published, and returns the estimated offset of its clock after each.
   * `nowMs` is when a value arrives, and `behindMs` is how far it is behind the true time.
   */
  function epochsAfter(readings: readonly (readonly [nowMs: number, behindMs: number])[]): (number | null)[] {
    const time = newClusterTime();
    return readings.map(([nowMs, behindMs]) => {
      recordPeerReading(time, 'n2', nowMs - behindMs, nowMs);
      settleTime(time, 1, 'own', 0);
      return time.epochMs;
    });
  }

  /**
   * Simulates one minute and returns the clock offset. Readings arrive `lagMs` late. The peer's clock is `behindMs`
   * slow.
   */
  function epochWith(everyMs: number, lagMs: (publishedMs: number) => number, behindMs: number): number {
    const time = newClusterTime();
    recordPeerReading(time, 'n2', 0, 0);
    const inFlight: number[] = [];
    for (let nowMs = 1; nowMs <= 60_000; nowMs++) {
      if (nowMs % everyMs === 0) {
        notePublished(time, nowMs, nowMs);
        inFlight.push(nowMs);
      }
      const [publishedMs = Infinity] = inFlight;
      if (publishedMs + lagMs(publishedMs) > nowMs) continue;
      recordOwnReading(time, inFlight.shift()!);
      recordPeerReading(time, 'n2', publishedMs - behindMs, nowMs);
    }
    settleTime(time, 1, 'own', 0);
    return time.epochMs ?? NaN;
  }

  test.each([
    ['from the start', () => 6_000],
    ['gradually', (publishedMs: number) => 0.45 * publishedMs],
  ])("do not move the time if the node's own readings are equally late, %s", (_, lagMs) => {
    for (const everyMs of [100, 300, 2_000]) {
      expect(epochWith(everyMs, lagMs, 0)).toBeGreaterThanOrEqual(-everyMs - CONFIRM_MS);
    }
  });

  test.each([0, 400, 900])(
    "are accepted if the node's own readings take %i ms, at any publishing interval",
    (lagMs) => {
      for (const everyMs of [100, 300, 2_000]) expect(epochWith(everyMs, () => lagMs, 6_000)).toBe(-6_000 - lagMs);
    },
  );

  test('do not move the time if they were only delayed, at any publishing interval', async () => {
    const [everyMs, heldMs] = [fc.integer({ min: 100, max: 5_000 }), fc.integer({ min: 0, max: 60_000 })];
    await fc.assert(
      fc.property(everyMs, heldMs, (everyMs, heldMs) => {
        const publishedMs = Array.from({ length: 700 }, (_, n) => n * everyMs);
        const readings = publishedMs.map((atMs) => [Math.max(atMs, heldMs), Math.max(0, heldMs - atMs)] as const);
        const epochsMs = epochsAfter([[0, 0], ...readings]);
        expect(Math.min(...epochsMs.map((epochMs) => epochMs ?? 0))).toBeGreaterThanOrEqual(-CONFIRM_MS);
      }),
    );
  });

  test('are accepted from the second reading on if the clock was set back', () => {
    const readings = [0, 60_000, 60_000].map((behindMs, n) => [n * 2_000, behindMs] as const);
    expect(epochsAfter(readings)).toEqual([0, 0, -60_000]);
  });

  test('are accepted even if every second reading is late', () => {
    const readings = [0, 61_300, 60_000, 61_300].map((behindMs, n) => [n * 2_000, behindMs] as const);
    expect(epochsAfter(readings)).toEqual([0, 0, 0, -60_000]);
  });

  test('are accepted immediately from an unknown clock, so that a fast node does not follow only itself', () => {
    expect(epochsAfter([[0, 3_600_000]])).toEqual([-3_600_000]);
  });
});

describe("the node's own clock", () => {
  /** Returns the cluster time's offset after each step. A step gives the offsets of this node's clock and both peers'. */
  function epochsAfter(steps: readonly (readonly [nowMs: number, ownMs: number, peersMs: number])[]) {
    const time = newClusterTime();
    return steps.map(([nowMs, ownMs, peersMs]) => {
      recordClock(time, 'own', nowMs + ownMs, nowMs);
      for (const peer of ['n2', 'n3']) recordClock(time, peer, nowMs + peersMs, nowMs);
      if (time.epochMs !== null || !isLagUnexplained(time, 'own')) settleTime(time, 2, 'own', nowMs);
      return time.epochMs;
    });
  }

  test('is used exactly if it is correct and the readings are late', async () => {
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 0, max: 5_000 }), { maxLength: 14 }), (lagsMs) => {
        const epochsMs = epochsAfter([...lagsMs, 10].map((lagMs, n) => [2_000 * n, 0, -lagMs]));
        expect(new Set(epochsMs.filter((ms) => ms !== null))).toEqual(new Set([0]));
      }),
    );
  });

  test('is outvoted if it stays ahead, and used again once the median agrees', () => {
    const steps = [0, LAG_TIMEOUT_MS - 1, LAG_TIMEOUT_MS].map((nowMs) => [nowMs, 800, -10] as const);
    expect(epochsAfter([...steps, [60_000, 800, 790]])).toEqual([800, 800, -10, 800]);
  });

  test.each([-3_000, 300, 3_000, 60_000])('is outvoted immediately if it jumps by %i ms', (jumpMs) => {
    expect(epochsAfter([0, jumpMs].map((ownMs, n) => [2_000 * n, ownMs, -10]))).toEqual([0, 0]);
  });
});
