import { rootRunIdOf, type StartLimit } from '../../../scheduler/model/index.js';
import { paceOf } from '../../../scheduler/dispatcher/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { watching, firstViolation } from '../../watching.js';
import { PacedStarts, START_FACTS, type Start } from './paced-starts.js';
import { tasksOf } from '../workloads/workload.js';
import { onTwoNodes } from '../reachability.js';
import { groupBy } from '../../../runtime/collections/lists.js';

/**
 * The fraction by which a dispatcher's clock may run fast. One drift fault adds 0.05%, and a node can get several in
 * one simulation.
 */
const CLOCK_GAINS = 0.002;
/** A tolerance for rounding. The dispatcher and this check both round times to whole milliseconds. */
const ROUNDED_MS = 2;

/** Returns the minimum simulated time that has passed when a dispatcher's clock has advanced by `waitedMs`. */
export function leastTrueMs(waitedMs: number): number {
  return waitedMs * (1 - CLOCK_GAINS) - ROUNDED_MS;
}

/**
 * Checks that rate limits hold, even across dispatcher failovers. The exact commit time of an assignment is unknown. It
 * lies between the send time and the first sighting in the store. An assignment counts towards a time window only if
 * both times fall inside the window. `findTooFast` checks the limit's full period. It also checks shorter intervals,
 * because the dispatcher spreads the starts over the period.
 */
export function ratesKept(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const starts = new PacedStarts();
  // A workflow's limit applies to its steps.
  const limitOf = ({ taskId }: Start): StartLimit | undefined => tasks.get(rootRunIdOf(taskId))?.limit;
  return {
    ...watching(START_FACTS, (fact, record) => starts.add(fact, record)),
    end() {
      const limited = starts.all().filter((start) => limitOf(start) !== undefined);
      const byKey = groupBy(limited, (start) => limitOf(start)!.key);
      return firstViolation(byKey, ([key, ofKey]) => {
        const tooFast = findTooFast(ofKey, limitOf(ofKey[0]!)!);
        return tooFast && `limit ${key}: ${tooFast}`;
      });
    },
  };
}

/** Describes the first period in which more attempts started than the limit allows. */
export function findTooFast(starts: readonly Start[], limit: StartLimit): string | undefined {
  const { starts: most = Infinity, perMs = 0 } = limit;
  const pace = paceOf(limit);
  const bounds = [
    { most, periodMs: perMs },
    { most: pace?.count ?? Infinity, periodMs: pace?.everyMs ?? 0 },
  ];
  for (const { most, periodMs } of bounds) {
    const certainMs = leastTrueMs(periodMs);
    for (const { sentMs } of starts) {
      const within = starts.filter((other) => other.sentMs >= sentMs && other.seenMs < sentMs + certainMs);
      if (within.length > most) {
        const names = within.map(({ name }) => name).join(', ');
        return `${within.length} started within ${periodMs} ms from ${Math.floor(sentMs)} ms, but the limit is ${most}: ${names}`;
      }
    }
  }
  return undefined;
}

/**
 * A `sometimes` property. It is reached once two different dispatchers have assigned runs with a rate limit. This shows
 * that rate limits were tested across a failover.
 */
export const pacedByTwoDispatchers = onTwoNodes('paced-start-sent');
