import { wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { t, type Type } from '../../runtime/schema/schema.js';
import type { PlaceInList } from '../../scheduler/requests/index.js';
import type { ArchivedRun, Gap, TimeRange } from '../client/node-archive.js';
import { logChunksType } from '../run-logs/log-store.js';
import { journalOf, mayBeDurable } from './database/journals.js';
import type { Call } from './database/operations.js';
import { gapsOutside } from './gaps.js';
import { GAPS_REQUEST, JOURNAL_REQUEST, LOGS_REQUEST, RUNS_REQUEST, type Peers } from './peers.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

/** Pages are small, because they share a connection with the coordinator's heartbeats. */
const PAGE_BYTES = 256_000;
const PAGE_RUNS = tunableCount(1_000);
/** A longer journal might not fit in a message, so it is copied separately, in pages. */
const JOURNAL_LENGTH_MAX = 2_000_000;

const rangeFields = { fromMs: t.int, toMs: t.int };
const placeType = t.object({ atMs: t.int, executionId: t.string });
const gapsType = t.array(t.object({ ...rangeFields, reason: t.string }));
const requestType = t.object({ ...rangeFields, before: t.optional(placeType) });
const pageType = t.object({
  runs: t.array(t.object({ id: t.string, record: t.string, journal: t.optional(t.string) })),
  next: t.optional(placeType),
});
const logsRequestType = t.object({ after: t.int, fromMs: t.int });
const logsPageType = t.object({ chunks: logChunksType, next: t.int, hasMore: t.bool });
const journalRequestType = t.object({ id: t.string, from: t.int });
const journalPageType = t.object({ records: t.array(t.plain), hasMore: t.bool });

type Asker = Pick<Peers, 'ask'>;

function checked<Value>(type: Type<Value>, value: Plain): Value {
  const error = type.check(value, 'the message');
  if (error !== undefined) throw new Error(error);
  return value as Value;
}

/** Responds to a peer's request for a page of runs, logs or journal records. */
export function readForPeer(call: Call, name: string, body: Plain): Promise<Plain> {
  if (name === RUNS_REQUEST) return readRunsForPeer(call, body);
  if (name === LOGS_REQUEST) return call('exportLogs', checked(logsRequestType, body), PAGE_BYTES);
  const { id, from } = checked(journalRequestType, body);
  return call('readJournal', id, from);
}

async function readRunsForPeer(call: Call, body: Plain): Promise<Plain> {
  const page = await call('readRuns', { ...checked(requestType, body), limit: PAGE_RUNS }, PAGE_BYTES);
  const runs = page.runs.map(({ journal, ...run }) =>
    journal && journal.length <= JOURNAL_LENGTH_MAX ? { ...run, journal } : run,
  );
  return { ...page, runs };
}

/** Copies the parts of this archive's gaps that the peer's archive covers. Resolves with the ranges that it filled. */
export async function fillGapsFrom(peers: Asker, peer: string, call: Call): Promise<readonly TimeRange[]> {
  const { gaps } = await call('coverage');
  if (gaps.length === 0) return [];
  const theirs: readonly Gap[] = checked(gapsType, await peers.ask(peer, GAPS_REQUEST, null));
  const ranges = gapsOutside(gaps, theirs).map(({ fromMs, toMs }) => ({ fromMs, toMs }));
  for (const range of ranges) {
    let before: PlaceInList | undefined;
    do {
      const page = checked(pageType, await peers.ask(peer, RUNS_REQUEST, { ...range, ...(before && { before }) }));
      // A run with a long journal fills a page by itself.
      const runs = page.runs.length === 1 ? [await withJournal(peers, peer, page.runs[0]!)] : page.runs;
      await call('copy', runs, wallClockMs());
      before = page.next;
      // Pages arrive newest first. Recording each one lets an interrupted copy continue.
      await call('closeGaps', { ...range, fromMs: before === undefined ? range.fromMs : before.atMs + 1 });
    } while (before !== undefined);
  }
  return ranges;
}

async function withJournal(peers: Asker, peer: string, run: ArchivedRun): Promise<ArchivedRun> {
  if (run.journal !== undefined || !mayBeDurable(run.record)) return run;
  let records: readonly Plain[] = [];
  for (let hasMore = true; hasMore;) {
    const page = checked(journalPageType, await peers.ask(peer, JOURNAL_REQUEST, { id: run.id, from: records.length }));
    [records, hasMore] = [records.concat(page.records), page.hasMore];
  }
  const journal = journalOf([records]);
  return { ...run, ...(journal && { journal }) };
}

/** Copies the logs that the other members have stored since `fromMs`. Each has only some, so all are asked. */
export class LogCopy {
  /** Where to continue with each peer. */
  readonly #cursors = new Map<string, { readonly next: number; readonly hasMore: boolean }>();

  constructor(private readonly fromMs: number) {}

  needs(peer: string): boolean {
    return this.#cursors.get(peer)?.hasMore ?? true;
  }

  async copyFrom(peers: Asker, peer: string, call: Call): Promise<void> {
    while (this.needs(peer)) {
      const request = { after: this.#cursors.get(peer)?.next ?? 0, fromMs: this.fromMs };
      const { chunks, ...cursor } = checked(logsPageType, await peers.ask(peer, LOGS_REQUEST, request));
      await call('appendLogs', chunks);
      this.#cursors.set(peer, cursor);
    }
  }
}
