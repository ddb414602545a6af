import { AsyncResource } from 'node:async_hooks';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import { REAL_TIMERS, type VirtualTime, type VirtualTimer } from '../../runtime/node/real-time.js';

/** The monotonic clock does not start at 0, because some code takes 0 to mean "never". */
const MONOTONIC_ORIGIN_MS = 1_000_000;

/** A clock that moves only when it is told to. Immediates need no time, so they run on the real event loop. */
export class VirtualClock implements VirtualTime {
  #monotonicMs = MONOTONIC_ORIGIN_MS;
  #wallOffsetMs: number;
  readonly #due = newDueTimes();
  readonly #callbacks = new Map<string, () => void>();
  #timersSet = 0;
  #immediatesSet = 0;

  constructor(wallMs: number) {
    this.#wallOffsetMs = wallMs - MONOTONIC_ORIGIN_MS;
  }

  monotonicMs(): number {
    return this.#monotonicMs;
  }

  wallMs(): number {
    return this.#monotonicMs + this.#wallOffsetMs;
  }

  /** Sets the wall clock. Timers are not affected. */
  setWallMs(wallMs: number): void {
    this.#wallOffsetMs = wallMs - this.#monotonicMs;
  }

  /** A timeout of 0 ms runs as an immediate, so that it does not wait for the clock to move. */
  setTimeout(callback: () => void, delayMs: number): VirtualTimer {
    return delayMs > 0 ? this.#setTimer(callback, delayMs, false) : this.setImmediate(callback);
  }

  setInterval(callback: () => void, delayMs: number): VirtualTimer {
    return this.#setTimer(callback, Math.max(1, delayMs), true);
  }

  setImmediate(callback: () => void): VirtualTimer {
    let immediate: NodeJS.Immediate | undefined;
    const arm = (): void => {
      this.noteImmediate();
      immediate = REAL_TIMERS.setImmediate(callback);
    };
    return armedTimer(arm, () => REAL_TIMERS.clearImmediate(immediate));
  }

  /** Makes `settle` wait for a real immediate that has just been set. */
  noteImmediate(): void {
    this.#immediatesSet++;
  }

  /** Resolves when all immediates and promise callbacks have run, including those that they scheduled. */
  async settle(): Promise<void> {
    for (let seen = -1; seen !== this.#immediatesSet;) {
      seen = this.#immediatesSet;
      await new Promise((resolve) => REAL_TIMERS.setImmediate(resolve));
    }
  }

  /** Moves the clock to the next timer, but not beyond the monotonic time `limitMs`. Returns false if there is neither. */
  moveToNextTimer(limitMs: number): boolean {
    const nextMs = Math.min(limitMs, nextDue(this.#due) ?? Infinity);
    if (nextMs === Infinity) return false;
    this.#monotonicMs = nextMs;
    return true;
  }

  /** Fires the first timer that is due. Returns false if none is due. */
  fireDueTimer(): boolean {
    const id = takeDue(this.#due, this.#monotonicMs);
    if (id === undefined) return false;
    // As with a real timer, an error in the callback becomes an uncaught exception.
    this.noteImmediate();
    REAL_TIMERS.setImmediate(() => this.#callbacks.get(id)?.());
    return true;
  }

  #setTimer(callback: () => void, delayMs: number, repeats: boolean): VirtualTimer {
    const context = new AsyncResource('orrery');
    let id = '';
    const cancel = (): void => {
      forgetDue(this.#due, id);
      this.#callbacks.delete(id);
    };
    const fire = (): void => {
      cancel();
      if (repeats) arm();
      context.runInAsyncScope(callback);
    };
    const arm = (): void => {
      // Timers with the same due time fire in the order of their ids.
      id = (this.#timersSet++).toString(36).padStart(10, '0');
      this.#callbacks.set(id, fire);
      setDue(this.#due, id, this.#monotonicMs + Math.ceil(delayMs));
    };
    return armedTimer(arm, cancel);
  }
}

/** Virtual timers never keep the process alive, so `ref` and `unref` have no effect. */
function armedTimer(arm: () => void, cancel: () => void): VirtualTimer {
  const timer: VirtualTimer = {
    cancel,
    ref: () => timer,
    unref: () => timer,
    refresh() {
      cancel();
      arm();
      return timer;
    },
  };
  arm();
  return timer;
}
