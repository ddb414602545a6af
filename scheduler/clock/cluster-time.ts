/**
 * The wall-clock time that the members agree on, so that one clock that is far off neither runs schedules ahead nor
 * holds them back. Each member publishes its wall clock; everybody notes how far it is ahead of the own *monotonic*
 * clock, and takes the median. A jump of the own wall clock thus changes nothing until the others have jumped too.
 */
export interface ClusterTime {
  readonly clocks: Map<string, HeardClock>;
  /** By member, a reading that is behind, and waits for another one to confirm it. */
  readonly doubted: Map<string, HeardClock>;
  /** This node's readings that have not come back from the store, oldest first, with when (monotonic) they were sent. */
  readonly unheard: { readonly wallMs: number; readonly sentMs: number }[];
  /** What everybody here adds to the monotonic clock; null as long as too few members were heard. */
  epochMs: number | null;
}

interface HeardClock {
  /** The member's wall clock less the own monotonic clock at the moment of hearing. */
  readonly epochMs: number;
  /** Monotonic. */
  readonly heardMs: number;
}

/** Whoever has published nothing for so long is taken to be gone. */
export const SILENT_MS = 30_000;
/** Differences up to here are latency and drift, and are not followed. */
export const CLOCK_TOLERANCE_MS = 250;
/** A reading that is behind by more is believed only when another one confirms it, at least as much later. */
export const DOUBT_MS = 1_000;
/** Of more readings that have not come back the first and the latest are kept. */
const UNHEARD_MAX = 32;

export function newClusterTime(): ClusterTime {
  return { clocks: new Map(), doubted: new Map(), unheard: [], epochMs: null };
}

/** Notes a member's wall clock as heard at `nowMs` of the own monotonic clock. */
export function hearClock(time: ClusterTime, member: string, wallMs: number, nowMs: number): void {
  time.clocks.set(member, { epochMs: wallMs - nowMs, heardMs: nowMs });
}

/** This node publishes that reading of its own clock. */
export function notePublished({ unheard }: ClusterTime, wallMs: number, nowMs: number): void {
  if (unheard.push({ wallMs, sentMs: nowMs }) > UNHEARD_MAX) unheard.splice(1, 1);
}

/** One of this node's own readings has come back, so those before it will not. */
export function hearOwn({ unheard }: ClusterTime, wallMs: number): void {
  unheard.splice(0, unheard.findIndex((reading) => reading.wallMs === wallMs) + 1);
}

/**
 * As `hearClock`, for a reading that has travelled. One that was held up, by a pause of this node or a partition, looks
 * like a clock that was put back. But old readings come all at once, each less behind than the last, whereas a clock
 * stays behind. Where they keep coming late, so does this node's own, and then none takes a clock back.
 */
export function hearPublished(time: ClusterTime, member: string, wallMs: number, nowMs: number): void {
  const { clocks, doubted, unheard } = time;
  const heard = { epochMs: wallMs - nowMs, heardMs: nowMs };
  const [known, first] = [clocks.get(member), doubted.get(member)];
  const isLate = nowMs - (unheard[0]?.sentMs ?? nowMs) > DOUBT_MS;
  if (isLate && known !== undefined && heard.epochMs < known.epochMs) return;
  if (known === undefined || known.epochMs - heard.epochMs <= DOUBT_MS) clocks.set(member, heard);
  else if (first === undefined || heard.epochMs - first.epochMs > DOUBT_MS) return void doubted.set(member, heard);
  else if (nowMs - first.heardMs < DOUBT_MS) return;
  else clocks.set(member, { ...heard, epochMs: Math.max(first.epochMs, heard.epochMs) });
  doubted.delete(member);
}

/**
 * Lets go of the clocks of nodes that are silent, once most members are heard without them. Whoever is cut off keeps
 * them, since it would else go by its own clock alone. Beside an even number one of them votes for the time in force:
 * otherwise, of three members with one away, a single clock that is behind would take the cluster back.
 */
export function forgetClocks({ clocks, epochMs }: ClusterTime, memberCount: number, nowMs: number): void {
  const silent = [...clocks].filter(([, { heardMs }]) => nowMs - heardMs > SILENT_MS);
  if (2 * (clocks.size - silent.length) <= memberCount) return;
  for (const [node] of silent) clocks.delete(node);
  const [gone] = silent;
  if (gone === undefined || epochMs === null || clocks.size % 2 === 1) return;
  const [node, { heardMs }] = gone;
  clocks.set(node, { epochMs, heardMs });
}

/** Heard clocks that differ by no more may decide the time before all members were heard. */
const AGREEMENT_MS = 5_000;

/**
 * Whether the median is about the same whatever the clocks say that have not been heard. Of three members, two that
 * disagree do not tell which of them is wrong.
 */
export function isMedianSure({ clocks }: ClusterTime, memberCount: number): boolean {
  const heardMs = [...clocks.values()].map(({ epochMs }) => epochMs);
  const medianWith = (ms: number): number =>
    lowerMedian([...heardMs, ...Array<number>(Math.max(0, memberCount - clocks.size)).fill(ms)]);
  return medianWith(Number.MAX_VALUE) - medianWith(-Number.MAX_VALUE) <= AGREEMENT_MS;
}

/**
 * Follows the median once at least `quorum` members were heard. Of two middle ones the lower is taken: late ticks are
 * made up for, early ones cannot be taken back. Answers whether the time has changed.
 */
export function settleTime(time: ClusterTime, quorum: number): boolean {
  if (time.clocks.size < Math.max(1, quorum)) return false;
  const median = lowerMedian([...time.clocks.values()].map(({ epochMs }) => epochMs));
  const { epochMs } = time;
  if (epochMs !== null && Math.abs(median - epochMs) <= CLOCK_TOLERANCE_MS) return false;
  time.epochMs = Math.floor(median);
  return true;
}

function lowerMedian(values: number[]): number {
  values.sort((a, b) => a - b);
  const middle = (values.length - 1) >> 1;
  return values[middle] ?? 0;
}
