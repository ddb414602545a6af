// Masks a time that differs between runs. A timestamp disappears, and a deadline keeps its distance from the write of its row, so
// that one renewal differs from two.

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** A time this close to the write of its row is taken for a timestamp of that write. */
const RECENT_MS = 60_000;
/**
 * Added to a number of days before it is rounded down, so that 17.5 hours or more count as a day. Lifetimes are usually
 * whole hours, and none lies near that boundary, so a few seconds of jitter cannot change the result.
 */
const ROUNDED_UP_DAYS = 0.27;
/**
 * A steady deadline counts in steps of five minutes. Its row may be written up to `earlyMs` after it was computed, as after a
 * late reply. No whole minute lies near the boundary between two steps.
 */
const STEP = { ms: 5 * MINUTE_MS, earlyMs: 140_000 };

/** @param isSteady Whether the distance is the same in each run. Otherwise it is partly random, and counts by the day. */
export function maskedTime(time: string, nowMs: number | undefined, isSteady = false): string {
  if (nowMs === undefined) return '<time>';
  const ms = msUntil(time, nowMs);
  const roundedMs = isSteady ? Math.floor((ms + STEP.earlyMs) / STEP.ms) * STEP.ms : daysOf(ms) * DAY_MS;
  if (!(roundedMs > 0)) return '<time>';
  return roundedMs % DAY_MS === 0 ? `<time + ${roundedMs / DAY_MS} d>` : `<time + ${roundedMs / MINUTE_MS} min>`;
}

/** Whether a masked time is less than a day ahead. Any request may write such a time, as when it prolongs its session. */
export function isTimestamp(masked: string): boolean {
  const [match, minutes = 0] = /^<time(?: \+ (\d+) min)?>$/.exec(masked) ?? [];
  return match !== undefined && daysOf(Number(minutes) * MINUTE_MS) === 0;
}

export function daysOf(ms: number): number {
  return Math.floor(ms / DAY_MS + ROUNDED_UP_DAYS);
}

export function isRecent(time: string, nowMs: number | undefined): boolean {
  return nowMs !== undefined && Math.abs(msUntil(time, nowMs)) < RECENT_MS;
}

export function msUntil(time: string, nowMs: number): number {
  // A numeric time starts with ten digits of seconds, whatever its unit.
  const ms = time.includes('-') ? Date.parse(`${time.slice(0, 19)}Z`) : Number(time.slice(0, 10)) * 1000;
  return ms - nowMs;
}
