// Ranks the holds of trials with two interruptions. There are many such trials, so the rule is stricter than for one hold. A hold
// *splits* a request into two parts, and is promising only if both parts conflict with the work that runs in between.
import { changesData, conflicts, locksOf, type DataUse } from '../access/conflicts.js';
import { isSameTrigger } from '../ordering/messages.js';
import type { PlannedFault } from '../../faults/plan.js';
import { TIER } from './candidate.js';
import { isVisible } from './place.js';
import type { Statement } from './timeline.js';
import { nameOf, NEARBY_STATEMENTS, type Workload } from './workload.js';

export interface Split {
  readonly before: readonly Statement[];
  readonly after: readonly Statement[];
}

/** Splits a statement's work where a hold of that statement, or of its reply, stops it. */
export function splitAt({ chain, index, reply }: Statement, hold: PlannedFault): Split {
  const at = reply !== undefined && isSameTrigger(reply.at, hold.at) ? index + 1 : index;
  return {
    before: chain.slice(Math.max(0, at - NEARBY_STATEMENTS), at),
    after: chain.slice(at, at + NEARBY_STATEMENTS),
  };
}

/**
 * Returns a test for whether a statement conflicts with any of `others`. A conflict does not count if only routine statements write
 * the data, as when each request updates the user's `last_seen`.
 */
export function contestedBy(workload: Workload, others: readonly Statement[]): (statement: Statement) => boolean {
  const isWriter = (one: Statement): boolean => !workload.isRoutine(one) && locksOf(one).touches.length > 0;
  const [all, writers] = [others.map(effectOf), others.filter(isWriter).map(effectOf)];
  return (statement) => {
    const effect = effectOf(statement);
    return (isWriter(statement) ? all : writers).some((other) => conflicts(effect, other));
  };
}

/** Until its transaction commits, a write only locks its rows, and nobody notices an insert. */
function effectOf(statement: Statement): DataUse {
  const { database, touches } = statement;
  if (isVisible(statement)) return { database, touches };
  const noticed = touches.filter(({ mode }) => mode !== 'insert');
  return { database, touches: noticed.map((touch) => (changesData(touch) ? { ...touch, mode: 'lock' } : touch)) };
}

/** The tier of a hold during which `others` run. */
export function tierOf(workload: Workload, split: Split, others: readonly Statement[]): number {
  const missing = neighboursOf(workload, split, others).filter((one) => one === undefined).length;
  return missing === 0 ? TIER.first : TIER.second + missing;
}

/** Holds of the same group lie between the same two conflicts with `others`, and so probably have the same effect. */
export function groupOf(workload: Workload, statement: Statement, split: Split, others: readonly Statement[]): string {
  const neighbours = neighboursOf(workload, split, others);
  // Without two conflicts, whatever matters is in memory, and any place may be the one.
  const places = neighbours.includes(undefined) ? [statement] : neighbours;
  return JSON.stringify([nameOf(statement), places.map((one) => [one?.index, one?.shape])]);
}

/** The last conflict before the hold, and the first one after it. */
function neighboursOf(workload: Workload, split: Split, others: readonly Statement[]): (Statement | undefined)[] {
  const isContested = contestedBy(workload, others);
  return [split.before.findLast(isContested), split.after.find(isContested)];
}
