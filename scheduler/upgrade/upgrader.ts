import { actor, type Actor, type Question } from '../../runtime/actor/actor.js';
import { addressOf, nodeOf, type Address, type NodeId } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import {
  clusterVersionOf,
  coordinatorAnswers,
  FIRST_REVISION_KEY,
  type Compare,
  type Operation,
} from '../../protocols/coordinator/index.js';
import {
  newStoreClient,
  readStore,
  storeTimers,
  transact,
  type Settled,
  type StoreClient,
} from '../../protocols/recipes/client/client.js';
import { observe } from '../observations.js';
import { KEYS, understoodVersionKey } from '../store/keys.js';
import { entriesOf, isFilled, openMirror } from '../../protocols/recipes/client/mirror.js';
import { isUnchanged, put } from '../store/operations.js';
import { entriesIn } from '../store/pages.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { firstRevisionWrites, newRestoreIn, renewalWrites, revisionsNotSkipped } from './first-revision.js';
import { readinessRequests, UPGRADER_ACTOR, type StoreReady } from './after-upgrade.js';
import {
  isMigrated,
  migrate,
  migrationSettled,
  type Migrating,
  type MigrationContinuation,
} from './migrations/migrate.js';

const versionMessages = messages('upgrade', {
  /** Sent to every node just before the version is raised. */
  'tell-version': {},
  'newest-version': { version: t.int },
});
const upgraderMessages = combineMessages(
  'upgrader',
  versionMessages,
  messages('upgrader-news', {
    'review-version': {},
    'migrate-now': {},
    /** The current list of nodes that run the scheduler, as known to this process. */
    'members-changed': { members: t.array(t.string) },
  }),
  readinessRequests,
  storeTimers,
  coordinatorAnswers,
);
type UpgraderMessage = MessageOf<typeof upgraderMessages>;
type UpgraderContext = Context<UpgraderMessage>;

/** The nodes that must agree on the cluster version. */
export type ClusterNodes = {
  /** The newest cluster version that this node supports. */
  readonly newest: number;
  /** The initial list of nodes that run the scheduler. */
  readonly members: readonly NodeId[];
  /** The nodes that hold the store but do not run the scheduler. */
  readonly stores: readonly NodeId[];
  /** Whether a new or restored store takes its revisions from the clock. See `first-revision.ts`. Default false. */
  readonly startsAtClock?: boolean;
  /** Set for etcd, which cannot skip revisions. Its fencing tokens get a base instead. Default false. */
  readonly needsTokenBase?: boolean;
};

export type UpgraderParams = ClusterNodes & {
  /** The local actors that wait for `store-ready`. */
  readonly actors: readonly string[];
  /** Only the dispatcher's key layout has migrations. */
  readonly hasDispatcher: boolean;
  /** True if the store is only this node's replica, as on gossip. */
  readonly isReplica: boolean;
};

/** Before the cluster version is written, every node is asked which version it supports. */
interface Round {
  readonly purpose: 'found' | 'raise';
  /** The newest cluster version that every reply so far supports. */
  version: number;
  readonly left: Set<NodeId>;
}

type Continuation = MigrationContinuation | { readonly kind: 'probe' | 'found' | 'announce' | 'raise' };

interface UpgraderState extends Migrating {
  readonly params: UpgraderParams;
  members: readonly NodeId[];
  readonly store: StoreClient<Continuation>;
  /** What a store without a version has turned out to be. A `new` store is about to get its version. */
  unversioned: 'unknown' | 'probing' | 'new' | 'old';
  phase: 'waiting' | 'migrating' | 'ready';
  /** The cluster version in this node's last `version-reached` event. Initially 0. */
  reached: number;
  /** With `needsTokenBase`: the revision of `FIRST_REVISION_KEY` at this node's start, and in its last `store-ready`. */
  baseRevisionAtStart?: number;
  baseRevision?: number | undefined;
  isAnnouncing: boolean;
  round: Round | null;
  /** The nodes that were blocking the next version at the last report. */
  waitsFor: string;
}

const MIRROR = 'versions';
const ROUND_TAG = 'round';
const REVIEW_MS = 5_000;
const RETRY_MS = 500;
const RESPONSE_TIMEOUT_MS = 2_000;

/**
 * Prepares the store, and then lets the scheduler's other actors start:
 *
 * 1. An empty store gets the newest version of the nodes that respond. A store below `OLDEST_VERSION` must first be raised.
 * 2. The migrations convert old records.
 * 3. The actors get `store-ready`.
 *
 * It also raises the cluster version, in one step, to the newest version that all nodes support. Each member publishes
 * its newest version in the store, but that record is stale if the node has since been rolled back. So the member whose
 * name sorts first asks every node directly, and then raises the version with a conditional transaction.
 */
export const upgrader: Actor<UpgraderState, UpgraderMessage, UpgraderParams> = actor(upgraderMessages, {
  init: (params: UpgraderParams): UpgraderState => ({
    params,
    members: params.members,
    store: newStoreClient(),
    unversioned: 'unknown',
    phase: 'waiting',
    storedVersion: 0,
    missingMarkers: params.hasDispatcher ? null : [],
    scan: null,
    reached: 0,
    isAnnouncing: false,
    round: null,
    waitsFor: '',
  }),
  start(context, state) {
    openMirror(context, state.store, MIRROR, KEYS.cluster);
    reviewLater(context);
  },
  on: {
    ...storeHandlers<UpgraderState, UpgraderContext>(onStore, (context) => reviewLater(context)),
    'await-store'(context, state) {
      if (state.phase === 'ready') context.send(context.sender as Address<StoreReady>, storeReady(state));
    },
    'migrate-now': migrate,
    'tell-version': (context, { params }) => context.reply({ type: 'newest-version', version: params.newest }),
    'newest-version'(context, state, { version }) {
      if (state.round === null) return;
      const node = nodeOf(context.sender);
      if (state.round.purpose === 'raise' && version < nextVersion(state)) return waitFor(context, state, [node]);
      state.round.version = Math.min(state.round.version, version);
      if (state.round.left.delete(node) && state.round.left.size === 0) writeVersion(context, state, state.round);
    },
    'members-changed'(context, state, { members }) {
      state.members = members;
      if (state.round?.purpose === 'raise') state.round = null;
      review(context, state);
    },
    'review-version'(context, state) {
      if (state.store.maySleep !== true || !isUpToDate(context, state)) reviewLater(context);
      review(context, state);
    },
  },
  signals: {
    askTimedOut(context, state, question: Question) {
      const { round } = state;
      if (question.tag !== ROUND_TAG) return storeTimedOut(context, state, question, onStore);
      if (round === null || round.left.size === 0) return;
      if (round.purpose === 'raise') return waitFor(context, state, [...round.left]);
      // A new cluster does not wait for members that are started later.
      round.left.clear();
      writeVersion(context, state, round);
    },
  },
});

/**
 * The upgrader of a store-only node. It only reports the node's newest supported cluster version. The node learns the
 * current version from handshakes with its peers.
 */
export const storeUpgrader: Actor<ClusterNodes, MessageOf<typeof versionMessages>, ClusterNodes> = actor(
  versionMessages,
  {
    init: (params: ClusterNodes) => params,
    on: {
      'tell-version': (context, { newest }) => context.reply({ type: 'newest-version', version: newest }),
      'newest-version': () => undefined,
    },
  },
);

function reviewLater(context: UpgraderContext, delayMs = REVIEW_MS): void {
  context.setTimer('review', delayMs, { type: 'review-version' });
}

function isUpToDate({ node }: UpgraderContext, state: UpgraderState): boolean {
  const { newest } = state.params;
  return state.reached >= newest && versionAt(state, understoodVersionKey(node)) === newest;
}

function onStore(context: UpgraderContext, state: UpgraderState, event: StoreEvent<Continuation>): void {
  if (event.kind === 'changed') return review(context, state);
  const { settled } = event;
  const { kind } = settled.continuation;
  if (kind === 'found' || kind === 'raise') state.round = null;
  if (kind === 'probe' || kind === 'found') foundingSettled(context, state, settled);
  else if (kind === 'announce') state.isAnnouncing = false;
  else if (kind !== 'raise') {
    migrationSettled(context, state, { ...settled, continuation: { kind } });
    if (isMigrated(state)) review(context, state);
  }
}

/** Takes whichever step is possible. It is safe to call at any time. */
function review(context: UpgraderContext, state: UpgraderState): void {
  if (!isFilled(state.store, MIRROR)) return;
  const version = versionAt(state, KEYS.clusterVersion);
  state.baseRevisionAtStart ??= baseRevisionOf(state) ?? 0;
  if (version === undefined && state.unversioned !== 'old') return probe(context, state);
  const restored = newRestoreIn(entriesOf(state.store, MIRROR));
  const skip = restored ? firstRevisionWrites(context, state.params, version ?? 0, restored) : [];
  if (skip.length > 0) return announce(context, state, skip);
  if (state.phase === 'waiting' && baseRevisionOf(state) === state.baseRevisionAtStart) {
    const renewal = renewalWrites(context, version ?? 0, entriesOf(state.store, MIRROR));
    if (renewal.length > 0)
      return announce(context, state, renewal, [isUnchanged(FIRST_REVISION_KEY, state.baseRevisionAtStart)]);
  }
  if (version !== undefined && version >= OLDEST_VERSION) adopt(context, state, version);
  if (versionAt(state, understoodVersionKey(context.node)) !== state.params.newest) announce(context, state);
  else if (nextVersion(state) <= state.params.newest && state.round === null) startRound(context, state);
}

/** Finds out whether a store without a version is empty, or is older than cluster versions. */
function probe(context: UpgraderContext, state: UpgraderState): void {
  if (state.unversioned !== 'unknown') return;
  state.unversioned = 'probing';
  const reads = [
    { kind: 'get', key: KEYS.clusterVersion },
    { kind: 'range', prefix: KEYS.all, limit: 1 },
  ] as const;
  readStore(context, state.store, reads, { kind: 'probe' });
}

function foundingSettled(context: UpgraderContext, state: UpgraderState, settled: Settled<Continuation>): void {
  if (settled.kind === 'failed') {
    state.unversioned = 'unknown';
    return reviewLater(context, RETRY_MS);
  }
  if (settled.continuation.kind === 'found') return;
  const [first] = entriesIn(settled.results).entries;
  // If the probe has found a version, another member has just written it, and the watch will deliver it.
  state.unversioned = first === undefined || first.key === KEYS.clusterVersion ? 'new' : 'old';
  if (first !== undefined) return review(context, state);
  const { isReplica, newest } = state.params;
  // An empty replica does not prove that the cluster is new, and a higher version could shut out older members.
  if (isReplica && otherNodes(context, state).length > 0)
    writeVersion(context, state, { purpose: 'found', version: OLDEST_VERSION });
  else askAll(context, state, 'found', newest);
}

/** Migrates the store, releases the waiting actors, and reports each new version. */
function adopt(context: UpgraderContext, state: UpgraderState, version: number): void {
  const { actors, newest } = state.params;
  state.storedVersion = version;
  if (state.phase === 'waiting' && version <= newest) {
    state.phase = 'migrating';
    migrate(context, state);
  }
  if (state.phase === 'migrating') {
    if (!isMigrated(state)) return;
    state.phase = 'ready';
  }
  const ready = storeReady(state, Math.max(version, state.reached));
  const [isNewVersion, isNewBase] = [version > state.reached, ready.baseRevision !== state.baseRevision];
  if (!isNewVersion && !isNewBase) return;
  state.reached = ready.version;
  state.baseRevision = ready.baseRevision;
  const { revisionBase = 0, baseRevision = 0 } = ready;
  if (isNewBase) observe(context, { type: 'token-base-read', revisionBase, baseRevision });
  for (const name of state.phase === 'ready' ? actors : [])
    context.send(addressOf<StoreReady>(context.node, name), ready);
  if (isNewVersion) observe(context, { type: 'version-reached', version });
}

function announce(
  context: UpgraderContext,
  state: UpgraderState,
  before: readonly Operation[] = [],
  compare: readonly Compare[] = [],
): void {
  if (state.isAnnouncing) return;
  state.isAnnouncing = true;
  const write = put(understoodVersionKey(context.node), { version: state.params.newest });
  transact(context, state.store, { compare, then: [...before, write], else: [] }, { kind: 'announce' });
}

/** The lowest version that the store can be raised to. */
function nextVersion(state: UpgraderState): number {
  return Math.max((versionAt(state, KEYS.clusterVersion) ?? 0) + 1, OLDEST_VERSION);
}

function startRound(context: UpgraderContext, state: UpgraderState): void {
  const members = [...new Set([context.node, ...state.members])];
  const announcedBy = (member: NodeId): number => versionAt(state, understoodVersionKey(member)) ?? 0;
  const behind = members.filter((member) => announcedBy(member) < nextVersion(state));
  if (behind.length > 0) return waitFor(context, state, behind);
  if (members.toSorted()[0] === context.node) askAll(context, state, 'raise', Math.min(...members.map(announcedBy)));
}

function otherNodes(context: UpgraderContext, { members, params }: UpgraderState): readonly NodeId[] {
  return [...members, ...params.stores].filter((node) => node !== context.node);
}

function askAll(context: UpgraderContext, state: UpgraderState, purpose: Round['purpose'], version: number): void {
  const others = otherNodes(context, state);
  state.round = { purpose, version, left: new Set(others) };
  if (others.length === 0) return writeVersion(context, state, state.round);
  for (const node of others) {
    const address = addressOf<MessageOf<typeof versionMessages>>(node, UPGRADER_ACTOR);
    context.ask(address, { type: 'tell-version' }, { timeoutMs: RESPONSE_TIMEOUT_MS, tag: ROUND_TAG });
  }
}

/** Reports which nodes block the upgrade. The upgrade is retried at the next periodic check. */
function waitFor(context: UpgraderContext, state: UpgraderState, nodes: readonly NodeId[]): void {
  state.round = null;
  const waitsFor = [...nodes].sort().join(', ');
  if (waitsFor === state.waitsFor) return;
  state.waitsFor = waitsFor;
  observe(context, { type: 'version-waits', version: nextVersion(state), nodes: waitsFor });
}

function writeVersion(
  context: UpgraderContext,
  state: UpgraderState,
  { purpose: kind, version }: Pick<Round, 'purpose' | 'version'>,
): void {
  const before = entriesOf(state.store, MIRROR).get(KEYS.clusterVersion);
  // Another member may have been faster, and the version must never go down.
  if (before !== undefined && (kind === 'found' || clusterVersionOf(before.value) >= version)) {
    state.round = null;
    return;
  }
  const compare = [isUnchanged(KEYS.clusterVersion, before?.modRevision ?? 0)];
  const first = kind === 'found' ? firstRevisionWrites(context, state.params, version) : [];
  const then = [...first, put(KEYS.clusterVersion, { version })];
  transact(context, state.store, { compare, then, else: [] }, { kind });
}

function storeReady(state: UpgraderState, version = state.reached): StoreReady {
  const baseRevision = baseRevisionOf(state);
  if (baseRevision === undefined) return { type: 'store-ready', version };
  return {
    type: 'store-ready',
    version,
    revisionBase: revisionsNotSkipped(entriesOf(state.store, MIRROR)),
    baseRevision,
  };
}

function baseRevisionOf({ params, store }: UpgraderState): number | undefined {
  return params.needsTokenBase === true
    ? (entriesOf(store, MIRROR).get(FIRST_REVISION_KEY)?.modRevision ?? 0)
    : undefined;
}

function versionAt({ store }: UpgraderState, key: string): number | undefined {
  const entry = entriesOf(store, MIRROR).get(key);
  return entry && clusterVersionOf(entry.value);
}
