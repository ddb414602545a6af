import { nodeOf } from '../../../runtime/actor/address.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { durableType } from '../../model/routing/offer.js';
import { KEYS } from '../../store/keys.js';
import { isUnchanged } from '../../store/operations.js';
import { isRunReturning } from '../assign/assignments.js';
import type { DispatcherContext } from '../messages.js';
import type { LeaderState } from '../state.js';
import { isLive } from '../workers/liveness.js';
import { acceptsUnrouted, type FreeWorker, type KnownWorker } from '../workers/roster.js';
import { findFreeWorkers, hasSlot, idleSlotsOf, takeSlot } from '../workers/slots.js';
import { reserveStart } from './fence.js';
import { ASK_AGAIN, type Slots } from './protocol.js';
import type { PendingRequest } from './state.js';
import { isGathering, noteGranted } from './waves.js';

/* Decides which worker slots a reservation request gets. */

/** The workers with free slots, and the strategy for choosing among them. */
interface Supply {
  readonly workers: readonly FreeWorker[];
  readonly take: (workers: readonly FreeWorker[]) => FreeWorker | undefined;
}

/** Takes each slot from the worker with the most free slots. */
export function evenSupply(context: DispatcherContext, state: LeaderState): Supply {
  return { workers: findFreeWorkers(state).filter((worker) => isLive(context, state, worker)), take: takeSlot };
}

/** Returns the free slots for the waiting requests. Returns undefined while slots are being collected into a batch. */
export function supplyForLine(context: DispatcherContext, state: LeaderState): Supply | undefined {
  const { waiting, wave } = state.leadership.reservations;
  const even = evenSupply(context, state);
  const free = even.workers.reduce((sum, worker) => sum + (takesAll(worker, waiting[0]!) ? worker.slotsFree : 0), 0);
  const wanted = waiting.reduce((sum, { executionIds }) => sum + executionIds.length, 0);
  if (free >= wanted) return even;
  return isGathering(wave, free, context.nowMs()) ? undefined : { workers: even.workers, take: takeFirstSlot };
}

/**
 * Fills one worker before the next, so that each worker writes its results in larger batches. Used when there are more
 * runs than slots, so every worker is filled anyway.
 */
function takeFirstSlot(workers: readonly FreeWorker[]): FreeWorker | undefined {
  const first = workers.find((worker) => idleSlotsOf(worker) > 0) ?? workers.find(hasSlot);
  if (first !== undefined) first.slotsFree--;
  return first;
}

/** Responds with free slots. Returns false without responding if there are none, or if due runs need them first. */
export function grantSlots(
  context: DispatcherContext,
  state: LeaderState,
  request: PendingRequest,
  supply: Supply,
): boolean {
  const { leadership } = state;
  const { slots, wave, fence } = leadership.reservations;
  if (leadership.assignments.isBehind || isRunReturning(state, request.types)) return false;
  const workers = supply.workers.filter((worker) => hasSlot(worker) && takesAll(worker, request));
  if (workers.length === 0) return false;
  const requester = nodeOf(request.replyTo.to);
  // Among equally free workers, prefer the requester's node. It is known to be alive and is closest to the caller.
  workers.sort((left, right) => Number(right.name === requester) - Number(left.name === requester));
  const { counts, granted, heldBack } = takeSlots(context, state, request, { workers, take: supply.take });
  noteGranted(wave, granted, context.nowMs());
  // The reservation expires when the API actor's transaction would have timed out.
  const untilMs = context.nowMs() + state.options.store.giveUpMs;
  for (const [{ name }, count] of counts) {
    for (const runId of granted.splice(0, count)) slots.set(runId, { worker: name, untilMs });
  }
  const reserved = [...counts].map(([{ name, entry, announcement }, count]): Slots => {
    const guards = [leadership.guard, isUnchanged(entry.key, entry.modRevision)];
    const own = { count, worker: name, session: announcement.session, token: leadership.token, guards };
    const durableTypes = announcement.offer?.types?.filter((type) => type.startsWith(durableType(''))) ?? [];
    return durableTypes.length === 0 || state.clusterVersion === OLDEST_VERSION ? own : { ...own, durableTypes };
  });
  const isLimited = request.limits.length > 0;
  context.answer(request.replyTo, {
    type: 'slots-reserved',
    reserved,
    pauseMs: ASK_AGAIN,
    ...((isLimited || heldBack.length > 0) && { heldBack }),
    ...(isLimited && { limitGuard: isUnchanged(KEYS.dispatcher, fence.revision ?? 0) }),
  });
  // Lets the simulator depose the leader while the runs are being created.
  if (context.faultPoint('dispatcher.resign-early')) context.setTimer('resign', 1, { type: 'resign-now' });
  return true;
}

/** Takes a slot for each run while any are free. Returns the count per worker and the runs that got one. */
function takeSlots(
  context: DispatcherContext,
  state: LeaderState,
  { executionIds, limits }: PendingRequest,
  { workers, take }: Supply,
): { readonly counts: Map<FreeWorker, number>; readonly granted: string[]; readonly heldBack: number[] } {
  const counts = new Map<FreeWorker, number>();
  const granted: string[] = [];
  const named = new Set<string>();
  const heldBack: number[] = [];
  const nowMs = context.nowMs();
  for (let place = 0; place < executionIds.length && workers.some(hasSlot); place++) {
    const runId = executionIds[place]!;
    const limit = limits[place] ?? null;
    // Reservations are keyed by run id. A duplicate would overwrite the original, whose slot would then look free.
    const isRepeated = named.has(runId) || state.leadership.reservations.slots.has(runId);
    named.add(runId);
    const mayStart = !isRepeated && (limit === null || reserveStart(state, runId, limit, nowMs));
    const worker = mayStart ? take(workers) : undefined;
    if (worker === undefined) {
      heldBack.push(place);
      continue;
    }
    granted.push(runId);
    counts.set(worker, (counts.get(worker) ?? 0) + 1);
  }
  return { counts, granted, heldBack };
}

export function takesAll(worker: KnownWorker, { types }: PendingRequest): boolean {
  return types === null ? worker.unroutedTypes === null : types.every((type) => acceptsUnrouted(worker, type));
}
