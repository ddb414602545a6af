import { wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { t, type Type } from '../../runtime/schema/schema.js';
import type { PlaceInList } from '../../scheduler/requests/index.js';
import type { Gap, TimeRange } from '../client/node-archive.js';
import type { Call } from './database/operations.js';
import { gapsOutside } from './gaps.js';
import { GAPS_REQUEST, RUNS_REQUEST, type Peers } from './peers.js';

/** Pages are small, because they share a connection with the coordinator's heartbeats. */
const PAGE_BYTES = 256_000;
const PAGE_RUNS = 1_000;
/** A longer journal might not fit in a message, so its run is copied without it. */
const JOURNAL_LENGTH_MAX = 2_000_000;

const rangeFields = { fromMs: t.int, toMs: t.int };
const placeType = t.object({ atMs: t.int, executionId: t.string });
const gapsType = t.array(t.object({ ...rangeFields, reason: t.string }));
const requestType = t.object({ ...rangeFields, before: t.optional(placeType) });
const pageType = t.object({
  runs: t.array(t.object({ id: t.string, record: t.string, journal: t.optional(t.string) })),
  next: t.optional(placeType),
});

function checked<Value>(type: Type<Value>, value: Plain): Value {
  const error = type.check(value, 'the message');
  if (error !== undefined) throw new Error(error);
  return value as Value;
}

/** Responds to `RUNS_REQUEST`. */
export async function readRunsForPeer(call: Call, body: Plain): Promise<Plain> {
  const page = await call('readRuns', { ...checked(requestType, body), limit: PAGE_RUNS }, PAGE_BYTES);
  const runs = page.runs.map(({ journal, ...run }) =>
    journal && journal.length <= JOURNAL_LENGTH_MAX ? { ...run, journal } : run,
  );
  return { ...page, runs };
}

/** Copies the parts of this archive's gaps that the peer's archive covers. Resolves with the ranges that it filled. */
export async function fillGapsFrom(peers: Pick<Peers, 'ask'>, peer: string, call: Call): Promise<readonly TimeRange[]> {
  const { gaps } = await call('coverage');
  if (gaps.length === 0) return [];
  const theirs: readonly Gap[] = checked(gapsType, await peers.ask(peer, GAPS_REQUEST, null));
  const ranges = gapsOutside(gaps, theirs).map(({ fromMs, toMs }) => ({ fromMs, toMs }));
  for (const range of ranges) {
    let before: PlaceInList | undefined;
    do {
      const page = checked(pageType, await peers.ask(peer, RUNS_REQUEST, { ...range, ...(before && { before }) }));
      await call('copy', page.runs, wallClockMs());
      before = page.next;
      // Pages arrive newest first. Recording each one lets an interrupted copy continue.
      await call('closeGaps', { ...range, fromMs: before === undefined ? range.fromMs : before.atMs + 1 });
    } while (before !== undefined);
  }
  return ranges;
}
