import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { adviceOfError, adviceOfResponse, deniesEffect, mayLeaveRequest } from './retry-advice.js';

it.each([
  ['120', 120_000],
  ['4.5', 4_500],
  ['Thu, 01 Jan 2026 00:00:30 GMT', 30_000],
  ['Wed, 31 Dec 2025 00:00:30 GMT', undefined],
  ['9'.repeat(400), 86_400_000],
  ['-3000', undefined],
  ['soon GMT', undefined],
  [undefined, undefined],
])('retry-after value %# is parsed or ignored', (after, retryAfterMs) => {
  vi.setSystemTime('2026-01-01T00:00:00Z');
  onTestFinished(() => void vi.useRealTimers());
  const advice = adviceOfResponse({ statusCode: 429, headers: { 'retry-after': after } });
  expect(advice).toEqual({ classes: ['429', '4xx'], retryAfterMs });
});

const DAY_MS = 86_400_000;

function waitMsOf(after: string): number | undefined {
  return adviceOfResponse({ statusCode: 503, headers: { 'retry-after': after } }).retryAfterMs;
}

/** Formats a delay as seconds and in the three date formats of RFC 9110, section 5.6.7. */
function formsOf(nowMs: number, seconds: number): string[] {
  const date = new Date(nowMs + 1000 * seconds);
  const [, day = '', month, year = '', time] = date.toUTCString().split(' ');
  const weekday = ['Sun', 'Mon', 'Tues', 'Wednes', 'Thurs', 'Fri', 'Satur'][date.getUTCDay()]!;
  return [
    String(seconds),
    date.toUTCString(),
    `${weekday}day, ${day}-${month}-${year.slice(2)} ${time} GMT`,
    `${weekday.slice(0, 3)} ${month} ${day.replace(/^0/, ' ')} ${time} ${year}`,
  ];
}

const seconds = fc.integer({ min: -1000, max: 100_000 });

it('every retry-after format yields the same delay, capped at one day, in any time zone', async () => {
  vi.stubEnv('TZ', 'Asia/Tokyo');
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
  const now = fc.integer({ min: 1e9, max: 2.5e9 }).map((second) => 1000 * second);
  await fc.assert(
    fc.property(now, seconds, (nowMs, seconds) => {
      vi.setSystemTime(nowMs);
      const waitMs = seconds > 0 ? Math.min(1000 * seconds, DAY_MS) : undefined;
      expect(formsOf(nowMs, seconds).map(waitMsOf)).toEqual([waitMs, waitMs, waitMs, waitMs]);
    }),
  );
});

it('a corrupted retry-after is either ignored or yields an integer delay of at most one day', async () => {
  const nowMs = Date.UTC(2026, 0, 1);
  vi.setSystemTime(nowMs);
  onTestFinished(() => void vi.useRealTimers());
  const written = seconds.chain((seconds) => fc.constantFrom(...formsOf(nowMs, seconds)));
  const slip = fc.oneof(fc.string({ maxLength: 3 }), fc.constantFrom('-', '.0001', 'e9', '9'.repeat(400)));
  await fc.assert(
    fc.property(written, fc.nat(), fc.nat(40), slip, (text, place, cut, put) => {
      const at = place % (text.length + 1);
      const waitMs = waitMsOf(text.slice(0, at) + put + text.slice(at + cut));
      expect(waitMs ?? 1).toSatisfy((ms: number) => Number.isInteger(ms) && ms > 0 && ms <= DAY_MS);
    }),
    { numRuns: 500 },
  );
});

it.each([
  [200, true],
  [400, false],
  [408, true],
  [409, true],
  [499, true],
  [501, true],
  [502, true],
])('after status %i, the request may still be in progress: %s', (status, mayBe) => {
  expect([{ status }, { statusCode: status }, { response: { status } }].map(mayLeaveRequest)).toEqual([
    mayBe,
    mayBe,
    mayBe,
  ]);
});

it('a thrown value that cannot be read gives no advice, and may have had an effect', () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  expect([adviceOfError(proxy), deniesEffect(proxy), mayLeaveRequest(proxy)]).toEqual([{}, false, true]);
});
