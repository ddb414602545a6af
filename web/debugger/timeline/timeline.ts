import { countLeading } from '../../../runtime/collections/binary-search.js';
import type { Plain } from '../../../runtime/schema/data.js';

/**
 * `turn` is a handler call. `lost` is a message that no handler received. `operation` is a call in an operation
 * history, placed at the time when it returned.
 */
export type EventKind = 'turn' | 'observation' | 'lost' | 'operation';

/**
 * The description of a group of similar events, such as all `vote` messages from one actor to another. Each event
 * stores only the index of its series, and the filters show or hide whole series.
 */
export interface Series {
  readonly kind: EventKind;
  /** The index of the node, and so of its row in the chart. For a message, this is the receiving node. */
  readonly lane: number;
  /** The path of the actor, or '' for the node itself. */
  readonly actor: string;
  readonly type: string;
  /** The sender's address if the message came from the network or the workload, otherwise ''. */
  readonly from: string;
  /** The index of the sending node, or -1 if there is none. */
  readonly fromLane: number;
  /** Why a message was lost, else ''. */
  readonly reason: string;
}

export interface FaultSpan {
  readonly name: string;
  readonly fromUs: number;
  readonly toUs: number;
}

/**
 * A run's events in time order. They are stored in columns so that a million events load quickly. An event is an index
 * into the columns.
 */
export interface Timeline {
  /** Descriptions of the steps of processes, by `node:step`. The short one is for the chart. */
  readonly labels?: Readonly<Record<string, { readonly short: string; readonly long: string }>>;
  readonly lanes: readonly string[];
  readonly series: readonly Series[];
  readonly faults: readonly FaultSpan[];
  readonly endUs: number;
  readonly seriesIndex: Uint32Array;
  readonly atUs: Float64Array;
  /** The time at which a message was sent or an operation was called. For other events it equals `atUs`. */
  readonly sinceUs: Float64Array;
  /** The step number on the event's node, or 0 for a lost message. */
  readonly step: Uint32Array;
  /** The step number at which the sending node sent the message, or 0 if there is no such step. */
  readonly causeStep: Uint32Array;
  /** The fields of observations and operations. Null for messages, whose payloads come from the simulator. */
  readonly fields: readonly Plain[];
}

export const NO_EVENT = -1;
/** The maximum number of events in a timeline. More would exhaust a browser tab's memory. */
export const EVENTS_MAX = 2_000_000;

export function seriesOf(timeline: Timeline, event: number): Series {
  return timeline.series[timeline.seriesIndex[event]!]!;
}

/** Returns `node:step`. For a lost message, this is the step that sent it. */
export function addressOf(timeline: Timeline, event: number): string {
  const { kind, lane } = seriesOf(timeline, event);
  return kind === 'lost' ? causeOf(timeline, event) : `${timeline.lanes[lane]}:${timeline.step[event]}`;
}

/** If another node sent the event's message, returns the sending step as `node:step`. Otherwise returns ''. */
export function causeOf(timeline: Timeline, event: number): string {
  const { fromLane } = seriesOf(timeline, event);
  return fromLane < 0 ? '' : `${timeline.lanes[fromLane]}:${timeline.causeStep[event]}`;
}

/** The first event of the step `node:step`, or `NO_EVENT`. */
export function findStep(timeline: Timeline, address: string): number {
  const [, node = '', number] = /^(.*):(\d+)$/.exec(address) ?? [];
  const wanted = timeline.lanes.indexOf(node);
  const next = (from: number): number => timeline.step.indexOf(Number(number), from);
  for (let event = next(0); event >= 0; event = next(event + 1)) {
    const { lane, kind } = seriesOf(timeline, event);
    if (lane === wanted && kind !== 'lost') return event;
  }
  return NO_EVENT;
}

/** The nearest event that satisfies `isWanted`, starting at `from` inclusive. `NO_EVENT` if there is none. */
export function findEvent(
  timeline: Timeline,
  from: number,
  direction: 1 | -1,
  isWanted: (series: Series, event: number) => boolean,
): number {
  for (let event = from; event >= 0 && event < timeline.atUs.length; event += direction) {
    if (isWanted(seriesOf(timeline, event), event)) return event;
  }
  return NO_EVENT;
}

export function countBelow(ascending: ArrayLike<number>, limit: number): number {
  return countLeading(ascending, (value) => value < limit);
}

/** Whether the event is a crash or halt, in which the node loses its in-memory state. */
export function endsIncarnation({ kind, actor, type }: Pick<Series, 'kind' | 'actor' | 'type'>): boolean {
  return kind === 'observation' && actor === '' && (type === 'node-crashed' || type === 'node-halted');
}
