import { plainEqual } from '../../runtime/schema/plain-value.js';
import { isPlainSignal, keyHashIn, mustBeRead, type UnreadSignal } from '../../scheduler/durable/index.js';
import { isWork } from '../../service/journal/records.js';
import type { Operation } from './operation.js';
import type { IsIgnored } from './races/dead-ends.js';
import type { Races } from './races/races.js';
import type { Readers } from './races/readers.js';
import { mustWaitForLosers } from './races/unclaimed-work.js';
import {
  cancelledLoserReason,
  droppedWorkReason,
  failedWithEffectReason,
  keptChildReason,
  neverAwaitedReason,
  notAwaitedReason,
  swallowedSignalReason,
} from './reasons.js';
import type { SignalMessage } from './waits.js';

/**
 * Finds the mistakes with which a function would succeed without its work, or wait for a signal that it has lost. For
 * example, it calls `run.step` without `await`, and returns while the step is still open.
 *
 * A *loser* is a promise that is still pending when its `Promise.race` or similar has settled. Its calls may stay open.
 * A loser is *opaque* if it comes from an async function. If the engine cannot deduce which calls that awaits, a
 * `waitFor` inside it still takes a signal, and so *swallows* a signal that a later `waitFor` needs.
 */
export class LostWork {
  /** The operations whose errors have been delivered. */
  readonly #failed: Operation[] = [];
  /** Those of them that are children, and may have failed through no decision of any function. */
  readonly #failedChildren: Operation[] = [];
  /** The first call that `hasFailedWithEffect`. */
  #failedWithEffect: Operation | undefined;
  /** The waits whose signal has only settled an opaque loser, by that loser. */
  readonly #swallowed = new Map<Readers, Operation>();
  /** The waits that have taken a signal in this run, without the function making a call in response. */
  readonly #unanswered: Operation[] = [];
  /** Those of them whose signal has only ended some async functions. */
  readonly #deadEnds = new Map<Operation, IsIgnored>();
  /** For each wait with a signal: the steps and children that the function has called in response, unless one has run. */
  readonly #responses = new Map<Operation, readonly Operation[]>();
  /** For each name, the `waitFor` that has ended last. */
  readonly #latestWaits = new Map<string, Operation>();
  /** The names that the function has passed to `allowUnread`. */
  readonly optionalSignals: Set<string> = new Set();

  constructor(private readonly races: Races) {}

  ended(operation: Operation): void {
    if (operation.hasFailedWithEffect) this.#failedWithEffect ??= operation;
  }

  /**
   * Called after the turn that has delivered an outcome.
   * @param hasReacted Whether the function made a call in that turn, or continued as new.
   * @param isIgnored Given if the code that the outcome has resumed has ended, but the function has not.
   */
  delivered(operation: Operation, hasReacted: boolean, isIgnored?: IsIgnored): void {
    const { signalName, outcome, readers } = operation;
    const { settledLoser, settledTurn, turnNumber } = this.races;
    if (outcome.error !== undefined) this.#failed.push(operation);
    if (outcome.keepsEffects || (outcome.error && operation.isCancelledLoser)) this.#failedChildren.push(operation);
    if (signalName === undefined) return;
    this.#latestWaits.set(signalName, operation);
    if (outcome.value === undefined) return;
    // Only a delivered signal can be swallowed. An abandoned wait has one only in a journal from an older release.
    if (readers.isAbandoned) return;
    if (settledLoser !== undefined && !hasReacted) this.#swallowed.set(settledLoser, operation);
    if (!hasReacted && !operation.isKept) this.#unanswered.push(operation);
    if (isIgnored !== undefined && !hasReacted && settledTurn !== turnNumber) this.#deadEnds.set(operation, isIgnored);
  }

  /** Notes the calls that the function has made on getting a signal. */
  answered(wait: Operation, calls: readonly Operation[]): void {
    for (const [earlier, work] of this.#responses) if (work.some(hasRun)) this.#responses.delete(earlier);
    if (calls.some(isWork)) this.#responses.set(wait, calls.filter(isWork));
  }

  /** The waits whose signals have led to steps or children, of which none has run. */
  get waitsWithoutWork(): Operation[] {
    return [...this.#responses].flatMap(([wait, work]) => (work.some(hasRun) ? [] : wait));
  }

  /** A child's failure that the function must neither catch nor answer with a rollback. */
  get unsafeFailure(): { readonly call: Operation; readonly reason: string } | undefined {
    const call = this.#failedChildren.find(({ outcome, readers }) => outcome.keepsEffects ?? !readers.isAbandoned);
    return call && { call, reason: (call.outcome.keepsEffects ? keptChildReason : cancelledLoserReason)(call) };
  }

  /** The signals that a wait has taken, but that the function may have ended without acting on. */
  lostSignals(): UnreadSignal[] {
    const swallowed = new Set([...this.#swallowed].flatMap(([loser, wait]) => (loser.isAbandoned ? wait : [])));
    return this.#unanswered.flatMap((wait): UnreadSignal | [] => {
      const { readers, outcome, signalName: name = '' } = wait;
      if (this.optionalSignals.has(name)) return [];
      if (swallowed.has(wait)) return { name, why: 'swallowed' };
      if (readers.isStranded) return { name, why: 'stranded' };
      // A signal that 0.5.0 has recorded has no id.
      if (outcome.messageId === undefined) return [];
      if (readers.isInRejectedAll) return { name, why: 'stranded' };
      // A listener has set a variable that no code may have read.
      return readers.isListener || this.#deadEnds.get(wait)?.() === true ? { name, why: 'listener' } : [];
    });
  }

  /** The names that need no other check: they are optional, or reported as lost by this run or by the one that it retries. */
  get excusedSignals(): ReadonlySet<string> {
    const swallowed = this.#swallowed.values().map(({ signalName = '' }) => signalName);
    return new Set([...this.optionalSignals, ...swallowed, ...this.lostSignals().map(({ name }) => name)]);
  }

  /** Finds a signal of `inbox` that the run would lose by succeeding. */
  bufferedSignal(inbox: IteratorObject<SignalMessage>, open: ReadonlyMap<string, Operation>): UnreadSignal | undefined {
    const unread = inbox.find(
      (signal) =>
        mustBeRead(signal.id) && !this.optionalSignals.has(signal.body.name) && !this.#isRepetition(signal, open),
    );
    return unread && { name: unread.body.name, why: 'buffered' };
  }

  /** Whether a signal without a key equals the last one of its name, after which the function has asked for no other. */
  #isRepetition({ id, body }: SignalMessage, open: ReadonlyMap<string, Operation>): boolean {
    const wait = this.#latestWaits.get(body.name);
    if (wait?.outcome.value === undefined || !isPlainSignal(id) || keyHashIn(id) !== undefined) return false;
    const { value, types = null } = wait.outcome;
    if (!plainEqual([value, types], [body.value, body.types ?? null])) return false;
    return !open
      .values()
      .some(({ signalName, calledInTurn }) => signalName === body.name && calledInTurn > wait.position);
  }

  /**
   * Returns why a running function must fail, if it must: it is waiting for a signal that a loser has swallowed, or its
   * next work may repeat or refund the effect of a failed call.
   */
  whileRunning(open: ReadonlyMap<string, Operation>): string | undefined {
    const failed = this.#failedWithEffect;
    if (failed && open.values().some((call) => mustWaitForLosers(call) && call.calledInTurn > failed.position))
      return failedWithEffectReason(failed);
    for (const [loser, wait] of this.#swallowed) {
      if (!loser.isAbandoned) this.#swallowed.delete(loser);
      else if ([...open.values()].some(({ signalName }) => signalName === wait.signalName))
        return swallowedSignalReason(wait);
    }
    return undefined;
  }

  /**
   * Returns why a function that has returned or continued as new must fail, if it must: it has ignored an error, or
   * left a call open. `unhandled` holds the errors of its unhandled rejections.
   */
  atEnd(open: ReadonlyMap<string, Operation>, unhandled: readonly unknown[]): string | undefined {
    const errors = [...this.#failed.flatMap(({ readers, error }) => (readers.isRead ? [] : [error])), ...unhandled];
    if (errors.length > 0) return neverAwaitedReason(errors[0]);
    if (this.#failedWithEffect !== undefined) return failedWithEffectReason(this.#failedWithEffect);
    const dropped = this.#failedChildren.filter(
      ({ readers }) => readers.isInRejectedAll && readers.lostRaces.length === 0,
    );
    if (dropped.length > 0) return droppedWorkReason(dropped);
    if (open.size === 0) return undefined;
    const { turnNumber, opaqueLoserTurn, areLosersKnown } = this.races;
    const forgotten = [...open.values()].filter(({ kind, readers, calledInTurn, loser }) => {
      if (readers.isAbandoned || loser?.isAbandoned === true) return false;
      if (readers.isAwaited && areLosersKnown) return true;
      const isNew = calledInTurn === turnNumber;
      // Work may follow any wait that has a reader. The exception is a listener, which has got a callback with `then`.
      const isWait = kind === 'sleep' || kind === 'signal';
      const isListener = kind === 'signal' && !readers.isAwaited && !isNew;
      if (isWait && (!readers.isRead || isListener)) return false;
      // An open call is no mistake if it may belong to an opaque loser. An older call may belong to any of them. A call
      // of this turn can only belong to one that entered its race in this turn.
      return isNew ? opaqueLoserTurn !== turnNumber : opaqueLoserTurn === undefined;
    });
    return forgotten.length === 0 ? undefined : notAwaitedReason(forgotten);
  }
}

/** Whether a step or child has run, here or in an earlier run, or was compensated. It may be stopped just after its `started` record. */
function hasRun({ kind, started, ended, earlier, compensation, isKept }: Operation): boolean {
  if (isKept || compensation !== undefined || earlier?.isOwed === true) return true;
  if (started === undefined || ended === undefined) return false;
  return kind === 'step' ? ended.attempts !== 0 : ended.wasQueued !== true;
}
