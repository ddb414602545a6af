import { actor, type Actor, type ActorSpec } from '../../runtime/actor/actor.js';
import { addressOf, localEdgeOf, nodeOf, type UntypedAddress } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorErrorType,
  watchEventType,
  type CoordinatorRequest,
} from '../../protocols/coordinator/index.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { KEYS } from '../../scheduler/store/index.js';

/*
 * Only actors can watch the store and reach other members. This actor does both for the archive. It collects finished
 * runs until the archive takes them, so a run costs the node's thread little more than two array slots.
 */

export const RELAY_ACTOR = 'archive';
/** The names of the local clients that receive `runs-waiting` and `peer-message`. */
export const FOLLOWER_CLIENT = 'archive-follower';
export const PEERS_CLIENT = 'archive-peers';

/** If the archive falls this far behind, the relay drops the runs. The archive then reads them from the store. */
const WAITING_BYTES_MAX = 64_000_000;

const relayMessages = messages('archive-relay', {
  follow: {},
  unfollow: {},
  /** Replies with `Taken`. The next change is announced with `runs-waiting`. */
  take: {},
  /** Goes from a local client to the peers client of the member `to`. There, `from` names the sending member. */
  'peer-message': { from: t.string, to: t.string, payload: t.plain },
  'watch-started': { watchId: t.string, revision: t.int, maySleep: t.optional(t.bool) },
  'watch-events': { watchId: t.string, revision: t.int, events: t.array(watchEventType) },
  'watch-ended': { watchId: t.string, error: coordinatorErrorType },
});
type RelayMessage = MessageOf<typeof relayMessages>;
type RelayContext = Context<RelayMessage>;

/** The runs that have finished since the last `take`. */
export type Taken = {
  readonly type: 'taken';
  /** False once the watch has ended. */
  readonly isWatching: boolean;
  /** The last revision that the watch has delivered, or -1 until it has started. */
  readonly revision: number;
  readonly ids: readonly string[];
  readonly values: readonly Plain[];
};

interface RelayState {
  /** '' if there is no watch. */
  watchId: string;
  revision: number;
  ids: string[];
  values: Plain[];
  bytes: number;
  hasAnnounced: boolean;
}

const relay: Actor<RelayState, RelayMessage, null> = actor(relayMessages, {
  init: (): RelayState => ({ watchId: '', revision: -1, ids: [], values: [], bytes: 0, hasAnnounced: false }),
  on: {
    follow(context, state) {
      unfollow(context, state);
      const watchId = (state.watchId = context.uniqueId());
      toCoordinator(context, { type: 'watch', watchId, prefix: KEYS.doneRuns, fromRevision: 0 });
    },
    unfollow,
    take(context, state) {
      const { watchId, revision, ids, values } = state;
      context.reply({ type: 'taken', isWatching: watchId !== '', revision, ids, values } satisfies Taken);
      Object.assign(state, { ids: [], values: [], bytes: 0, hasAnnounced: false });
    },
    'watch-started'(_, state, { watchId, revision }) {
      // The coordinator repeats this message when the node starts or stops sleeping.
      if (watchId === state.watchId && state.revision < 0) state.revision = revision - 1;
    },
    'watch-events'(context, state, { watchId, revision, events }) {
      if (watchId !== state.watchId) return;
      state.revision = revision;
      for (const { kind, entry } of events) {
        if (kind !== 'put') continue;
        state.ids.push(entry.key.slice(KEYS.doneRuns.length));
        state.values.push(entry.value);
        state.bytes += plainSizeBytes(entry.value);
      }
      if (state.ids.length > 0) announce(context, state);
      if (state.bytes > WAITING_BYTES_MAX) unfollow(context, state);
    },
    'watch-ended'(context, state, { watchId }) {
      if (watchId !== state.watchId) return;
      unfollow(context, state);
      announce(context, state);
    },
    'peer-message'(context, _, message) {
      if (message.to !== context.node) return context.send(addressOf<RelayMessage>(message.to, RELAY_ACTOR), message);
      context.send(localClient(context, PEERS_CLIENT), { ...message, from: nodeOf(context.sender) });
    },
  },
});

function unfollow(context: RelayContext, state: RelayState): void {
  if (state.watchId !== '') toCoordinator(context, { type: 'unwatch', watchId: state.watchId });
  Object.assign(state, { watchId: '', revision: -1, ids: [], values: [], bytes: 0 });
}

function announce(context: RelayContext, state: RelayState): void {
  if (!state.hasAnnounced) context.send(localClient(context, FOLLOWER_CLIENT), { type: 'runs-waiting' });
  state.hasAnnounced = true;
}

function toCoordinator(context: RelayContext, request: CoordinatorRequest): void {
  context.send(addressOf<CoordinatorRequest>(context.node, COORDINATOR_ACTOR), request);
}

function localClient(context: RelayContext, name: string): UntypedAddress {
  return `${localEdgeOf(context.node)}/${name}` as UntypedAddress;
}

export const relayActor: ActorSpec = Object.freeze({ name: RELAY_ACTOR, definition: relay, params: null });
