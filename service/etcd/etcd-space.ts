import type { Operation, StoreUsage } from '../../protocols/coordinator/index.js';
import type { StoreCommand } from '../../protocols/store/index.js';
import { estimatedBytes } from '../../runtime/codec/message-pack-size.js';
import { clearTimeout, performance, setTimeout } from '../../runtime/node/real-time.js';
import { KEYS } from '../../scheduler/store/index.js';
import type { Log } from '../log/log.js';

/*
 * At its quota, etcd rejects every write until an operator intervenes. Finishing a run is a write too, and frees nothing
 * before etcd's next compaction. So new runs are refused well below the quota, and other writes wait just below it.
 */

const CAPACITY_SHARE = 1 / 2;
const PAUSE_SHARE = 0.85;
/** Elections, heartbeats and single cancellations are smaller than this, and never wait. */
const SMALL_WRITE_BYTES = 1_024;
const IDLE_POLL_MS = 1_000;
const BUSY_POLL_MS = 100;
const QUOTA_POLL_MS = 30_000;
/** By default, a write shows in etcd's size within 100 ms. */
const SIZE_LAG_MS = 200;
/** How long a write counts while etcd reports no size. Without a limit, the estimate would only ever grow. */
const UNREPORTED_LAG_MS = 60_000;
const WARN_EVERY_MS = 60_000;

/** Each function resolves with undefined if etcd does not report the figure. */
export interface SpaceSource {
  bytesInUse(): Promise<number | undefined>;
  quotaBytes(): Promise<number | undefined>;
}

/** Tracks how much of etcd's quota is in use. It limits nothing while the size or the limit is unknown. */
export class EtcdSpace {
  #measuredBytes: number | undefined;
  #quotaBytes: number | undefined;
  #quotaReadMs = -Infinity;
  /** This node's writes that the last measurement may have missed, by request id. */
  readonly #writes = new Map<string, { readonly bytes: number; endedMs: number }>();
  #unmeasuredBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #isIdle = false;
  #isClosed = false;
  #pauseLoggedMs = -Infinity;
  #phase: 'new' | 'starting' | 'started' = 'new';

  constructor(
    private readonly source: SpaceSource,
    private readonly maxStateBytes: number | undefined,
    private readonly log: Log,
  ) {}

  get usage(): StoreUsage | undefined {
    const maxBytes = this.maxStateBytes ?? (this.#quotaBytes && CAPACITY_SHARE * this.#quotaBytes);
    if (maxBytes === undefined || this.#measuredBytes === undefined) return undefined;
    return { bytes: this.#measuredBytes + this.#unmeasuredBytes, maxBytes: Math.floor(maxBytes) };
  }

  /** Starts polling, unless it has started already. Call this once etcd has responded. */
  async start(): Promise<void> {
    if (this.#phase !== 'new') return;
    this.#phase = 'starting';
    await this.#measure();
    this.#phase = 'started';
    if (this.usage !== undefined || this.#isClosed) return;
    this.log('warn', 'etcd-capacity-unknown', {
      reason: 'etcd did not report its size or its quota, so this node cannot refuse new runs before etcd is full',
      remedy: "allow GET /metrics on etcd's client port, or set coordinatorOptions.store.maxStateBytes",
    });
  }

  /** Returns false if the command must wait. Otherwise counts it; call `ended` with its response. */
  admit(command: StoreCommand): boolean {
    const { usage } = this;
    if (command.kind !== 'txn') return true;
    const bytes = bytesPutBy(command);
    // A burst must not overtake the first measurement.
    if (usage === undefined) return this.#phase !== 'starting' || bytes <= SMALL_WRITE_BYTES;
    const pauseBytes = Math.max(usage.maxBytes, PAUSE_SHARE * (this.#quotaBytes ?? Infinity) - bytes);
    if (bytes > SMALL_WRITE_BYTES && usage.bytes >= pauseBytes && !removesFinishedRuns(command)) {
      this.#logPause(usage);
      return false;
    }
    this.#writes.set(command.requestId, { bytes, endedMs: Infinity });
    this.#unmeasuredBytes += bytes;
    if (this.#isIdle && this.#isBusy()) this.#planMeasurement();
    return true;
  }

  ended(requestId: string): void {
    const write = this.#writes.get(requestId);
    if (write !== undefined) write.endedMs = performance.now();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  async #measure(): Promise<void> {
    this.#isIdle = false;
    const startMs = performance.now();
    const readsQuota = startMs - this.#quotaReadMs >= QUOTA_POLL_MS;
    if (readsQuota) this.#quotaReadMs = startMs;
    const { source } = this;
    const [bytes, quotaBytes] = await Promise.all([source.bytesInUse(), readsQuota ? source.quotaBytes() : undefined]);
    this.#quotaBytes = quotaBytes ?? this.#quotaBytes;
    this.#measuredBytes = bytes ?? this.#measuredBytes;
    const lagMs = bytes === undefined ? UNREPORTED_LAG_MS : SIZE_LAG_MS;
    for (const [requestId, write] of this.#writes) {
      if (write.endedMs > startMs - lagMs) continue;
      this.#writes.delete(requestId);
      this.#unmeasuredBytes -= write.bytes;
    }
    this.#planMeasurement();
  }

  #isBusy(): boolean {
    return this.#unmeasuredBytes > (this.usage?.maxBytes ?? Infinity) / 100;
  }

  #planMeasurement(): void {
    clearTimeout(this.#timer);
    if (this.#isClosed) return;
    this.#isIdle = !this.#isBusy();
    this.#timer = setTimeout(() => void this.#measure(), this.#isIdle ? IDLE_POLL_MS : BUSY_POLL_MS).unref();
  }

  #logPause({ bytes }: StoreUsage): void {
    if (performance.now() - this.#pauseLoggedMs < WARN_EVERY_MS) return;
    this.#pauseLoggedMs = performance.now();
    this.log('warn', 'etcd-writes-paused', {
      bytes,
      quotaBytes: this.#quotaBytes,
      reason: 'etcd is close to its quota, so runs wait for its next compaction',
      remedy: 'compact etcd, shorten its --auto-compaction-retention, or raise its --quota-backend-bytes',
    });
  }
}

/** Retention must never wait, or a compaction would find nothing to free. Only it deletes or compares index entries. */
function removesFinishedRuns(operation: Operation): boolean {
  const isInIndex = ({ key }: { readonly key: string }): boolean => key.includes(KEYS.ended);
  if (operation.kind === 'delete') return isInIndex(operation);
  return operation.kind === 'txn' && (operation.compare.some(isInIndex) || operation.then.some(removesFinishedRuns));
}

/** Estimates the size of the keys and values that an operation writes. */
function bytesPutBy(operation: Operation): number {
  if (operation.kind === 'put') {
    const { key, value } = operation;
    return key.length + (typeof value === 'string' ? Buffer.byteLength(value) : estimatedBytes(value));
  }
  if (operation.kind !== 'txn') return 0;
  const sumOf = (branch: readonly Operation[]): number => branch.reduce((sum, one) => sum + bytesPutBy(one), 0);
  return Math.max(sumOf(operation.then), sumOf(operation.else));
}
