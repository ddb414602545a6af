import { performance } from 'node:perf_hooks';
import { REAL_TIMERS, realDate, type VirtualTime } from '../../runtime/node/real-time.js';
import { temporalOn } from '../../sim/process/builtins/temporal.js';

const realTemporal = globalThis.Temporal;

/** Reverts a change to a global object. */
export type Restore = () => void;

type FindClock = () => Pick<VirtualTime, 'wallMs'> | undefined;
type Method = (this: never, ...args: never[]) => unknown;

/** What the getter of a redirected global hides. */
interface Hidden {
  /** The value that code without a virtual clock sees. It may be a fake that a test has assigned. */
  readonly value: unknown;
  /** The descriptor that the global had before it was redirected. */
  readonly before: PropertyDescriptor | undefined;
}

/**
 * Gives code that runs on a virtual clock its own `Date` and `Temporal`, and hides a test runner's fake timers from it.
 * All other code sees the globals unchanged, and can still install and remove fakes.
 */
export class RedirectedGlobals {
  readonly #replacements: Readonly<Record<string, unknown>>;
  readonly #hiddenByGetter = new WeakMap<object, Hidden>();

  constructor(private readonly findClock: FindClock) {
    const date = virtualDate(realDate(), findClock);
    const temporal = temporalOn({ wallMs: date.now, timeZoneId: () => realTemporal.Now.timeZoneId() }, realTemporal);
    this.#replacements = { ...REAL_TIMERS, performance, Date: date, Temporal: temporal };
  }

  /** Redirects the globals that are not redirected yet, or that a test has redefined since. */
  redirect(): void {
    for (const name of Object.keys(this.#replacements)) {
      if (this.#hidden(name) !== undefined) continue;
      this.#define(name, {
        before: Object.getOwnPropertyDescriptor(globalThis, name),
        value: Reflect.get(globalThis, name),
      });
    }
  }

  restore(): void {
    for (const name of Object.keys(this.#replacements)) {
      const hidden = this.#hidden(name);
      if (hidden === undefined) continue;
      restoreProperty(globalThis, name, hidden.before);
      if (Reflect.get(globalThis, name) !== hidden.value) Reflect.set(globalThis, name, hidden.value);
    }
  }

  /** Returns undefined unless the global currently has one of the getters that `#define` installs. */
  #hidden(name: string): Hidden | undefined {
    const descriptor: { readonly get?: object } | undefined = Object.getOwnPropertyDescriptor(globalThis, name);
    return descriptor?.get && this.#hiddenByGetter.get(descriptor.get);
  }

  /** Installs a getter that returns the replacement to code on a virtual clock, and `hidden.value` to other code. */
  #define(name: string, hidden: Hidden): void {
    const get = (): unknown => (this.findClock() === undefined ? hidden.value : this.#replacements[name]);
    // Each value gets its own getter, because `node:test` assigns its mocks, but restores the earlier descriptor.
    const set = (value: unknown): void => this.#define(name, { ...hidden, value });
    this.#hiddenByGetter.set(get, hidden);
    const enumerable = hidden.before?.enumerable ?? false;
    Object.defineProperty(globalThis, name, { get, set, enumerable, configurable: true });
  }
}

/** Replaces a method of `owner`, which may be inherited. */
export function wrapMethod<Name extends string, Owner extends Record<Name, Method>>(
  owner: Owner,
  name: Name,
  wrap: (method: Owner[Name]) => Method,
): Restore {
  const value = wrap(owner[name]);
  const before = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  return () => {
    if (owner[name] === value) restoreProperty(owner, name, before);
  };
}

function restoreProperty(owner: object, name: string, before: PropertyDescriptor | undefined): void {
  if (before === undefined) Reflect.deleteProperty(owner, name);
  else Object.defineProperty(owner, name, before);
}

/**
 * Returns a `Date` class that reads the virtual clock. It creates ordinary dates, so `instanceof Date` holds in
 * handlers and in the test.
 */
function virtualDate(real: DateConstructor, findClock: FindClock): DateConstructor {
  const now = (): number => findClock()?.wallMs() ?? real.now();
  return new Proxy(real, {
    apply: () => new real(now()).toString(),
    construct: (_real, args, target) => Reflect.construct(real, args.length === 0 ? [now()] : args, target) as Date,
    get: (_real, name) => (name === 'now' ? now : (Reflect.get(real, name) as unknown)),
  });
}
