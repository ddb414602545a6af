import type { Operation } from '../operation.js';
import { allIn, type Past } from './causes.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/**
 * Finds the work of the losers whose calls `AsyncEntrants` could not deduce.
 *
 * If a function ends with such a loser, any outcome that it has not waited for may be that loser's. So may one that it
 * has waited for only because they share a lock. Both are guesses, so they may fail a run but must not compensate it.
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
    // `AsyncEntrants` can pair a function with the wrong call. So trust it only if that call was a sleep.
    const isDeadline = settled.hasAdopted && call.kind === 'sleep';
    const isKnown = !call.readers.isAwaited && (isDeadline || settled.origin !== undefined);
    if (!isKnown) this.#lastCalls.set(settled, call);
  }

  /**
   * Finds an effect or a signal whose outcome may have gone only to such a loser.
   * @param signals The waits that have taken a signal which the function must read.
   */
  find(work: readonly Operation[], signals: readonly Operation[], open: readonly Operation[]): Operation | undefined {
    const ended = [...this.#lastCalls].filter(([loser]) => loser.isLost);
    if (this.races.areLosersKnown && ended.length === 0) return undefined;
    const missedBy = (pasts: readonly Past[]): ((call: Operation) => boolean) => {
      const past = allIn([this.end, ...pasts]);
      return (call) => !past.has(call.promise);
    };
    const [effects, waits, isMissed] = [work.filter(mayBeOfLoser), signals.filter(mayBeOfLoser), missedBy([])];
    // A loop that waits for its next signal has finished its round.
    const names = new Set(waits.filter(isMissed).map(({ signalName }) => signalName));
    const rounds = open.filter(({ signalName }) => names.has(signalName)).map(({ past }) => past);
    // The steps of a rejected `Promise.all` were wanted, so a branch may finish them.
    const branches = ended.filter(([loser, { kind }]) => kind !== 'call' && loser.lostRaces.length === 0);
    const isUnfinished = missedBy([...rounds, ...branches.map(([{ past }]) => past)]);
    const halfway = open.filter(({ readers, signalName }) => readers.isAwaited && !names.has(signalName));
    const own = this.#ownOf(
      ended.map(([loser]) => loser),
      halfway,
    );
    const isOwn = ({ promise, readers }: Operation): boolean => own.has(promise) && !readers.isLost;
    return (
      effects.findLast((call) => isOwn(call) || (call.hasUndo ? isMissed : isUnfinished)(call)) ??
      waits.findLast(missedBy(rounds))
    );
  }

  /**
   * What the losers have waited for, and the code around their races had not. The items of a pool do not count: other
   * work wins its races, and a `Promise.all` follows.
   */
  #ownOf(ended: readonly Readers[], open: readonly Operation[]): ReadonlySet<Past> {
    const { joinedTurn, opaqueLosers } = this.races;
    const isFinal = ({ isWonByWait, decidedTurn }: Readers): boolean => isWonByWait || joinedTurn < decidedTurn;
    const givenUp = ended.filter(({ lostRaces }) => lostRaces.some(isFinal));
    const before = allIn([...givenUp, ...opaqueLosers].map(({ pastOfRace }) => pastOfRace));
    return allIn([...givenUp, ...open].map(({ past }) => past)).difference(before);
  }
}

/** The other rules cover a call that is itself in a race, or that no code has awaited. */
function mayBeOfLoser({ isDelivered, readers }: Operation): boolean {
  return isDelivered && readers.wasAwaited && (!readers.isLost || readers.isAdopted);
}
