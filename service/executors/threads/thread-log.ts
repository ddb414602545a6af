import { performance } from '../../../runtime/node/real-time.js';
import { LOG_LIMITS, type LogLevel, type LogStream } from '../../run-logs/lines.js';
import type { AttemptOutput } from '../run-logger.js';
import type { FromThread } from './thread-pool.js';

/**
 * A thread posts about this many characters per window, so that a tight loop cannot flood the main thread. The window
 * is checked against the clock, because timers do not fire during such a loop.
 */
const WINDOW_LENGTH = 1_000_000;
const WINDOW_MS = 500;

/** Posts the log of one call to the main thread. */
export class ThreadLog implements AttemptOutput {
  #windowEndMs = 0;
  #lengthLeft = 0;
  #omitted = 0;
  #isClosed = false;

  constructor(private readonly post: (message: FromThread) => void) {}

  write(level: LogStream, text: string): void {
    if (this.#isClosed) return;
    const nowMs = performance.now();
    if (nowMs >= this.#windowEndMs) {
      this.#reportOmitted();
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#lengthLeft = WINDOW_LENGTH;
    }
    if (this.#lengthLeft <= 0) return void this.#omitted++;
    this.#lengthLeft -= text.length + LOG_LIMITS.lineOverhead;
    // The logger on the main thread adds the newline again.
    this.post({ type: 'log', level: level as LogLevel, text: text.slice(0, -1) });
  }

  /** Later lines are discarded, because the thread may then be running another call. */
  close(): void {
    this.#reportOmitted();
    this.#isClosed = true;
  }

  #reportOmitted(): void {
    if (this.#omitted === 0) return;
    this.post({ type: 'log', level: 'warn', text: `[${this.#omitted} messages omitted: the thread logs too fast]` });
    this.#omitted = 0;
  }
}
