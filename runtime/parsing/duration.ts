const UNITS_MS: Readonly<Record<string, number>> = Object.freeze({
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
});

/** Describes the duration format in error messages. */
export const DURATION_FORM =
  'an integer with one of ms, s, m, h, d, such as 250ms, 5s or 2h, or several, such as 1h30m';

/** Each unit appears at most once, from the largest to the smallest. A space may separate the parts. */
export const DURATION = /^(?=\d)(\d{1,12}d)?( ?\d{1,12}h)?( ?\d{1,12}m)?( ?\d{1,12}s)?( ?\d{1,12}ms)?$/;

/**
 * Parses a duration such as `250ms`, `5s` or `1h30m` into milliseconds. Returns undefined if the string is invalid or
 * the result is not a safe integer.
 */
export function parseDurationMs(text: string): number | undefined {
  if (!DURATION.test(text)) return undefined;
  let durationMs = 0;
  for (const [, digits, unit] of text.matchAll(/(\d+)([a-z]+)/g)) durationMs += Number(digits) * UNITS_MS[unit!]!;
  return Number.isSafeInteger(durationMs) ? durationMs : undefined;
}

/** Formats milliseconds with the largest unit that is exact: 90000 becomes `90s`. */
export function formatDuration(durationMs: number): string {
  for (const unit of ['d', 'h', 'm', 's'] as const) {
    const unitMs = UNITS_MS[unit] ?? 1;
    if (durationMs >= unitMs && durationMs % unitMs === 0) return `${durationMs / unitMs}${unit}`;
  }
  return `${durationMs}ms`;
}
