import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { workPrefix } from '../../store/keys.js';
import { addTo, mirrorRevision, MIRRORS } from '../base-state.js';
import { paceOf } from '../limits/pace.js';
import { limitsOf } from '../limits/quotas.js';
import { firstRun } from '../queues/queues.js';
import { countEnded } from '../reservation/state.js';
import type { LeaderState } from '../state.js';
import type { FreeWorker } from './roster.js';

/** Returns the workers that have a free slot. Reserved slots and assignments in flight count as used. */
export function findFreeWorkers({ store, leadership }: LeaderState): FreeWorker[] {
  const { roster, assignments, reservations } = leadership;
  const promised = new Map<string, number>();
  const work = entriesOf(store, MIRRORS.work);
  for (const { worker } of reservations.slots.values()) addTo(promised, worker, 1);
  const shown = mirrorRevision(store, MIRRORS.work);
  for (const [runId, { worker, revision }] of assignments.inFlight) {
    // Once an assignment has reached the watch cache, the run is counted in `held` or has ended.
    const isShown = (revision > 0 && revision <= shown) || work.has(workPrefix(worker) + runId);
    if (worker !== '' && !isShown) addTo(promised, worker, 1);
  }
  const ended = countEnded(reservations, store);
  const free: FreeWorker[] = [];
  for (const { name, entry, announcement, unroutedTypes, probed } of roster.workers) {
    const { prefetch = 0 } = announcement;
    const slots = announcement.slots + prefetch;
    // A slot is freed as soon as its attempt ends, before the result is stored. This is capped at `slots` attempts.
    // Otherwise a worker that cannot reach the store would keep getting runs and losing their results.
    const running = (roster.held.get(name) ?? 0) - Math.min(ended.get(name) ?? 0, slots);
    const slotsFree = slots - running - (promised.get(name) ?? 0);
    if (slotsFree > 0) free.push({ name, entry, announcement, unroutedTypes, probed, slotsFree, prefetch });
  }
  return free;
}

export function hasSlot({ slotsFree }: FreeWorker): boolean {
  return slotsFree > 0;
}

/** Takes a slot from the matching worker with the most idle slots. */
export function takeSlot(
  workers: readonly FreeWorker[],
  matches?: (worker: FreeWorker) => boolean,
): FreeWorker | undefined {
  let freest: FreeWorker | undefined;
  for (const worker of workers) {
    const isFreer = freest === undefined || idleSlotsOf(worker) > idleSlotsOf(freest);
    if (isFreer && hasSlot(worker) && matches?.(worker) !== false) freest = worker;
  }
  if (freest !== undefined) freest.slotsFree--;
  return freest;
}

/** The worker's free slots, excluding prefetch capacity. Negative if prefetched attempts are waiting at the worker. */
export function idleSlotsOf({ slotsFree, prefetch }: FreeWorker): number {
  return slotsFree - prefetch;
}

/**
 * Rate limits and circuit breakers control when a run starts, so their runs must not be prefetched. If this queue's
 * first run is such a run, prefetching is suspended for the rest of the assignment round. Otherwise prefetched runs
 * would take every freed slot and starve this run. Returns whether this call suspended prefetching.
 */
export function suspendPrefetch(state: LeaderState, workers: readonly FreeWorker[], prefix: string): boolean {
  if (workers.every(({ prefetch }) => prefetch === 0) || !isFirstPaced(state, prefix)) return false;
  for (const worker of workers) {
    worker.slotsFree = idleSlotsOf(worker);
    worker.prefetch = 0;
  }
  return true;
}

function isFirstPaced(state: LeaderState, prefix: string): boolean {
  const task = firstRun(state.leadership.queues, prefix)?.task;
  if (task === undefined) return false;
  return limitsOf(state.store, task).some((limit) => paceOf(limit) !== undefined || limit.breaker !== undefined);
}
