import { required } from '../../assert.js';
import { RequestError, timeoutMsOf, type RequestOptions } from '../request-error.js';
import type { RetryOptions } from './retry.js';
import { LinkedController } from './signals.js';

/** The calls of several nodes together stay below the 10,000 that a Raft leader lets wait and remembers. */
const DEFAULT_MAX_CALLS = 1024;
/** The calls in flight may have this much input together. A larger call runs alone. */
const BYTES_MAX = 8 * 1024 * 1024;
/**
 * A waiting call is refused this long before its timeout, or after half of a shorter timeout. If it were sent later,
 * the timeout could come before the reply, and the caller would not know whether the call took effect.
 */
const REPLY_MS = 2500;
/** Node's timers fire immediately if their delay is longer than this. */
const LONGEST_DELAY_MS = 2 ** 31 - 1;

interface Call {
  /** Names the call in errors. */
  readonly what: string;
  /** The estimated size of the call's input. */
  readonly bytes: number;
}

interface Waiter extends Call {
  start(): void;
}

/** Back-pressure for a client: limits its calls in flight, and starts the others in order as earlier ones end. */
export class InFlightLimit {
  readonly #waiters = new Set<Waiter>();
  /** Follows `#waiters` for good, because a new iterator would scan the slots of all deleted waiters. */
  readonly #order = this.#waiters.values();
  #first: Waiter | undefined;
  #calls = 0;
  #bytes = 0;

  constructor(private readonly maxCalls = DEFAULT_MAX_CALLS) {}

  /**
   * Calls `send` when there is room, with the options to pass to `retry`. The wait counts towards the timeout. A call
   * that fails while it waits has had no effect.
   */
  async run<T>(call: Call, options: RequestOptions, send: (options: RetryOptions) => Promise<T>): Promise<T> {
    const timed = { timeoutMs: timeoutMsOf(options), signal: options.signal, startedMs: performance.now() };
    if (this.#waiters.size === 0 && this.#hasRoomFor(call)) this.#enter(call);
    else await this.#wait(call, timed.timeoutMs, timed.signal);
    try {
      return await send(timed);
    } finally {
      this.#calls--;
      this.#bytes -= call.bytes;
      this.#startWaiters();
    }
  }

  #hasRoomFor({ bytes }: Call): boolean {
    return this.#calls === 0 || (this.#calls < this.maxCalls && this.#bytes + bytes <= BYTES_MAX);
  }

  #enter({ bytes }: Call): void {
    this.#calls++;
    this.#bytes += bytes;
  }

  #startWaiters(): void {
    while (this.#waiters.size > 0) {
      if (this.#first === undefined || !this.#waiters.has(this.#first))
        this.#first = required(this.#order.next().value, 'a waiter');
      if (!this.#hasRoomFor(this.#first)) return;
      this.#first.start();
    }
  }

  #wait(call: Call, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waitMs = Math.ceil(Math.max(timeoutMs / 2, timeoutMs - REPLY_MS));
    const untilMs = performance.now() + waitMs;
    const wanted = signal && new LinkedController(signal);
    const leave = (error?: RequestError): void => {
      this.#waiters.delete(waiter);
      clearTimeout(timer);
      wanted?.unlink();
      if (error !== undefined) return reject(error);
      this.#enter(call);
      resolve();
    };
    const refuse = (): void => {
      const message = `${call.what} was not sent: it waited ${waitMs} ms for earlier calls; make fewer calls concurrently, or raise timeoutMs`;
      leave(new RequestError('unavailable', message, false));
    };
    const abort = (): void =>
      leave(new RequestError('aborted', `${call.what} was aborted`, false, { cause: signal?.reason }));
    // A busy event loop delays the timer, so `start` checks the time too.
    const waiter: Waiter = { ...call, start: () => (performance.now() < untilMs ? leave() : refuse()) };
    const timer = waitMs > LONGEST_DELAY_MS ? undefined : setTimeout(refuse, waitMs);
    this.#waiters.add(waiter);
    if (wanted?.signal.aborted === true) abort();
    else wanted?.signal.addEventListener('abort', abort);
    return promise;
  }
}
