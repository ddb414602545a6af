import type { Operation } from '../operation.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/** The field that leads from a call to the latest call of one kind in the chain of outcomes before it. */
type Link = 'previousEffect' | 'previousIrreversible' | 'previousSignal';

/** Returns the latest call of interest in the chain that ends with `call`. `lostTo` is empty if the races are not known. */
type Chooser = (call: Operation, lostTo: readonly Readers[]) => Operation | undefined;

/** The call whose outcome has ended a loser. */
interface LastCall {
  readonly call: Operation;
  /** The turn that called a `Promise.all` which has got a value from the same outcome. */
  readonly joinedTurn: number | undefined;
}

/**
 * Finds the work of the losers whose calls `AsyncEntrants` could not deduce.
 *
 * Such a loser has either ended on the outcome of a call, or awaits a call that is still open. A chain of outcomes has
 * led to that call. The part that has also led to the race belongs to the code around it, and the rest is the loser's.
 * That is only a guess, so it may fail a run but must not compensate it.
 */
export class UnknownLosers {
  readonly #lastCalls = new Map<Readers, LastCall>();
  /** For each turn that has started a race: the call whose outcome it has delivered. */
  readonly #causes = new Map<number, Operation>();

  constructor(private readonly races: Races) {}

  /** Called after the turn that has delivered an outcome. */
  delivered(call: Operation): void {
    const { settledLoser, joinedTurn, enteredTurn, turnNumber } = this.races;
    if (settledLoser !== undefined && call.readers.isAwaited) this.#lastCalls.set(settledLoser, { call, joinedTurn });
    if (enteredTurn === turnNumber) this.#causes.set(turnNumber, call);
  }

  /** Finds a call of a loser that still awaits one of `open`. */
  findInPending(open: Iterable<Operation>, link: Link, pick: Chooser): Operation | undefined {
    const picked = [...open].flatMap((call) => (call.readers.isAwaited && pick(call, [])) || []);
    if (picked.length === 0) return undefined;
    const shared = this.#leadingTo(this.races.ofOpaqueLosers, link, 0);
    return picked.find((call) => !shared.has(call));
  }

  /** Finds a call of a loser that has ended, and that the function has not awaited again. */
  findInEnded(link: Link, pick: Chooser): Operation | undefined {
    for (const [loser, last] of this.#lastCalls) {
      const lostTo = loser.isLost ? loser.lostTo.filter((race) => !this.#isJoined(race, last)) : [];
      const picked = lostTo.length === 0 ? undefined : pick(last.call, lostTo);
      if (picked && !this.#leadingTo(loser.lostTo, link, picked.calledInTurn).has(picked)) return picked;
    }
    return undefined;
  }

  /**
   * Whether the loser is an item of a pool: other work has won its race, and the function has then passed the same list
   * to `Promise.all`, or a promise that has ended together with the loser.
   */
  #isJoined(race: Readers, { call, joinedTurn = 0 }: LastCall): boolean {
    if (race.method === 'all' || race.isWonByWait) return false;
    return this.races.isListJoined(race) || (joinedTurn >= race.decidedTurn && !call.followsTurn(joinedTurn));
  }

  /** The calls on the chain `link` that have led to these races, back to the turn `firstTurn`. */
  #leadingTo(races: readonly Readers[], link: Link, firstTurn: number): Set<Operation> {
    const found = new Set<Operation>();
    for (const { enteredTurn } of races) {
      let call = this.#causes.get(enteredTurn);
      for (; call !== undefined && call.calledInTurn >= firstTurn && !found.has(call); call = call[link])
        found.add(call);
    }
    return found;
  }
}
