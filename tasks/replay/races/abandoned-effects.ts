import { isWork } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';
import { abandonedEffectReason, halfDoneReason } from '../reasons.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/**
 * Decides whether a function that has ended may succeed although its losers have had effects.
 *
 * An effect is *abandoned* if its step or child has an `undo`, and is still open or belongs to a loser. The run
 * compensates it before it succeeds, but only if nothing has followed it. Otherwise the run fails: see `whyUndecided` and
 * `whyUnsafe`. A harmless step is no effect.
 */
export class AbandonedEffects {
  /** The steps and children with an `undo` that have succeeded. */
  readonly #reversible: Operation[] = [];
  /** The children without an `undo` that have succeeded, and have steps with one. */
  readonly #sagas: Operation[] = [];
  /** Of the steps and children without an `undo` that have ended and may have had an effect, the one called last. */
  lastIrreversible: Operation | undefined;
  /** The sleeps and `waitFor` calls that have ended since the first step with an `undo`. */
  readonly #waits: Operation[] = [];
  /** The calls with an `undo` that have led to a race. They belong to the code around that race. */
  readonly #beforeRace = new Set<Operation>();
  /** The calls whose outcomes have settled a loser that was not known to await them. */
  readonly #lastCalls = new Map<Readers, Operation>();

  constructor(private readonly races: Races) {}

  ended(operation: Operation): void {
    if (!isWork(operation) || !operation.mayHaveEffect) return;
    if (!operation.hasUndo && operation.outcome.hasInnerUndo) this.#sagas.push(operation);
    if (!operation.hasUndo) this.lastIrreversible = later(this.lastIrreversible, operation);
    else if (operation.outcome.error === undefined) this.#reversible.push(operation);
  }

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    if (!isWork(operation) && this.#reversible.length > 0) this.#waits.push(operation);
    const { settledLoser, enteredTurn, turnNumber } = this.races;
    if (settledLoser !== undefined && operation.readers.isAwaited) this.#lastCalls.set(settledLoser, operation);
    else if (enteredTurn === turnNumber) for (const one of this.#effectsUpTo(operation)) this.#beforeRace.add(one);
  }

  /** The losers' steps and children that have succeeded, and have an `undo` or contain one. */
  get succeeded(): Operation[] {
    return [...this.#reversible.filter(mayBeAbandoned), ...this.#sagas].filter(({ readers }) => readers.isLost);
  }

  /** Whether a success leaves an effect that a failure would have compensated. */
  get keepsReversible(): boolean {
    return this.#sagas.length > 0 || this.#reversible.some((one) => one.compensation === undefined && !one.isHarmless);
  }

  /**
   * Returns why the run may neither keep nor compensate an effect, if a loser had gone on after one. Its journal is the
   * same for an order that must be refunded, and for a billing loop whose rounds must stay paid.
   */
  whyUndecided(open: ReadonlyMap<string, Operation>): string | undefined {
    const used = this.succeeded.filter(({ hadLost, isHarmless }) => !hadLost && !isHarmless);
    const effect = (used[0] && calledBefore(used, this.#lastLostCall(open))) ?? this.#suspects(open).find(isSuspect);
    return effect && halfDoneReason(effect);
  }

  #lastLostCall(open: ReadonlyMap<string, Operation>): Operation | undefined {
    const calls = [open.values().toArray(), this.#reversible, this.#waits, this.lastIrreversible ?? []].flat();
    return calls.filter(({ readers }) => readers.isLost).reduce<Operation | undefined>(later, undefined);
  }

  /** Returns why the run must fail and compensate everything, if later work may rely on an abandoned effect. */
  whyUnsafe(open: ReadonlyMap<string, Operation>): string | undefined {
    const unfinished = [...open.values()].filter((one) => isWork(one) && one.mayHaveEffect);
    const abandoned = new Set([...this.succeeded, ...unfinished].filter((one) => one.hasUndo && !one.isHarmless));
    if (abandoned.size === 0) return undefined;
    const kept = [...this.#reversible, ...unfinished].filter((one) => !abandoned.has(one) && !one.isHarmless);
    const last = kept.reduce(later, this.lastIrreversible);
    const needed = calledBefore([...abandoned], last);
    return needed && last && abandonedEffectReason(needed, last);
  }

  /**
   * The calls with an `undo` that seem to belong to an async function that has lost, if its calls are not known. They have
   * led to its last call, but to no race. That is only a guess, so it may fail a run but must not compensate.
   */
  #suspects(open: ReadonlyMap<string, Operation>): Operation[] {
    const waiting = [...open.values()].filter(({ readers }) => readers.isAwaited);
    const settled = [...this.#lastCalls].flatMap(([loser, call]) => (loser.isLost ? call : []));
    return [...waiting, ...settled].flatMap((call) => [...this.#effectsUpTo(call)]);
  }

  *#effectsUpTo(call: Operation): Generator<Operation> {
    let effect = call.hasUndo ? call : call.previousEffect;
    for (; effect !== undefined && !this.#beforeRace.has(effect); effect = effect.previousEffect) yield effect;
  }
}

/** Whether it has succeeded. A success that 0.5.0 has recorded lacks `owesUndo`, and is kept as that release promised. */
function mayBeAbandoned({ ended }: Operation): boolean {
  return ended?.owesUndo === true && ended.error === undefined;
}

function isSuspect(effect: Operation): boolean {
  return mayBeAbandoned(effect) && !effect.isHarmless && !effect.readers.isLost;
}

function calledBefore(effects: readonly Operation[], call: Operation | undefined): Operation | undefined {
  return effects.find(({ calledInTurn }) => calledInTurn < (call?.calledInTurn ?? 0));
}

function later(first: Operation | undefined, second: Operation): Operation {
  return first !== undefined && first.calledInTurn > second.calledInTurn ? first : second;
}
