/*
 * A node uses these timer and clock functions instead of the global ones.
 *
 * They call the globals until `ignoreFakeTimers` is called. From then on they bypass the fake timers of jest, vitest
 * and sinon. A node waits for real disks and sockets, so it would hang on a fake timer. It would also lose that timer
 * permanently when the test restores the real timers.
 *
 * Within `inVirtualTime`, and in all async work started there, they use the given clock instead.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { performance as nodePerformance } from 'node:perf_hooks';
import nodeTimers from 'node:timers';

type Timers = Pick<typeof globalThis, `${'set' | 'clear'}${'Timeout' | 'Interval' | 'Immediate'}`>;

/** A timer of a virtual clock. It has the methods of Node's timers that a node uses. */
export interface VirtualTimer {
  cancel(): void;
  ref(): this;
  unref(): this;
  refresh(): this;
}

/** A clock that replaces real time for one node. Callbacks must run in the async context that set their timer. */
export interface VirtualTime {
  monotonicMs(): number;
  wallMs(): number;
  setTimeout(callback: () => void, delayMs: number): VirtualTimer;
  setInterval(callback: () => void, delayMs: number): VirtualTimer;
  setImmediate(callback: () => void): VirtualTimer;
}

const virtualTimes = new AsyncLocalStorage<VirtualTime | undefined>();

let timeOfProcess: (() => VirtualTime | undefined) | undefined;

/** The virtual clock of the running code. Undefined in real time. */
export function virtualTime(): VirtualTime | undefined {
  return virtualTimes.getStore() ?? timeOfProcess?.();
}

/** Simulated processes share this module. `timeOf` returns the clock of the one that is running, if any. */
export function followProcesses(timeOf: () => VirtualTime | undefined): void {
  timeOfProcess = timeOf;
}

/** Calls `code` on the clock `time`, or in real time if `time` is undefined. */
export function inVirtualTime<T>(time: VirtualTime | undefined, code: () => T): T {
  // The first `run` makes Node track every promise, so a process without virtual clocks must not call it.
  return time === virtualTime() ? code() : virtualTimes.run(time, code);
}

/** @sinonjs/fake-timers, which jest and vitest use, keeps the original of each fake in `fake.clock._<name>`. */
function original<Owner, Name extends keyof Owner & string>(owner: Owner, name: Name): Owner[Name] {
  const value = owner[name] as Owner[Name] & { readonly clock?: Readonly<Record<string, Owner[Name]>> };
  return value.clock?.[`_${name}`] ?? value;
}

/** Node's own timers, whatever fake timers or virtual clocks are in use. */
export const REAL_TIMERS = {
  setTimeout: original(nodeTimers, 'setTimeout'),
  clearTimeout: original(nodeTimers, 'clearTimeout'),
  setInterval: original(nodeTimers, 'setInterval'),
  clearInterval: original(nodeTimers, 'clearInterval'),
  setImmediate: original(nodeTimers, 'setImmediate'),
  clearImmediate: original(nodeTimers, 'clearImmediate'),
} as Timers;

const realHrtime = original(process, 'hrtime');
const realNextTick = original(process, 'nextTick');
const realQueueMicrotask = original(globalThis, 'queueMicrotask');

let ignoresFakes = false;

/** From now on, every node in this process runs in real time, whatever fake timers are installed. */
export function ignoreFakeTimers(): void {
  ignoresFakes = true;
}

export function hasFakeTimers(): boolean {
  return 'clock' in globalThis.setTimeout || '_isMockFunction' in globalThis.setTimeout || realDate() !== Date;
}

type AnyFunction = (...args: unknown[]) => unknown;

function setter<Name extends keyof Timers & keyof VirtualTime>(name: Name): Timers[Name] {
  const set = (callback: AnyFunction, ...rest: unknown[]): unknown => {
    const time = virtualTime();
    if (time === undefined) return ((ignoresFakes ? REAL_TIMERS : globalThis)[name] as AnyFunction)(callback, ...rest);
    const delayMs = name === 'setImmediate' ? 0 : Number(rest.shift() ?? 0);
    return time[name](() => callback(...rest), delayMs);
  };
  return set as unknown as Timers[Name];
}

function clearer<Name extends Exclude<keyof Timers, keyof VirtualTime>>(name: Name): Timers[Name] {
  const clear = (timer: Partial<VirtualTimer> | undefined): void => {
    if (timer?.cancel === undefined) ((ignoresFakes ? REAL_TIMERS : globalThis)[name] as AnyFunction)(timer);
    else timer.cancel();
  };
  return clear as Timers[Name];
}

export const setTimeout = setter('setTimeout');
export const clearTimeout = clearer('clearTimeout');
export const setInterval = setter('setInterval');
export const clearInterval = clearer('clearInterval');
export const setImmediate = setter('setImmediate');
export const clearImmediate = clearer('clearImmediate');

export const performance = {
  now: (): number => virtualTime()?.monotonicMs() ?? (ignoresFakes ? nodePerformance : globalThis.performance).now(),
};

export function nextTick(...args: Parameters<typeof process.nextTick>): void {
  (ignoresFakes ? realNextTick : process.nextTick)(...args);
}

export function queueMicrotask(callback: () => void): void {
  (ignoresFakes ? realQueueMicrotask : globalThis.queueMicrotask)(callback);
}

export function hrtime(): [seconds: number, nanoseconds: number] {
  const virtualMs = virtualTime()?.monotonicMs();
  if (virtualMs !== undefined) return [Math.floor(virtualMs / 1000), (virtualMs % 1000) * 1_000_000];
  return (ignoresFakes ? realHrtime : process.hrtime)();
}

/** `Date.now()`. */
export function wallClockMs(): number {
  return virtualTime()?.wallMs() ?? (ignoresFakes ? realDate() : Date).now();
}

/** With fake timers off, `vi.setSystemTime` replaces `Date` with a subclass that has this name. */
const VITEST_DATE = 'MockDate';

export function realDate(): DateConstructor {
  const date = original(globalThis, 'Date');
  const parent = date.name === VITEST_DATE ? (Object.getPrototypeOf(date) as Partial<DateConstructor>) : undefined;
  return parent?.now === undefined ? date : (parent as DateConstructor);
}

/** Like `setTimeout` of `node:timers/promises`, but an abort rejects with the signal's reason. */
export function sleep<Value = void>(
  delayMs: number,
  value?: Value,
  { ref = true, signal }: { readonly ref?: boolean; readonly signal?: AbortSignal | undefined } = {},
): Promise<Value> {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const virtual = virtualTime();
    const abort = (): void => {
      (virtual === undefined ? REAL_TIMERS.clearTimeout : clearTimeout)(timeout);
      reject(signal?.reason);
    };
    const timeout = (virtual === undefined ? REAL_TIMERS.setTimeout : setTimeout)(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value as Value);
    }, delayMs);
    if (!ref) timeout.unref();
    signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Like `setImmediate` of `node:timers/promises`. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => (virtualTime() ?? REAL_TIMERS).setImmediate(() => resolve()));
}

const POLL_MIN_MS = 2;
const POLL_MAX_MS = 50;

/**
 * Resolves when `holds` returns true, or after `timeoutMs`. For startup and shutdown only, because it polls. The longer
 * it has waited, the less often it polls.
 */
export async function waitUntil(holds: () => boolean, timeoutMs = Infinity): Promise<void> {
  const startMs = performance.now();
  for (let waitedMs = 0; !holds() && waitedMs < timeoutMs; waitedMs = performance.now() - startMs)
    await sleep(Math.ceil(Math.min(POLL_MIN_MS + waitedMs / 10, POLL_MAX_MS, timeoutMs - waitedMs)));
}
