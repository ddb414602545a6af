import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { LIMITS } from '../../scheduler/model/index.js';

/** Lets an execution sleep until something has changed. */
export class Changes {
  #hasChanged = false;
  #wake: (() => void) | undefined;

  readonly notify = (): void => {
    this.#hasChanged = true;
    this.#wake?.();
  };

  reset(): void {
    this.#hasChanged = false;
  }

  /** Like `next`, with a deadline on `clock`. It may resolve earlier if that is very far away. */
  until(dueMs: number | undefined, clock: { nowMs(): number }): Promise<boolean> {
    if (dueMs === undefined) return this.next(undefined);
    return this.next(Math.max(1, Math.min(Math.ceil(dueMs - clock.nowMs()), LIMITS.timeoutMs)));
  }

  /** Resolves with true when something has changed since `reset`, or with false after `timeoutMs`. */
  next(timeoutMs: number | undefined): Promise<boolean> {
    if (this.#hasChanged) return Promise.resolve(true);
    return new Promise((resolve) => {
      const timer = timeoutMs === undefined ? undefined : setTimeout(() => resolve(false), timeoutMs);
      this.#wake = () => {
        if (timer !== undefined) clearTimeout(timer);
        this.#wake = undefined;
        resolve(true);
      };
    });
  }
}
