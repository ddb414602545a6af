import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';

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
