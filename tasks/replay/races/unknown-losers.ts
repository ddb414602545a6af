import type { Operation } from '../operation.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/**
 * Finds the work of the losers whose calls `AsyncEntrants` could not deduce.
 *
 * If a function ends with such a loser, any outcome that its end does not depend on may be that loser's. It could also
 * belong to code in the background, so this may fail a run but must not compensate it.
 */
export class UnknownLosers {
  /** The opaque promises that have settled and may have lost, each with the call whose outcome has settled it. */
  readonly #lastCalls = new Map<Readers, Operation>();

  constructor(private readonly races: Races) {}

  /** Called after the turn that has delivered an outcome. */
  delivered(call: Operation): void {
    const { settledLoser, settledBranch } = this.races;
    const settled = settledLoser ?? settledBranch;
    if (settled !== undefined && call.readers.isAwaited) this.#lastCalls.set(settled, call);
  }

  /** The turns that have ended a branch of a rejected `Promise.all`. Its steps were wanted, so they may finish. */
  get finishedBranchTurns(): number[] {
    return [...this.#lastCalls].flatMap(([branch, { kind, deliveredInTurn }]) =>
      kind !== 'call' && branch.isLost && branch.lostRaces.length === 0 ? deliveredInTurn : [],
    );
  }

  /**
   * Finds the last of `calls` whose outcome may have gone only to such a loser.
   * @param excusedTurns The outcomes that these turns depend on do not count.
   */
  findAmong(calls: readonly Operation[], excusedTurns: () => readonly number[] = () => []): Operation | undefined {
    const { areLosersKnown, causes } = this.races;
    if (areLosersKnown && !this.#lastCalls.keys().some(({ isLost }) => isLost)) return undefined;
    const isInPast = causes.pastOf([causes.turn, ...excusedTurns()]);
    const isKnownLoser = ({ readers }: Operation): boolean => readers.isLost && !readers.isAdopted;
    return calls.findLast((call) => call.isDelivered && !isInPast(call.deliveredInTurn) && !isKnownLoser(call));
  }
}
