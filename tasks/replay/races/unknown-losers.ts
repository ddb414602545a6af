import type { Operation } from '../operation.js';
import { allIn, type Past } from './causes.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/**
 * Finds the work of the losers whose calls `AsyncEntrants` could not deduce.
 *
 * If a function ends with such a loser, any outcome that it has not waited for may be that loser's. It could also
 * belong to code in the background, so this may fail a run but must not compensate it.
 */
export class UnknownLosers {
  /** The past of the function's end. */
  end: Past;
  /** The opaque promises that have settled and may have lost, each with the call whose outcome has settled it. */
  readonly #lastCalls = new Map<Readers, Operation>();

  constructor(private readonly races: Races) {}

  /** Called after the turn that has delivered an outcome. */
  delivered(call: Operation): void {
    const { settledLoser, settledBranch } = this.races;
    const settled = settledLoser ?? settledBranch;
    if (settled === undefined) return;
    // An adoption is a guess too, so it is trusted only for a deadline.
    const isDeadline = settled.hasAdopted && call.kind === 'sleep';
    const isKnown = !call.readers.isAwaited && (isDeadline || settled.origin !== undefined);
    if (!isKnown) this.#lastCalls.set(settled, call);
  }

  /**
   * Finds an effect or a signal whose outcome may have gone only to such a loser.
   * @param signals The waits that have taken a signal which the function must read.
   */
  find(work: readonly Operation[], signals: readonly Operation[], open: readonly Operation[]): Operation | undefined {
    const { areLosersKnown, opaqueLoserTurn = Infinity } = this.races;
    if (areLosersKnown && !this.#lastCalls.keys().some(({ isLost }) => isLost)) return undefined;
    const missedBy = (pasts: readonly Past[]): ((call: Operation) => boolean) => {
      const past = allIn([this.end, ...pasts]);
      return (call) => mayBeOfLoser(call) && !past.has(call.promise);
    };
    const isMissed = missedBy([]);
    // A loop that waits for its next signal has finished its round.
    const names = new Set(signals.filter(isMissed).map(({ signalName }) => signalName));
    const rounds = open.filter(({ signalName }) => names.has(signalName));
    // The steps of a rejected `Promise.all` were wanted, so a branch may finish them.
    const branches = [...this.#lastCalls].filter(
      ([one, { kind }]) => kind !== 'call' && one.isLost && one.lostRaces.length === 0,
    );
    const roundPasts = rounds.map(({ past }) => past);
    const isUnfinished = missedBy([...roundPasts, ...branches.map(([branch]) => branch.past)]);
    // The function may have waited for a loser's step only because they share a lock. The loser has then gone on.
    const halfway = open.filter((call) => call.readers.isAwaited && !rounds.includes(call));
    const followed = new Set(halfway.flatMap((call) => [call.previousEffect, call.previousIrreversible]));
    const isFollowed = (call: Operation): boolean => followed.has(call) && call.deliveredInTurn > opaqueLoserTurn;
    return (
      work.findLast((call) => isFollowed(call) || (call.hasUndo ? isMissed : isUnfinished)(call)) ??
      signals.findLast(missedBy(roundPasts))
    );
  }
}

/** The other rules cover a call that is itself in a race, or that no code has awaited. */
function mayBeOfLoser({ isDelivered, readers }: Operation): boolean {
  return isDelivered && readers.wasAwaited && (!readers.isLost || readers.isAdopted);
}
