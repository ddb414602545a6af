import { clearTimeout, performance, setTimeout, wallClockMs } from '../../runtime/node/real-time.js';
import type { ArchiveStall, Gap } from '../client/node-archive.js';
import type { ArchiveLimits } from '../config/history-limits.js';
import type { Log } from '../log/log.js';
import type { Call } from './database/operations.js';
import { Follower } from './follower.js';
import { fillGapsFrom, LogCopy } from './gap-filling.js';
import type { Peers } from './peers.js';
import { StoreUnavailable, type Feed } from './store-feed.js';
import { ArchiveNotLoaded } from './thread.js';

/** While runs finish, the archive is pruned this often. An idle archive is pruned once an hour. */
const PRUNE_BUSY_MS = 60_000;
const PRUNE_IDLE_MS = 3_600_000;
/** While a gap remains, the peers are asked at intervals that grow from the first to the second value. */
const FILL_MIN_MS = 1_000;
const FILL_MAX_MS = 60_000;

export interface OpenArchiveOptions {
  readonly feed: Feed;
  readonly call: Call;
  /** Undefined if the members share one archive. */
  readonly peers: Peers | undefined;
  readonly limits: ArchiveLimits;
  readonly hasSharedRevisions: boolean;
  /** Whether the node has stopped, or is about to halt because its data folder is gone. */
  readonly isNodeDown: () => boolean;
  readonly log: Log;
}

/** The background work of an archive: following the store, pruning, and filling gaps. */
export class OpenArchive {
  readonly follower: Follower;
  /** Resolves when the first try to catch up has ended, and the archive is within its limits. */
  readonly opened: Promise<void>;
  #pruneTimer: NodeJS.Timeout | undefined;
  #pruneAtMs = Infinity;
  #pruning: Promise<void> = Promise.resolve();
  #fillTimer: NodeJS.Timeout | undefined;
  #filling: Promise<void> = Promise.resolve();
  #logCopy: LogCopy | undefined;
  #stall: ArchiveStall | undefined;
  #isClosed = false;

  constructor(private readonly options: OpenArchiveOptions) {
    this.follower = new Follower({
      ...options,
      catchingUp: async () => {
        if (options.peers !== undefined) this.#logCopy = new LogCopy(await options.call('noteMissedLogs'));
      },
      caughtUp: (gap) => this.#caughtUp(gap),
      wrote: () => this.#pruneIn(PRUNE_BUSY_MS),
      failed: (error) => this.#failed(error),
    });
    this.opened = this.follower.advance().then(() => this.#pruning);
  }

  get stall(): ArchiveStall | undefined {
    return this.#stall;
  }

  close(): void {
    this.#isClosed = true;
    this.follower.close();
    clearTimeout(this.#pruneTimer);
    clearTimeout(this.#fillTimer);
  }

  #caughtUp(gap: Gap | undefined): void {
    const { log } = this.options;
    if (this.#stall !== undefined) log('info', 'archive-recovered');
    this.#stall = undefined;
    if (gap !== undefined) log('warn', 'archive-gap', { ...rangeOf(gap), reason: gap.reason });
    this.#prune();
    this.#fill(FILL_MIN_MS);
  }

  #failed(error: Error): void {
    if (error instanceof ArchiveNotLoaded) return this.close();
    // The node reports an outage of the store, and its own halt.
    if (error instanceof StoreUnavailable || this.options.isNodeDown()) return;
    if (error.message !== this.#stall?.reason) {
      const effect = 'tasks keep running, and the archive catches up when it works again';
      this.options.log('warn', 'archive-failed', { reason: error.message, effect });
    }
    this.#stall = { sinceMs: this.#stall?.sinceMs ?? Math.floor(wallClockMs()), reason: error.message };
    // Pruning may free the space that the archive lacks.
    this.#pruneIn(PRUNE_BUSY_MS);
  }

  #pruneIn(delayMs: number): void {
    if (this.#isClosed || this.#pruneAtMs <= performance.now() + delayMs) return;
    clearTimeout(this.#pruneTimer);
    this.#pruneAtMs = performance.now() + delayMs;
    this.#pruneTimer = setTimeout(() => this.#prune(), delayMs).unref();
  }

  #prune(): void {
    const { call, limits } = this.options;
    this.#pruneAtMs = Infinity;
    this.#pruneIn(PRUNE_IDLE_MS);
    this.#pruning = this.#pruning
      .then(async () => {
        while (await call('prune', limits, wallClockMs()));
      })
      // The follower reports a database that does not work.
      .catch(() => this.follower.advance());
  }

  #fill(retryMs: number): void {
    const { peers, call, log } = this.options;
    if (peers === undefined) return;
    this.#filling = this.#filling.then(async () => {
      clearTimeout(this.#fillTimer);
      for (const peer of peers.connected()) {
        const filled = await fillGapsFrom(peers, peer, call).catch(() => []);
        for (const range of filled) log('info', 'archive-gap-filled', { ...rangeOf(range), peer });
        if (filled.length > 0) this.#prune();
      }
      await this.#copyLogs(peers);
      const coverage = await call('coverage').catch(() => undefined);
      const isComplete = coverage?.gaps.length === 0 && this.#logCopy === undefined;
      if (this.#isClosed || isComplete || peers.all().length === 0) return;
      this.#fillTimer = setTimeout(() => this.#fill(Math.min(2 * retryMs, FILL_MAX_MS)), retryMs).unref();
    });
  }

  async #copyLogs(peers: Peers): Promise<void> {
    const { call, log } = this.options;
    const copy = this.#logCopy;
    if (copy === undefined) return;
    for (const peer of peers.connected().filter((one) => copy.needs(one))) {
      await copy.copyFrom(peers, peer, call).catch(() => undefined);
      if (!copy.needs(peer)) log('info', 'archive-logs-copied', { peer });
    }
    // A follower that has to catch up again starts another copy.
    if (this.#isClosed || copy !== this.#logCopy || !this.follower.isFollowing) return;
    if (peers.all().some((peer) => copy.needs(peer))) return;
    this.#logCopy = undefined;
    await call('clearMissedLogs').catch(() => undefined);
  }
}

function rangeOf({ fromMs, toMs }: Omit<Gap, 'reason'>): { readonly from: string; readonly to: string } {
  return { from: new Date(fromMs).toISOString(), to: new Date(toMs).toISOString() };
}
