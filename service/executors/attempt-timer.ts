import { clearInterval, clearTimeout, performance, setInterval, setTimeout } from '../../runtime/node/real-time.js';

const TICK_MS = 100;
/** The longest normal gap between timer ticks. Any time beyond it counts as a stall of the process. */
const LONGEST_TURN_MS = 250;

/** Returns the total stall time so far, in milliseconds. Stalls do not count against an attempt's timeouts. */
export type StallTotal = () => number;

/**
 * Measures how long this process has been stalled by a blocked event loop, a breakpoint or a suspended machine. The
 * meter pauses while `isNeeded` returns false, and resumes when `totalMs` is read.
 */
export class StallMeter {
  #tickMs = 0;
  #totalMs = 0;
  #ticker: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(private readonly isNeeded = (): boolean => true) {
    this.#resume();
  }

  /** The total stall time, including a stall that has only just ended. Stays constant after `stop`. */
  get totalMs(): number {
    if (this.#isStopped) return this.#totalMs;
    if (this.#ticker === undefined) this.#resume();
    return this.#totalMs + Math.max(0, performance.now() - this.#tickMs - LONGEST_TURN_MS);
  }

  stop(): void {
    this.#tick();
    this.#pause();
    this.#isStopped = true;
  }

  #tick(): void {
    this.#totalMs = this.totalMs;
    this.#tickMs = performance.now();
    if (!this.isNeeded()) this.#pause();
  }

  #resume(): void {
    this.#tickMs = performance.now();
    this.#ticker = setInterval(() => this.#tick(), TICK_MS).unref();
  }

  #pause(): void {
    clearInterval(this.#ticker);
    this.#ticker = undefined;
  }
}

/** A one-shot timer that pauses while the process is stalled. */
export class AttemptTimer {
  #timeout: NodeJS.Timeout | undefined;
  /** The deadline, on a clock that pauses during stalls. */
  #dueMs = 0;

  constructor(
    private readonly delayMs: number,
    private readonly stalledMs: StallTotal,
    private readonly fire: () => void,
  ) {
    this.postpone();
    this.#arm(delayMs);
  }

  get leftMs(): number {
    return this.#dueMs - (performance.now() - this.stalledMs());
  }

  /** Restarts the delay. */
  postpone(): void {
    this.#dueMs = performance.now() - this.stalledMs() + this.delayMs;
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  /** Sets the timer. Before firing, it lets the event loop poll once, in case a heartbeat is waiting in a pipe. */
  #arm(delayMs: number, isLastCheck = false): void {
    this.#timeout = setTimeout(() => {
      const { leftMs } = this;
      if (leftMs > 0) this.#arm(Math.ceil(leftMs));
      else if (isLastCheck) this.fire();
      else this.#arm(1, true);
    }, delayMs);
  }
}
