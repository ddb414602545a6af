import { ownerOfRunningCode } from '../../../service/process/user-code.js';
import { AsyncEntrants } from './async-entrants.js';
import { addCause, Causes, pastOf } from './causes.js';
import { isOpenCall, Readers, readersOf, uncounted, watch } from './readers.js';

/**
 * For each method: whether one promise's value, or its error, settles the whole result. The other promises have then
 * lost.
 */
const DECIDED_BY = {
  race: { value: true, error: true },
  any: { value: true, error: false },
  all: { value: false, error: true },
  allSettled: { value: false, error: false },
};

type Method = keyof typeof DECIDED_BY;
type Combine = (this: unknown, items: unknown) => Promise<unknown>;

/**
 * Follows the calls of `Promise.race`, `any`, `all` and `allSettled` in one execution of a durable function. All four
 * are called races here, and a promise that is still pending when its race has settled is a loser.
 *
 * A loser that is made from a call of `run` with `then`, `catch` or `finally` abandons that call. The promise of an
 * async function does not say which calls it awaits, so such a loser is opaque. `AsyncEntrants` can usually deduce them.
 *
 * For example, if the sleep wins `Promise.race([run.waitFor(approved), run.sleep(…)])`, the `waitFor` is abandoned. It
 * then takes no signal, so a later `waitFor` can have it. `Readers` counts the code that still waits for a promise.
 */
export class Races {
  /** The number of the function's current turn. */
  turnNumber = 0;
  /** Whether a sleep or a signal has started that turn. */
  isTurnOfWait = false;
  /** The latest turn that has passed an opaque promise to `Promise.all` or `allSettled`, as the end of a pool does. */
  joinedTurn = 0;
  /** The latest turn in which an entrant has settled. */
  settledTurn = 0;
  /** The call whose outcome has started that turn. */
  delivered: Readers | undefined;
  /** A loser that has settled in the current turn. */
  settledLoser: Readers | undefined;
  /** An opaque promise that has settled in the current turn, and whose `Promise.all` may yet reject. */
  settledBranch: Readers | undefined;
  /** The number of steps and children whose outcome the function has not got yet. */
  openWorkCount = 0;
  /** Whether a race has rejected, or has had a loser other than a sleep or a signal. */
  mayHaveOutrunWork = false;
  readonly causes: Causes = new Causes();
  readonly asyncEntrants: AsyncEntrants = new AsyncEntrants();
  /** The first turn in which a race has rejected. */
  #rejectedTurn = Infinity;
  /**
   * The losers that may have been running a step or a child when they lost, with the turn in which they lost. A loser
   * that succeeds is removed.
   */
  readonly #workingLosers = new Map<Readers, number>();
  /** The pending promises that have entered a race, and the turn in which they last did. */
  readonly #entrants = new Map<Readers, number>();

  /** The latest turn in which a pending, opaque loser has entered its race. */
  get opaqueLoserTurn(): number | undefined {
    return this.#opaqueLosers().reduce<number | undefined>(
      (latest, [, turn]) => Math.max(latest ?? 0, turn),
      undefined,
    );
  }

  /** Whether it is known for every loser which calls it awaits. */
  get areLosersKnown(): boolean {
    return this.#opaqueLosers().every(([loser]) => loser.hasAdopted);
  }

  get opaqueLosers(): Readers[] {
    return this.#opaqueLosers().map(([loser]) => loser);
  }

  #opaqueLosers(): [loser: Readers, turn: number][] {
    return [...this.#entrants].filter(
      ([{ isAbandoned, origin }]) => isAbandoned && (origin === undefined || origin.ended !== undefined),
    );
  }

  /** The pending entrant that the outcome of a call has resumed, if no other code reads that outcome. */
  entrantResumedBy(call: Readers): Readers | undefined {
    let reader = call.soleReader;
    while (reader !== undefined && !this.#entrants.has(reader)) reader = reader.soleReader;
    return reader;
  }

  /** Lets the calls inside the opaque losers go on. Returns false if none had stopped. */
  releaseLosers(): boolean {
    const losers = this.#opaqueLosers().filter(([loser]) => loser.hasAdopted);
    for (const [loser] of losers) loser.disown(() => true);
    return losers.length > 0;
  }

  /**
   * The first turn in which a race has rejected, or has left work behind that the function no longer awaits. Infinity
   * if there is none. A retry treats the later calls like those of a `catch` block, because they may reverse earlier
   * work.
   */
  get gaveUpTurn(): number {
    const left = this.#workingLosers.entries().filter(([loser]) => loser.isAbandoned);
    return left.reduce((first, [, turn]) => Math.min(first, turn), this.#rejectedTurn);
  }

  /**
   * Watches one race. Its promises are *entrants* until they settle. Once one of them decides the race, `result` stops
   * counting as a reader of the others, so they are abandoned unless other code awaits them.
   */
  follow(method: Method, items: readonly unknown[], result: Promise<unknown>): void {
    const sources = items.map(readersOf);
    const unknown = sources.filter(
      (source): source is Readers => source !== undefined && source.listener === undefined,
    );
    for (const source of unknown) source.listener = this.asyncEntrants;
    this.asyncEntrants.entered(unknown);
    if (!DECIDED_BY[method].value && sources.some((one) => one && one.origin === undefined))
      this.joinedTurn = this.turnNumber;
    // The empty origin marks the race's own promise as not opaque: each of its sources is tracked as an entrant.
    const race = watch(
      result,
      new Readers(
        {},
        sources.filter((source) => source !== undefined),
      ),
    );
    race.method = method;
    const { value, error } = DECIDED_BY[method];
    const awaited: Promise<unknown>[] = [];
    let isDecided = false;
    sources.forEach((source, index) => {
      if (source === undefined) return;
      this.#entrants.set(source, this.turnNumber);
      source.pastOfRace ??= this.causes.current;
      race.missingCount++;
      const item = items[index] as Promise<unknown>;
      const settled = (decides: boolean, rejects: boolean) => (): void => {
        this.settledTurn = this.turnNumber;
        if (this.#entrants.delete(source) && source.isAbandoned) this.settledLoser = source;
        else if (method === 'all' && source.origin === undefined) this.settledBranch ??= source;
        source.past = pastOf(item, this.causes);
        if (value && source.awaitsOpenCall) this.#correctPairing(source, sources);
        // A function that has ended awaits nothing, so any open call is another function's.
        if (source.hasAdopted) source.disown(isOpenCall);
        if (!rejects) this.#workingLosers.delete(source);
        if (!rejects || !decides) race.missingCount--;
        if (isDecided) return;
        if (!decides) awaited.push(item);
        // A rejected `Promise.all` drops the values that it has got.
        if (decides ? !rejects : race.missingCount === 0) for (const one of awaited) addCause(result, one);
        if (!decides) return;
        isDecided = true;
        if (rejects) this.#rejectedTurn = Math.min(this.#rejectedTurn, this.turnNumber);
        else this.#noteLosers(sources);
        this.mayHaveOutrunWork ||= rejects;
        race.isWonByWait = this.isTurnOfWait;
        race.decidedTurn = this.turnNumber;
        race.decide(method === 'all' ? undefined : source);
      };
      void uncounted(() => item.then(settled(value, false), settled(error, true)));
    });
    // A plain value among the items wins `race` and `any` immediately.
    if (!value || items.every(isThenable)) return;
    this.mayHaveOutrunWork = true;
    race.decide();
  }

  /**
   * Async functions are paired with their calls in the order of the race's array. If one ends while its call is still open,
   * it was really awaiting the call that has just ended. So it swaps calls with the function that had that one.
   */
  #correctPairing(settled: Readers, sources: readonly (Readers | undefined)[]): void {
    const { delivered } = this;
    if (delivered === undefined || delivered.leadsTo(settled)) return;
    sources.find((rival) => rival?.hasAdopted && delivered.leadsTo(rival))?.swapAdopted(settled);
  }

  /** Adds the pending `sources` to `#workingLosers`, except those that only await a sleep or a signal. */
  #noteLosers(sources: readonly (Readers | undefined)[]): void {
    for (const source of sources) {
      if (source === undefined || !this.#entrants.has(source)) continue;
      const { kind, ended } = source.origin ?? {};
      const onlyWaits = (kind === 'sleep' || kind === 'signal') && ended === undefined;
      if (onlyWaits) continue;
      this.mayHaveOutrunWork = true;
      if (this.openWorkCount > 0 && !this.#workingLosers.has(source)) this.#workingLosers.set(source, this.turnNumber);
    }
  }
}

function isThenable(value: unknown): boolean {
  return typeof (value as { readonly then?: unknown } | null | undefined)?.then === 'function';
}

function isIterable(value: unknown): value is Iterable<unknown> {
  return typeof (value as Partial<Iterable<unknown>> | null | undefined)?.[Symbol.iterator] === 'function';
}

/**
 * Each method with its replacement, which calls the original and follows the race if a durable function made the call.
 */
const METHODS = (Object.keys(DECIDED_BY) as Method[]).map((name) => {
  const method = {
    name,
    original: Promise[name] as Combine,
    replacement(this: unknown, given: unknown): Promise<unknown> {
      const owner = ownerOfRunningCode();
      const races = owner !== undefined && 'races' in owner ? owner.races : undefined;
      if (!(races instanceof Races) || this !== Promise || !isIterable(given)) return method.original.call(this, given);
      const items = [...given];
      const result = uncounted(() => method.original.call(this, items));
      races.follow(name, items, result);
      return result;
    },
  };
  return method;
});

/** `Promise.resolve` returns a promise as it is, but reads it just as an `await` does. */
const RESOLVE = {
  name: 'resolve' as const,
  original: Promise.resolve as Combine,
  replacement(this: unknown, value: unknown): Promise<unknown> {
    return uncounted(() => RESOLVE.original.call(this, value));
  },
};
const REPLACED = [...METHODS, RESOLVE];

let openTurns = 0;

/** Replaces these methods of `Promise` while any durable function is in a turn. Other code gets the same results. */
export function turnOpened(): void {
  if (openTurns++ > 0) return;
  for (const method of REPLACED) {
    if (Promise[method.name] !== method.replacement) method.original = Promise[method.name] as Combine;
    Reflect.set(Promise, method.name, method.replacement);
  }
}

export function turnEnded(): void {
  if (--openTurns === 0) for (const { name, original } of REPLACED) Reflect.set(Promise, name, original);
}
