import { compileFunction } from 'node:vm';
import { getOrInsert } from '../../runtime/collections/lists.js';
import type { Process } from './process.js';

const hostGlobal = globalThis;
// A process sees wrappers of these functions, and may replace them.
const { defineProperty, deleteProperty, get, getOwnPropertyDescriptor, set } = Reflect;
const { keys } = Object;

type Key = string | symbol;

/** A property of a shared object that has its own value in each process. */
export type Replacement = readonly [owner: object, key: string, value: unknown];

/** Exchanges the host's version of some properties with a process's version. */
interface Slot {
  swap(): void;
}

type Exchange = (slots: ValueSlots) => void;

const exchanges = new Map<string, Exchange>();

/**
 * V8 has no fast path for `owner[key] = value` with a varying key, so each list of keys gets a function without a loop.
 * V8 can terminate that function only inside an accessor, so it notes its position only there. A setter is not called
 * with the value that it already has, because Node's setters validate their input.
 */
function exchangeFor(replacements: readonly Replacement[]): Exchange {
  const properties = replacements.map(([owner, key]) => [key, !isPlainValue(owner, key)] as const);
  return getOrInsert(exchanges, properties.join(), () => {
    const steps = properties.map(([key, isAccessor], index) => {
      const [property, other] = [`owners[${index}][${JSON.stringify(key)}]`, `others[${index}]`];
      return isAccessor
        ? `case ${index + 1}: slots.next = ${index + 1}; old = ${property}; if (old !== ${other}) ${property} = ${other}; ${other} = old;`
        : `old = ${property}; ${property} = ${other}; ${other} = old;`;
    });
    const body = `'use strict'; const { owners, others } = slots; let old; switch (slots.next) { case 0: ${steps.join('\n')} } slots.next = 0;`;
    return compileFunction(body, ['slots']) as Exchange;
  });
}

function isPlainValue(owner: object, key: string): boolean {
  return getOwnPropertyDescriptor(owner, key)?.writable === true;
}

/** Exchanges the values of assignable properties. */
class ValueSlots implements Slot {
  /** Where to continue if V8 has terminated the run in the middle of a swap. */
  next = 0;
  readonly owners: object[];
  /** The values that are not installed at the moment. */
  readonly others: unknown[];
  private readonly keys: readonly string[];
  private readonly exchange: Exchange;

  constructor(replacements: readonly Replacement[]) {
    this.owners = replacements.map(([owner]) => owner);
    this.keys = replacements.map(([, key]) => key);
    this.others = replacements.map(([, , value]) => value);
    this.exchange = exchangeFor(replacements);
  }

  swap(): void {
    this.exchange(this);
  }

  /** Installs the other value of one property, and stops exchanging that property. */
  release(owner: object, key: Key): void {
    const index = this.keys.findIndex((one, at) => one === key && this.owners[at] === owner);
    set(owner, key, this.others[index]);
    this.owners[index] = {};
  }
}

/** A slower slot for a property that the program has added, redefined or deleted. */
class DescriptorSlot implements Slot {
  constructor(
    private readonly owner: object,
    private readonly key: Key,
    private other: PropertyDescriptor | undefined,
  ) {}

  swap(): void {
    const { owner, key, other } = this;
    this.other = getOwnPropertyDescriptor(owner, key);
    if (other !== undefined) defineProperty(owner, key, other);
    // A global that a `vm` script has declared cannot be deleted.
    else if (!deleteProperty(owner, key)) set(owner, key, undefined);
  }
}

/**
 * The function name of Node's own getter for each of these globals. A getter with another name was installed by other code,
 * such as a virtual clock, so `makeAssignable` must restore it.
 */
const NODE_GETTER_NAMES = new Map<string, string>([
  ['process', 'get'],
  ...['performance', 'crypto', 'navigator'].map((name) => [name, `get ${name}`] as const),
]);

let users = 0;
const restorers: (() => void)[] = [];

/**
 * Turns a missing or read-only property into an assignable one, until the thread's last process ends. Redefining it for
 * each callback would clear V8's inline caches for the whole object.
 *
 * An accessor of the global object, such as `process`, only stores a value and is slow, so it is replaced too. Node's own
 * are not restored, because V8 would then discard the optimised code of every function that reads them, after every run.
 */
function makeAssignable(owner: object, key: string): void {
  const found = getOwnPropertyDescriptor(owner, key);
  if (found?.writable === true || (found?.set !== undefined && owner !== hostGlobal)) return;
  defineProperty(owner, key, { value: get(owner, key), writable: true, configurable: true });
  if (owner === hostGlobal && found?.get !== undefined && found.get.name === NODE_GETTER_NAMES.get(key)) return;
  restorers.push(() => (found === undefined ? deleteProperty(owner, key) : defineProperty(owner, key, found)));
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
  private readonly slotsByOwner = new Map<object, Map<Key, Slot>>();
  /** The enumerable globals at the start of the current callback. */
  private namesBefore: readonly string[] = [];
  readonly object: Record<PropertyKey, unknown> = this.createGlobalObject();

  constructor(readonly process: Process) {}

  /** Call this only while the globals are not installed. */
  replace(replacements: readonly Replacement[]): void {
    users++;
    this.process.onDispose(() => {
      if (--users === 0) for (const restore of restorers.splice(0)) restore();
    });
    for (const [owner, key] of replacements) makeAssignable(owner, key);
    this.addSlot(new ValueSlots(replacements), replacements);
  }

  /** Installs the globals for a callback. */
  enter(): void {
    this.swap();
    this.namesBefore = keys(hostGlobal);
  }

  /** Restores the host's globals, and takes away those that the callback created by assigning an undeclared variable. */
  leave(): void {
    const names = keys(hostGlobal);
    const { namesBefore } = this;
    if (names.length !== namesBefore.length || names[names.length - 1] !== namesBefore[names.length - 1])
      for (const name of names) if (!namesBefore.includes(name)) this.keep(hostGlobal, name, undefined);
    this.swap();
  }

  /** Adds a slot unless the property has one. `other` is the version that is not installed at the moment. */
  readonly keep = (owner: object, key: Key, other: PropertyDescriptor | undefined): void => {
    if (this.slotOf(owner, key) === undefined) this.addSlot(new DescriptorSlot(owner, key, other), [[owner, key]]);
  };

  /** Gives the running process its own version of a property that it is about to assign. */
  adopt(owner: object, key: Key): void {
    this.keep(owner, key, getOwnPropertyDescriptor(owner, key));
  }

  /** Like `adopt`, for a property that is about to be redefined or deleted. It may then no longer be assignable. */
  adoptDescriptor(owner: object, key: Key): void {
    this.adopt(owner, key);
    const slot = this.slotOf(owner, key);
    if (!(slot instanceof ValueSlots)) return;
    const value: unknown = get(owner, key);
    slot.release(owner, key);
    this.addSlot(new DescriptorSlot(owner, key, getOwnPropertyDescriptor(owner, key)), [[owner, key]]);
    defineProperty(owner, key, { value, writable: true });
  }

  /** Like `replace`, for the running process. The properties must be assignable. */
  assign(replacements: readonly Replacement[]): void {
    const added = replacements
      .filter(([owner, key]) => this.slotOf(owner, key) === undefined)
      .map(([owner, key]): Replacement => [owner, key, get(owner, key)]);
    if (added.length > 0) this.addSlot(new ValueSlots(added), added);
    for (const [owner, key, value] of replacements) set(owner, key, value);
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
        get: (own, key) => get(ownerOf(own, key), key),
        has: (own, key) => Reflect.has(ownerOf(own, key), key),
        ownKeys: (own) => [...new Set([...Object.getOwnPropertyNames(hostGlobal), ...Reflect.ownKeys(own)])],
        getOwnPropertyDescriptor(own, key) {
          const found = getOwnPropertyDescriptor(ownerOf(own, key), key);
          return found === undefined || Object.hasOwn(own, key) ? found : { ...found, configurable: true };
        },
        set: (own, key, value) => {
          if (Object.hasOwn(own, key) && !set(own, key, value)) return false;
          if (typeof key === 'symbol') return set(own, key, value);
          this.adopt(hostGlobal, key);
          return set(hostGlobal, key, value);
        },
        defineProperty: (own, key, descriptor) => {
          if (typeof key === 'symbol') return defineProperty(own, key, descriptor);
          // The real property must stay removable, so the view keeps the permanent copy.
          if (descriptor.configurable === false) defineProperty(own, key, descriptor);
          this.adoptDescriptor(hostGlobal, key);
          const isReadOnly = descriptor.writable === false && Object.hasOwn(hostGlobal, key);
          const overrides = { configurable: true, ...(isReadOnly ? { writable: true } : {}) };
          return defineProperty(hostGlobal, key, { ...descriptor, ...overrides });
        },
        deleteProperty: (own, key) => {
          if (typeof key === 'string') this.adoptDescriptor(hostGlobal, key);
          return deleteProperty(ownerOf(own, key), key);
        },
      },
    );
  }

  private slotOf(owner: object, key: Key): Slot | undefined {
    return this.slotsByOwner.get(owner)?.get(key);
  }

  private addSlot(slot: Slot, properties: readonly (readonly [owner: object, key: Key, value?: unknown])[]): void {
    this.slots.push(slot);
    for (const [owner, key] of properties) getOrInsert(this.slotsByOwner, owner, () => new Map()).set(key, slot);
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
