import type { Gap, TimeRange } from '../client/node-archive.js';

/** If there are more gaps than this, the oldest ones are joined. */
const GAPS_MAX = 20;

/** Returns disjoint gaps, oldest first. */
export function withGap(gaps: readonly Gap[], added: Gap): readonly Gap[] {
  const sorted = [...gaps, added].sort((left, right) => left.fromMs - right.fromMs);
  const joined: Gap[] = [];
  sorted.forEach((gap, at) => {
    const last = joined.at(-1);
    const joins = last !== undefined && (gap.fromMs <= last.toMs || at <= sorted.length - GAPS_MAX);
    if (joins) joined[joined.length - 1] = { ...last, toMs: Math.max(last.toMs, gap.toMs) };
    else joined.push(gap);
  });
  return joined;
}

export function gapsOutside(gaps: readonly Gap[], ranges: readonly TimeRange[]): readonly Gap[] {
  return ranges.reduce(
    (left, { fromMs, toMs }) =>
      left
        .flatMap((gap) => [
          { ...gap, toMs: Math.min(gap.toMs, fromMs) },
          { ...gap, fromMs: Math.max(gap.fromMs, toMs) },
        ])
        .filter((gap) => gap.fromMs < gap.toMs),
    gaps,
  );
}
