import { isWork } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';
import {
  abandonedEffectReason,
  confirmedEffectReason,
  halfDoneReason,
  halfUndoneReason,
  unansweredSignalReason,
} from '../reasons.js';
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
  /** The steps and children without an `undo` that have ended, and may have had an effect. */
  readonly #irreversible: Operation[] = [];
  /** The sleeps and `waitFor` calls that have ended since the first step with an `undo`. */
  readonly #waits: Operation[] = [];
  /** The waits whose signals the function has awaited, except for those that 0.5.0 has recorded. */
  readonly #signals: Operation[] = [];
  /** The calls with an `undo` that have led to a race. They belong to the code around that race. */
  readonly #beforeRace = new Set<Operation>();
  /** The calls whose outcomes have settled a loser that was not known to await them. */
  readonly #lastCalls = new Map<Readers, Operation>();

  constructor(private readonly races: Races) {}

  ended(operation: Operation): void {
    if (!isWork(operation) || !operation.mayHaveEffect) return;
    if (!operation.hasUndo && operation.outcome.hasInnerUndo) this.#sagas.push(operation);
    if (!operation.hasUndo) this.#irreversible.push(operation);
    else if (operation.outcome.error === undefined) this.#reversible.push(operation);
  }

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    if (!isWork(operation) && this.#reversible.length > 0) this.#waits.push(operation);
    if (operation.outcome.messageId !== undefined && operation.readers.wasAwaited) this.#signals.push(operation);
    const { settledLoser, enteredTurn, turnNumber } = this.races;
    if (settledLoser !== undefined && operation.readers.isAwaited) this.#lastCalls.set(settledLoser, operation);
    else if (enteredTurn === turnNumber) for (const one of this.#effectsUpTo(operation)) this.#beforeRace.add(one);
  }

  /** The losers' steps and children that have succeeded, and have an `undo` or contain one. */
  get succeeded(): Operation[] {
    return [...this.#reversible.filter(mayBeAbandoned), ...this.#sagas].filter(({ readers }) => readers.isLost);
  }

  get #lastIrreversible(): Operation | undefined {
    return this.#irreversible.reduce<Operation | undefined>(later, undefined);
  }

  /**
   * The work without an `undo` that a run leaves behind if it does not succeed: every saga that a child has completed,
   * and all that was called in `turn` or later.
   */
  remainingSince(turn: number): Operation[] {
    return this.#irreversible.filter(
      ({ calledInTurn, outcome, compensation }) =>
        compensation === undefined && (calledInTurn >= turn || outcome.hasInnerUndo === true),
    );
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
    if (effect !== undefined) return halfDoneReason(effect);
    const wait = this.#unansweredSignal(open);
    return wait && unansweredSignalReason(wait);
  }

  /** A signal that a loser has read before it was stopped. A loop that waits for the next one has dealt with it. */
  #unansweredSignal(open: ReadonlyMap<string, Operation>): Operation | undefined {
    if (this.#signals.length === 0) return undefined;
    const stopped = [...open.values()].filter(({ readers }) => readers.isLost);
    const awaitedNames = new Set(stopped.map(({ signalName }) => signalName));
    const last = stopped.reduce<Operation | undefined>(later, undefined);
    return this.#signals.findLast(
      ({ readers, position, signalName }) =>
        readers.isLost && position < (last?.calledInTurn ?? 0) && !awaitedNames.has(signalName),
    );
  }

  #lastLostCall(open: ReadonlyMap<string, Operation>): Operation | undefined {
    const calls = [open.values().toArray(), this.#reversible, this.#waits, this.#lastIrreversible ?? []].flat();
    return calls.filter(({ readers }) => readers.isLost).reduce<Operation | undefined>(later, undefined);
  }

  /** Returns why the run must fail and compensate everything, if a signal or other work may rely on an abandoned effect. */
  whyUnsafe(open: ReadonlyMap<string, Operation>): string | undefined {
    const unfinished = [...open.values()].filter((one) => isWork(one) && one.mayHaveEffect);
    const abandoned = new Set([...this.succeeded, ...unfinished].filter((one) => one.hasUndo && !one.isHarmless));
    if (abandoned.size === 0) return undefined;
    // It may confirm the effect, like the webhook of a charge.
    const signal = this.#signals.at(-1);
    const confirmed = signal && abandoned.values().find(({ calledInTurn }) => calledInTurn <= signal.position);
    if (signal !== undefined && confirmed !== undefined) return confirmedEffectReason(signal, confirmed);
    const relying = this.#irreversible.find(({ readers }) => readers.isLost);
    const dropped = relying && abandoned.values().find(({ calledInTurn }) => calledInTurn > relying.calledInTurn);
    if (relying !== undefined && dropped !== undefined) return halfUndoneReason(dropped, relying);
    const kept = [...this.#reversible, ...unfinished].filter((one) => !abandoned.has(one) && !one.isHarmless);
    const last = kept.reduce(later, this.#lastIrreversible);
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
