import type { Operation } from '../operation.js';
import { unclaimedReason } from '../reasons.js';
import type { Races } from './races.js';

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
    const { next, losers } = this.#inTheWay(open) ?? {};
    const loser = losers?.find((work) => !isOpenChild(work));
    return loser && unclaimedReason(loser, next);
  }

  /** The children that must be cancelled, and end, before the next step or child starts. */
  childrenToStop(open: ReadonlyMap<string, Operation>): readonly Operation[] {
    return this.#inTheWay(open)?.losers.filter(isOpenChild) ?? [];
  }

  /** The unclaimed work that a wait has beaten, if the function is about to start `next`, which is not harmless. */
  #inTheWay(open: ReadonlyMap<string, Operation>): { next: Operation; losers: Operation[] } | undefined {
    if (!this.races.mayHaveOutrunWork) return undefined;
    const next = open.values().find(mustWaitForLosers);
    if (next === undefined) return undefined;
    const losers = this.#among(open).filter(({ readers }) => readers.lostRaces.some((race) => race.isWonByWait));
    return losers.length === 0 ? undefined : { next, losers };
  }

  #among(open: ReadonlyMap<string, Operation>): Operation[] {
    return [...this.#ended, ...open.values()].filter(isUnclaimed);
  }
}

export function isUnclaimed({ isIrreversible, readers }: Operation): boolean {
  return isIrreversible && readers.isLost && readers.lostRaces.length > 0;
}

export function isOpenChild({ kind, started, ended }: Operation): boolean {
  return kind === 'call' && started !== undefined && ended === undefined;
}

export function mustWaitForLosers(call: Operation): boolean {
  return call.isAboutToStart && !call.isHarmless && !call.readers.isLost;
}
