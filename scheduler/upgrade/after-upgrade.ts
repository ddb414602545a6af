import type { ActorSpec, AnyActorDefinition } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Message } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';

/** The path of the upgrader actor, which runs on every node. */
export const UPGRADER_ACTOR = 'upgrader';

/** An actor that has started or restarted asks for `store-ready`, which it may have missed. */
export const readinessRequests = messages('readiness-request', { 'await-store': {} });
/** The store is at a version that this build supports, and its old records have been converted. Sent for each version and base. */
const readiness = messages('readiness', {
  'store-ready': { version: t.int, revisionBase: t.optional(t.int), baseRevision: t.optional(t.int) },
});
export type StoreReady = MessageOf<typeof readiness>;

/** The requests that an actor cannot serve before it has started, and how it responds to them until then. */
export interface EarlyRequests {
  readonly types: Iterable<string>;
  readonly refuse: (context: Context) => void;
}

type State = { hasStarted: boolean; clusterVersion?: number };
type Handler = (context: Context, state: State, message: Message) => void;

/**
 * Delays an actor's `start` until the upgrader says that the store is ready. Before its `start`, an actor has no timer,
 * watch or campaign, so it neither reads old records nor writes any that an older node could not read. From then
 * on, the field `clusterVersion` of its state has the newest version that the cluster is known to have reached.
 * On etcd, it also gets `revisionBase` and `baseRevision`.
 */
export function afterUpgrade(spec: ActorSpec, early?: EarlyRequests): ActorSpec {
  const { definition, params } = spec;
  const on: Record<string, Handler | undefined> = {
    ...definition.on,
    'store-ready'(context, state, message) {
      const { version, revisionBase, baseRevision } = message as StoreReady;
      state.clusterVersion = version;
      if (revisionBase !== undefined) Object.assign(state, { revisionBase, baseRevision });
      if (state.hasStarted) return;
      state.hasStarted = true;
      definition.start?.(context, state, params);
    },
  };
  for (const type of early?.types ?? []) {
    const handle: Handler | undefined = definition.on[type];
    on[type] = (context, state, message) =>
      state.hasStarted ? handle?.(context, state, message) : early?.refuse(context);
  }
  const delayed: AnyActorDefinition = {
    ...definition,
    messages: combineMessages(definition.messages.name, definition.messages, readiness),
    init: (given): State => Object.assign(definition.init(given), { hasStarted: false }),
    start: (context) => context.send(addressOf(context.node, UPGRADER_ACTOR), { type: 'await-store' }),
    on,
  };
  return { ...spec, definition: delayed };
}
