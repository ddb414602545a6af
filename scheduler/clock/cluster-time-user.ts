import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';

export const CLOCK_ACTOR = 'clock';
/** Returns the local actors that receive the cluster time. */
export function clusterTimeUsers(assigns: boolean): readonly string[] {
  return [
    'planner',
    'scheduler',
    'auditor',
    ...(assigns ? ['dispatcher', 'runner', 'sessions', 'conductor', 'retention'] : ['worker']),
  ];
}

/** The clock actor uses this message to send the cluster time to other local actors. */
export const timeUpdates = messages('time-news', {
  /** `epochMs` is the offset to add to the monotonic clock. */
  'cluster-time': { epochMs: t.int },
});
export type TimeUpdate = MessageOf<typeof timeUpdates>;

/** The clock actor writes to the store regularly, and sends each write's revision to the local retention actor. */
export const revisionUpdates = messages('revision-update', { 'store-revision': { revision: t.int } });
export type RevisionUpdate = MessageOf<typeof revisionUpdates>;

/** An actor sends this request on startup to get the current cluster time. */
export const timeRequests = messages('time-request', { 'tell-time': {} });
export type TimeRequest = MessageOf<typeof timeRequests>;

/** The part of an actor's state that holds the cluster time. */
export interface KnowsTime {
  /** The offset from the monotonic clock, or null until the clock actor has sent it. */
  epochMs: number | null;
}

export function askForTime(context: Pick<Context, 'send' | 'node'>): void {
  context.send(addressOf<TimeRequest>(context.node, CLOCK_ACTOR), { type: 'tell-time' });
}

/**
 * Returns the cluster time in whole milliseconds since the epoch. Falls back on the local wall clock until the members
 * agree.
 */
export function clusterMs(context: Pick<Context, 'nowMs' | 'wallMs'>, { epochMs }: KnowsTime): number {
  return Math.floor(epochMs === null ? context.wallMs() : context.nowMs() + epochMs);
}

/** A starting node uses its own clock if the time that it receives from other nodes is at most this far behind. */
export const STARTING_LAG_MAX_MS = 1_000;

/** Nodes can disagree about the time by this much when messages are delayed. */
const DISAGREEMENT_MS = 5_000;

/**
 * True if `timeMs` exceeds `latestMs` by more than the nodes' clocks can differ. Such a time was recorded with a wrong
 * clock.
 */
export function isSurelyAfter(timeMs: number, latestMs: number): boolean {
  return timeMs > latestMs + DISAGREEMENT_MS;
}
