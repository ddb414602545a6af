import type { ActorSpec } from '../actor/actor.js';
import type { Plain } from '../schema/data.js';
import type { StartSettings } from '../actor/deployed-node.js';
import type { Envelope } from '../actor/envelope.js';
import type { ObservedRecord } from '../actor/observation.js';
import type { DiskErrorCode, WorkResult } from '../ports.js';

/** The header of a recording. A recording covers one node from startup to shutdown. */
export interface IncarnationHeader extends StartSettings {
  readonly cluster: string;
  /**
   * The root actors without their code, which is not recorded. The replay supplies the definition for each actor name.
   */
  readonly actors: readonly Omit<ActorSpec, 'definition'>[];
  /** Describes the application that the node ran. A replay uses this description to find the actor definitions. */
  readonly program: Plain;
  readonly zoneDataVersion: string;
  /** Absent if the node never yielded, as in release 0.5.0. */
  readonly yieldsAfterTurns?: number;
  /** The monotonic clock and the wall clock, read at the same moment. */
  readonly monotonicUs: number;
  readonly wallUs: number;
}

/** An input to a node. Disk operations are numbered from 1, in the order in which the node requested them. */
export type Input =
  | readonly [kind: 'start' | 'stop' | 'digest-states']
  | readonly [kind: 'message', envelope: Envelope]
  | readonly [kind: 'timer', token: number]
  | readonly [kind: 'work', workId: number, result: WorkResult]
  | readonly [kind: 'disk', operation: number, value: unknown]
  | readonly [kind: 'disk-error', operation: number, code: DiskErrorCode, message: string];

/**
 * The result of a synchronous call from the node to its host: a time, a random number, a schedule's next firing time or
 * an error message.
 */
export type ReadValue = number | string | undefined;
export type Reading = ReadValue | { readonly thrown: string };

/** An input, and everything that the node did until it was idle or yielded. */
export interface RecordedEvent {
  readonly input: Input;
  /** The time of the event, on the node's monotonic clock. */
  readonly atUs: number;
  readonly readings: readonly Reading[];
  /** Hashes of what the node did during this event, in the order in which `TappedNode` produced them. */
  readonly digests: readonly number[];
  readonly observed: readonly ObservedRecord[];
  /** The node's Lamport clock after the event. */
  readonly lamport: number;
}

/** One recording of a node. It begins at startup, and ends when the node stops or recording is cut off. */
export interface RecordedIncarnation {
  /** The position of this recording among the node's recordings, starting at 1. */
  readonly number: number;
  readonly header: IncarnationHeader;
  /** Streams the events from disk on each call, so that a long recording does not have to fit in memory. */
  events(): Iterable<RecordedEvent>;
}
