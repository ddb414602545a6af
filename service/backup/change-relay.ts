import { actor, type Actor, type ActorSpec } from '../../runtime/actor/actor.js';
import { addressOf, type UntypedAddress } from '../../runtime/actor/address.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorErrorType,
  watchEventType,
  type CoordinatorRequest,
} from '../../protocols/coordinator/index.js';

export const CHANGE_RELAY_ACTOR = 'change-relay';

const relayMessages = messages('change-relay', {
  /** Subscribes the sender to later changes under `prefix`, which arrive as the coordinator's watch messages. */
  'follow-changes': { prefix: t.optional(t.string) },
  'unfollow-changes': {},
  'watch-started': { watchId: t.string, revision: t.int },
  'watch-events': { watchId: t.string, revision: t.int, events: t.array(watchEventType) },
  'watch-ended': { watchId: t.string, error: coordinatorErrorType },
});
type RelayMessage = MessageOf<typeof relayMessages>;

export type WatchMessage = Extract<RelayMessage, { type: `watch-${string}` }>;

/**
 * Forwards the store's watch events to subscribers that are not actors, such as a backup: only local actors may open a
 * watch. Each watch uses its subscriber's address as the watch id, so this actor needs no state.
 */
const changeRelay: Actor<null, RelayMessage, null> = actor(relayMessages, {
  init: () => null,
  on: {
    'follow-changes'(context, _, { prefix = '' }) {
      const watch: CoordinatorRequest = { type: 'watch', watchId: context.sender, prefix, fromRevision: 0 };
      context.send(addressOf<CoordinatorRequest>(context.node, COORDINATOR_ACTOR), watch);
    },
    'unfollow-changes'(context) {
      const unwatch: CoordinatorRequest = { type: 'unwatch', watchId: context.sender };
      context.send(addressOf<CoordinatorRequest>(context.node, COORDINATOR_ACTOR), unwatch);
    },
    'watch-started': (context, _, message) => context.send(message.watchId as UntypedAddress, message),
    'watch-events': (context, _, message) => context.send(message.watchId as UntypedAddress, message),
    'watch-ended': (context, _, message) => context.send(message.watchId as UntypedAddress, message),
  },
});

export const changeRelayActor: ActorSpec = Object.freeze({
  name: CHANGE_RELAY_ACTOR,
  definition: changeRelay,
  params: null,
});
