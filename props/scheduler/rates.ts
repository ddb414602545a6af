import type { StartLimit } from '../../scheduler/definitions/start-limit.js';
import { paceOf } from '../../scheduler/dispatcher/pace.js';
import type { Lookout, Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { runIdOf } from '../../scheduler/store/keys.js';
import { watching } from '../watching.js';
import { tasksOf } from './users/workload.js';

/** An attempt was given to a worker somewhen between these two moments of true time. */
interface Start {
  readonly name: string;
  readonly sentMs: number;
  readonly seenMs: number;
}

/**
 * By so much the clock of a dispatcher may go faster than true time: that of a bad quartz gains 0.05 %, and in a run
 * several such faults may strike one node.
 */
const CLOCK_GAINS = 0.002;
/** Times are whole milliseconds on both sides. */
const ROUNDED_MS = 2;

/** How much true time has passed at least, when a dispatcher has waited for so long. */
export function leastTrueMs(waitedMs: number): number {
  return waitedMs * (1 - CLOCK_GAINS) - ROUNDED_MS;
}

/**
 * In no period more attempts are given to workers than the rate of their limit allows, whoever gives them out; nor in any
 * of the steps over which they are spread. When the store took an assignment nobody tells; but it was after it was
 * sent, and before anybody saw it.
 */
export function ratesKept(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const sentMs = new Map<string, number>();
  const starts = new Map<string, Start>();
  const limits = new Map<string, StartLimit>();
  return {
    ...watching(['paced-start-sent', 'execution-changed'], (fact, { atUs }) => {
      const atMs = atUs / 1000;
      const name = `${fact.executionId}#${fact.attempt}`;
      if (fact.type === 'paced-start-sent') {
        // Where it was sent again, either may be what the store took.
        if (!sentMs.has(name)) sentMs.set(name, atMs);
        return undefined;
      }
      // The steps of a workflow have its limit.
      const limit = tasks.get(runIdOf(fact.taskId))?.limit;
      const sent = sentMs.get(name);
      if (fact.state !== 'RUNNING' || limit === undefined || sent === undefined || starts.has(name)) return undefined;
      starts.set(name, { name, sentMs: sent, seenMs: atMs });
      limits.set(name, limit);
      return undefined;
    }),
    end() {
      const byKey = new Map<string, Start[]>();
      for (const [name, start] of starts) {
        const key = limits.get(name)!.key;
        byKey.set(key, [...(byKey.get(key) ?? []), start]);
      }
      for (const [key, ofKey] of byKey) {
        const limit = limits.get(ofKey[0]!.name)!;
        const tooFast = findTooFast(ofKey, limit);
        if (tooFast !== undefined) return `limit ${key}: ${tooFast}`;
      }
      return undefined;
    },
  };
}

/** The first period in which more began than a limit allows, in words. */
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
        return `${within.length} began within ${periodMs} ms from ${Math.floor(sentMs)} ms on, of ${most}: ${names}`;
      }
    }
  }
  return undefined;
}

/** Rates hold over a change of dispatchers: two have given out work under one. */
export const pacedByTwoDispatchers = (): Lookout => {
  const dispatchers = new Set<string>();
  return watching(['paced-start-sent'], (_fact, { node }) => dispatchers.add(node).size > 1);
};
