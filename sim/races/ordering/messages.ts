// Names the messages of a run, and builds the faults that hold or lose one. A message is named by counting, as in "the second
// `db (UPDATE items)` that api sends". So a plan can aim at a message that an earlier run has shown.
import type { NodeId } from '../../../runtime/actor/address.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import type { PlannedFault } from '../../faults/plan.js';
import { itemAt } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';

const DEFAULT_LATENCY_MS = 5;
/** The allowance for a delayed read and a disk sync. */
const READ_AND_SYNC_MS = 15;
/** How long a crashed process stays down. */
const DOWN_MS = 100;

/** Names one activity of a run. It names the same one in every run that is identical up to that moment. */
export type Trigger = {
  readonly on: string;
  readonly subject: string;
  readonly occurrence: number;
  readonly node: NodeId;
};

/** One write to a socket: a request, a statement or a reply. With `holdsFiles`, a system call for a file counts too. */
export interface Write extends PlacedActivity {
  /** The receiver. */
  readonly peer: NodeId;
  readonly connection: string;
  /** The position of its first byte among all bytes that the sender wrote to the connection. */
  readonly offset: number;
}

/** An *activity* is an event that a node reports, such as a socket write. `at` lets a fault aim at this one. */
export interface LoggedActivity extends PlacedActivity {
  readonly at: Trigger;
}

export type Message = Write & LoggedActivity;

/** The parameters of a *hold*: a fault that keeps a message from its receiver. `traffic-control.ts` carries it out. */
export type HoldParams = {
  /** The hold ends `lingerMs` after this activity. */
  readonly until?: Trigger;
  readonly lingerMs?: number;
  /** It also ends when this many other requests have ended or blocked. */
  readonly requests?: number;
  /** Other work counts as blocked after a silence of this length. */
  readonly quietMs?: number;
  /** For this long, no further request gets a turn. */
  readonly aloneMs?: number;
};

export function isMessage<T extends PlacedActivity>(activity: T): activity is T & Write {
  return activity.offset !== undefined;
}

/** Returns how the application made an HTTP request. The message must be one. */
export function httpCallOf({ call }: Write): NonNullable<Write['call']> {
  return required(call, 'the call of an HTTP request');
}

/** The subject `api (POST /orders)` has the route `POST /orders`. It is empty if the message has no name. */
export function routeOf({ subject, peer }: Write): string {
  return subject.slice(peer.length + 2, -1);
}

/** Activities with the same key are counted together. */
export function countKey({ on, node, subject }: Omit<Trigger, 'occurrence'>): string {
  return `${node} ${on} ${subject}`;
}

/** Whether a fault that starts `at` this point is aimed at the activity with this trigger. */
export function isSameTrigger(trigger: Trigger, at: PlannedFault['at']): boolean {
  if (!('on' in at) || at.on !== trigger.on || at.node !== trigger.node) return false;
  return at.subject === trigger.subject && at.occurrence === trigger.occurrence;
}

/** Sorts the activities from `RunHooks.onActivity` by time, and gives each its trigger. `counts` holds earlier ones. */
export function logActivities(
  activities: readonly PlacedActivity[],
  { nodes }: Setup,
  counts = new Map<string, number>(),
): readonly LoggedActivity[] {
  return activities
    .toSorted((a, b) => a.atUs - b.atUs || a.nodeIndex - b.nodeIndex)
    .map((activity) => {
      const kind = { on: activity.type, subject: activity.subject, node: itemAt(nodes, activity.nodeIndex).id };
      const occurrence = (counts.get(countKey(kind)) ?? 0) + 1;
      counts.set(countKey(kind), occurrence);
      return { ...activity, at: { ...kind, occurrence } };
    });
}

/** Without `forMs`, the hold lasts until something else ends it. */
export function holdFault(name: string, { at, peer }: Message, forMs?: number, params: HoldParams = {}): PlannedFault {
  const target = { kind: 'node', node: peer } as const;
  return { name, fault: 'hold-message', at, target, ...(forMs !== undefined && { forMs }), params };
}

export function resetFault(name: string, { at, peer }: Message): PlannedFault {
  return { name, fault: 'reset-connection', at, target: { kind: 'node', node: peer }, forMs: 1, params: {} };
}

/** Crashes a node's process at a message, and restarts it shortly afterwards. */
export function crashFault({ at }: Message, node: NodeId): PlannedFault {
  const target = { kind: 'node', node } as const;
  return { name: 'crash', fault: 'crash', at, target, forMs: DOWN_MS, params: { loss: 'process' } };
}

/**
 * The silence after which work counts as finished. Work that is still running is silent for at most a round trip, a delayed
 * read and a disk sync.
 */
export function settleMsOf({ latency, latencyMs, minLatencyMs = 1 }: Scenario, { nodes }: Setup): number {
  const models =
    typeof latency === 'function'
      ? nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => latency(from, to)))
      : [latency];
  const longestMs = models.map((model) => model?.maxMs ?? latencyMs?.max ?? DEFAULT_LATENCY_MS);
  const slowestMs = Math.max(minLatencyMs, ...longestMs);
  return Math.ceil(2 * slowestMs + READ_AND_SYNC_MS);
}
