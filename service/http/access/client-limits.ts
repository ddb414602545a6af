import { performance } from '../../../runtime/node/real-time.js';
import { retryLater, type Reply } from '../route.js';

/** A client may send this many seconds' worth of its rate limit in one burst. */
const BURST_SECONDS = 2;

/** A token bucket per client. Only authenticated clients get one, so unknown callers use no memory. */
export class RateLimit {
  readonly #buckets = new Map<string, { readonly left: number; readonly atMs: number }>();

  constructor(
    private readonly perSecond: number,
    private readonly noun: 'requests' | 'messages' = 'requests',
  ) {}

  /** Counts a request, or returns a 429 response. */
  take(client: string, nowMs = performance.now()): Reply | undefined {
    const delayMs = this.takeOrDelayMs(client, nowMs);
    if (delayMs === 0) return undefined;
    const text = `${client} is limited to ${this.perSecond} ${this.noun} per second ("http.${this.noun}PerSecond")`;
    return retryLater(429, text, Math.ceil(delayMs / 1000));
  }

  /** Counts a request and returns 0, or returns the time until the client may send one. */
  takeOrDelayMs(client: string, nowMs = performance.now()): number {
    const full = this.perSecond * BURST_SECONDS;
    const before = this.#buckets.get(client) ?? { left: full, atMs: nowMs };
    const left = Math.min(full, before.left + ((nowMs - before.atMs) * this.perSecond) / 1000);
    if (left < 1) return ((1 - left) * 1000) / this.perSecond;
    this.#buckets.set(client, { left: left - 1, atMs: nowMs });
    return 0;
  }
}

/** Limits the number of requests, streams or bytes in flight, in total and per client. */
export class ConcurrencyLimit {
  readonly #byClient = new Map<string, number>();
  #total = 0;

  constructor(
    private readonly noun: string,
    private readonly maxTotal: number,
    private readonly maxByClient: number,
  ) {}

  /** Counts a request as in flight until `release` is called, or returns a 429 or 503 response. */
  take(client: string, amount = 1): Reply | undefined {
    const held = this.#byClient.get(client) ?? 0;
    if (this.#total >= this.maxTotal) return retryLater(503, `${this.#total} ${this.noun} are in flight`);
    if (held >= this.maxByClient) return retryLater(429, `${client} has ${held} ${this.noun} in flight`);
    this.#count(client, amount);
    return undefined;
  }

  /** Like `take`, but never refuses. A long poll calls this after its wait, to count as an ordinary request again. */
  retake(client: string): void {
    this.#count(client, 1);
  }

  release(client: string, amount = 1): void {
    this.#count(client, -amount);
  }

  #count(client: string, change: number): void {
    this.#total += change;
    this.#byClient.set(client, (this.#byClient.get(client) ?? 0) + change);
  }
}
