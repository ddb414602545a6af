import { coordinatorAnswers } from '../../../protocols/coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../../protocols/recipes/client/client.js';
import { openMirror } from '../../../protocols/recipes/client/mirror.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../../protocols/recipes/client/routing.js';
import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, type MessageOf } from '../../../runtime/schema/schema.js';
import { KEYS, lastPartOf } from '../../../scheduler/store/index.js';

/** The session's lease ended at `revision` or earlier. */
export type SessionDeleted = { readonly type: 'session-deleted'; readonly session: string; readonly revision: number };

const understood = combineMessages('session-watcher', storeTimers, coordinatorAnswers);
type WatcherContext = Context<MessageOf<typeof understood>>;
type State = { readonly store: StoreClient };

function onStore(context: WatcherContext, { store }: State, event: StoreEvent): void {
  if (event.kind !== 'changed') return;
  const { revision, pages } = store.mirrors.get(event.mirror)!;
  const newest = Math.max(revision, ...pages.map((page) => page.revision));
  for (const { key, after } of event.changes) {
    if (after === undefined)
      context.observe({ type: 'session-deleted', session: lastPartOf(key), revision: newest } satisfies SessionDeleted);
  }
}

const watcher = actor(understood, {
  init: (): State => ({ store: newStoreClient() }),
  start: (context, state) => openMirror(context, state.store, 'sessions', KEYS.sessions),
  on: storeHandlers<State, WatcherContext>(onStore),
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
});

/** Reports when leases end, independently of the actor that holds the sessions. */
export const SESSION_WATCHER: ActorSpec = Object.freeze({ name: 'session-watcher', definition: watcher, params: null });
