import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Operation } from '../operation.js';
import { unclaimedReason } from '../reasons.js';
import type { Races } from './races.js';
import type { Readers } from './readers.js';

/**
 * Tracks the steps and children without an `undo` that have started, and then lost a `Promise.race` or `Promise.any`.
 * They are *unclaimed* until the function awaits them again. It may otherwise do their work a second time, for example
 * by shipping with another carrier.
 *
 * So the run must not succeed with unclaimed work. If a deadline or a signal has won, the next step is likely to be that
 * second shipment, and does not start either. If other work has won, the function is usually running a pool, and will
 * await the losers later.
 */
export class UnclaimedWork {
  /** The work that has ended, and whose outcome no code may have got. */
  readonly #ended = new Set<Operation>();

  constructor(private readonly races: Races) {}

  ended(operation: Operation): void {
    if (operation.isIrreversible) this.#ended.add(operation);
  }

  /** Called after the turn that has delivered an outcome. */
  delivered(operation: Operation): void {
    const { hadLost, outcome, readers } = operation;
    if (hadLost || !this.#ended.has(operation)) return;
    // A result can wait in a `Promise.all` that loses later.
    if (outcome.error !== undefined || !readers.isBare || readers.openRaces.length === 0) this.#ended.delete(operation);
  }

  /** Unclaimed work that may have had its effect. An open child does not count, because its end will say so. */
  find(open: ReadonlyMap<string, Operation>): Operation | undefined {
    return this.#among(open).find((work) => !isOpenChild(work));
  }

  /** Returns why a running function must fail before it starts its next step or child, if it must. */
  whyNotToGoOn(open: ReadonlyMap<string, Operation>): string | undefined {
    if (!this.races.mayHaveOutrunWork) return undefined;
    for (const loser of this.#among(open)) {
      const next = isOpenChild(loser) ? undefined : successorOf(loser.readers.lostRaces.filter(isWonByWait), open);
      if (next !== undefined) return unclaimedReason(loser, next);
    }
    return undefined;
  }

  /**
   * The children that must be cancelled, and end, before the next step or child starts. That includes those of a rejected
   * `Promise.all`, which could otherwise ship after the `catch` block has refunded.
   */
  childrenToStop(open: ReadonlyMap<string, Operation>): readonly Operation[] {
    if (!this.races.mayHaveOutrunWork || !open.values().some(mustWaitForLosers)) return [];
    const hasSuccessor = new Map<Readers | undefined, boolean>();
    return [...open.values()].filter((call) => {
      if (!isOpenChild(call) || call.hasUndo || !call.readers.isLost) return false;
      const races = call.readers.lostTo.filter((race) => race.method === 'all' || race.isWonByWait);
      return getOrInsert(hasSuccessor, races.at(-1), () => successorOf(races, open) !== undefined);
    });
  }

  #among(open: ReadonlyMap<string, Operation>): Operation[] {
    return [...this.#ended, ...open.values()].filter(isUnclaimed);
  }
}

export function isUnclaimed({ isIrreversible, readers }: Operation): boolean {
  return isIrreversible && readers.isLost && readers.lostRaces.length > 0;
}

function isWonByWait(race: Readers): boolean {
  return race.isWonByWait;
}

/**
 * The work that is about to start after these races. Concurrent code does not count while the code that follows a race is
 * still busy, because that may yet await its loser again.
 */
function successorOf(races: readonly Readers[], open: ReadonlyMap<string, Operation>): Operation | undefined {
  if (races.length === 0) return undefined;
  const turn = races.reduce((last, race) => Math.max(last, race.decidedTurn), 0);
  const calls = [...open.values()];
  const following = calls.filter((call) => call.followsTurn(turn) && !call.readers.isAbandoned);
  return (following.length > 0 ? following : calls).find(mustWaitForLosers);
}

export function isOpenChild({ kind, started, ended }: Operation): boolean {
  return kind === 'call' && started !== undefined && ended === undefined;
}

export function mustWaitForLosers(call: Operation): boolean {
  return call.isAboutToStart && !call.isHarmless && !call.readers.isLost;
}
