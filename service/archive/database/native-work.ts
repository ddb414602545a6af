const [ACTIVE, IS_STOPPED] = [0, 1];

/**
 * Tells the main thread whether the archive's thread is using SQLite. The addon aborts the whole process if its thread is
 * terminated during a call, and Node terminates every thread when the process exits.
 */
export class NativeWork {
  readonly #cells: Int32Array<SharedArrayBuffer>;

  constructor(readonly memory: SharedArrayBuffer = new SharedArrayBuffer(8)) {
    this.#cells = new Int32Array(memory);
  }

  /** In the archive's thread: runs `work`, or returns false if the main thread has called `stop`. */
  async run(work: () => unknown): Promise<boolean> {
    Atomics.add(this.#cells, ACTIVE, 1);
    try {
      if (Atomics.load(this.#cells, IS_STOPPED) === 1) return false;
      await work();
      return true;
    } finally {
      if (Atomics.sub(this.#cells, ACTIVE, 1) === 1) Atomics.notify(this.#cells, ACTIVE);
    }
  }

  /** In the main thread: refuses further work, and blocks for at most `timeoutMs` until the current work has ended. */
  stop(timeoutMs: number): void {
    Atomics.store(this.#cells, IS_STOPPED, 1);
    for (let active; timeoutMs > 0 && (active = Atomics.load(this.#cells, ACTIVE)) > 0;)
      if (Atomics.wait(this.#cells, ACTIVE, active, timeoutMs) === 'timed-out') return;
  }
}
