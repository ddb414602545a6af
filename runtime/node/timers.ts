import { popFromHeap, pushOnHeap } from '../collections/binary-heap.js';
import type { Clock, Timers } from '../ports.js';
import { ShortLivedMap } from '../collections/short-lived-map.js';
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from './real-time.js';

/** A longer delay overflows setTimeout, which then fires immediately. Longer waits are split up. */
const LONGEST_PIECE_MS = 2 ** 31 - 1;
/** Cancelled timers are purged from the heap once they outnumber the active timers by this many. */
const MOST_IDLE = 64;
/**
 * A zero-delay timer's callback may set another zero-delay timer, forming a chain. Up to this many rounds run back to
 * back, without returning to the event loop. Their writes then share one disk sync, as they do in simulation. The limit
 * keeps an endless chain from starving I/O.
 */
export const ROUNDS_PER_TICK = 4;

interface Armed {
  readonly token: number;
  readonly dueUs: number;
  /** The order in which timers were set. It breaks ties between equal deadlines. */
  readonly order: number;
}

/**
 * One-shot timers on top of a single setTimeout. They never fire early according to the monotonic clock. They fire in
 * order of deadline, with ties in order of creation, as in simulation. Node's own timers give neither guarantee.
 */
export class SystemTimers implements Timers {
  #armed = new ShortLivedMap<number, Armed>();
  /** A binary heap. Cancelled timers stay in it until they are due or there are too many. */
  #heap: Armed[] = [];
  #order = 0;
  #timeout: NodeJS.Timeout | undefined;
  #wakesUs = Infinity;
  /** Runs zero-delay timers after the event loop has handled pending I/O. setTimeout would wait a millisecond. */
  #immediate: NodeJS.Immediate | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly fired: (token: number) => void,
  ) {}

  get size(): number {
    return this.#armed.size;
  }

  set(token: number, delayUs: number): void {
    const dueUs = this.clock.monotonicUs() + Math.max(0, delayUs);
    const armed = { token, dueUs, order: this.#order++ };
    this.#armed.set(token, armed);
    this.#dropIdle();
    pushOnHeap(this.#heap, armed, isBefore);
    if (delayUs <= 0) this.#wakeImmediately();
    else this.#wakeBy(dueUs);
  }

  cancel(token: number): void {
    this.#armed.delete(token);
    if (this.#armed.size === 0) this.cancelAll();
  }

  cancelAll(): void {
    clearTimeout(this.#timeout);
    clearImmediate(this.#immediate);
    this.#immediate = undefined;
    this.#wakesUs = Infinity;
    this.#armed = new ShortLivedMap();
    this.#heap = [];
  }

  #wakeImmediately(): void {
    this.#immediate ??= setImmediate(() => {
      for (let round = 0; round < ROUNDS_PER_TICK && this.#immediate !== undefined; round++) {
        clearImmediate(this.#immediate);
        this.#immediate = undefined;
        this.#wake();
      }
    });
  }

  #wakeBy(dueUs: number): void {
    if (dueUs >= this.#wakesUs) return;
    clearTimeout(this.#timeout);
    this.#wakesUs = dueUs;
    const leftMs = Math.ceil((dueUs - this.clock.monotonicUs()) / 1000);
    const ring = (): void => {
      this.#wakesUs = Infinity;
      this.#wake();
    };
    this.#timeout = setTimeout(ring, Math.min(Math.max(0, leftMs), LONGEST_PIECE_MS));
  }

  #wake(): void {
    const nowUs = this.clock.monotonicUs();
    // A callback may set a new timer. That timer waits for the next round of callbacks, because otherwise this round
    // might never end.
    const before = this.#order;
    try {
      for (let first = this.#first(); first !== undefined; first = this.#first()) {
        if (first.dueUs > nowUs || first.order >= before) break;
        popFromHeap(this.#heap, isBefore);
        this.#armed.delete(first.token);
        this.fired(first.token);
      }
    } finally {
      const next = this.#first();
      if (next === undefined) this.cancelAll();
      else if (this.#immediate === undefined) this.#wakeBy(next.dueUs);
    }
  }

  /** The earliest timer that has not been cancelled. */
  #first(): Armed | undefined {
    let first = this.#heap[0];
    while (first !== undefined && this.#armed.get(first.token) !== first) {
      popFromHeap(this.#heap, isBefore);
      first = this.#heap[0];
    }
    return first;
  }

  /**
   * Purges cancelled timers from the heap when there are too many. They pile up quickly, because timers such as
   * election timeouts are reset constantly.
   */
  #dropIdle(): void {
    if (this.#heap.length < 2 * this.#armed.size + MOST_IDLE) return;
    const armed = this.#armed.values().filter(({ order }) => order !== this.#order - 1);
    // A sorted array is a valid heap.
    this.#heap = armed.sort((a, b) => (isBefore(a, b) ? -1 : 1));
  }
}

function isBefore(a: Armed, b: Armed): boolean {
  return a.dueUs < b.dueUs || (a.dueUs === b.dueUs && a.order < b.order);
}
