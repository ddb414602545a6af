import { compileFunction } from 'node:vm';
import type { Process } from './process.js';

const hostGlobal = globalThis;

/** A property of a shared object that has its own value in each process. */
export type Replacement = readonly [owner: object, key: string, value: unknown];

/** Exchanges the host's version of one property with a process's version. */
interface Slot {
  swap(): void;
}

/** Assigns a property and returns its old value. */
type Exchange = (owner: object, value: unknown) => unknown;

const exchanges = new Map<string, Exchange>();

/** V8 has no fast path for `globalThis[key] = value` with a varying key, so each key gets a function of its own. */
function exchangeFor(key: string): Exchange {
  let exchange = exchanges.get(key);
  if (exchange === undefined) {
    const property = `owner[${JSON.stringify(key)}]`;
    const body = `'use strict'; const old = ${property}; ${property} = value; return old;`;
    exchange = compileFunction(body, ['owner', 'value']) as Exchange;
    exchanges.set(key, exchange);
  }
  return exchange;
}

class ValueSlot implements Slot {
  constructor(
    private readonly owner: object,
    private readonly exchange: Exchange,
    private other: unknown,
  ) {}

  swap(): void {
    this.other = this.exchange(this.owner, this.other);
  }
}

/** A slower slot for a global that the program has added, redefined or deleted. */
class DescriptorSlot implements Slot {
  constructor(
    private readonly owner: object,
    private readonly key: string,
    private other: PropertyDescriptor | undefined,
  ) {}

  swap(): void {
    const { owner, key, other } = this;
    this.other = Reflect.getOwnPropertyDescriptor(owner, key);
    if (other === undefined) Reflect.deleteProperty(owner, key);
    else Reflect.defineProperty(owner, key, other);
  }
}

let users = 0;
const restorers: (() => void)[] = [];

/**
 * Turns a missing or read-only property into an assignable one, until the thread's last process ends. Redefining it for
 * each callback would clear V8's inline caches for the whole object.
 */
function makeAssignable(owner: object, key: string): void {
  const found = Reflect.getOwnPropertyDescriptor(owner, key);
  if (found?.writable === true || found?.set !== undefined) return;
  Reflect.defineProperty(owner, key, { value: Reflect.get(owner, key), writable: true, configurable: true });
  restorers.push(() =>
    found === undefined ? Reflect.deleteProperty(owner, key) : Reflect.defineProperty(owner, key, found),
  );
}

let installed: Globals | undefined;
/** Set during a swap, so that the swap can be completed if V8 terminates the run in the middle of it. */
let swapping: Globals | undefined;

/**
 * The globals of one process. All processes share the thread's realm, so that `instanceof` works with Node's own
 * objects. A process's globals are therefore installed only while its code runs, and the host never sees them.
 */
export class Globals {
  private readonly slots: Slot[] = [];
  private nextSlot = 0;
  /** The index of each global's slot. */
  private readonly slotIndexes = new Map<string, number>();
  /** The process's `globalThis`. */
  readonly object: Record<PropertyKey, unknown> = this.createGlobalObject();

  constructor(readonly process: Process) {}

  /** Call this only while the globals are not installed. */
  replace(replacements: readonly Replacement[]): void {
    users++;
    this.process.onDispose(() => {
      if (--users === 0) for (const restore of restorers.splice(0)) restore();
    });
    for (const [owner, key, value] of replacements) {
      makeAssignable(owner, key);
      if (owner === hostGlobal) this.slotIndexes.set(key, this.slots.length);
      this.slots.push(new ValueSlot(owner, exchangeFor(key), value));
    }
  }

  /** Installs the globals, or restores the host's if these are installed. */
  swap(): void {
    // eslint-disable-next-line @typescript-eslint/no-this-alias -- the thread's state, not an alias
    swapping = this;
    for (; this.nextSlot < this.slots.length; this.nextSlot++) this.slots[this.nextSlot]!.swap();
    this.nextSlot = 0;
    swapping = undefined;
    installed = installed === this ? undefined : this;
  }

  /**
   * Builds a view of the real global object that notices writes. A name must go to the real object, where an identifier
   * can find it, and gets a slot. A symbol stays in the view.
   */
  private createGlobalObject(): Record<PropertyKey, unknown> {
    const ownerOf = (own: object, key: string | symbol): object =>
      typeof key === 'symbol' || Object.hasOwn(own, key) ? own : hostGlobal;
    return new Proxy<Record<PropertyKey, unknown>>(
      { [Symbol.toStringTag]: 'global' },
      {
        get: (own, key) => Reflect.get(ownerOf(own, key), key),
        has: (own, key) => Reflect.has(ownerOf(own, key), key),
        ownKeys: (own) => [...new Set([...Object.getOwnPropertyNames(hostGlobal), ...Reflect.ownKeys(own)])],
        getOwnPropertyDescriptor(own, key) {
          const found = Reflect.getOwnPropertyDescriptor(ownerOf(own, key), key);
          return found === undefined || Object.hasOwn(own, key) ? found : { ...found, configurable: true };
        },
        set: (own, key, value) => {
          if (Object.hasOwn(own, key) && !Reflect.set(own, key, value)) return false;
          if (typeof key === 'symbol') return Reflect.set(own, key, value);
          this.adopt(key);
          return Reflect.set(hostGlobal, key, value);
        },
        defineProperty: (own, key, descriptor) => {
          if (typeof key === 'symbol') return Reflect.defineProperty(own, key, descriptor);
          // The real property must stay removable, so the view keeps the permanent copy.
          if (descriptor.configurable === false) Reflect.defineProperty(own, key, descriptor);
          this.adoptDescriptor(key);
          const isReadOnly = descriptor.writable === false && Object.hasOwn(hostGlobal, key);
          const overrides = { configurable: true, ...(isReadOnly ? { writable: true } : {}) };
          return Reflect.defineProperty(hostGlobal, key, { ...descriptor, ...overrides });
        },
        deleteProperty: (own, key) => {
          if (typeof key === 'string') this.adoptDescriptor(key);
          return Reflect.deleteProperty(ownerOf(own, key), key);
        },
      },
    );
  }

  /** Gives the running process its own version of a global that it is about to assign. */
  private adopt(name: string): void {
    if (this.slotIndexes.has(name)) return;
    this.slotIndexes.set(name, this.slots.length);
    this.slots.push(new DescriptorSlot(hostGlobal, name, Reflect.getOwnPropertyDescriptor(hostGlobal, name)));
  }

  /** Like `adopt`, for a global that is about to be redefined or deleted. It may then no longer be assignable. */
  private adoptDescriptor(name: string): void {
    this.adopt(name);
    const index = this.slotIndexes.get(name)!;
    const slot = this.slots[index]!;
    if (slot instanceof DescriptorSlot) return;
    const value: unknown = Reflect.get(hostGlobal, name);
    slot.swap();
    this.slots[index] = new DescriptorSlot(hostGlobal, name, Reflect.getOwnPropertyDescriptor(hostGlobal, name));
    Reflect.defineProperty(hostGlobal, name, { value, writable: true });
  }
}

/**
 * Calls a function with the host's globals. Use it for real work on behalf of a process, such as compiling a module or
 * loading a library. The function must not call the program's code or schedule callbacks.
 */
export function onHost<T>(work: () => T): T {
  const globals = installed;
  globals?.swap();
  try {
    return work();
  } finally {
    globals?.swap();
  }
}

/** Restores the host's globals after V8 has terminated a run. */
export function restoreHostGlobals(): void {
  swapping?.swap();
  installed?.swap();
}

/** The process whose code is running, if any. */
export function runningProcess(): Process | undefined {
  return installed?.process;
}

/** The process whose code is running. For simulated APIs that all processes share. */
export function currentProcess(): Process {
  const process = runningProcess();
  if (process === undefined) throw new Error('a simulated Node.js API was called outside of its process');
  return process;
}
