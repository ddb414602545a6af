import { actor, type Actor, type Question } from '../../runtime/actor/actor.js';
import { addressOf, nodeOf, type NodeId } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { coordinatorAnswers } from '../../protocols/coordinator/index.js';
import { observed } from '../observations.js';
import { newStoreClient, storeTimers, transact, type StoreClient } from '../../protocols/recipes/client/client.js';
import { KEYS, understoodVersionKey } from '../store/keys.js';
import { entriesOf, isFilled, openMirror } from '../../protocols/recipes/client/mirror.js';
import { isAbsent, isUnchanged, put } from '../store/operations.js';
import { decode } from '../model/execution/records.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';

/** The path of the upgrader actor. Every node runs one, and it reports the node's newest supported cluster version. */
export const UPGRADER_ACTOR = 'upgrader';

const versionMessages = messages('upgrade', {
  /** Sent to every node just before the version is raised. Builds without version support do not reply. */
  'tell-version': {},
  'newest-version': { version: t.int },
});
const upgraderMessages = combineMessages(
  'upgrader',
  versionMessages,
  messages('upgrader-news', {
    'review-version': {},
    /** The current list of nodes that run the scheduler, as known to this process. */
    'members-changed': { members: t.array(t.string) },
  }),
  storeTimers,
  coordinatorAnswers,
);
type UpgraderMessage = MessageOf<typeof upgraderMessages>;
type UpgraderContext = Context<UpgraderMessage>;

const versionType = t.object({ version: t.int });
type Version = Infer<typeof versionType>;

export type UpgraderParams = {
  /** The newest cluster version that this build supports. */
  readonly newest: number;
  /** The initial list of nodes that run the scheduler. */
  readonly members: readonly NodeId[];
  /** The nodes that hold the store but do not run the scheduler. */
  readonly stores: readonly NodeId[];
};

/** The final check before the cluster version is raised: every node is asked which version it supports. */
interface Round {
  /** The newest cluster version that every reply so far supports. */
  version: number;
  readonly left: Set<NodeId>;
}

interface UpgraderState {
  readonly params: UpgraderParams;
  members: readonly NodeId[];
  readonly store: StoreClient;
  /** The cluster version in this node's last `version-reached` event. Initially 0. */
  reached: number;
  round: Round | null;
  /** The nodes that were blocking the next version at the last report. */
  waitsFor: string;
}

const MIRROR = 'versions';
const CONTINUATION = Object.freeze({ announce: 'announce', step: 'step' });
const REVIEW_MS = 5_000;
const RESPONSE_TIMEOUT_MS = 2_000;

/**
 * Raises the cluster version, in one step, to the newest version that all nodes support. Each member publishes its
 * newest version in the store, but that record is stale if the node has since been downgraded. So the member whose name
 * sorts first asks every node directly, and then raises the version with a conditional transaction. A failed upgrade is
 * retried at the next periodic check.
 */
export const upgrader: Actor<UpgraderState, UpgraderMessage, UpgraderParams> = actor(upgraderMessages, {
  init: (params: UpgraderParams): UpgraderState => ({
    params,
    members: params.members,
    store: newStoreClient(),
    reached: 0,
    round: null,
    waitsFor: '',
  }),
  start(context, state) {
    openMirror(context, state.store, MIRROR, KEYS.cluster);
    reviewLater(context);
  },
  on: {
    ...storeHandlers<UpgraderState, UpgraderContext>(onStore, reviewLater),
    'tell-version': (context, { params }) => context.reply({ type: 'newest-version', version: params.newest }),
    'newest-version'(context, state, { version }) {
      if (state.round === null) return;
      const node = nodeOf(context.sender);
      if (version <= state.reached) return waitFor(context, state, [node]);
      state.round.version = Math.min(state.round.version, version);
      if (state.round.left.delete(node) && state.round.left.size === 0) takeStep(context, state, state.round.version);
    },
    'members-changed'(context, state, { members }) {
      state.members = members;
      state.round = null;
      review(context, state);
    },
    'review-version'(context, state) {
      if (state.store.maySleep !== true || !isUpToDate(context, state)) reviewLater(context);
      review(context, state);
    },
  },
  signals: {
    askTimedOut(context, state, question: Question) {
      if (question.tag === CONTINUATION.step) {
        if (state.round !== null) waitFor(context, state, [...state.round.left]);
      } else storeTimedOut(context, state, question, onStore);
    },
  },
});

/**
 * The upgrader of a store-only node. It only reports the node's newest supported cluster version. The node learns the
 * current version from handshakes with its peers.
 */
export const storeUpgrader: Actor<UpgraderParams, MessageOf<typeof versionMessages>, UpgraderParams> = actor(
  versionMessages,
  {
    init: (params: UpgraderParams) => params,
    on: {
      'tell-version': (context, { newest }) => context.reply({ type: 'newest-version', version: newest }),
      'newest-version': () => undefined,
    },
  },
);

function reviewLater(context: UpgraderContext): void {
  context.setTimer('review', REVIEW_MS, { type: 'review-version' });
}

function isUpToDate({ node }: UpgraderContext, state: UpgraderState): boolean {
  const { newest } = state.params;
  return state.reached >= newest && versionAt(state, understoodVersionKey(node)) === newest;
}

function onStore(context: UpgraderContext, state: UpgraderState, event: StoreEvent): void {
  if (event.kind === 'changed') review(context, state);
  // All nodes have replied, so this failure comes from the write that raises the version. The next check starts over.
  else if (event.settled.kind !== 'done' && state.round?.left.size === 0) state.round = null;
}

/** Reports the cluster version, announces this node's newest version, and starts an upgrade if one is possible. */
function review(context: UpgraderContext, state: UpgraderState): void {
  const { params, store } = state;
  if (!isFilled(store, MIRROR)) return;
  const reached = versionAt(state, KEYS.clusterVersion) ?? 1;
  if (reached > state.reached) {
    state.reached = reached;
    state.round = null;
    context.observe(observed.versionReached(reached));
  }
  const ownKey = understoodVersionKey(context.node);
  if (versionAt(state, ownKey) !== params.newest) {
    const announcement = { compare: [], then: [put(ownKey, { version: params.newest })], else: [] };
    if (store.pending.size === 0) transact(context, store, announcement, { upgrade: CONTINUATION.announce });
    return;
  }
  if (reached >= params.newest || state.round !== null) return;
  const announcedBy = (member: NodeId): number => versionAt(state, understoodVersionKey(member)) ?? 1;
  const behind = state.members.filter((member) => announcedBy(member) <= reached);
  if (behind.length > 0) return waitFor(context, state, behind);
  if ([...state.members].sort()[0] !== context.node) return;
  askAll(context, state, Math.min(...state.members.map(announcedBy)));
}

function askAll(context: UpgraderContext, state: UpgraderState, version: number): void {
  const others = [...state.members, ...state.params.stores].filter((node) => node !== context.node);
  if (others.length === 0) return takeStep(context, state, version);
  state.round = { version, left: new Set(others) };
  for (const node of others) {
    const address = addressOf<MessageOf<typeof versionMessages>>(node, UPGRADER_ACTOR);
    context.ask(address, { type: 'tell-version' }, { timeoutMs: RESPONSE_TIMEOUT_MS, tag: CONTINUATION.step });
  }
}

/** Reports which nodes block the upgrade. The upgrade is retried at the next periodic check. */
function waitFor(context: UpgraderContext, state: UpgraderState, nodes: readonly NodeId[]): void {
  state.round = null;
  const waitsFor = [...nodes].sort().join(', ');
  if (waitsFor === state.waitsFor) return;
  state.waitsFor = waitsFor;
  context.observe(observed.versionWaits(state.reached + 1, waitsFor));
}

function takeStep(context: UpgraderContext, state: UpgraderState, version: number): void {
  const before = entriesOf(state.store, MIRROR).get(KEYS.clusterVersion);
  const isAsBefore =
    before === undefined ? isAbsent(KEYS.clusterVersion) : isUnchanged(KEYS.clusterVersion, before.modRevision);
  const step = { compare: [isAsBefore], then: [put(KEYS.clusterVersion, { version })], else: [] };
  transact(context, state.store, step, { upgrade: CONTINUATION.step });
}

function versionAt({ store }: UpgraderState, key: string): number | undefined {
  const entry = entriesOf(store, MIRROR).get(key);
  return entry === undefined ? undefined : decode<Version>(versionType, entry)?.value.version;
}
