/*
 * Tracks which code is still waiting for a promise. JavaScript does not reveal that, so a watched promise gets a
 * prototype that counts its readers. It stays a native promise, and its callbacks run in the same order as without that
 * prototype.
 */

import type { Past } from './causes.js';

/** The operation whose outcome a promise is waiting for. */
export interface Origin {
  readonly kind?: string;
  readonly ended?: unknown;
  readonly isDelivered?: boolean;
}

/** Hears of each `await` in one execution of a durable function. */
export interface AwaitListener {
  awaited(readers: Readers, isReturned: boolean): void;
}

/** The readers of one promise: the code that awaits it, and the promises that are derived from it. */
export class Readers {
  /** Called when `isAbandoned` changes. */
  changed: (() => void) | undefined;
  /** How often the promise has got a reader. */
  readCount = 0;
  /** If the promise is the result of a race: the name of that method of `Promise`. */
  method: string | undefined;
  /** If the promise is the result of a race: how many of its sources have not given it a value. */
  missingCount = 0;
  /** If the promise is the result of a race: whether a sleep or a signal has decided it. */
  isWonByWait = false;
  /** If the promise is the result of a race: the turn that has decided it. */
  decidedTurn = 0;
  /** If the promise has settled in a race: the calls that have led to that. */
  past: Past;
  /** The calls that had led to its first race. */
  pastOfRace: Past;
  listener: AwaitListener | undefined;
  /** The promises that are derived from this one, or have adopted an `await` of it. */
  readonly #derived: Readers[] = [];
  readonly #adopted: Readers[] = [];
  /** The number of `await`s that no promise has adopted. */
  #awaitCount = 0;
  /** The current readers: each `await`, and each derived promise that is not abandoned. */
  #count = 0;
  #isDecided = false;
  /** The source that has decided this race. A rejected `Promise.all` has none, so all its sources have lost. */
  #winner: Readers | undefined;

  /** @param sources The promises that this one is derived from. */
  constructor(
    readonly origin?: Origin,
    private readonly sources: readonly Readers[] = [],
  ) {
    this.listener = sources[0]?.listener;
    for (const source of sources) {
      source.#derived.push(this);
      source.add(1);
    }
  }

  get isRead(): boolean {
    return this.readCount > 0;
  }

  /** Whether the promise leads only to races that are over. A new reader makes this false again. */
  get isAbandoned(): boolean {
    return this.#isDecided || (this.isRead && this.#count === 0);
  }

  /** Whether the promise leads to an `await` that is not known to be a loser's. */
  get isAwaited(): boolean {
    return !this.isAbandoned && (this.#awaitCount > 0 || this.#derived.some((one) => one.isAwaited));
  }

  /** Whether the promise leads to an `await` without passing through a race. */
  get isAwaitedAlone(): boolean {
    return this.#awaitCount > 0 || this.#derived.some((one) => one.method === undefined && one.isAwaitedAlone);
  }

  /** Whether the promise leads to an `await`, even through a race that is over. */
  get wasAwaited(): boolean {
    return this.#awaitCount > 0 || this.#derived.some((one) => one.wasAwaited);
  }

  /** Whether the promise leads only to races that it has lost. Unlike `isAbandoned`, this is false for a winner. */
  get isLost(): boolean {
    if (this.#awaitCount > 0 || this.#derived.length === 0) return false;
    return this.#derived.every((one) => (one.#isDecided && one.#winner !== this) || one.isLost);
  }

  /** Whether the promise leads only to calls of `Promise.all` or `allSettled` that lack a value, so no code has its own. */
  get isStranded(): boolean {
    if (this.#awaitCount > 0 || this.#derived.length === 0) return false;
    return this.#derived.every((one) => one.method?.startsWith('all') && (one.missingCount > 0 || one.isStranded));
  }

  /** Whether the promise leads only to calls of `Promise.all` that have rejected, even through other code. */
  get isInRejectedAll(): boolean {
    if (this.#awaitCount > 0 || this.#derived.length === 0) return false;
    return this.#derived.every((one) => (one.method === 'all' && one.#isDecided) || one.isInRejectedAll);
  }

  /** Whether the promise leads to no `await` and no race. At most a callback gets its value. */
  get isListener(): boolean {
    return this.#awaitCount === 0 && this.method === undefined && this.#derived.every((one) => one.isListener);
  }

  /** The undecided calls of `Promise.race` and `Promise.any` that the promise leads to. */
  get openRaces(): readonly Readers[] {
    if (this.#isDecided) return [];
    const outer = this.#derived.flatMap((one) => one.openRaces);
    return this.method === 'race' || this.method === 'any' ? [this, ...outer] : outer;
  }

  /** Whether the promise leads to a `Promise.race` or `Promise.any` that is over. */
  get isInFinishedRace(): boolean {
    return (this.#isDecided && this.method !== 'all') || this.#derived.some((one) => one.isInFinishedRace);
  }

  /** The races that the promise has lost, directly or through other code. They include a rejected `Promise.all`. */
  get lostTo(): readonly Readers[] {
    return this.#derived.flatMap((one) => (one.#isDecided && one.#winner !== this ? [one, ...one.lostTo] : one.lostTo));
  }

  /** The calls of `Promise.race` and `Promise.any` among those. */
  get lostRaces(): readonly Readers[] {
    return this.lostTo.filter(({ method }) => method !== 'all');
  }

  /** Whether no code lies between the promise and the races that it has lost, so that nothing was to follow it. */
  get isBare(): boolean {
    return this.#awaitCount === 0 && this.#derived.every((one) => one.method && (one.#isDecided || one.isBare));
  }

  /** The only promise that this one can settle, if no other code reads it. */
  get soleReader(): Readers | undefined {
    if (this.#awaitCount > 0) return undefined;
    return this.#derived.length === 1 ? this.#derived[0] : undefined;
  }

  get hasAdopted(): boolean {
    return this.#adopted.length > 0;
  }

  /** Whether the promise leads to a race only by an adoption, which is a guess. */
  get isAdopted(): boolean {
    const passesOn = (one: Readers): boolean => !one.#isDecided || one.#winner === this;
    return this.#derived.some((one) => one.#adopted.includes(this) || (passesOn(one) && one.isAdopted));
  }

  /** @param isReturned An async function has returned the promise instead of awaiting it. */
  addAwait(isReturned = false): void {
    this.#awaitCount++;
    this.add(1);
    this.listener?.awaited(this, isReturned);
  }

  /** This is the promise of an async function that awaits `source`. That `await` is then abandoned together with it. */
  adopt(source: Readers): void {
    if (this.leadsTo(source)) return;
    source.#awaitCount--;
    source.#derived.push(this);
    this.#adopted.push(source);
    if (this.isAbandoned) source.add(-1);
  }

  /** Reverses `adopt` for the sources that match. */
  disown(matches: (source: Readers) => boolean): void {
    for (const source of this.#adopted.splice(0)) {
      if (!matches(source)) {
        this.#adopted.push(source);
        continue;
      }
      source.#awaitCount++;
      source.#derived.splice(source.#derived.indexOf(this), 1);
      if (this.isAbandoned) source.add(1);
    }
  }

  get awaitsOpenCall(): boolean {
    return this.#adopted.some(isOpenCall);
  }

  swapAdopted(other: Readers): void {
    const [own, others] = [this.#adopted.slice(), other.#adopted.slice()];
    for (const one of [this, other]) one.disown(() => true);
    for (const source of own) other.adopt(source);
    for (const source of others) this.adopt(source);
  }

  /** Reverses every adoption on the way from this promise to its races. */
  reclaim(): void {
    for (const one of this.#derived.slice())
      if (one.#adopted.includes(this)) one.disown((source) => source === this);
      else one.reclaim();
  }

  leadsTo(other: Readers): boolean {
    return this === other || this.#derived.some((one) => one.leadsTo(other));
  }

  /** Adds a reader, or removes one with -1. */
  add(count: 1 | -1): void {
    const wasAbandoned = this.isAbandoned;
    if (count === 1) this.readCount++;
    this.#count += count;
    this.#propagate(wasAbandoned);
  }

  /** This promise is the result of a race, and no longer needs its sources. */
  decide(winner?: Readers): void {
    const wasAbandoned = this.isAbandoned;
    this.#winner ??= winner;
    this.#isDecided = true;
    this.#propagate(wasAbandoned);
  }

  #propagate(wasAbandoned: boolean): void {
    if (this.isAbandoned === wasAbandoned) return;
    for (const source of this.sources) source.add(wasAbandoned ? 1 : -1);
    for (const source of this.#adopted) source.add(wasAbandoned ? 1 : -1);
    this.changed?.();
  }
}

export function isOpenCall(readers: Readers): readers is Readers & { readonly origin: Origin } {
  return readers.origin?.isDelivered === false;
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
    if (!isCounting || source === undefined) return derived;
    if (areResolvers(callbacks)) source.addAwait(true);
    else watch(derived, new Readers(source.origin, [source]));
    return derived;
  }
  return { value, writable: true, configurable: true };
}

/** Whether `then` got the resolvers of another promise, as when an async function returns the promise without `await`. */
function areResolvers([resolve, reject]: readonly unknown[]): boolean {
  const isNative = (callback: unknown): boolean =>
    typeof callback === 'function' && callback.name === '' && String(callback).includes('[native code]');
  return isNative(reject) && isNative(resolve);
}

const WATCHED = Object.create(NATIVE, {
  then: deriving('then'),
  finally: deriving('finally'),
  // `await` does not call `then` on a native promise, but it reads this property.
  constructor: {
    get(this: object): unknown {
      if (isCounting) watched.get(this)?.addAwait();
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
