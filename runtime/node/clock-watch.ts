import type { Clock } from '../ports.js';
import { clearInterval, setInterval } from './real-time.js';

const CHECK_EVERY_MS = 1_000;
const TOLERANCE_US = 100_000;

/**
 * Detects that the wall clock has moved against the monotonic clock, because it was set or the machine was suspended.
 * Actors can then sleep until their next deadline, instead of polling the clock.
 */
export class ClockWatch {
  #offsetUs: number;
  readonly #timer = setInterval(() => this.check(), CHECK_EVERY_MS).unref();

  constructor(
    private readonly clock: Clock,
    private readonly jumped: () => void,
  ) {
    this.#offsetUs = clock.wallUs() - clock.monotonicUs();
  }

  /** Calls `jumped` if the clocks have moved apart since the last time that it was called. */
  check(): void {
    const offsetUs = this.clock.wallUs() - this.clock.monotonicUs();
    if (Math.abs(offsetUs - this.#offsetUs) <= TOLERANCE_US) return;
    this.#offsetUs = offsetUs;
    this.jumped();
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
