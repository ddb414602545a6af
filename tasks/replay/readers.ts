/*
 * Tracks which code is still waiting for a promise. JavaScript does not reveal that, so a watched promise gets a
 * prototype that counts its readers. It stays a native promise, and its callbacks run in the same order as without that
 * prototype.
 */

/** The operation whose outcome a promise is waiting for. */
interface Origin {
  readonly kind?: string;
  readonly ended?: unknown;
}

/** The readers of one promise: the code that awaits it, and the promises that are derived from it. */
export class Readers {
  /** Called when `isAbandoned` changes. */
  changed: (() => void) | undefined;
  /** Whether the promise has ever had a reader. */
  isRead = false;
  /** Whether an `await` has read the promise. */
  isAwaited = false;
  /** The current readers: each `await`, and each derived promise that is not abandoned. */
  #count = 0;
  #isDecided = false;

  /** @param sources The promises that this one is derived from. */
  constructor(
    readonly origin?: Origin,
    private readonly sources: readonly Readers[] = [],
  ) {
    for (const source of sources) source.add(1);
  }

  /** Whether the promise leads only to races that are over. A new reader makes this false again. */
  get isAbandoned(): boolean {
    return this.#isDecided || (this.isRead && this.#count === 0);
  }

  /** Adds a reader, or removes one with -1. */
  add(count: 1 | -1): void {
    const wasAbandoned = this.isAbandoned;
    this.isRead = true;
    this.#count += count;
    this.#propagate(wasAbandoned);
  }

  /** This promise is the result of a race, and no longer needs its sources. */
  decide(): void {
    const wasAbandoned = this.isAbandoned;
    this.#isDecided = true;
    this.#propagate(wasAbandoned);
  }

  #propagate(wasAbandoned: boolean): void {
    if (this.isAbandoned === wasAbandoned) return;
    for (const source of this.sources) source.add(wasAbandoned ? 1 : -1);
    this.changed?.();
  }
}

const NATIVE = Promise.prototype as Promise<unknown>;
const watched = new WeakMap<object, Readers>();
let isCounting = true;

/** Calls `code`, whose use of a promise does not count as a reader. */
export function uncounted<Result>(code: () => Result): Result {
  const wasCounting = isCounting;
  isCounting = false;
  try {
    return code();
  } finally {
    isCounting = wasCounting;
  }
}

/** A replacement for `then` or `finally`. It watches the derived promise too, and counts that as a reader. */
function deriving(method: 'then' | 'finally'): PropertyDescriptor {
  function value(this: Promise<unknown>, ...callbacks: unknown[]): Promise<unknown> {
    const derived = uncounted(() => Reflect.apply(NATIVE[method], this, callbacks) as Promise<unknown>);
    const source = watched.get(this);
    if (isCounting && source !== undefined) watch(derived, new Readers(source.origin, [source]));
    return derived;
  }
  return { value, writable: true, configurable: true };
}

const WATCHED = Object.create(NATIVE, {
  then: deriving('then'),
  finally: deriving('finally'),
  // `await` does not call `then` on a native promise, but it reads this property.
  constructor: {
    get(this: object): unknown {
      const readers = isCounting ? watched.get(this) : undefined;
      if (readers !== undefined) readers.isAwaited = true;
      readers?.add(1);
      return NATIVE.constructor;
    },
  },
}) as object;

export function watch(promise: Promise<unknown>, readers: Readers): Readers {
  Reflect.setPrototypeOf(promise, WATCHED);
  watched.set(promise, readers);
  return readers;
}

/** Watches a native promise from now on. Returns undefined for any other value. */
export function readersOf(value: unknown): Readers | undefined {
  if (!(value instanceof Promise)) return undefined;
  return watched.get(value) ?? (Object.getPrototypeOf(value) === NATIVE ? watch(value, new Readers()) : undefined);
}
