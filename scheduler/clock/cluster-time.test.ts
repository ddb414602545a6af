import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  CLOCK_TOLERANCE_MS,
  DOUBT_MS,
  forgetClocks,
  hearClock,
  hearOwn,
  hearPublished,
  newClusterTime,
  notePublished,
  settleTime,
  SILENT_MS,
} from './cluster-time.js';

test('nothing is agreed before a quorum was heard', () => {
  const time = newClusterTime();
  hearClock(time, 'n1', 1_000, 0);
  expect(settleTime(time, 2)).toBe(false);
  expect(time.epochMs).toBeNull();
  hearClock(time, 'n2', 1_010, 0);
  expect(settleTime(time, 2)).toBe(true);
  expect(time.epochMs).toBe(1_000);
});

test('latency and drift are not followed', () => {
  const time = newClusterTime();
  hearClock(time, 'n1', 50_000, 0);
  settleTime(time, 1);
  hearClock(time, 'n1', 50_000 + CLOCK_TOLERANCE_MS, 0);
  expect(settleTime(time, 1)).toBe(false);
  hearClock(time, 'n1', 50_001 + CLOCK_TOLERANCE_MS, 0);
  expect(settleTime(time, 1)).toBe(true);
});

test('a minority of clocks, however far off, does not move the time beyond the clocks of the others', () => {
  const offset = fc.integer({ min: -86_400_000, max: 86_400_000 });
  const good = fc.integer({ min: -100, max: 100 });
  fc.assert(
    fc.property(fc.array(good, { minLength: 2, maxLength: 4 }), fc.array(offset, { maxLength: 3 }), (right, wrong) => {
      fc.pre(wrong.length < right.length);
      const time = newClusterTime();
      const clocks = [...right, ...wrong];
      clocks.forEach((ms, index) => hearClock(time, `n${index}`, 1_000_000_000 + ms, 0));
      settleTime(time, clocks.length);
      expect(Math.abs((time.epochMs ?? 0) - 1_000_000_000)).toBeLessThanOrEqual(100);
    }),
  );
});

describe('a clock that was an hour ahead when its node fell silent', () => {
  const nowMs = SILENT_MS + 1;
  const timeOf = (heard: readonly string[]): number | null => {
    const time = newClusterTime();
    hearClock(time, 'gone', 3_600_000, 0);
    for (const node of heard) hearClock(time, node, nowMs + (node === 'ahead' ? 3_600_000 : 0), nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1);
    return time.epochMs;
  };
  test('does not help another one to outvote the rest', () => {
    expect(timeOf(['right', 'ahead'])).toBe(0);
  });
  test('is not let go by a node that is cut off from the others', () => {
    const time = newClusterTime();
    for (const node of ['a', 'b']) hearClock(time, node, 0, 0);
    hearClock(time, 'own', nowMs + 3_600_000, nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1);
    expect(time.epochMs).toBe(0);
  });
});

test('does not follow one of three clocks back while another is away, but does follow two', () => {
  const time = newClusterTime();
  hearClock(time, 'away', 900_000, 0);
  settleTime(time, 1);
  const epochWith = (...epochsMs: number[]): number | null => {
    const nowMs = 2 * SILENT_MS;
    for (const [n, epochMs] of epochsMs.entries()) hearClock(time, `n${n}`, epochMs + nowMs, nowMs);
    forgetClocks(time, 3, nowMs);
    settleTime(time, 1);
    return time.epochMs;
  };
  expect([epochWith(900_000, 100_000), epochWith(100_000, 100_000)]).toEqual([900_000, 100_000]);
});

describe('readings that are behind', () => {
  /** The epoch after each reading of one member, given as when it was heard and how far it is behind true time. */
  function epochsAfter(readings: readonly (readonly [nowMs: number, behindMs: number])[]): (number | null)[] {
    const time = newClusterTime();
    return readings.map(([nowMs, behindMs]) => {
      hearPublished(time, 'n2', nowMs - behindMs, nowMs);
      settleTime(time, 1);
      return time.epochMs;
    });
  }

  /** The epoch after a minute in which all that is published comes `lagMs` later, and the other clock is behind. */
  function epochWith(everyMs: number, lagMs: (publishedMs: number) => number, behindMs: number): number {
    const time = newClusterTime();
    hearPublished(time, 'n2', 0, 0);
    const underWay: number[] = [];
    for (let nowMs = 1; nowMs <= 60_000; nowMs++) {
      if (nowMs % everyMs === 0) {
        notePublished(time, nowMs, nowMs);
        underWay.push(nowMs);
      }
      const [publishedMs = Infinity] = underWay;
      if (publishedMs + lagMs(publishedMs) > nowMs) continue;
      hearOwn(time, underWay.shift()!);
      hearPublished(time, 'n2', publishedMs - behindMs, nowMs);
    }
    settleTime(time, 1);
    return time.epochMs ?? NaN;
  }

  test.each([
    ['from the start', () => 6_000],
    ['little by little', (publishedMs: number) => 0.45 * publishedMs],
  ])('do not take the time along where the own come as late, %s', (_, lagMs) => {
    for (const everyMs of [100, 300, 2_000]) {
      expect(epochWith(everyMs, lagMs, 0)).toBeGreaterThanOrEqual(-everyMs - DOUBT_MS);
    }
  });

  test.each([0, 400, 900])('are believed where the own come after %i ms, however often they are published', (lagMs) => {
    for (const everyMs of [100, 300, 2_000]) expect(epochWith(everyMs, () => lagMs, 6_000)).toBe(-6_000 - lagMs);
  });

  test('move nothing where they were only held up, however often they were published', () => {
    const [everyMs, heldMs] = [fc.integer({ min: 100, max: 5_000 }), fc.integer({ min: 0, max: 60_000 })];
    fc.assert(
      fc.property(everyMs, heldMs, (everyMs, heldMs) => {
        const publishedMs = Array.from({ length: 700 }, (_, n) => n * everyMs);
        const readings = publishedMs.map((atMs) => [Math.max(atMs, heldMs), Math.max(0, heldMs - atMs)] as const);
        const epochsMs = epochsAfter([[0, 0], ...readings]);
        expect(Math.min(...epochsMs.map((epochMs) => epochMs ?? 0))).toBeGreaterThanOrEqual(-DOUBT_MS);
      }),
    );
  });

  test('are followed from the second on where the clock was put back', () => {
    const readings = [0, 60_000, 60_000].map((behindMs, n) => [n * 2_000, behindMs] as const);
    expect(epochsAfter(readings)).toEqual([0, 0, -60_000]);
  });

  test('are followed also where every other one is late', () => {
    const readings = [0, 61_300, 60_000, 61_300].map((behindMs, n) => [n * 2_000, behindMs] as const);
    expect(epochsAfter(readings)).toEqual([0, 0, 0, -60_000]);
  });

  test('count at once where nothing is known of the clock, or a node that is ahead would go by its own', () => {
    expect(epochsAfter([[0, 3_600_000]])).toEqual([-3_600_000]);
  });
});
