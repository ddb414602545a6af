import { isWithin } from '../../../runtime/actor/address.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import { watchClient, type CoordinatorError, type WatchEvent } from '../../coordinator/index.js';
import { query } from '../../replicated-store/index.js';
import { addWatch, isCompacted, removeWatch, takeBatch, watchesOf } from '../../store/index.js';
import { answerClient } from './replies.js';
import type { Client, CoordinatorMessageOf, CoordinatorTurn } from './state.js';

const EVENTS_PER_BATCH = 1000;

/** The maximum number of watches per member, across all clients. */
const WATCHES_MAX = 10_000;

/**
 * Starts a watch. Watches are served from the changes that this replica applies, so events arrive in revision order
 * without gaps or duplicates. The history is bounded, and a watch from an older revision ends with `compacted`.
 */
export function onWatch(turn: CoordinatorTurn, message: CoordinatorMessageOf<'watch'>): void {
  const { context, state } = turn;
  const { watchId, prefix, fromRevision } = message;
  const replyTo = context.replyTo();
  const client = context.sender;
  if (message.ifMissing === true && state.watchers.has(watchKey(client, watchId))) return;
  if (!isWithin(context.node, client) || fromRevision < 0 || state.watchers.size >= WATCHES_MAX) {
    return answerClient(turn, replyTo, { type: 'watch-ended', watchId, error: 'invalid' });
  }
  if (fromRevision > 0) return startWatch(turn, replyTo, client, watchId, prefix, fromRevision);
  // A watch that starts at the current revision needs a read index, because this replica may lag behind the commit
  // index.
  const continuation = { for: 'watch', replyTo, client, watchId, prefix } as const;
  query(context, state, { kind: 'revision' }, continuation);
}

export function startWatch(
  turn: CoordinatorTurn,
  replyTo: ReplyTo,
  client: Client,
  watchId: string,
  prefix: string,
  fromRevision: number,
): void {
  const { context, state } = turn;
  const key = watchKey(client, watchId);
  const watch = addWatch(state.hub, state.store, key, prefix, fromRevision);
  if (isCompacted(state.store, watch)) {
    removeWatch(state.hub, key);
    state.watchers.delete(key);
    return answerClient(turn, replyTo, { type: 'watch-ended', watchId, error: 'compacted' });
  }
  state.watchers.set(key, { client, watchId });
  watchClient(context, client);
  answerClient(turn, replyTo, {
    type: 'watch-started',
    watchId,
    revision: fromRevision,
    ...(state.maySleep && { maySleep: true }),
  });
  serveWatch(turn, key);
}

export function refuseWatch(turn: CoordinatorTurn, replyTo: ReplyTo, watchId: string, error: CoordinatorError): void {
  answerClient(turn, replyTo, { type: 'watch-ended', watchId, error });
}

export function onUnwatch({ context, state }: CoordinatorTurn, message: CoordinatorMessageOf<'unwatch'>): void {
  endWatch({ context, state }, watchKey(context.sender, message.watchId));
}

export function endWatchesOf(turn: CoordinatorTurn, client: string): void {
  for (const [key, watcher] of turn.state.watchers) if (watcher.client === client) endWatch(turn, key);
}

function endWatch({ state }: CoordinatorTurn, key: string): void {
  removeWatch(state.hub, key);
  state.watchers.delete(key);
}

/** Notifies the matching watches of an applied change. */
export function serveChange(turn: CoordinatorTurn, events: readonly WatchEvent[]): void {
  const { hub, store } = turn.state;
  for (const key of watchesOf(hub, events)) {
    const watch = hub.watches.get(key);
    // This watch has already received all earlier changes to its keys, so skip ahead to the current revision. Otherwise
    // a watch on rarely changed keys could fail because its last revision has been compacted.
    if (watch !== undefined) watch.nextRevision = Math.max(watch.nextRevision, store.revision);
    serveWatch(turn, key);
  }
}

/**
 * Sends every watch its missing events after a snapshot was restored, if the store's history reaches back far enough.
 */
export function serveAll(turn: CoordinatorTurn): void {
  for (const key of [...turn.state.hub.watches.keys()]) serveWatch(turn, key);
}

function serveWatch(turn: CoordinatorTurn, key: string): void {
  const { context, state } = turn;
  const watcher = state.watchers.get(key);
  const watch = state.hub.watches.get(key);
  if (watcher === undefined || watch === undefined) return;
  if (isCompacted(state.store, watch)) {
    endWatch(turn, key);
    return context.send(watcher.client, { type: 'watch-ended', watchId: watcher.watchId, error: 'compacted' });
  }
  const batch = () => takeBatch(state.hub, state.store, key, EVENTS_PER_BATCH);
  for (let next = batch(); next !== undefined; next = batch()) {
    for (const { revision, events } of next.changes) {
      context.send(watcher.client, { type: 'watch-events', watchId: watcher.watchId, revision, events });
    }
  }
}

function watchKey(client: string, watchId: string): string {
  return `${client}\n${watchId}`;
}
