import { AsyncResource, createHook } from 'node:async_hooks';
import { Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import { Worker } from 'node:worker_threads';
import { REAL_TIMERS, virtualTime, type VirtualTime } from '../../runtime/node/real-time.js';
import { RedirectedGlobals, wrapMethod, type Restore } from './redirected-globals.js';
import type { RunningHandlers } from './running-handlers.js';
import type { VirtualClock } from './virtual-clock.js';

/** The fields of Node's `Timeout` that are needed to run it on another clock. */
interface Timeout extends NodeJS.Timeout {
  _idleTimeout: number;
  readonly _repeat: number | null;
  readonly _timerArgs: unknown[] | undefined;
}

const LONGEST_DELAY_MS = 2 ** 31 - 1;
/** A handler may poll the time with `setImmediate`. After this many immediates at one time, the clock stops waiting. */
const IMMEDIATES_MAX = 10_000;
/** Creating an async resource of these types does not mean that a handler is waiting for I/O. */
const NOT_IO: ReadonlySet<string> = new Set([
  ...['PROMISE', 'TickObject', 'Microtask'],
  // `console.log`, closing a connection, and synchronous calls of `randomBytes`.
  ...['WRITEWRAP', 'SHUTDOWNWRAP', 'RANDOMBYTESREQUEST'],
]);
/** The functions through which an application sets a timer. */
const TIMER_API = /^node:(timers|util|internal\/(timers|util|async_hooks|abort_controller|per_context))\b/;
/** The timers of Node itself, of `fetch` and of test runners are shared between tests, so they stay real. */
const REAL_TIME_CODE = /^node:|node_modules[\\/](undici|vitest|@vitest|@jest|jest-[\w-]+)[\\/]/;

/** The open scopes, by their virtual clock. The async context of the running code selects one. */
const scopes = new Map<VirtualTime | undefined, HandlerScope>();
let restores: readonly Restore[] = [];

const currentScope = (): HandlerScope | undefined => scopes.get(virtualTime());
const globals = new RedirectedGlobals(currentScope);

/**
 * While a scope is open, the handlers and listeners of its scheduler use the virtual clock, and their real I/O is
 * noticed. Code in any other async context is not affected.
 */
export class HandlerScope {
  /** How far to shift the time that the running code reads. The trials of durable functions shift it after a crash. */
  skewMs = (): number => 0;
  readonly #timeouts = new Set<Timeout>();
  /** How many immediates the handlers have set at the virtual time `atMs`. */
  #immediates = { atMs: 0, count: 0 };

  constructor(
    readonly clock: VirtualClock,
    readonly handlers: RunningHandlers,
  ) {}

  wallMs(): number {
    return this.clock.wallMs() + this.skewMs();
  }

  monotonicMs(): number {
    return this.clock.monotonicMs() + this.skewMs();
  }

  open(): void {
    if (scopes.size === 0) restores = instrument();
    scopes.set(this.clock, this);
    this.reclaimGlobals();
  }

  /** Redirects the globals again if they were redefined, as `vi.stubGlobal` does. */
  reclaimGlobals(): void {
    if (scopes.has(this.clock)) globals.redirect();
  }

  /** Cancels the timers that handlers have left behind. */
  close(): void {
    for (const timeout of this.#timeouts) REAL_TIMERS.clearTimeout(timeout);
    if (scopes.delete(this.clock) && scopes.size === 0) for (const restore of restores) restore();
  }

  /**
   * Called for each async resource that code in this scope creates. The application's timers move to the virtual clock,
   * and an immediate delays the clock's next move. Any other resource of Node itself counts as real I/O.
   */
  resourceCreated(type: string, resource: object): void {
    if (type === 'Timeout') {
      if (isSetByApplication()) this.#takeOver(resource as Timeout);
    } else if (type === 'Immediate') this.#immediateSet();
    else if (!(resource instanceof AsyncResource)) this.handlers.current()?.ioStarted();
  }

  #immediateSet(): void {
    if (this.handlers.current() === undefined) return;
    const atMs = this.clock.monotonicMs();
    if (this.#immediates.atMs !== atMs) this.#immediates = { atMs, count: 0 };
    if (this.#immediates.count++ < IMMEDIATES_MAX) this.clock.noteImmediate();
  }

  /**
   * Moves a timer that Node is creating to the virtual clock. Replacing `setTimeout` would not be enough, because
   * modules keep references to it, as in `const sleep = promisify(setTimeout)`.
   */
  #takeOver(timeout: Timeout): void {
    const { _idleTimeout: delayMs, _onTimeout: callback, _timerArgs: args = [] } = timeout;
    const repeats = timeout._repeat !== null;
    // The application keeps the real `Timeout` as its handle, so postpone it as far as Node allows.
    timeout._idleTimeout = LONGEST_DELAY_MS;
    timeout.unref();
    // `clearTimeout` removes the callback from the handle.
    const isCleared = (): boolean => typeof timeout._onTimeout !== 'function';
    let isArmed = true;
    const wait = { isPending: () => isArmed && !isCleared() };
    // One virtual interval serves both kinds of timer. For a timeout, it cancels itself when it first fires.
    const timer = this.clock.setInterval(() => {
      const wasCleared = isCleared();
      if (wasCleared || !repeats) {
        isArmed = false;
        timer.cancel();
        this.#timeouts.delete(timeout);
        REAL_TIMERS.clearTimeout(timeout);
      }
      if (wasCleared) return;
      // A timer that has fired can still be refreshed, so it must not look cleared.
      timeout._onTimeout = callback;
      callback.apply(timeout, args);
    }, delayMs);
    timeout.refresh = () => {
      isArmed = true;
      timer.refresh();
      this.handlers.current()?.waitStarted(wait);
      return timeout;
    };
    this.#timeouts.add(timeout);
    this.handlers.current()?.waitStarted(wait);
  }
}

/** Installs the process-wide hooks that notice timers and I/O. Returns the functions that remove them. */
function instrument(): readonly Restore[] {
  const hook = createHook({ init: resourceCreated }).enable();
  // A request on an open connection, or to a running thread, creates no async resource.
  const noteIo = (method: (...args: never[]) => unknown) =>
    function (this: object, ...args: never[]): unknown {
      if (!('_isStdio' in this)) currentScope()?.handlers.current()?.ioStarted();
      return method.apply(this, args);
    };
  return [
    () => void hook.disable(),
    () => globals.restore(),
    wrapMethod(Socket.prototype, 'write', noteIo),
    wrapMethod(Worker.prototype, 'postMessage', noteIo),
    wrapMethod(performance, 'now', (now) => () => currentScope()?.monotonicMs() ?? now.call(performance)),
  ];
}

function resourceCreated(_id: number, type: string, _triggerId: number, resource: object): void {
  if (!NOT_IO.has(type)) currentScope()?.resourceCreated(type, resource);
}

/**
 * Whether the code that is creating a timer belongs to the application or its libraries. The first stack frame outside
 * Node's timer functions decides.
 */
function isSetByApplication(): boolean {
  const { prepareStackTrace, stackTraceLimit } = Error as { prepareStackTrace?: unknown; stackTraceLimit: number };
  const trace: { stack?: readonly NodeJS.CallSite[] } = {};
  try {
    Object.assign(Error, { prepareStackTrace: (_error: Error, calls: unknown) => calls, stackTraceLimit: 12 });
    Error.captureStackTrace(trace, resourceCreated);
    const files = trace.stack?.map((call) => call.getFileName() ?? '') ?? [];
    return !REAL_TIME_CODE.test(files.find((file) => file !== '' && !TIMER_API.test(file)) ?? '');
  } finally {
    Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  }
}
