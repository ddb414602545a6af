import { actor, type Actor } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { combineMessages, messages, type MessageOf } from '../../runtime/schema/schema.js';
import { coordinatorAnswers } from '../../protocols/coordinator/index.js';
import { observe } from '../observations.js';
import {
  CLOCK_TOLERANCE_MS,
  forgetClocks,
  recordClock,
  recordOwnReading,
  recordPeerReading,
  isLagUnexplained,
  isMedianSure,
  newClusterTime,
  notePublished,
  settleTime,
  type ClusterTime,
} from './cluster-time.js';
import {
  askCoordinator,
  forgetRequests,
  newStoreClient,
  storeTimers,
  transact,
  type StoreClient,
} from '../../protocols/recipes/client/client.js';
import { clockKey, KEYS, lastPartOf } from '../store/keys.js';
import { openMirror } from '../../protocols/recipes/client/mirror.js';
import { put } from '../store/operations.js';
import { clockType, decode } from '../model/run/records.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import { clusterTimeUsers, timeRequests, type RevisionUpdate, type TimeUpdate } from './cluster-time-user.js';
import type { SchedulerOptions } from '../options.js';

const clockTimers = messages('clock', { 'publish-now': {}, 'check-for-sleep': {} });
export const clockMessages = combineMessages('clock', clockTimers, timeRequests, storeTimers, coordinatorAnswers);
export type ClockMessage = MessageOf<typeof clockMessages>;
type ClockContext = Context<ClockMessage>;

export interface ClockState {
  readonly options: SchedulerOptions;
  readonly store: StoreClient<{ readonly kind: 'publish' }>;
  readonly time: ClusterTime;
  /** The number of cluster members, or 0 until the coordinator has reported it. */
  memberCount: number;
  /**
   * When this node started waiting for the other members' clocks (monotonic). A store outage moves this time forward,
   * so outages do not count towards `clockPatienceMs`.
   */
  sinceMs: number;
  /** Monotonic time at which this node last published its clock, or null once the store has committed that write. */
  uncommittedSinceMs: number | null;
}

const MIRROR = 'clocks';
const SLEEP_CHECK_MS = 100;
/** The interval at the fault point `clock.publish-early`. */
const EARLY_PUBLISH_MS = 300;

/**
 * Publishes this node's wall clock, watches the clocks of the other members, and sends the agreed cluster time to the
 * local actors. There is no cluster time, and no tick is planned, until a majority of clocks agree or `clockPatienceMs`
 * has passed.
 */
export const clock: Actor<ClockState, ClockMessage, SchedulerOptions & Plain> = actor(clockMessages, {
  init: (options: SchedulerOptions & Plain): ClockState => ({
    options,
    store: newStoreClient(options.store),
    time: newClusterTime(),
    memberCount: 0,
    sinceMs: 0,
    uncommittedSinceMs: null,
  }),
  start(context, state) {
    state.sinceMs = context.nowMs();
    openMirror(context, state.store, MIRROR, KEYS.clocks);
    publish(context, state);
    if (state.options.isSole === true) checkForSleep(context, state);
  },
  on: {
    ...storeHandlers<ClockState, ClockContext>(onStore, wake),
    members(_context, state, { members }) {
      state.memberCount = members.length;
    },
    'publish-now'(context, state) {
      if (!maySleep(state) || hasJumped(context, state)) publish(context, state);
    },
    'check-for-sleep': checkForSleep,
    'tell-time'(context, { time: { epochMs } }) {
      if (epochMs !== null) context.reply({ type: 'cluster-time', epochMs } satisfies TimeUpdate);
    },
  },
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
});

function publish(context: ClockContext, state: ClockState): void {
  const { options, memberCount } = state;
  if (memberCount === 0) askCoordinator(context, { type: 'watch-members' }, options.store.askTimeoutMs, null);
  // Other members' clocks cannot be read while the store is down, so the outage does not count towards the timeout.
  if (state.time.epochMs === null) state.sinceMs += context.nowMs() - (state.uncommittedSinceMs ?? context.nowMs());
  state.uncommittedSinceMs = context.nowMs();
  const wallMs = Math.floor(context.wallMs());
  recordClock(state.time, context.node, wallMs, context.nowMs());
  forgetClocks(state.time, memberCount, context.nowMs());
  settle(context, state);
  // Stop retrying any earlier write of this node's clock, because its value is out of date.
  forgetRequests(context, state.store);
  const record = { wallMs, incarnation: context.incarnation };
  const transaction = { compare: [], then: [put(clockKey(context.node), record)], else: [] };
  transact(context, state.store, transaction, { kind: 'publish' });
  notePublished(state.time, wallMs, context.nowMs());
  const everyMs = context.faultPoint('clock.publish-early') ? EARLY_PUBLISH_MS : options.clockEveryMs;
  const jitterMs = context.random('publish').between(0, Math.floor(everyMs / 10));
  context.setTimer('publish', everyMs + jitterMs, { type: 'publish-now' });
}

/**
 * Detects that the machine was asleep. The monotonic clock stops during sleep, so the cluster time falls behind and
 * must be corrected. While the actor does not poll, its host sends this message whenever the wall clock has jumped.
 */
function checkForSleep(context: ClockContext, state: ClockState): void {
  if (maySleep(state)) {
    if (hasJumped(context, state)) publish(context, state);
    return;
  }
  if (state.options.isSole === true) context.setTimer('sleep', SLEEP_CHECK_MS, { type: 'check-for-sleep' });
  const knownEpochMs = state.time.clocks.get(context.node)?.epochMs ?? Infinity;
  if (context.wallMs() - context.nowMs() - knownEpochMs > CLOCK_TOLERANCE_MS) publish(context, state);
}

/** Whether the actor can stop publishing, because the cluster time depends on this node's clock alone. */
function maySleep({ store, time }: ClockState): boolean {
  return store.maySleep === true && time.epochMs !== null && time.clocks.size === 1;
}

/** Whether the wall clock has moved away from the cluster time, in either direction. */
function hasJumped(context: ClockContext, { time }: ClockState): boolean {
  return Math.abs(Math.floor(context.wallMs()) - context.nowMs() - (time.epochMs ?? 0)) > CLOCK_TOLERANCE_MS;
}

function wake(context: ClockContext, state: ClockState): void {
  if (!context.hasTimer('publish')) publish(context, state);
  checkForSleep(context, state);
}

function onStore(context: ClockContext, state: ClockState, event: StoreEvent): void {
  if (event.kind === 'settled' && event.settled.kind === 'done') {
    state.uncommittedSinceMs = null;
    const { revision } = event.settled;
    context.send(addressOf<RevisionUpdate>(context.node, 'retention'), { type: 'store-revision', revision });
  }
  if (event.kind !== 'changed' || event.mirror !== MIRROR) return;
  for (const { key, before, after } of event.changes) {
    const node = lastPartOf(key);
    const published = after === undefined ? undefined : decode(clockType, after);
    if (published === undefined) continue;
    if (node === context.node) recordOwnReading(state.time, published.value.wallMs);
    // The value found when the watch starts could have been written long ago, so only later updates are used.
    else if (before !== undefined) recordPeerReading(state.time, node, published.value.wallMs, context.nowMs());
  }
  settle(context, state);
}

function settle(context: ClockContext, state: ClockState): void {
  const { time, memberCount, options, sinceMs } = state;
  const untilMs = time.epochMs === null ? (state.uncommittedSinceMs ?? context.nowMs()) : context.nowMs();
  const waitsForQuorum = untilMs - sinceMs < options.clockPatienceMs;
  const needsReadings =
    time.epochMs === null && (!isMedianSure(time, memberCount) || isLagUnexplained(time, context.node));
  if (waitsForQuorum && (memberCount === 0 || needsReadings)) return;
  const quorum = waitsForQuorum ? Math.floor(memberCount / 2) + 1 : 1;
  if (!settleTime(time, quorum, context.node, context.nowMs()) || time.epochMs === null) return;
  const { epochMs } = time;
  observe(context, { type: 'cluster-time', clusterMs: Math.floor(context.nowMs() + epochMs) });
  const update: TimeUpdate = { type: 'cluster-time', epochMs };
  for (const user of clusterTimeUsers(options.assigns)) context.send(addressOf<TimeUpdate>(context.node, user), update);
}
