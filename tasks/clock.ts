/** The time as the library sees it. The library has no other timers, so that it runs on platforms other than Node. */
export interface Clock {
  wallMs(): number;
  monotonicMs(): number;
  /** Resolves after the event loop has handled pending I/O. */
  nextTurn(): Promise<void>;
  /** Calls `callback` after `delayMs`. Returns a function that cancels the timer. */
  after(delayMs: number, callback: () => void): () => void;
}

/** A clock that uses only the globals of the web platform. */
export const WEB_CLOCK: Clock = Object.freeze({
  wallMs: () => Date.now(),
  monotonicMs: () => globalThis.performance.now(),
  nextTurn: () =>
    new Promise<void>((resolve) =>
      ((globalThis as Partial<typeof globalThis>).setImmediate ?? globalThis.setTimeout)(resolve),
    ),
  after(delayMs: number, callback: () => void) {
    const timer = globalThis.setTimeout(callback, delayMs);
    return () => globalThis.clearTimeout(timer);
  },
});
