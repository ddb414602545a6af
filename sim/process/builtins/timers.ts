import { promisify } from 'node:util';
import { Callback, type EventLoop } from '../event-loop.js';
import type { Process } from '../process.js';
import { abortError, outOfRange, requireFunction } from '../host/host-modules.js';

type Handler = (...args: unknown[]) => void;
interface WaitOptions {
  readonly signal?: AbortSignal | undefined;
  readonly ref?: boolean | undefined;
}

/** Node treats a longer delay as 1 ms. */
export const DELAY_MAX_MS = 2_147_483_647;

/** The handlers of `node:timers/promises`, which are not the program's functions. */
const promiseHandlers = new WeakSet<Handler>();

/** The methods that `Timeout` and `Immediate` share. */
class Scheduled {
  readonly #loop: EventLoop;
  readonly #callback: Callback;

  constructor(loop: EventLoop, callback: Callback) {
    this.#loop = loop;
    this.#callback = callback;
  }

  ref(): this {
    this.#callback.setRef(true);
    return this;
  }

  unref(): this {
    this.#callback.setRef(false);
    return this;
  }

  hasRef(): boolean {
    return this.#callback.hasRef;
  }

  close(): this {
    this.#loop.cancel(this.#callback);
    return this;
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

class Immediate extends Scheduled {}

class Timeout extends Scheduled {
  /** Node has these two fields, and some packages read them. */
  _destroyed = false;
  readonly _idleTimeout: number;
  readonly #timers: Timers;
  readonly #callback: Callback;
  #isCleared = false;
  #id: number | undefined;

  constructor(timers: Timers, kind: 'setTimeout' | 'setInterval', handler: Handler, delay: unknown, args: unknown[]) {
    const requestedMs = Number(delay);
    const delayMs = requestedMs >= 1 && requestedMs <= DELAY_MAX_MS ? Math.trunc(requestedMs) : 1;
    const callback = new Callback(timers.loop, `${kind}(${delayMs})`, () => {
      try {
        Reflect.apply(handler, this, args);
      } finally {
        if (kind === 'setInterval') this.refresh();
        if (callback.key === undefined) this.#forget();
      }
    });
    super(timers.loop, callback);
    callback.phase = 'timers';
    if (!promiseHandlers.has(handler)) timers.process.leftover?.noteTimer(callback, handler);
    this.#timers = timers;
    this.#callback = callback;
    this._idleTimeout = delayMs;
    this.refresh();
  }

  refresh(): this {
    if (this.#isCleared) return this;
    this._destroyed = false;
    this.#timers.loop.reschedule(this.#callback, this._idleTimeout * 1000);
    return this;
  }

  override close(): this {
    this.#isCleared = true;
    this.#forget();
    return super.close();
  }

  [Symbol.toPrimitive](): number {
    this.#id ??= ++this.#timers.lastId;
    this.#timers.byId.set(this.#id, this);
    return this.#id;
  }

  #forget(): void {
    this._destroyed = true;
    if (this.#id !== undefined) this.#timers.byId.delete(this.#id);
  }
}

export class Timers {
  readonly loop: EventLoop;
  /** The timers that the program has converted to numbers. */
  readonly byId = new Map<number, Timeout>();
  lastId = 0;

  constructor(readonly process: Process) {
    this.loop = process.loop;
    Object.defineProperty(this.setTimeout, promisify.custom, { value: this.promises.setTimeout });
    Object.defineProperty(this.setImmediate, promisify.custom, { value: this.promises.setImmediate });
  }

  readonly setTimeout = (handler: Handler, delayMs?: unknown, ...args: unknown[]): Timeout => {
    requireFunction('callback', handler);
    return new Timeout(this, 'setTimeout', handler, delayMs, args);
  };

  readonly setInterval = (handler: Handler, delayMs?: unknown, ...args: unknown[]): Timeout => {
    requireFunction('callback', handler);
    return new Timeout(this, 'setInterval', handler, delayMs, args);
  };

  readonly setImmediate = (handler: Handler, ...args: unknown[]): Immediate => {
    requireFunction('callback', handler);
    const callback = this.loop.immediately('setImmediate', () => Reflect.apply(handler, immediate, args));
    this.process.leftover?.noteTimer(callback, handler);
    const immediate: Immediate = new Immediate(this.loop, callback);
    return immediate;
  };

  readonly clearTimeout = (timer: unknown): void => {
    if (timer instanceof Timeout) timer.close();
    else if (typeof timer === 'number' || typeof timer === 'string') this.byId.get(Number(timer))?.close();
  };

  readonly clearImmediate = (immediate: unknown): void => {
    if (immediate instanceof Immediate) immediate.close();
  };

  /** `AbortSignal.timeout`. */
  readonly timeoutSignal = (delayMs: number): AbortSignal => {
    if (!Number.isInteger(delayMs) || delayMs < 0) throw outOfRange('delay', 'a non-negative integer', delayMs);
    const controller = new AbortController();
    const abort = (): void =>
      controller.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
    this.loop.after(Math.max(1, delayMs) * 1000, `AbortSignal.timeout(${delayMs})`, abort, 'timers').setRef(false);
    return controller.signal;
  };

  readonly promises = {
    setTimeout: (delayMs?: number, value?: unknown, options?: WaitOptions): Promise<unknown> =>
      wait((done) => this.setTimeout(done, delayMs, value), options),
    setImmediate: (value?: unknown, options?: WaitOptions): Promise<unknown> =>
      wait((done) => this.setImmediate(done, value), options),
    setInterval: (delayMs?: number, value?: unknown, options?: WaitOptions): AsyncGenerator<unknown> =>
      ticks((tick) => this.setInterval(tick, delayMs), value, options),
    scheduler: {
      wait: (delayMs: number, options?: WaitOptions): Promise<unknown> =>
        wait((done) => this.setTimeout(done, delayMs), options),
      yield: (): Promise<unknown> => wait((done) => this.setImmediate(done)),
    },
  };

  /** The globals, which `node:timers` also exports. */
  get functions(): Record<string, unknown> {
    const { setTimeout, setInterval, setImmediate, clearTimeout, clearImmediate } = this;
    return { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval: clearTimeout, clearImmediate };
  }
}

function wait(start: (done: Handler) => Scheduled, { signal, ref }: WaitOptions = {}): Promise<unknown> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted === true) throw abortError(signal);
    const abort = (): void => {
      timer.close();
      reject(abortError(signal!));
    };
    const done: Handler = (value) => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    };
    promiseHandlers.add(done);
    const timer = start(done);
    if (ref === false) timer.unref();
    signal?.addEventListener('abort', abort, { once: true });
  });
}

async function* ticks(
  start: (tick: Handler) => Scheduled,
  value: unknown,
  { signal, ref }: WaitOptions = {},
): AsyncGenerator<unknown> {
  let owed = 0;
  let wake = (): void => undefined;
  const notify = (): void => wake();
  const tick = (): void => {
    owed++;
    wake();
  };
  promiseHandlers.add(tick);
  const timer = start(tick);
  if (ref === false) timer.unref();
  signal?.addEventListener('abort', notify);
  try {
    while (signal?.aborted !== true) {
      if (owed === 0) await new Promise<void>((resolve) => (wake = resolve));
      for (; owed > 0; owed--) yield value;
    }
    throw abortError(signal);
  } finally {
    timer.close();
    signal?.removeEventListener('abort', notify);
  }
}
