import { hasLooseEnds } from '../../../scheduler/model/index.js';
import { uncoveredEffectsOf } from '../../../service/journal/recorded-values.js';
import { isWork, labelOf } from '../../../service/journal/records.js';
import type { Operation } from '../operation.js';
import {
  abandonedEffectReason,
  confirmedEffectReason,
  finishedLoserReason,
  halfDoneReason,
  missedOutcomeReason,
  notStartedReason,
  sequelReason,
  stoppedHalfwayReason,
  unansweredSignalReason,
  unclaimedReason,
} from '../reasons.js';
import type { Races } from './races.js';
import { isOpenChild, isUnclaimed, UnclaimedWork } from './unclaimed-work.js';
import { UnknownLosers } from './unknown-losers.js';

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
  /** The children whose steps the `undo` of their call may not cover. */
  readonly #uncovered: Operation[] = [];
  readonly unclaimed: UnclaimedWork;
  /** Whether the run has continued as new. Its earlier steps count as irreversible. */
  hasPast = false;
  /** The steps and children without an `undo` that have ended, and may have had an effect. */
  readonly #irreversible: Operation[] = [];
  /** The unsuccessful children that have left an effect or an unread signal behind. */
  readonly unsettled: Operation[] = [];
  /** The sleeps and `waitFor` calls that have ended since the first step with an `undo`. */
  readonly #waits: Operation[] = [];
  /** The waits whose signals the function has awaited, except for those that 0.5.0 has recorded. */
  readonly #signals: Operation[] = [];
  /** The calls whose outcomes have come after they had lost. */
  readonly #overdue: Operation[] = [];
  readonly unknown: UnknownLosers;

  constructor(private readonly races: Races) {
    this.unclaimed = new UnclaimedWork(races);
    this.unknown = new UnknownLosers(races);
  }

  ended(operation: Operation): void {
    const { keepsEffects, error } = operation.outcome;
    if (operation.readers.isAbandoned && !operation.isStillWanted) this.#overdue.push(operation);
    if (operation.kind === 'call' && (keepsEffects ?? hasLooseEnds(error?.message ?? '')))
      this.unsettled.push(operation);
    if (!isWork(operation) || !operation.mayHaveEffect) return;
    this.unclaimed.ended(operation);
    if (!operation.isHarmless && uncoveredEffectsOf(operation.outcome).length > 0) this.#uncovered.push(operation);
    if (!operation.hasUndo && !operation.hasLeftNothing) this.#irreversible.push(operation);
    if (operation.hasUndo && operation.outcome.error === undefined) this.#reversible.push(operation);
  }

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    this.unclaimed.delivered(operation);
    if (!isWork(operation) && this.#reversible.length > 0) this.#waits.push(operation);
    if (operation.outcome.messageId !== undefined && operation.readers.wasAwaited) this.#signals.push(operation);
    this.unknown.delivered(operation);
  }

  /** The losers' steps and children that have succeeded, and can be compensated. */
  get succeeded(): Operation[] {
    return this.#reversible.filter((one) => mayBeAbandoned(one) && one.readers.isLost && !one.forbidsRollback);
  }

  /** Whether the function has not got the outcome of a child that has left something behind. */
  get hidesUnsettled(): boolean {
    if (this.#reversible.some(({ readers, forbidsRollback }) => readers.isLost && forbidsRollback)) return true;
    return this.unsettled.some(({ isDelivered, hadLost, readers }) => !isDelivered || (hadLost && readers.isAbandoned));
  }

  get #lastIrreversible(): Operation | undefined {
    return this.#irreversible.reduce<Operation | undefined>(later, undefined);
  }

  /**
   * The labels of the work without an `undo` that an unsuccessful run names. Unless it has compensated a step, those are
   * only the sagas that its children have completed.
   */
  remaining(hasCompensated: boolean): string[] {
    return this.#irreversible.filter(({ outcome }) => hasCompensated || outcome.hasInnerUndo).map(labelOf);
  }

  /** The labels of the steps that may have outlasted the compensation of their child's call. */
  get uncovered(): string[] {
    return this.#uncovered.filter(({ compensation }) => compensation !== undefined).flatMap(innerLabelsOf);
  }

  /** The labels of all work without an `undo`, also inside children. */
  get irreversible(): string[] {
    const own = new Set(this.#irreversible).difference(new Set(this.#uncovered));
    return [...own.values().map(labelOf), ...this.#uncovered.flatMap(innerLabelsOf)];
  }

  /** The label of the last signal that the function has read, if any. */
  get lastSignal(): string[] {
    return this.#signals.slice(-1).map(labelOf);
  }

  /** Whether a success leaves an effect that a failure would have compensated. */
  get keepsReversible(): boolean {
    const isReversible = (one: Operation): boolean => one.compensation === undefined && !one.isHarmless;
    return this.#reversible.some(isReversible) || this.hasChildSaga;
  }

  /** Whether a child without an `undo` has left steps that have one. */
  get hasChildSaga(): boolean {
    return this.#irreversible.some(({ outcome }) => outcome.hasInnerUndo);
  }

  /** Whether work without an `undo` has started. A refund could then leave a shipment unpaid. */
  hasIrreversible(open: ReadonlyMap<string, Operation>): boolean {
    return this.hasPast || this.#irreversible.length > 0 || open.values().some(({ isIrreversible }) => isIrreversible);
  }

  /**
   * Returns why the run may neither keep nor compensate an effect, if a loser had gone on after one. Its journal is the
   * same for an order that must be refunded, and for a billing loop whose rounds must stay paid.
   */
  whyUndecided(open: ReadonlyMap<string, Operation>, excusedSignals: ReadonlySet<string>): string | undefined {
    const effect = this.#usedEffect(open);
    if (effect !== undefined) return halfDoneReason(effect);
    const wait = this.unansweredSignal(open);
    if (wait !== undefined) return unansweredSignalReason(wait);
    const unclaimed = this.unclaimed.find(open);
    if (unclaimed !== undefined) return unclaimedReason(unclaimed);
    const step = this.#stoppedHalfway(open);
    if (step !== undefined) return stoppedHalfwayReason(step);
    const work = [...this.#reversible.filter(isSuspect), ...this.#irreversible.filter((one) => one.isIrreversible)];
    const signals = this.#signals.filter(({ signalName = '' }) => !excusedSignals.has(signalName));
    const missed = this.unknown.find(work, signals, [...open.values()]);
    return missed && missedOutcomeReason(missed);
  }

  /** A step or child with an `undo` after which a loser had gone on. */
  #usedEffect(open: ReadonlyMap<string, Operation>): Operation | undefined {
    const used = this.succeeded.filter(({ hadLost, isHarmless }) => !hadLost && !isHarmless);
    return used[0] && calledBefore(used, this.#lastLostCall(open));
  }

  /** A loser's step or child without an `undo`, if the code that was to follow it has not finished. */
  #stoppedHalfway(open: ReadonlyMap<string, Operation>): Operation | undefined {
    const undelivered = [...open.values(), ...this.#irreversible.filter(({ isDelivered }) => !isDelivered)];
    // A loop that waits for its next signal has finished its round.
    const names = new Set(this.#signals.map(({ signalName }) => signalName));
    const finished = new Set(undelivered.map((one) => names.has(one.signalName) && one.previousIrreversible));
    for (const call of undelivered) {
      if (call.isStillWanted && call.ended === undefined) continue;
      if (call.isIrreversible && !call.readers.isBare && !(isOpenChild(call) && isUnclaimed(call))) return call;
      const step = call.previousIrreversible;
      if (step?.readers.isLost && !finished.has(step)) return step;
    }
    // The loser's earlier work is abandoned too if its last call has already ended.
    const earlier = this.#overdue.flatMap((call) => (call.readers.isLost && call.previousIrreversible) || []);
    return earlier.find((step) => step.readers.isLost && !finished.has(step));
  }

  /** A signal after which a loser has made another call. A loop that waits for the next one has dealt with it. */
  unansweredSignal(open: ReadonlyMap<string, Operation>): Operation | undefined {
    if (this.#signals.length === 0) return undefined;
    const stopped = [...open.values()].filter(({ readers }) => readers.isLost);
    const awaitedNames = new Set(stopped.map(({ signalName }) => signalName));
    const finished = this.#overdue.filter(({ readers }) => readers.isLost);
    const last = [...stopped, ...finished].reduce<Operation | undefined>(later, undefined);
    return this.#signals.findLast(
      ({ readers, position, signalName }) =>
        readers.isLost && position < (last?.calledInTurn ?? 0) && !awaitedNames.has(signalName),
    );
  }

  #lastLostCall(open: ReadonlyMap<string, Operation>): Operation | undefined {
    const calls = [open.values().toArray(), this.#reversible, this.#waits, this.#lastIrreversible ?? []].flat();
    return calls.filter(({ readers }) => readers.isLost).reduce<Operation | undefined>(later, undefined);
  }

  /**
   * Returns why a running function must fail before it starts a step or child without an `undo`: the run would compensate
   * a loser's effect after that step, which may rely on it. A child that 0.5.0 has started does not count.
   */
  whyNotToGoOn(open: ReadonlyMap<string, Operation>, failures: readonly Operation[]): string | undefined {
    if (!this.races.mayHaveOutrunWork) return undefined;
    const next = open
      .values()
      .filter((call) => call.isAboutToStart && !call.hasUndo)
      .reduce<Operation | undefined>(later, undefined);
    if (next === undefined) return undefined;
    const lost = this.#abandoned(open)
      .values()
      .find(
        ({ readers, started, calledInTurn }) => readers.isLost && started?.hasUndo && calledInTurn < next.calledInTurn,
      );
    // Only the function's end says whether a loser that is half done is to be compensated.
    if (lost === undefined || this.#usedEffect(open) !== undefined) return undefined;
    const failure = failures.findLast(({ error, position }) => error !== undefined && position >= lost.calledInTurn);
    return notStartedReason(next, lost, failure);
  }

  /** Whether work without an `undo` may rely on this loser's effect. The run then fails, and must not reverse only the effect. */
  isReliedOn(effect: Operation): boolean {
    return effect.started?.hasUndo === true && !effect.isHarmless && (this.hasPast || this.#irreversible.length > 0);
  }

  #abandoned(open: ReadonlyMap<string, Operation>): Set<Operation> {
    return new Set([...this.succeeded, ...unfinishedWork(open)].filter((one) => one.hasUndo && !one.isHarmless));
  }

  /**
   * Returns why the run must fail, if a signal or other work may rely on an abandoned effect.
   * @param hasSequel Whether a parent or a new journal goes on after this function.
   */
  whyUnsafe(open: ReadonlyMap<string, Operation>, hasSequel: boolean): string | undefined {
    const abandoned = this.#abandoned(open);
    if (abandoned.size === 0) return undefined;
    // A signal may confirm an effect, like the webhook of a charge.
    const signal = this.#signals.at(-1);
    const confirmed = signal && abandoned.values().find(({ calledInTurn }) => calledInTurn <= signal.position);
    if (signal !== undefined && confirmed !== undefined) return confirmedEffectReason(signal, confirmed);
    const kept = [...this.#reversible, ...unfinishedWork(open)].filter((one) => !abandoned.has(one) && !one.isHarmless);
    const last = kept.reduce<Operation | undefined>(later, undefined);
    const needed = calledBefore([...abandoned], last);
    if (needed !== undefined && last !== undefined) return abandonedEffectReason(needed, last);
    // The steps that 0.5.0 has started fail nothing.
    const effect = abandoned.values().find(({ started, ended }) => started?.hasUndo ?? ended?.owesUndo);
    if (effect === undefined) return undefined;
    // A race chooses to do without its loser. Code that catches the error of a `Promise.all` may not know that it does.
    const other = this.#lastIrreversible ?? (effect.readers.isInRejectedAll ? last : undefined);
    if (other !== undefined) return abandonedEffectReason(effect, other);
    if (hasSequel || this.hasPast) return sequelReason(effect);
    // Code that awaits an async function is invisible, so it may have got this result.
    const guessed = this.succeeded.find((one) => abandoned.has(one) && one.isDelivered && one.readers.isAdopted);
    return guessed && finishedLoserReason(guessed);
  }
}

/** Whether it has succeeded. A success that 0.5.0 has recorded lacks `owesUndo`, and is kept as that release promised. */
function mayBeAbandoned({ ended }: Operation): boolean {
  return ended?.owesUndo === true && ended.error === undefined;
}

function unfinishedWork(open: ReadonlyMap<string, Operation>): Operation[] {
  return [...open.values()].filter((one) => isWork(one) && one.mayHaveEffect);
}

function innerLabelsOf(child: Operation): string[] {
  return uncoveredEffectsOf(child.outcome).map((label) => `${label} in ${labelOf(child)}`);
}

function isSuspect(effect: Operation): boolean {
  return mayBeAbandoned(effect) && !effect.isHarmless;
}

function calledBefore(effects: readonly Operation[], call: Operation | undefined): Operation | undefined {
  return effects.find(({ calledInTurn }) => calledInTurn < (call?.calledInTurn ?? 0));
}

function later(first: Operation | undefined, second: Operation): Operation {
  return first !== undefined && first.calledInTurn > second.calledInTurn ? first : second;
}
