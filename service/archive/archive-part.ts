import { existsSync } from 'node:fs';
import type { RunningNode } from '../../runtime/node/index.js';
import { clearTimeout, setTimeout, wallClockMs } from '../../runtime/node/real-time.js';
import type { Execution } from '../../scheduler/model/index.js';
import { RETENTION_ACTOR } from '../../scheduler/retention/index.js';
import {
  attachArchive,
  type ArchiveRecord,
  type Gap,
  type NodeArchive,
  type SearchQuery,
  type SeriesQuery,
  type TaskStatsQuery,
  type TimeRange,
} from '../client/node-archive.js';
import type { NodeConfig } from '../config/config.js';
import { archiveLimitsOf } from '../config/history-limits.js';
import { membersOf } from '../config/topology.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Log } from '../log/log.js';
import { inNodeContext } from '../process/async-context.js';
import { exportArchive } from './export.js';
import type { Call } from './database/operations.js';
import { GAPS_REQUEST, readRunsForPeer, RUNS_REQUEST } from './gap-filling.js';
import { locationOf } from './location.js';
import { OpenArchive } from './open-archive.js';
import { Peers } from './peers.js';
import { relayActor } from './relay.js';
import { StoreFeed } from './store-feed.js';
import { ArchiveNotLoaded, ArchiveThread } from './thread.js';

/** The archive opens this long after the node, unless it is needed sooner. A short script never starts its thread. */
const OPEN_AFTER_MS = 2_000;
/** A query waits this long for the archive to catch up, and then as long again for the database. */
const QUERY_TIMEOUT_MS = 5_000;
/** At shutdown, the archive gets this long to write the last runs. It can also read them at the next start. */
const FLUSH_TIMEOUT_MS = 2_000;
const DISABLED = 'this node has no archive; remove "archive.enabled: false" from its configuration';

type SearchResult = Awaited<ReturnType<NodeArchive['search']>>;
const STORE_ONLY: SearchResult = Object.freeze({ runs: [], isCurrent: false });

/** A member's archive of finished runs. Nothing that schedules or runs a task waits for it. */
export class ArchivePart implements NodePart, NodeArchive {
  readonly actors = [relayActor];
  readonly observedTypes = ['retention-waits'];
  readonly peers: Peers;
  /** Whether all members use the same database. */
  readonly isShared: boolean;
  readonly #thread: ArchiveThread;
  #running: { readonly node: RunningNode; readonly feed: StoreFeed } | undefined;
  #archive: OpenArchive | undefined;
  #openTimer: NodeJS.Timeout | undefined;
  #retention: Promise<void> | undefined;
  /** Set if the archive is disabled or cannot be loaded. The store then holds all history. */
  #absence: Error | undefined;

  constructor(
    private readonly config: NodeConfig,
    private readonly log: Log,
  ) {
    const members = membersOf(config);
    this.peers = new Peers(config.stores.filter((store) => !members.includes(store)));
    this.isShared = config.archive?.url !== undefined;
    this.#thread = new ArchiveThread(locationOf(config));
    if (config.archive?.enabled === false) this.#absence = new ArchiveNotLoaded(DISABLED);
    this.peers.serve(GAPS_REQUEST, async () => (await this.#currentCoverage()).gaps);
    this.peers.serve(RUNS_REQUEST, (body) => readRunsForPeer(this.call, body));
  }

  /** Runs an operation in the archive's thread. Rejects if the archive is disabled, cannot be loaded or fails. */
  readonly call = (async (name, ...args) => {
    if (this.#absence !== undefined) throw this.#absence;
    try {
      return await inNodeContext(undefined, () => this.#thread.call(name, ...args));
    } catch (error) {
      if (error instanceof ArchiveNotLoaded && this.#absence === undefined) {
        this.#absence = error;
        const effect = 'finished runs are kept only in the store, within the limits under "history"';
        this.log('warn', 'archive-not-loaded', { reason: error.message, effect });
      }
      throw error;
    }
  }) as Call;

  readonly appendLogs: NodeArchive['appendLogs'] = (chunks) => this.call('appendLogs', chunks);
  readonly listLogs: NodeArchive['listLogs'] = (executionId) => this.#ask(() => this.call('listLogs', executionId));
  readonly readLogs: NodeArchive['readLogs'] = (query) => this.#ask(() => this.call('readLogs', query));

  started(node: RunningNode): void {
    this.#running = { node, feed: new StoreFeed(node) };
    this.peers.start(node);
    attachArchive(node, this);
    this.#openTimer = setTimeout(() => this.#open(), OPEN_AFTER_MS).unref();
    if (this.#retention !== undefined) this.observed();
  }

  /** Retention is about to delete runs from the store, and lets this archive read them first. */
  observed(): void {
    this.#retention = this.#releaseRetention();
  }

  async handOver(): Promise<void> {
    // A script that never runs for long would otherwise never prune its store.
    if (this.#retention !== undefined) await within(FLUSH_TIMEOUT_MS, this.#retention);
  }

  async close(): Promise<void> {
    clearTimeout(this.#openTimer);
    const running = this.#running;
    this.#running = undefined;
    const follower = this.#archive?.follower;
    if (follower?.isFollowing === true) await within(FLUSH_TIMEOUT_MS, follower.advance());
    this.#archive?.close();
    running?.feed.close();
    this.peers.close();
  }

  stopped(): Promise<void> {
    return this.#thread.close();
  }

  async search(query: SearchQuery): Promise<SearchResult> {
    if (await this.#isRedundant()) return STORE_ONLY;
    const isCurrent = await this.#sync();
    const page = await this.#ask(() => this.call('search', query)).catch((error: unknown) => error as Error);
    if (this.#absence !== undefined) return STORE_ONLY;
    if (!(page instanceof Error)) return { ...page, isCurrent, ...(await this.#gapsIn(query, isCurrent)) };
    const toMs = ((await this.#prunedMs()) ?? wallClockMs()) + 1;
    return { ...STORE_ONLY, ...gapsField([{ fromMs: 0, toMs, reason: page.message }], query) };
  }

  async find(executionId: string): Promise<Execution | undefined> {
    if (await this.#isRedundant()) return undefined;
    await within(QUERY_TIMEOUT_MS, this.#open()?.opened);
    return this.#ask(() => this.call('find', executionId)).catch(() => undefined);
  }

  async series(query: SeriesQuery): ReturnType<NodeArchive['series']> {
    const gaps = await this.#gapsOfStatistics(query);
    return { buckets: await this.#ask(() => this.call('series', query)), ...gaps };
  }

  async taskStats(query: TaskStatsQuery): ReturnType<NodeArchive['taskStats']> {
    const gaps = await this.#gapsOfStatistics(query);
    return { ...(await this.#ask(() => this.call('taskStats', query, wallClockMs()))), ...gaps };
  }

  async *backupRecords(): AsyncGenerator<ArchiveRecord> {
    if (await this.#isRedundant()) return;
    await this.#sync();
    try {
      yield* exportArchive(this.call);
    } catch (error) {
      // A backup of the store matters more than the history. The restored archive reports what it lacks.
      if (this.#absence !== undefined) return;
      this.log('warn', 'archive-not-backed-up', { reason: (error as Error).message });
      yield { part: 'coverage', revision: 0, endedMs: 0, gaps: [] };
    }
  }

  #open(): OpenArchive | undefined {
    if (this.#absence !== undefined || this.#running === undefined) return undefined;
    const { config, call, log } = this;
    const { feed } = this.#running;
    const peers = this.isShared || Object.keys(config.peers).length === 0 ? undefined : this.peers;
    const options = { limits: archiveLimitsOf(config), hasSharedRevisions: config.coordinator !== 'gossip' };
    return (this.#archive ??= inNodeContext(undefined, () => new OpenArchive({ feed, call, peers, log, ...options })));
  }

  /** Whether the store is known to hold every finished run, so that the archive need not be opened for a query. */
  async #isRedundant(): Promise<boolean> {
    if (this.#absence !== undefined || this.#running === undefined) return true;
    if (this.#archive !== undefined || this.isShared || existsSync(locationOf(this.config).file)) return false;
    return this.#running.feed.pruned().then(
      (pruned) => pruned === undefined,
      () => false,
    );
  }

  /** Resolves with true if the archive has every run that has finished so far. */
  async #sync(): Promise<boolean> {
    const archive = this.#open();
    return (
      (await within(
        QUERY_TIMEOUT_MS,
        archive?.opened.then(() => archive.follower.sync()),
      )) === true
    );
  }

  async #ask<T>(query: () => Promise<T>): Promise<T> {
    const answer = await within(
      QUERY_TIMEOUT_MS,
      query().then((result) => ({ result })),
    );
    if (answer === undefined) throw new Error(`the archive did not respond within ${QUERY_TIMEOUT_MS / 1000} s`);
    return answer.result;
  }

  async #releaseRetention(): Promise<void> {
    await this.#open()?.follower.sync();
    const client = this.#running?.node.connect(() => undefined);
    client?.ask(RETENTION_ACTOR, { type: 'archive-ready' });
    client?.close();
  }

  async #currentCoverage(): Promise<{ readonly gaps: readonly Gap[] }> {
    if (await this.#sync()) return this.call('coverage');
    throw this.#absence ?? new Error('the archive has not caught up');
  }

  /** The recorded gaps, and the runs that the store has deleted while the archive is behind. */
  async #gapsIn(range: Partial<TimeRange>, isCurrent: boolean): Promise<{ readonly gaps?: readonly Gap[] }> {
    const { gaps, endedMs } = await this.#ask(() => this.call('coverage')).catch(() => ({ gaps: [], endedMs: 0 }));
    const prunedMs = isCurrent ? 0 : ((await this.#prunedMs()) ?? 0);
    const lost = { fromMs: endedMs, toMs: prunedMs + 1, reason: this.#whyBehind().message };
    return gapsField(prunedMs > endedMs ? [...gaps, lost] : gaps, range);
  }

  async #prunedMs(): Promise<number | undefined> {
    return (await this.#running?.feed.pruned().catch(() => undefined))?.endedMs;
  }

  /** Statistics never read the store, so they lack everything after the cursor of an archive that is behind. */
  async #gapsOfStatistics(range: TimeRange): Promise<{ readonly gaps?: readonly Gap[] }> {
    const isCurrent = await this.#sync();
    const { gaps, endedMs } = await this.#ask(() => this.call('coverage'));
    const behind = { fromMs: endedMs, toMs: wallClockMs(), reason: this.#whyBehind().message };
    return gapsField(isCurrent ? gaps : [...gaps, behind], range);
  }

  #whyBehind(): Error {
    return this.#archive?.follower.failure ?? new Error('the archive is catching up');
  }
}

/** Resolves with undefined if the promise takes longer. */
function within<T>(timeoutMs: number, promise: Promise<T> | undefined): Promise<T | undefined> {
  let timer: NodeJS.Timeout;
  const timeout = new Promise<undefined>((resolve) => (timer = setTimeout(() => resolve(undefined), timeoutMs)));
  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer));
}

/** The `gaps` field of a response, which is omitted if no gap overlaps the range. */
function gapsField(
  gaps: readonly Gap[],
  { fromMs = 0, toMs = Infinity }: Partial<TimeRange>,
): { readonly gaps?: readonly Gap[] } {
  const overlapping = gaps.filter((gap) => gap.fromMs < toMs && gap.toMs > fromMs);
  return overlapping.length === 0 ? {} : { gaps: overlapping };
}
