/**
 * A bounded sample of record end times and sizes. Retention uses it to estimate a cutoff time that keeps the newest N
 * records, or N bytes.
 */
export type AgeSample = {
  count: number;
  /** One in every `stride` records is sampled. Each sample carries the total size of the records that it represents. */
  stride: number;
  held: { atMs: number; bytes: number }[];
  /** The total size of the records since the last sampled one. */
  bytes: number;
};

const HELD_MAX = 10_000;

export function newAgeSample(): AgeSample {
  return { count: 0, stride: 1, held: [], bytes: 0 };
}

export function addToSample(times: AgeSample, atMs: number, bytes = 0): void {
  times.bytes += bytes;
  if (times.count++ % times.stride !== 0) return;
  times.held.push({ atMs, bytes: times.bytes });
  times.bytes = 0;
  if (times.held.length < HELD_MAX) return;
  times.held = times.held.flatMap((one, index, all) =>
    index % 2 === 0 ? [{ atMs: one.atMs, bytes: one.bytes + (all[index + 1]?.bytes ?? 0) }] : [],
  );
  times.stride *= 2;
}

/** Returns the end time of the `most`-th newest record. Exact for up to 10,000 records, and approximate for more. */
export function startOfNewest({ count, stride, held }: AgeSample, most: number): number {
  if (count <= most) return 0;
  return newestFirst(held)[Math.max(0, Math.ceil(most / stride) - 1)]?.atMs ?? 0;
}

/**
 * Returns a cutoff time that keeps at most `mostBytes` of the newest records, or 0 if all records fit. The newest
 * record is always kept.
 */
export function startWithin({ held }: AgeSample, mostBytes: number): number {
  const newest = newestFirst(held);
  let startMs = newest[0]?.atMs ?? 0;
  let bytes = 0;
  for (const one of newest) {
    bytes += one.bytes;
    if (bytes > mostBytes) return startMs;
    startMs = one.atMs;
  }
  return 0;
}

export function shareBefore({ held }: AgeSample, beforeMs: number): number {
  return held.filter(({ atMs }) => atMs < beforeMs).length / Math.max(1, held.length);
}

function newestFirst(held: AgeSample['held']): AgeSample['held'] {
  return [...held].sort((left, right) => right.atMs - left.atMs);
}
