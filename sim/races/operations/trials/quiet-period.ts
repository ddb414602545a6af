// Chooses the simulated time at which trials start, so that no rare job runs during them. A job that runs between two serial
// operations, but after both concurrent ones, would look like a race. If the idle servers clean up at 15 s and at 75 s, trials
// of 24 s start at 16 s. A poller never pauses for that long, so it cannot be avoided.
import { firstOf, groupBy } from '../../../../runtime/collections/lists.js';

/** A statement or request that a server sent while no operation ran. */
export interface IdleEvent {
  /** The same for each round of one job on one server. */
  readonly kind: string;
  readonly atMs: number;
}

export interface QuietPeriod {
  readonly startMs: number;
  /**
   * False if no free period was seen. The period then avoids only the jobs that ran once, and a longer watch may find a better
   * one.
   */
  readonly isCertain: boolean;
}

/** Events of one kind, without a gap in which a trial would fit. */
interface Burst {
  readonly firstMs: number;
  lastMs: number;
}

/** Leaves time for a job's last statement to finish. */
const MARGIN_MS = 1_000;

/** Finds the first period of `lengthMs` in which only pollers run. The servers were watched from `fromMs` to `untilMs`. */
export function quietPeriod(events: IdleEvent[], fromMs: number, untilMs: number, lengthMs: number): QuietPeriod {
  const sorted = events.toSorted((a, b) => a.atMs - b.atMs);
  /** A poller's first burst covers the whole watch, so it never pauses long enough for a trial. */
  const isPoller = ({ firstMs, lastMs }: Burst): boolean =>
    firstMs <= fromMs + lengthMs && lastMs >= untilMs - lengthMs;
  /** The bursts of each kind of event, except for the pollers. */
  const jobs = [...groupBy(sorted, ({ kind }) => kind).values()]
    .map((own) => burstsOf(own, lengthMs))
    .filter((bursts) => !isPoller(firstOf(bursts)));
  /** The first time from which a whole trial fits before the next burst. */
  const startAfter = (bursts: readonly Burst[]): number => {
    let freeMs = fromMs;
    for (const { firstMs, lastMs } of bursts.toSorted((a, b) => a.firstMs - b.firstMs))
      if (firstMs < freeMs + lengthMs + MARGIN_MS) freeMs = Math.max(freeMs, Math.ceil(lastMs) + MARGIN_MS);
    return freeMs;
  };
  const startMs = startAfter(jobs.flat());
  if (startMs + lengthMs <= untilMs) return { startMs, isCertain: true };
  // No such period was seen. Avoid at least the jobs that ran only once.
  const oneOffs = jobs.filter((bursts) => bursts.length === 1).flat();
  // A burst that lasts until the end of the watch is a poller that started late. It cannot be avoided, so the trials start
  // after its first round.
  for (const burst of oneOffs) if (burst.lastMs >= untilMs - lengthMs) burst.lastMs = burst.firstMs;
  return { startMs: startAfter(oneOffs), isCertain: false };
}

function burstsOf(events: readonly IdleEvent[], gapMs: number): Burst[] {
  const bursts: Burst[] = [];
  for (const { atMs } of events) {
    const last = bursts.at(-1);
    if (last !== undefined && atMs - last.lastMs <= gapMs) last.lastMs = atMs;
    else bursts.push({ firstMs: atMs, lastMs: atMs });
  }
  return bursts;
}
