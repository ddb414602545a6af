// A job that runs between two serial operations, but after both concurrent ones, would look like a race.
import { groupBy } from '../../search/timeline.js';

/** A statement or request that a server sent while no operation ran. */
export interface IdleEvent {
  /** The same for each round of one job on one server. */
  readonly kind: string;
  readonly atMs: number;
}

export interface QuietPeriod {
  readonly startMs: number;
  /** If not, the period avoids only the jobs that ran once, and a longer watch may find a better one. */
  readonly isCertain: boolean;
}

type Burst = [firstMs: number, lastMs: number];

/** Leaves time for a job's last statement to finish. */
const MARGIN_MS = 1_000;

/** Finds the first period of `lengthMs` in which only pollers run. The servers were watched from `fromMs` to `untilMs`. */
export function quietPeriod(
  events: readonly IdleEvent[],
  fromMs: number,
  untilMs: number,
  lengthMs: number,
): QuietPeriod {
  const sorted = events.toSorted((a, b) => a.atMs - b.atMs);
  const jobs = [...groupBy(sorted, ({ kind }) => kind).values()]
    .map((own) => burstsOf(own, lengthMs))
    .filter(([first]) => first![0] > fromMs + lengthMs || first![1] < untilMs - lengthMs);
  const startAfter = (bursts: Burst[]): number =>
    bursts
      .sort((a, b) => a[0] - b[0])
      .reduce(
        (ms, [firstMs, lastMs]) =>
          firstMs < ms + lengthMs + MARGIN_MS ? Math.max(ms, Math.ceil(lastMs) + MARGIN_MS) : ms,
        fromMs,
      );
  const startMs = startAfter(jobs.flat());
  if (startMs + lengthMs <= untilMs) return { startMs, isCertain: true };
  const oneOffs = jobs.filter((bursts) => bursts.length === 1).flat();
  // A poller that has started late never ends, so the trials start once it runs.
  const ended = oneOffs.map(([firstMs, lastMs]): Burst => [firstMs, lastMs < untilMs - lengthMs ? lastMs : firstMs]);
  return { startMs: startAfter(ended), isCertain: false };
}

function burstsOf(events: readonly IdleEvent[], gapMs: number): Burst[] {
  const bursts: Burst[] = [];
  for (const { atMs } of events) {
    const last = bursts.at(-1);
    if (last !== undefined && atMs - last[1] <= gapMs) last[1] = atMs;
    else bursts.push([atMs, atMs]);
  }
  return bursts;
}
