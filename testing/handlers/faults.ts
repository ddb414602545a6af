import type { Random } from '../../runtime/ports.js';
import { pickOne } from '../../sim/faults/draws.js';
import type { PlannedFault } from '../../sim/faults/plan.js';

export const HANDLER_FAULTS = Object.freeze(['crash', 'pause', 'partition', 'reset'] as const);
/** A kind of fault that can interrupt a handler. */
export type HandlerFault = (typeof HANDLER_FAULTS)[number];

export const DATABASE_FAULTS = Object.freeze(['database-crash', 'failover'] as const);
type Kind = HandlerFault | (typeof DATABASE_FAULTS)[number];

/** How often each kind is picked, relative to the others. */
const WEIGHTS: Readonly<Record<Kind, number>> = Object.freeze({
  crash: 3,
  pause: 3,
  partition: 1,
  reset: 1,
  'database-crash': 2,
  failover: 2,
});

/** Most outages are long enough for the default lease of 3 s to expire and for the next attempt to finish. */
const OUTAGES_MS = Object.freeze([1_000, 8_000, 8_000, 8_000, 8_000, 12_000, 12_000, 40_000]);
/** How long a crashed worker stays down. `OUTAGES_MS` applies to pauses and partitions. */
const DOWN_MS = Object.freeze([100, 1_000, 5_000]);
const RESET_MS = 100;
/** The durations of a database's outages, its replica's lag and its slow statements. All are shorter than a lease. */
const DATABASE_MS = Object.freeze([20, 200, 1_000]);

/**
 * The maximum gaps between two faults, in steps of the simulator. An HTTP request takes about five steps, and a handler
 * may make hundreds of requests. So each gap is drawn from one of several ranges.
 */
const GAPS_IN_STEPS = Object.freeze([2, 5, 5, 12, 12, 30, 150]);

/** Plans faults that each hit a worker or a database immediately after a random step of a running handler. */
export function drawHandlerFaults(
  random: Random,
  kinds: readonly Kind[],
  count: number,
  databases: readonly string[] = [],
): PlannedFault[] {
  const weighted = kinds.flatMap((kind) => Array<Kind>(WEIGHTS[kind]).fill(kind));
  // A fault starts at the `occurrence`-th `handler-step` observation. The target `observer` is the worker that emitted
  // it.
  let occurrence = 0;
  return Array.from({ length: count }, (_, index) => {
    const fault = pickOne(random, weighted);
    occurrence += random.between(1, pickOne(random, GAPS_IN_STEPS));
    if (fault === 'database-crash' || fault === 'failover')
      return databaseFault(random, fault === 'failover' ? fault : 'crash', index, occurrence, databases);
    return {
      name: `${fault}-${index + 1}`,
      fault,
      at: { on: 'handler-step', occurrence },
      // A partitioned worker loses its lease, but its handlers can still reach the services.
      target: fault === 'partition' ? { kind: 'observer', others: 'servers' } : { kind: 'observer' },
      forMs: fault === 'reset' ? RESET_MS : pickOne(random, fault === 'crash' ? DOWN_MS : OUTAGES_MS),
      params: {},
    };
  });
}

/** Plans delays that make the transactions of concurrent handlers interleave. They interrupt no attempt. */
export function drawSlowStatements(random: Random, databases: readonly string[]): PlannedFault[] {
  return Array.from({ length: databases.length === 0 ? 0 : random.between(0, 4) }, (_, index) =>
    databaseFault(random, 'slow-statement', index, random.between(1, pickOne(random, GAPS_IN_STEPS)), databases),
  );
}

function databaseFault(
  random: Random,
  fault: string,
  index: number,
  occurrence: number,
  databases: readonly string[],
): PlannedFault {
  return {
    name: `${fault}-${index + 1}`,
    fault,
    at: { on: 'handler-step', occurrence },
    target: { kind: 'node', node: pickOne(random, databases) },
    forMs: pickOne(random, DATABASE_MS),
    params: fault === 'failover' ? { lagMs: pickOne(random, DATABASE_MS) } : {},
  };
}
