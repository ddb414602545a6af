import { isSubmittedSignal } from '../../scheduler/durable/index.js';
import type { Operation } from './operation.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';
import { neverAwaitedReason, notAwaitedReason, swallowedSignalReason } from './reasons.js';

/**
 * Finds the mistakes with which a function would succeed without its work, or wait for a signal that it has lost. For
 * example, it calls `run.step` without `await`, and returns while the step is still open.
 *
 * A *loser* is a promise that is still pending when its `Promise.race` or similar has settled. Its calls may stay open.
 * A loser is *opaque* if it comes from an async function, because the engine cannot see which calls that awaits. A
 * `waitFor` inside an opaque loser still takes a signal, and so *swallows* a signal that a later `waitFor` needs.
 */
export class LostWork {
  /** The operations whose errors have been delivered. */
  readonly #failed: Operation[] = [];
  /** The waits whose signal has only settled an opaque loser, by that loser. */
  readonly #swallowed = new Map<Readers, Operation>();
  /** The waits that no code was awaiting when they took a signal. */
  readonly #unread: Operation[] = [];

  constructor(private readonly races: Races) {}

  /** Called after the turn that has delivered an outcome. `hasReacted` says whether the function made a call in it. */
  delivered(operation: Operation, hasReacted: boolean): void {
    const { kind, outcome, readers } = operation;
    const { settledLoser } = this.races;
    if (outcome.error !== undefined) this.#failed.push(operation);
    // Only a delivered signal can be swallowed. An abandoned wait has one only in a journal from an older release.
    if (kind !== 'signal' || outcome.value === undefined || readers.isAbandoned) return;
    if (settledLoser !== undefined && !hasReacted) this.#swallowed.set(settledLoser, operation);
    if (!readers.isRead) this.#unread.push(operation);
  }

  /** Whether a wait of this run has taken a signal from `submitWithSignal` that the function has not read. */
  get hasLostRequiredSignal(): boolean {
    const swallowed = [...this.#swallowed].flatMap(([loser, wait]) => (loser.isAbandoned ? wait : []));
    const lost = [...swallowed, ...this.#unread.filter(({ readers }) => !readers.isRead)];
    return lost.some(({ isKept, outcome }) => !isKept && isSubmittedSignal(outcome.messageId ?? ''));
  }

  /** Returns why a running function must fail, if it must: it is waiting for a signal that a loser has swallowed. */
  whileRunning(open: ReadonlyMap<string, Operation>): string | undefined {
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
    if (open.size === 0) return undefined;
    const { turnNumber, opaqueLoserTurn } = this.races;
    const forgotten = [...open.values()].filter(({ kind, readers, calledInTurn }) => {
      const isNew = calledInTurn === turnNumber;
      // An older sleep may be a reminder in the background, which the end of the run is meant to cancel.
      const isWork = kind === 'sleep' ? isNew && readers.isAwaited : kind !== 'signal';
      // An open call is no mistake if it may belong to an opaque loser. An older call may belong to any of them. A call
      // of this turn can only belong to one that entered its race in this turn.
      const mayHaveLost = isNew ? opaqueLoserTurn === turnNumber : opaqueLoserTurn !== undefined;
      return isWork && !readers.isAbandoned && !mayHaveLost;
    });
    return forgotten.length === 0 ? undefined : notAwaitedReason(forgotten);
  }
}
