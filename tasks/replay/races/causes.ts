import { promiseHooks } from 'node:v8';
import { ownerOfRunningCode } from '../../../service/process/user-code.js';

/** All that has led to a point in the code: the promise of one call, or two earlier pasts. */
export type Past = Promise<unknown> | readonly [Past, Past] | undefined;

interface Link {
  readonly causes: Causes;
  past: Past;
  /** If the promise belongs to an `await` or a `then`: the promise that it waits for. */
  source: Promise<unknown> | undefined;
}

/**
 * Stores a link in a private field of the promise, because a WeakMap is too slow for every promise. The base class returns
 * the promise from its constructor, so the field is added to that.
 */
class Linked extends (function (promise: object) {
  return promise;
} as unknown as new (promise: object) => object) {
  readonly #link: Link;

  constructor(promise: object, link: Link) {
    super(promise);
    this.#link = link;
  }

  static of(promise: unknown): Link | undefined {
    return typeof promise === 'object' && promise !== null && #link in promise ? promise.#link : undefined;
  }
}

/** The functions that are in a turn, by the owner of their code. */
const inTurn = new Map<object | undefined, Causes>();
let stopHooks: (() => void) | undefined;

/**
 * Records which calls each piece of a durable function's code has waited for. Code after an `await` has the past of the
 * code before it, and that of the promise. A promise has the past of the code that settled it.
 *
 * Only V8's hooks reveal the promises of async functions. They slow down all promises, so they are off between turns.
 */
export class Causes {
  /** The past of the code that is running. */
  current: Past;
  /** The call whose outcome has started the turn, and its past. */
  delivered: Past;

  turnStarted(owner: object | undefined, call?: { readonly promise: Promise<unknown>; readonly past: Past }): void {
    inTurn.set(owner, this);
    stopHooks ??= promiseHooks.createHook(HOOKS) as () => void;
    this.delivered = this.current = joined(call?.promise, call?.past);
  }

  turnEnded(owner: object | undefined): void {
    if (!inTurn.delete(owner) || inTurn.size > 0) return;
    stopHooks?.();
    stopHooks = undefined;
  }
}

const HOOKS = {
  init(promise: Promise<unknown>, source?: Promise<unknown>): void {
    const causes = inTurn.get(ownerOfRunningCode());
    if (causes !== undefined) void new Linked(promise, { causes, past: causes.current, source });
  },
  before(promise: Promise<unknown>): void {
    const link = Linked.of(promise);
    if (link === undefined) return;
    const { causes, past, source } = link;
    // `for await` over an array and `Array.fromAsync` do not say what they wait for.
    causes.current = joined(past, source === undefined ? causes.delivered : pastOf(source, causes));
    // A chain of promises, such as a logger's queue, must not keep the results of every run that has used it.
    link.source = undefined;
  },
  settled(promise: Promise<unknown>): void {
    const link = Linked.of(promise);
    if (link !== undefined) link.past = joined(link.past, link.causes.current);
  },
};

/** Undefined for the promise of another function. */
export function pastOf(promise: unknown, causes: Causes): Past {
  const link = Linked.of(promise);
  return link?.causes === causes ? link.past : undefined;
}

/** Adds the past of `source` to that of `result`. */
export function addCause(result: Promise<unknown>, source: Promise<unknown>): void {
  const link = Linked.of(result);
  if (link !== undefined) link.past = joined(link.past, pastOf(source, link.causes));
}

function joined(first: Past, second: Past): Past {
  return first === undefined || second === undefined || first === second ? (first ?? second) : [first, second];
}

/** Has the promise of each call in these pasts. */
export function allIn(pasts: readonly Past[]): ReadonlySet<Past> {
  const found = new Set(pasts);
  for (const past of found) if (Array.isArray(past)) for (const earlier of past as Past[]) found.add(earlier);
  return found;
}
