import { percentile } from '../../../web/report/comparison.js';
import type { Submission } from '../cluster/ledger.js';
import type { LoadMode } from './options.js';

/**
 * Latencies in milliseconds, measured from each task's due time. Percentiles are exact, and null if there were no
 * tasks.
 */
export interface Latency {
  readonly p50Ms: number | null;
  readonly p90Ms: number | null;
  readonly p99Ms: number | null;
  readonly maxMs: number | null;
  /** Each bucket's upper bound is twice that of the previous bucket. */
  readonly histogram: readonly { readonly upToMs: number; readonly count: number }[];
}

/** Times in milliseconds since a leader was killed. A value is null if the event never happened. */
export interface LeaderChange {
  readonly electedMs: number | null;
  /**
   * These times cover only tasks that became due after the kill. `acceptedMs` is the time until the first such task was
   * accepted. `doneMs` is the time until the first one completed.
   */
  readonly acceptedMs: number | null;
  readonly doneMs: number | null;
}

export interface LoadFigures {
  readonly mode: LoadMode;
  readonly offeredPerSecond: number;
  readonly acceptedPerSecond: number;
  readonly donePerSecond: number;
  /**
   * The number of tasks that were due but never sent because the cluster was too slow. The latencies exclude these
   * tasks.
   */
  readonly unsent: number;
  readonly accepted: Latency;
  readonly done: Latency;
  /** `atMs` is relative to the start of the measurement. */
  readonly leaderChanges: readonly (LeaderChange & { readonly atMs: number })[];
  /** The highest completion latency in each second of the measurement. Tasks are grouped by their due time. */
  readonly slowestMsBySecond: readonly number[];
}

/** The raw events of a load test, timestamped by `nowMs`. Latencies and rates cover only `fromMs` to `toMs`. */
export interface Measurement extends Pick<LoadFigures, 'mode' | 'offeredPerSecond' | 'unsent'> {
  readonly submissions: readonly Pick<Submission, 'dueMs' | Moment>[];
  readonly fromMs: number;
  readonly toMs: number;
  /** When each leader was killed. */
  readonly deathsMs: readonly number[];
  /** When a node became the Raft leader. */
  readonly electionsMs: readonly number[];
}

/** The two times of a submission that are measured: when it was accepted, and when its side effect happened. */
type Moment = 'acceptedMs' | 'effectMs';

export function loadFigures(measurement: Measurement): LoadFigures {
  const { mode, offeredPerSecond, unsent, submissions, fromMs, toMs, deathsMs } = measurement;
  const isMeasured = (atMs: number | undefined): boolean => atMs !== undefined && fromMs <= atMs && atMs < toMs;
  const perSecond = (moment: Moment): number =>
    (1000 * submissions.filter((one) => isMeasured(one[moment])).length) / Math.max(1, toMs - fromMs);
  const latency = (moment: Moment): Latency =>
    latencyOf(
      submissions.flatMap(({ dueMs, [moment]: atMs }) => (isMeasured(dueMs) && atMs !== undefined ? atMs - dueMs : [])),
    );
  return {
    mode,
    offeredPerSecond,
    acceptedPerSecond: perSecond('acceptedMs'),
    donePerSecond: perSecond('effectMs'),
    unsent,
    accepted: latency('acceptedMs'),
    done: latency('effectMs'),
    leaderChanges: deathsMs.map((deathMs) => ({ atMs: deathMs - fromMs, ...leaderChange(measurement, deathMs) })),
    slowestMsBySecond: slowestBySecond(measurement),
  };
}

function latencyOf(valuesMs: readonly number[]): Latency {
  const sorted = valuesMs.toSorted((a, b) => a - b);
  // Bucket N holds the latencies up to 2 ** N ms. The histogram starts at the first bucket that is used.
  const bucketOf = (valueMs: number): number => Math.ceil(Math.log2(Math.max(1, valueMs)));
  const first = bucketOf(sorted[0] ?? 0);
  const counts: (number | undefined)[] = [];
  for (const bucket of sorted.map(bucketOf)) counts[bucket - first] = (counts[bucket - first] ?? 0) + 1;
  const at = (percent: number): number | null => percentile(sorted, percent) ?? null;
  const histogram = Array.from(counts, (count = 0, index) => ({ upToMs: 2 ** (first + index), count }));
  return { p50Ms: at(50), p90Ms: at(90), p99Ms: at(99), maxMs: at(100), histogram };
}

function leaderChange({ submissions, electionsMs }: Measurement, deathMs: number): LeaderChange {
  const untilFirst = (timesMs: readonly number[]): number | null =>
    timesMs.length === 0 ? null : timesMs.reduce((a, b) => Math.min(a, b)) - deathMs;
  const later = submissions.filter(({ dueMs }) => dueMs > deathMs);
  return {
    electedMs: untilFirst(electionsMs.filter((atMs) => atMs > deathMs)),
    acceptedMs: untilFirst(later.flatMap(({ acceptedMs }) => acceptedMs ?? [])),
    doneMs: untilFirst(later.flatMap(({ effectMs }) => effectMs ?? [])),
  };
}

function slowestBySecond({ submissions, fromMs }: Measurement): readonly number[] {
  const slowest: (number | undefined)[] = [];
  for (const { dueMs, effectMs } of submissions) {
    const second = Math.floor((dueMs - fromMs) / 1000);
    if (second >= 0 && effectMs !== undefined) slowest[second] = Math.max(slowest[second] ?? 0, effectMs - dueMs);
  }
  return Array.from(slowest, (valueMs = 0) => valueMs);
}
