import { existsSync } from 'node:fs';
import type { RunningNode } from '../../runtime/node/index.js';
import { wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import { RETENTION_ACTOR } from '../../scheduler/retention/index.js';
import {
  type ArchiveRecord,
  type ArchiveStall,
  type Gap,
  type NodeArchive,
  type SearchQuery,
  type SeriesQuery,
  type TaskStatsQuery,
  type TimeRange,
} from '../client/node-archive.js';
import type { ArchivedLogChunk } from '../client/log-archive.js';
import { settledWithin } from '../client/settled-within.js';
import type { NodeConfig } from '../config/config.js';
import { archiveLimitsOf } from '../config/history-limits.js';
import type { Log } from '../log/log.js';
import { exportArchive } from './export.js';
import type { Call } from './database/operations.js';
import { readForPeer } from './gap-filling.js';
import { withGap } from './gaps.js';
import { hasOwner, locationOf } from './location.js';
import { OpenArchive } from './open-archive.js';
import type { Peers } from './peers.js';
import { StoreFeed } from './store-feed.js';
import { ArchiveNotLoaded, ArchiveThread } from './thread.js';

/** A query waits this long for the archive to catch up, and then as long again for the database. */
const QUERY_TIMEOUT_MS = 5_000;
/** At shutdown, the archive gets this long to write the last runs. It can also read them at the next start. */
const FLUSH_TIMEOUT_MS = 2_000;
const DISABLED = 'this node has no archive; remove "archive.enabled: false" from its configuration';

type SearchResult = Awaited<ReturnType<NodeArchive['search']>>;
const STORE_ONLY: SearchResult = Object.freeze({ runs: [], isCurrent: false });

/** Responds to a member's queries for finished runs, whatever state its archive is in. See `NodeArchive`. */
export class MemberArchive {
  readonly #thread: ArchiveThread;
  readonly #feed: StoreFeed;
  #archive: OpenArchive | undefined;
  /** Set if the archive is disabled or cannot be loaded. The store then holds all history. */
  #absence: Error | undefined;
  #identifying: Promise<void> | undefined;
  /** Without the driver for a database that the user has chosen, the archive is broken rather than turned off. */
  #driverStall: ArchiveStall | undefined;
  #logStall: ArchiveStall | undefined;
  #isClosed = false;

  constructor(
    private readonly node: RunningNode,
    private readonly config: NodeConfig,
    private readonly peers: Peers,
    private readonly log: Log,
  ) {
    this.#thread = new ArchiveThread(locationOf(config));
    this.#feed = new StoreFeed(node);
    if (config.archive?.enabled === false) this.#absence = new ArchiveNotLoaded(DISABLED);
  }

  /** Runs an operation in the archive's thread. Rejects if the archive is disabled, cannot be loaded or fails. */
  readonly call = (async (name, ...args) => {
    if (this.#absence !== undefined) throw this.#absence;
    try {
      if (this.#needsStoreId)
        await (this.#identifying ??= this.#identify().finally(() => (this.#identifying = undefined)));
      return await this.#thread.call(name, ...args);
    } catch (error) {
      if (error instanceof ArchiveNotLoaded && this.#absence === undefined) {
        this.#absence = error;
        if (this.config.archive?.url !== undefined) this.#driverStall = stallOf(error);
        const effect = 'finished runs are kept only in the store, within the limits under "history"';
        this.log('warn', 'archive-not-loaded', { reason: error.message, effect });
      }
      throw error;
    }
  }) as Call;

  /** Like `call`, but with a timeout. */
  readonly ask = (async (name, ...args) => {
    const answer = await settledWithin(Promise.allSettled([this.call(name, ...args)]), QUERY_TIMEOUT_MS);
    if (answer === undefined) throw new Error(`the archive did not respond within ${QUERY_TIMEOUT_MS / 1000} s`);
    const [outcome] = answer;
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  }) as Call;

  get isAbsent(): boolean {
    return this.#absence !== undefined;
  }

  get stall(): ArchiveStall | undefined {
    return this.isAbsent ? this.#driverStall : (this.#archive?.stall ?? this.#logStall);
  }

  async appendLogs(chunks: readonly ArchivedLogChunk[]): Promise<void> {
    try {
      await this.call('appendLogs', chunks);
      this.#logStall = undefined;
    } catch (error) {
      this.#logStall ??= stallOf(error as Error);
      throw error;
    }
  }

  /** Starts following the store, unless that has already started. */
  open(): OpenArchive | undefined {
    if (this.#absence !== undefined || this.#isClosed) return undefined;
    const { config, call, log } = this;
    return (this.#archive ??= new OpenArchive({
      feed: this.#feed,
      call,
      peers: config.archive?.url === undefined ? this.peers : undefined,
      limits: archiveLimitsOf(config),
      hasSharedRevisions: config.coordinator !== 'gossip',
      isNodeDown: () => this.node.signal.aborted || !existsSync(config.dataDirectory),
      log,
    }));
  }

  /** Lets retention continue once the archive has the finished runs, or has failed to read them. */
  async releaseRetention(revision?: number): Promise<void> {
    const isArchived = (await this.open()?.follower.sync(revision)) === true;
    if (this.#isClosed) return;
    const client = this.node.connect(() => undefined);
    client.ask(RETENTION_ACTOR, { type: 'archive-ready', isArchived, ...(revision !== undefined && { revision }) });
    client.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const follower = this.#archive?.follower;
    if (follower?.isFollowing === true) await settledWithin(follower.advance(), FLUSH_TIMEOUT_MS);
    this.#archive?.close();
    this.#feed.close();
  }

  closeThread(): Promise<void> {
    return this.#thread.close();
  }

  async gapsForPeer(): Promise<readonly Gap[]> {
    if (await this.#sync()) return (await this.call('coverage')).gaps;
    throw this.#absence ?? this.#whyBehind();
  }

  readForPeer(name: string, body: Plain): Promise<Plain> {
    return readForPeer(this.call, name, body);
  }

  async search(query: SearchQuery): Promise<SearchResult> {
    if (await this.#isRedundant()) return STORE_ONLY;
    const isCurrent = await this.#sync();
    const page = await this.ask('search', query).catch((error: unknown) => error as Error);
    if (this.#absence !== undefined) return STORE_ONLY;
    if (!(page instanceof Error)) return { ...page, isCurrent, ...(await this.#gapsIn(query, isCurrent)) };
    const toMs = ((await this.#prunedMs()) ?? wallClockMs()) + 1;
    return { ...STORE_ONLY, ...gapsField([{ fromMs: 0, toMs, reason: page.message }], query) };
  }

  async find(runId: string): Promise<RunRecord | undefined> {
    if (await this.#isRedundant()) return undefined;
    await settledWithin(Promise.resolve(this.open()?.opened), QUERY_TIMEOUT_MS);
    try {
      return await this.ask('find', runId);
    } catch (error) {
      // If the store has never deleted a run, it is right that there is no such run.
      if (this.#absence !== undefined || (await this.#prunedMs()) === undefined) return undefined;
      throw error;
    }
  }

  async series(query: SeriesQuery): ReturnType<NodeArchive['series']> {
    const gaps = await this.#gapsOfStatistics(query);
    return { buckets: await this.ask('series', query), ...gaps };
  }

  async taskStats(query: TaskStatsQuery): ReturnType<NodeArchive['taskStats']> {
    const gaps = await this.#gapsOfStatistics(query);
    return { ...(await this.ask('taskStats', query, wallClockMs())), ...gaps };
  }

  async *backupRecords(): AsyncGenerator<ArchiveRecord> {
    try {
      if (this.#absence !== undefined) throw this.#absence;
      if (this.stall === undefined && (await this.#isRedundant())) return;
      const { gaps = [] } = await this.#gapsIn({}, await this.#sync());
      // The cursor is read first, so the pages include all that it claims.
      const coverage = await this.call('coverage');
      yield* exportArchive(this.call);
      yield { part: 'coverage', ...coverage, gaps: gaps.reduce(withGap, coverage.gaps) };
    } catch (error) {
      if (this.isAbsent && this.stall === undefined) return;
      // A backup of the store matters more than the history, so it is finished, and says what it lacks.
      const failure = (error as Error).message;
      this.log('warn', 'archive-not-backed-up', { reason: failure });
      yield { part: 'coverage', revision: 0, endedMs: 0, gaps: [], failure };
    }
  }

  get #needsStoreId(): boolean {
    const { storeId } = this.#thread;
    return hasOwner(this.config) && (storeId === undefined || storeId === '');
  }

  async #identify(): Promise<void> {
    const id = await this.#feed.storeId();
    this.#thread.storeId = id === '' ? await this.#feed.createStoreId() : id;
  }

  /** Whether the store is known to hold every finished run, so that the archive need not be opened for a query. */
  async #isRedundant(): Promise<boolean> {
    if (this.#absence !== undefined || this.#isClosed) return true;
    const { url, file } = locationOf(this.config);
    if (this.#archive !== undefined || url !== undefined || existsSync(file)) return false;
    return this.#feed.pruned().then(
      (pruned) => pruned === undefined,
      () => false,
    );
  }

  /** Resolves with true if the archive has every run that has finished so far. */
  async #sync(): Promise<boolean> {
    const archive = this.open();
    if (archive === undefined) return false;
    const synced = archive.opened.then(() => archive.follower.sync());
    return (await settledWithin(synced, QUERY_TIMEOUT_MS)) ?? false;
  }

  /** The recorded gaps, and the runs that the store has deleted while the archive is behind. */
  async #gapsIn(range: Partial<TimeRange>, isCurrent: boolean): Promise<{ readonly gaps?: readonly Gap[] }> {
    const { gaps, endedMs } = await this.ask('coverage').catch(() => ({ gaps: [], endedMs: 0 }));
    const prunedMs = isCurrent ? 0 : ((await this.#prunedMs()) ?? 0);
    const lost = { fromMs: endedMs, toMs: prunedMs + 1, reason: this.#whyBehind().message };
    return gapsField(prunedMs > endedMs ? [...gaps, lost] : gaps, range);
  }

  async #prunedMs(): Promise<number | undefined> {
    return (await this.#feed.pruned().catch(() => undefined))?.endedMs;
  }

  /** Statistics never read the store, so they lack everything after the cursor of an archive that is behind. */
  async #gapsOfStatistics(range: TimeRange): Promise<{ readonly gaps?: readonly Gap[] }> {
    const isCurrent = await this.#sync();
    const { gaps, endedMs } = await this.ask('coverage');
    const behind = { fromMs: endedMs, toMs: wallClockMs(), reason: this.#whyBehind().message };
    return gapsField(isCurrent ? gaps : [...gaps, behind], range);
  }

  #whyBehind(): Error {
    return this.#archive?.follower.failure ?? new Error('the archive is catching up');
  }
}

function stallOf({ message }: Error): ArchiveStall {
  return { sinceMs: Math.floor(wallClockMs()), reason: message };
}

/** The `gaps` field of a response, which is omitted if no gap overlaps the range. */
function gapsField(
  gaps: readonly Gap[],
  { fromMs = 0, toMs = Infinity }: Partial<TimeRange>,
): { readonly gaps?: readonly Gap[] } {
  const overlapping = gaps.filter((gap) => gap.fromMs < toMs && gap.toMs > fromMs);
  return overlapping.length === 0 ? {} : { gaps: overlapping };
}
