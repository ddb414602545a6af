import { pinLease, unpinLease } from '../../replicated-store/index.js';
import type { CoordinatorTurn } from './state.js';

/*
 * The only member of a cluster need not poll (decision 0038). Its watches never cross the network, and no other node
 * can take over a lease. The coordinator decides when its clients may sleep, and tells them in `watch-started`.
 */

/**
 * After this many requests, the clients wake up and poll as they would in a cluster. A full mailbox drops messages, and
 * only polling recovers from that. The number is well below a mailbox's capacity.
 */
const REQUESTS_PER_WAKE = 1_000;
const AWAKE_MS = 5_000;
const AWAKE_TIMER = 'awake';

/** Call for each read and write. */
export function countRequest(turn: CoordinatorTurn): void {
  const { context, state } = turn;
  if (!state.isSole || ++state.requestsSinceWake < REQUESTS_PER_WAKE) return;
  state.requestsSinceWake = 0;
  context.setTimer(AWAKE_TIMER, AWAKE_MS, { type: 'sleep-due' });
  updateSleep(turn);
}

/** Notifies every watcher if `maySleep` has changed. Waking up also restarts the countdown of the pinned leases. */
export function updateSleep(turn: CoordinatorTurn): void {
  const { context, state } = turn;
  const maySleep = state.isSole && !context.hasTimer(AWAKE_TIMER);
  if (maySleep === state.maySleep) return;
  state.maySleep = maySleep;
  for (const leaseId of state.deadlines.keys()) unpinLease(context, state, leaseId);
  for (const [key, { client, watchId }] of state.watchers) {
    const revision = state.hub.watches.get(key)?.nextRevision;
    if (revision !== undefined) context.send(client, { type: 'watch-started', watchId, revision, maySleep });
  }
}

/** Stops a lease's countdown until the clients wake up. Returns false if they are awake or the lease is ending. */
export function pinWhileAsleep({ context, state }: CoordinatorTurn, leaseId: string): boolean {
  return state.maySleep && pinLease(context, state, leaseId);
}
