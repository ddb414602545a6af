import { clearTimeout, performance, setTimeout, sleep, wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { KEYS, lastPartOf, type PrunedRuns } from '../../scheduler/store/index.js';
import type { Gap } from '../client/node-archive.js';
import type { Cursor } from './database/coverage.js';
import type { Advance, Call, StoredRuns } from './database/operations.js';
import { StoreUnavailable, type Feed } from './store-feed.js';
import { completeRuns, sizeBytesOf, type CompleteRun } from './complete-runs.js';

/** Finished runs are collected for this long, and written in one transaction. */
const BATCH_MS = 250;
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 15_000;
/** A new member must start to copy the history soon after it has joined. */
const STORE_RETRY_MAX_MS = 2_000;
const POLL_MS = 5;
/** A transaction ends with the run that takes it beyond this size. */
const BATCH_BYTES = 4_000_000;
/** A watch that has not started, or has not delivered a stored run, after this long is replaced. */
const WATCH_TIMEOUT_MS = 5_000;
/** A run can reach the store this long after it ended, which is the longest lease. A gap starts that much earlier. */
const LATE_REPORT_MS = 300_000;

export interface FollowerOptions {
  readonly feed: Feed;
  readonly call: Call;
  /** False for gossip, where each replica numbers its revisions itself. */
  readonly hasSharedRevisions: boolean;
  /** Called before the follower reads the runs that it has missed. */
  catchingUp(): Promise<void>;
  /** Called when the archive has reached the store, at the start and after each failure. */
  caughtUp(gap: Gap | undefined): void;
  wrote(): void;
  failed(error: Error): void;
}

/**
 * Copies finished runs from the store to the archive. It watches the store, and reads the runs that it has missed at
 * the start and after any failure. If retention has deleted such runs meanwhile, it records a gap.
 */
export class Follower {
  /** The revision through which the archive is complete. Undefined while the follower has to catch up. */
  #revision: number | undefined;
  #failure: Error | undefined;
  #retryMs = RETRY_MIN_MS;
  #timer: NodeJS.Timeout | undefined;
  #last: Promise<void> = Promise.resolve();
  /** A step that has not started yet. It serves every caller until then. */
  #queued: Promise<void> | undefined;
  #isClosed = false;

  constructor(private readonly options: FollowerOptions) {}

  /** Why the archive is not following the store, if the last try has failed. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  get isFollowing(): boolean {
    return this.#revision !== undefined;
  }

  /** Writes the runs that the watch has delivered, after catching up if necessary. Never rejects. */
  advance(): Promise<void> {
    this.#queued ??= this.#last = this.#last.then(() => {
      this.#queued = undefined;
      return this.#step();
    });
    return this.#queued;
  }

  /**
   * Resolves with true once the archive has every run that had finished before the call, or with false if it cannot.
   * @param revision The revision at which the newest run ended, if the caller knows it.
   */
  async sync(revision?: number): Promise<boolean> {
    if (this.#failure !== undefined && !(this.#failure instanceof StoreUnavailable)) return false;
    const newest = revision ?? (await this.options.feed.newestRevision().catch(() => undefined));
    if (newest === undefined) return false;
    await this.advance();
    const deadlineMs = performance.now() + WATCH_TIMEOUT_MS;
    while (this.#revision !== undefined && this.#revision < newest && !this.#isClosed) {
      if (performance.now() > deadlineMs) this.#revision = undefined;
      else await sleep(POLL_MS);
      await this.advance();
    }
    return this.isFollowing && (revision === undefined || this.#revision! >= revision);
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #advanceIn(delayMs: number): void {
    if (!this.#isClosed) this.#timer ??= setTimeout(() => void this.advance(), delayMs).unref();
  }

  async #step(): Promise<void> {
    if (this.#isClosed) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    try {
      if (this.#revision !== undefined) this.#revision = await this.#writeDelivered(this.#revision);
      if (this.#revision === undefined) await this.#catchUp();
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    this.#revision = undefined;
    if (this.#isClosed) return;
    this.#failure = error;
    this.options.feed.unfollow();
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#advanceIn(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, error instanceof StoreUnavailable ? STORE_RETRY_MAX_MS : RETRY_MAX_MS);
    this.options.failed(error);
  }

  /** Resolves with the new cursor, or with undefined if the watch has ended or runs were missed. */
  async #writeDelivered(from: number): Promise<number | undefined> {
    const { isWatching, revision, ids, values } = await this.options.feed.take();
    if (!isWatching) return undefined;
    const { hasMissed } = await this.#append({ ids, values }, { from, to: revision });
    if (ids.length > 0) this.options.wrote();
    return hasMissed ? undefined : revision;
  }

  /**
   * Writes runs in batches, and resolves with the newest end time among them. If retention has removed one of them
   * meanwhile, the cursor stays, so that catching up records the gap.
   */
  async #append(
    runs: StoredRuns,
    advance?: Advance,
  ): Promise<{ readonly endedMs: number; readonly hasMissed: boolean }> {
    let hasMissed = false;
    let batch: CompleteRun[] = [];
    let [bytes, endedMs] = [0, 0];
    const write = async (last?: Advance): Promise<void> => {
      const stored = {
        ids: batch.map(({ id }) => id),
        values: batch.map(({ value }) => value),
        ...(batch.some(({ journal }) => journal.length > 0) && { journals: batch.map(({ journal }) => journal) }),
        ...(batch.some(({ input }) => input !== null) && { inputs: batch.map(({ input }) => input) }),
      };
      [batch, bytes] = [[], 0];
      endedMs = Math.max(endedMs, await this.options.call('append', stored, wallClockMs(), last));
    };
    for await (const group of completeRuns(this.options.feed, runs)) {
      hasMissed ||= group.includes(null);
      for (const run of group.filter((one) => one !== null)) {
        if (bytes > BATCH_BYTES) await write();
        batch.push(run);
        bytes += sizeBytesOf(run);
      }
    }
    await write(hasMissed ? undefined : advance && { ...advance, endedMs });
    return { endedMs, hasMissed };
  }

  async #catchUp(): Promise<void> {
    const { feed, call, hasSharedRevisions } = this.options;
    let cursor = await call('coverage');
    // The archive is ahead if the store was replaced, or is a gossip replica that has restarted.
    if (cursor.revision > (await feed.revision())) await call('setCoverage', (cursor = { ...cursor, revision: 0 }));
    await this.options.catchingUp();
    let endedMs = 0;
    let revision = -1;
    const append = async (ids: readonly string[], values: readonly Plain[]): Promise<void> => {
      if (ids.length > 0) endedMs = Math.max(endedMs, (await this.#append({ ids, values })).endedMs);
    };
    const drain = async (): Promise<void> => {
      const taken = await feed.take();
      if (!taken.isWatching) throw new StoreUnavailable("the watch of the cluster's store has ended");
      await append(taken.ids, taken.values);
      revision = taken.revision;
    };
    feed.follow(() => this.#advanceIn(BATCH_MS));
    for (const deadlineMs = performance.now() + WATCH_TIMEOUT_MS; await drain(), revision < 0; await sleep(POLL_MS)) {
      if (performance.now() > deadlineMs) throw new StoreUnavailable("the cluster's store cannot be watched");
    }
    for await (const page of feed.scan(KEYS.doneRuns)) {
      // A watch may deliver a revision in parts, so the cursor's own revision is read again.
      const missed = page.filter(({ modRevision }) => !hasSharedRevisions || modRevision >= cursor.revision);
      await append(
        missed.map(({ key }) => lastPartOf(key)),
        missed.map(({ value }) => value),
      );
      await drain();
    }
    const pruned = await feed.pruned();
    // Another member may have advanced a shared archive meanwhile.
    const gap = this.#gapBetween(await call('coverage'), pruned);
    await call('append', { ids: [], values: [] }, wallClockMs(), {
      from: cursor.revision,
      to: revision,
      endedMs: Math.max(endedMs, gap?.toMs ?? 0),
      gap,
    });
    [this.#revision, this.#failure, this.#retryMs] = [revision, undefined, RETRY_MIN_MS];
    this.options.caughtUp(gap);
  }

  #gapBetween(cursor: Cursor, pruned: PrunedRuns | undefined): Gap | undefined {
    const unit = this.options.hasSharedRevisions ? 'revision' : 'endedMs';
    if (pruned === undefined || pruned[unit] <= cursor[unit]) return undefined;
    const reason =
      this.#failure?.message ??
      (cursor.revision === 0 ? 'the archive is new or was deleted' : 'this member was down or behind');
    return {
      fromMs: Math.max(0, Math.min(cursor.endedMs, pruned.endedMs) - LATE_REPORT_MS),
      toMs: pruned.endedMs + 1,
      reason,
    };
  }
}
