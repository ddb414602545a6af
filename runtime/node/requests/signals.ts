/* Helpers for waits and timers that an `AbortSignal` ends. */

type Callback = (reason: unknown) => void;

/** Calls that share a signal share one listener, because Node warns about a signal with more than ten. */
const callbacksOf = new WeakMap<AbortSignal, Set<Callback>>();

function listenTo(signal: AbortSignal): Set<Callback> {
  const callbacks = new Set<Callback>();
  signal.addEventListener('abort', () => callbacks.forEach((callback) => callback(signal.reason)), { once: true });
  callbacksOf.set(signal, callbacks);
  return callbacks;
}

/** An `AbortController` that also aborts when one of its parents does. */
export class LinkedController extends AbortController {
  /** The callbacks of each parent. `#follow` is one of them until `unlink`. */
  readonly #parentCallbacks: Set<Callback>[] = [];
  readonly #follow: Callback = (reason) => this.abort(reason);

  constructor(...parents: readonly (AbortSignal | undefined)[]) {
    super();
    for (const parent of parents) {
      if (parent?.aborted === true) this.abort(parent.reason);
      else if (parent !== undefined) this.#parentCallbacks.push(callbacksOf.get(parent) ?? listenTo(parent));
    }
    for (const callbacks of this.#parentCallbacks) callbacks.add(this.#follow);
  }

  /** Lets go of the parents, which may live as long as the process. */
  unlink(): void {
    for (const callbacks of this.#parentCallbacks) callbacks.delete(this.#follow);
  }
}

/** Settles as `promise` does, or rejects with the signal's reason when the signal aborts. */
export function unlessAborted<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    void promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** Rejects with the signal's reason when the signal aborts. */
export function sleep(delayMs: number, signal: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout>;
  const elapsed = new Promise<void>((resolve) => (timer = setTimeout(resolve, delayMs)));
  return unlessAborted(elapsed, signal).finally(() => clearTimeout(timer));
}

/** Calls `callback` periodically until the signal aborts. */
export function repeat(everyMs: number, signal: AbortSignal, callback: () => void): void {
  if (signal.aborted) return;
  const timer = setInterval(callback, everyMs);
  signal.addEventListener('abort', () => clearInterval(timer), { once: true });
}

/**
 * Makes `return` and `throw` abort `closed` first. A generator handles them only after its pending `next`, so one that
 * waits for a change must end on that signal.
 */
export function abortingOnClose<T>(items: AsyncGenerator<T, void>, closed: AbortController): AsyncGenerator<T, void> {
  const [finish, fail] = [items.return.bind(items), items.throw.bind(items)];
  items.return = (value) => {
    closed.abort();
    return finish(value);
  };
  items.throw = (error) => {
    closed.abort();
    return fail(error);
  };
  return items;
}
