import type { ActorSpec } from '../../runtime/actor/actor.js';
import { nodeOf } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Envelope } from '../../runtime/actor/envelope.js';
import type { RecordedEvent, RecordedIncarnation } from '../../runtime/recording/events.js';
import type { Outlets } from '../../runtime/recording/tapped-node.js';
import { replayIncarnation, type Difference, type ReplayWatcher } from './replay-incarnation.js';

/** A delay of at least this long in a recording is treated as a fault. */
export const LATE_US = 500_000;

/**
 * A time span in microseconds since 1970. Times in this file are computed from the wall clock when the node started,
 * plus the monotonic time since then, so that later clock adjustments do not distort them.
 */
export interface Span {
  readonly fromUs: number;
  readonly toUs: number;
}

/** The timing of a node's inputs and outputs during one incarnation. */
export interface IncarnationTraffic extends Span {
  readonly node: string;
  /**
   * The messages that the node sent. `name` identifies a message, and is the same in the sender's and the receiver's
   * recording.
   */
  readonly sent: readonly { readonly name: string; readonly to: string; readonly atUs: number }[];
  readonly receivedAtUs: ReadonlyMap<string, number>;
  /** Periods in which the node did nothing although a timer was overdue. */
  readonly pauses: readonly Span[];
  readonly slowDiskOperations: readonly Span[];
  readonly work: readonly (Span & { readonly input: Plain; readonly hasSucceeded: boolean })[];
}

/**
 * Works out when a real node sent and received messages and used its disk, from one start to the next stop. A recording
 * holds only the node's inputs, so this function replays it to see what the node sent. If the replay departs from the
 * recording, `difference` is set and `traffic` is only reliable up to that point.
 */
export function trafficOf(
  recorded: RecordedIncarnation,
  actors: readonly ActorSpec[],
): { readonly traffic: IncarnationTraffic; readonly difference: Difference | undefined } {
  const traffic = new TrafficWatcher(recorded);
  const { difference } = replayIncarnation(recorded, actors, { watcher: traffic });
  traffic.end();
  return { traffic, difference };
}

class TrafficWatcher implements IncarnationTraffic, ReplayWatcher {
  readonly node: string;
  readonly fromUs: number;
  toUs: number;
  readonly sent: IncarnationTraffic['sent'][number][] = [];
  readonly receivedAtUs = new Map<string, number>();
  readonly pauses: Span[] = [];
  readonly slowDiskOperations: Span[] = [];
  readonly work: IncarnationTraffic['work'][number][] = [];
  readonly #offsetUs: number;
  readonly #timersDueUs = new Map<number, number>();
  readonly #diskAskedUs = new Map<number, number>();
  readonly #started = new Map<number, { readonly fromUs: number; readonly input: Plain }>();

  readonly outlets: Outlets = {
    timers: {
      set: (token, delayUs) => this.#timersDueUs.set(token, this.toUs + delayUs),
      cancel: (token) => this.#timersDueUs.delete(token),
    },
    network: {
      send: (envelope) => this.sent.push({ name: nameOf(envelope), to: nodeOf(envelope.to), atUs: this.toUs }),
    },
    work: {
      start: (workId, _kind, input) => this.#started.set(workId, { fromUs: this.toUs, input }),
      cancel: (workId) => this.#started.delete(workId),
    },
    observe: () => undefined,
    halted: () => this.#timersDueUs.clear(),
  };

  constructor({ header }: RecordedIncarnation) {
    this.node = header.node;
    this.fromUs = this.toUs = header.wallUs;
    this.#offsetUs = header.wallUs - header.monotonicUs;
  }

  beforeEvent({ input, atUs }: RecordedEvent): void {
    this.#advanceTo(atUs + this.#offsetUs);
    if (input[0] === 'message') this.receivedAtUs.set(nameOf(input[1]), this.toUs);
    else if (input[0] === 'timer') this.#timersDueUs.delete(input[1]);
    else if (input[0] === 'disk' || input[0] === 'disk-error') this.#diskCompleted(input[1]);
    else if (input[0] === 'work') {
      const started = this.#started.get(input[1]);
      this.#started.delete(input[1]);
      if (started !== undefined) this.work.push({ ...started, toUs: this.toUs, hasSucceeded: input[2].ok });
    }
  }

  diskAsked(operation: number): void {
    this.#diskAskedUs.set(operation, this.toUs);
  }

  /** Treats disk operations that never completed as slow until the end of the recording. */
  end(): void {
    for (const operation of this.#diskAskedUs.keys()) this.#diskCompleted(operation);
  }

  #advanceTo(toUs: number): void {
    const fromUs = this.toUs;
    this.toUs = toUs;
    if (toUs - fromUs < LATE_US || ![...this.#timersDueUs.values()].some((dueUs) => toUs - dueUs >= LATE_US)) return;
    this.pauses.push({ fromUs, toUs });
    // The whole process was paused. Measure pending disk operations from now, so that the pause is not also reported as
    // a slow disk.
    for (const operation of this.#diskAskedUs.keys()) this.diskAsked(operation);
  }

  #diskCompleted(operation: number): void {
    const fromUs = this.#diskAskedUs.get(operation) ?? this.toUs;
    this.#diskAskedUs.delete(operation);
    if (this.toUs - fromUs >= LATE_US) this.slowDiskOperations.push({ fromUs, toUs: this.toUs });
  }
}

function nameOf({ from, incarnation, sequence }: Envelope): string {
  return `${nodeOf(from)} ${incarnation} ${sequence}`;
}
