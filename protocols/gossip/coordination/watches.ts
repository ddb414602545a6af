import type { AnyAddress } from '../../../runtime/actor/address.js';
import { watchClient } from '../../coordinator/index.js';
import { eventsUnder } from './applying.js';
import type { Received } from './messages.js';
import { isLive, reply, notify, type CoordinatorContext, type CoordinatorState } from './state.js';
import { compareNames } from '../peers.js';

const WATCHES_MAX = 10_000;

function nameOfWatch(client: AnyAddress, watchId: string): string {
  return `${client} ${watchId}`;
}

/**
 * Starts a watch, using this replica's local revision numbers. Replaces any existing watch with the same client and id.
 */
export function onWatch(context: CoordinatorContext, state: CoordinatorState, watch: Received<'watch'>): void {
  const { watchId, prefix, fromRevision } = watch;
  const client = context.sender;
  const name = nameOfWatch(client, watchId);
  if (watch.ifMissing === true && state.watches.has(name)) return;
  if (fromRevision < 0) {
    const detail = `fromRevision: ${fromRevision} is negative; use 0 to watch from now on`;
    reply(context, { type: 'failed', requestId: watchId, error: 'invalid', detail });
    return;
  }
  if (state.watches.size >= WATCHES_MAX && !state.watches.has(name)) {
    const detail = `watch: the limit of ${WATCHES_MAX} watches is reached; close some with unwatch`;
    reply(context, { type: 'failed', requestId: watchId, error: 'invalid', detail });
    return;
  }
  if (fromRevision > 0 && fromRevision <= state.compactedRevision) {
    reply(context, { type: 'watch-ended', watchId, error: 'compacted' });
    return;
  }
  const firstRevision = fromRevision === 0 ? state.replica.revision + 1 : fromRevision;
  state.watches.set(name, { client, watchId, prefix, firstRevision });
  watchClient(context, client);
  reply(context, { type: 'watch-started', watchId, revision: firstRevision });
  if (fromRevision === 0) return;
  for (const past of state.history) {
    const events = past.revision < fromRevision ? [] : eventsUnder(past, prefix);
    if (events.length > 0) notify(context, client, { type: 'watch-events', watchId, revision: past.revision, events });
  }
}

export function onUnwatch(
  context: CoordinatorContext,
  state: CoordinatorState,
  { watchId }: Received<'unwatch'>,
): void {
  state.watches.delete(nameOfWatch(context.sender, watchId));
}

export function onWatchMembers(context: CoordinatorContext, state: CoordinatorState): void {
  if (!state.memberWatchers.includes(context.sender)) {
    if (state.memberWatchers.length >= WATCHES_MAX) {
      const detail = `watch-members: the limit of ${WATCHES_MAX} watchers is reached`;
      return reply(context, { type: 'failed', requestId: '', error: 'invalid', detail });
    }
    state.memberWatchers.push(context.sender);
  }
  watchClient(context, context.sender);
  notifyMembers(context, state, context.sender);
}

/** Sends the local membership view to a client. A suspect counts as alive until it is declared dead. */
export function notifyMembers(context: CoordinatorContext, state: CoordinatorState, client: AnyAddress): void {
  const members = [...state.statusOf.keys()].sort(compareNames).map((node) => ({ node, alive: isLive(state, node) }));
  notify(context, client, { type: 'members', members });
}

export function forgetClient(state: CoordinatorState, client: AnyAddress): void {
  for (const [name, watch] of state.watches) if (watch.client === client) state.watches.delete(name);
  const index = state.memberWatchers.indexOf(client);
  if (index >= 0) state.memberWatchers.splice(index, 1);
}
