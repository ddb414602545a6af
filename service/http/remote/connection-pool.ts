import { clearInterval, nextTick, setInterval } from '../../../runtime/node/real-time.js';
import type { Caller } from '../../client/roles.js';
import type { RateLimit } from '../access/client-limits.js';

export const SWEEP_MS = 1_000;
/** The weight of all requests in flight. It is well below the capacity of an actor's mailbox. */
const MAX_WEIGHT = 4_096;
/** If all connections together buffer more than this, those that buffer the most are closed. */
const MAX_BUFFERED_BYTES = 256 * 1024 * 1024;
/** A client that exceeds its rate is paused for at least this long, so that it then proceeds in batches. */
const MIN_PAUSE_MS = 10;

export interface Connection {
  readonly bufferedBytes: number;
  /** Called when the node has room for more requests. */
  proceed(): void;
  /** Called every `SWEEP_MS`. */
  sweep(): void;
  hangUp(error: string): void;
}

/** The connections of remote producers, and the limits that they share. One timer serves them all. */
export class ConnectionPool {
  readonly #connections = new Set<Connection>();
  /** The connections that wait for room, longest first. */
  readonly #waiting = new Set<Connection>();
  #weight = 0;
  #isWaking = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly rate: RateLimit) {}

  add(connection: Connection): void {
    this.#connections.add(connection);
    this.#timer ??= setInterval(() => this.#sweep(), SWEEP_MS).unref();
  }

  delete(connection: Connection): void {
    this.#connections.delete(connection);
    this.#waiting.delete(connection);
    if (this.#connections.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Counts a message against the token's rate, and returns 0. If the rate is exceeded, returns the time to wait. */
  countMessage({ name }: Caller): number {
    const delayMs = this.rate.takeOrDelayMs(name);
    return delayMs === 0 ? 0 : Math.max(MIN_PAUSE_MS, delayMs);
  }

  /** If this returns false, the connection's `proceed` is called later. */
  hasRoomFor(connection: Connection): boolean {
    if (this.#weight >= MAX_WEIGHT) this.#waiting.add(connection);
    return this.#weight < MAX_WEIGHT;
  }

  occupy(weight: number): void {
    this.#weight += weight;
  }

  release(weight: number): void {
    this.#weight -= weight;
    if (this.#waiting.size === 0 || this.#isWaking) return;
    this.#isWaking = true;
    nextTick(() => this.#wake());
  }

  hangUp(error: string): void {
    for (const connection of this.#connections) connection.hangUp(error);
  }

  #wake(): void {
    this.#isWaking = false;
    for (const connection of this.#waiting) {
      if (this.#weight >= MAX_WEIGHT) return;
      this.#waiting.delete(connection);
      connection.proceed();
    }
  }

  #sweep(): void {
    let excessBytes = -MAX_BUFFERED_BYTES;
    for (const connection of this.#connections) {
      connection.sweep();
      excessBytes += connection.bufferedBytes;
    }
    if (excessBytes <= 0) return;
    for (const connection of [...this.#connections].sort((left, right) => right.bufferedBytes - left.bufferedBytes)) {
      if (excessBytes <= 0) return;
      excessBytes -= connection.bufferedBytes;
      connection.hangUp(`this node buffers more than ${MAX_BUFFERED_BYTES} bytes for slow clients; read faster`);
    }
  }
}
