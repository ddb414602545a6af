import { assert } from '../../runtime/assert.js';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { plainEqual, plainSizeBytes } from '../../runtime/schema/plain-value.js';
import { FIRST_PAGE } from '../../protocols/recipes/client/page-size.js';
import type { JournalCall, JournalReply } from '../../scheduler/durable/index.js';
import type { WorkInput } from '../../scheduler/model/index.js';
import { JournalLink, type JournalRequest } from '../../service/executors/function/journal-link.js';
import { hasTimestamp } from '../../service/journal/records.js';

/** Twice the longest journal, as `plainSizeBytes` counts it. */
const BYTES_MAX = 64_000_000;
/** The overhead of a cache entry, so that the limit also bounds the number of small journals. */
const BYTES_PER_JOURNAL = 1_000;
/** A journal is evicted if it is not used for this long. */
const KEEP_MS = 300_000;

/** The first records of a run's journal. */
interface Cached {
  /** Identifies the journal. It changes when the run continues as new, which outdates the cached records. */
  readonly scope: string;
  readonly records: Plain[];
  readonly timer: NodeJS.Timeout;
  bytes: number;
  /**
   * The index at which this worker's last append with a timestamp started. A read can only start where an append did.
   */
  appendedAt?: number;
}

/**
 * Keeps the records that a remote worker has read or written, so that a wake-up downloads only the end of the journal.
 * A journal only grows, unless the cluster is restored from a backup. So the download overlaps the last cached records,
 * whose timestamps show whether the journal is still the same.
 *
 * For example, records 0 to 99 are cached, and the last append started at 98. A read from the start then asks the
 * member only for the records from 98 on. If 98 and 99 match, the caller gets the cached records and the downloaded
 * ones as one page. Otherwise the whole journal is downloaded.
 */
export class CachingJournalLink extends JournalLink {
  /** By run id, least recently used first. */
  readonly #journals = new Map<string, Cached>();
  #bytes = 0;

  constructor(
    send: (call: JournalCall, work: WorkInput) => void,
    private readonly bytesMax = BYTES_MAX,
  ) {
    super(send);
  }

  override call(work: WorkInput, request: JournalRequest, replied: (reply: JournalReply) => void): number {
    if (request.kind === 'append') {
      return super.call(work, request, (reply) => {
        const cached = reply.kind === 'appended' ? this.#add(work, request.at, request.records) : undefined;
        if (cached !== undefined && request.records.some(hasTimestamp)) cached.appendedAt = request.at;
        replied(reply);
      });
    }
    if (request.kind !== 'read' || request.ofRetriedRun === true) return super.call(work, request, replied);
    const cached = request.cursor === undefined ? this.#find(work) : undefined;
    const from = cached && overlapStartOf(cached);
    if (cached !== undefined && from !== undefined) {
      // Download only the records from the last timestamp on, and take the earlier ones from the cache.
      const tailRequest = { ...request, cursor: { from, size: FIRST_PAGE } };
      const known = [...cached.records];
      return super.call(work, tailRequest, (reply) => replied(this.#firstPage(work, known, from, reply)));
    }
    return super.call(work, request, (reply) => {
      if (reply.kind === 'records') this.#addPage(work, request.cursor?.from ?? 0, reply.records);
      replied(reply);
    });
  }

  evict(runId: string): void {
    const cached = this.#journals.get(runId);
    if (cached === undefined) return;
    clearTimeout(cached.timer);
    this.#bytes -= cached.bytes;
    this.#journals.delete(runId);
  }

  clear(): void {
    for (const runId of this.#journals.keys()) this.evict(runId);
  }

  /** Joins the `known` records before `from` with the member's page of the records from there on. */
  #firstPage(work: WorkInput, known: readonly Plain[], from: number, reply: JournalReply): JournalReply {
    if (reply.kind === 'records' && confirms(reply.records, from, known)) {
      this.#add(work, from, reply.records);
      return { ...reply, records: [...known.slice(0, from), ...reply.records] };
    }
    // The cache cannot be trusted. Reply with an empty page whose cursor is 0, so that the caller reads the whole
    // journal.
    const { executionId, fencingToken, callId } = reply;
    return { kind: 'records', executionId, fencingToken, callId, records: [], next: { from: 0, size: FIRST_PAGE } };
  }

  /**
   * Caches a downloaded page. If it overlaps cached records without confirming them, the journal is evicted instead.
   */
  #addPage(work: WorkInput, from: number, page: readonly Plain[]): void {
    const known = this.#find(work)?.records ?? [];
    const overlaps = from > 0 && from < known.length;
    if (overlaps && !confirms(page, from, known)) this.evict(work.executionId);
    else this.#add(work, from, page);
  }

  #find({ executionId, durable }: WorkInput): Cached | undefined {
    const cached = this.#journals.get(executionId);
    return cached?.scope === durable?.scope ? cached : undefined;
  }

  /** Replaces the records from index `at` on. Returns undefined if the earlier ones are not cached. */
  #add(work: WorkInput, at: number, records: readonly Plain[]): Cached | undefined {
    const cached = at === 0 ? this.#replace(work) : this.#find(work);
    if (cached === undefined || cached.records.length < at) return undefined;
    const bytes = plainSizeBytes(records) - plainSizeBytes(cached.records.splice(at));
    for (const record of records) cached.records.push(record);
    cached.bytes += bytes;
    this.#bytes += bytes;
    cached.timer.refresh();
    // Inserting it again makes it the most recently used.
    this.#journals.delete(work.executionId);
    this.#journals.set(work.executionId, cached);
    this.#evictOldest();
    return cached;
  }

  #evictOldest(): void {
    for (const runId of this.#journals.keys()) {
      if (this.#bytes <= this.bytesMax) return;
      this.evict(runId);
    }
  }

  #replace({ executionId, durable }: WorkInput): Cached {
    assert(durable !== undefined, 'only a durable run has a journal');
    this.evict(executionId);
    this.#bytes += BYTES_PER_JOURNAL;
    const timer = setTimeout(() => this.evict(executionId), KEEP_MS).unref();
    return { scope: durable.scope, records: [], timer, bytes: BYTES_PER_JOURNAL };
  }
}

/** The index from which to download a cached journal, or undefined if the cache saves nothing. */
function overlapStartOf({ appendedAt, records }: Cached): number | undefined {
  const start = appendedAt ?? records.findLastIndex(hasTimestamp);
  return start > 0 ? start : undefined;
}

/** Whether a page from index `from` on proves that the `known` records before it are still stored. */
function confirms(page: readonly Plain[], from: number, known: readonly Plain[]): boolean {
  const overlap = page.slice(0, known.length - from);
  return overlap.some(hasTimestamp) && plainEqual(overlap, known.slice(from, from + overlap.length));
}
