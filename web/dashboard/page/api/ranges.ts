import { DAY_MS, HOUR_MS, MINUTE_MS } from '../format.js';

/** A time range that ends now. `name` appears in URLs. */
export type Range = {
  readonly name: string;
  readonly label: string;
  readonly lastMs: number;
  readonly bucketMs: number;
};

const LAST_DAY: Range = { name: '24h', label: '24 hours', lastMs: DAY_MS, bucketMs: 30 * MINUTE_MS };

export const RANGES: readonly Range[] = [
  { name: '1h', label: '60 minutes', lastMs: HOUR_MS, bucketMs: MINUTE_MS },
  LAST_DAY,
  { name: '7d', label: '7 days', lastMs: 7 * DAY_MS, bucketMs: 3 * HOUR_MS },
  { name: '30d', label: '30 days', lastMs: 30 * DAY_MS, bucketMs: 12 * HOUR_MS },
];

export function findRange(name: string | undefined): Range | undefined {
  return RANGES.find((range) => range.name === name);
}

export function rangeOrDefault(name: string | undefined): Range {
  return findRange(name) ?? LAST_DAY;
}
