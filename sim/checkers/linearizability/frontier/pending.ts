import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { NONE, type CompiledHistory } from '../compiled-history.js';

/** Pending operations that are interchangeable, such as two timed-out `write(1)` calls. */
export interface Twins {
  /** The first to be invoked. */
  readonly first: number;
  /** One bit for each of them, as in `Timeline.pendingAt`. */
  readonly members: bigint;
}

const CACHED_MAX = 4_000_000;

/** The operations with an unknown outcome that a search may have to linearize. */
export class Pending<State> {
  readonly all: readonly Twins[];
  /** Indexed by operation. Undefined if the operation is completed. */
  private readonly twinsOf: ({ first: number; members: bigint } | undefined)[] = [];
  /** The twins whose arguments appear in a completed operation, so they have probably taken effect. */
  private readonly seen = new Set<Twins>();
  /** The results of `choicesBelow`, and their total length. */
  private readonly choices = new Map<number, readonly Twins[]>();
  private cached = 0;

  constructor(private readonly history: CompiledHistory<State>) {
    const { operations, completedCount, twinBefore } = history;
    const isMentioned = mentionedBy(operations.slice(0, completedCount));
    for (let operation = completedCount; operation < operations.length; operation++) {
      // An operation joins the group of its twin, or starts a new one.
      const before = twinBefore[operation] ?? NONE;
      const twins = this.twinsOf[before] ?? { first: operation, members: 0n };
      twins.members |= 1n << BigInt(operation - completedCount);
      this.twinsOf[operation] = twins;
      const values = scalarsOf(history.operationOf(operation).argument);
      if (!this.seen.has(twins) && values.every(isMentioned)) this.seen.add(twins);
    }
    this.all = [...new Set(this.twinsOf)].filter((twins) => twins !== undefined);
  }

  /** The operations below `pendingEnd`, most likely to have taken effect first: those in `seen`, and then the latest. */
  choicesBelow(pendingEnd: number): readonly Twins[] {
    const known = this.choices.get(pendingEnd);
    if (known !== undefined) return known;
    const invoked = this.twinsOf.slice(this.history.completedCount, pendingEnd).reverse();
    const recent = [...new Set(invoked)].filter((twins) => twins !== undefined);
    const choices = [...recent.filter((one) => this.seen.has(one)), ...recent.filter((one) => !this.seen.has(one))];
    this.cached += choices.length;
    if (this.cached > CACHED_MAX) {
      this.choices.clear();
      this.cached = 0;
    }
    this.choices.set(pendingEnd, choices);
    return choices;
  }
}

/**
 * Returns a test for the values that these operations mention: in a result, or in a list argument such as that of `cas`.
 * Part of a string counts too, because an `append` may have put it there.
 */
function mentionedBy(completed: readonly Operation[]): (value: Plain) => boolean {
  const values = completed.flatMap(({ result, argument }) =>
    result === undefined ? [] : scalarsOf([result, Array.isArray(argument) ? argument : null]),
  );
  const mentioned = new Set([null, ...values]);
  const texts = [...mentioned].filter((value) => typeof value === 'string');
  return (value) => mentioned.has(value) || (typeof value === 'string' && texts.some((text) => text.includes(value)));
}

function scalarsOf(value: Plain): readonly Plain[] {
  return typeof value === 'object' && value !== null ? (Object.values(value) as Plain[]).flatMap(scalarsOf) : [value];
}
