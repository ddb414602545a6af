import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { ReadValue, RecordedEvent, RecordedIncarnation } from '../../runtime/recording/events.js';
import { TappedNode, type Digested, type Outlets } from '../../runtime/recording/tapped-node.js';
import { copyState } from '../properties/copy-state.js';

/** The first difference between a replay and its recording. */
export interface Difference {
  readonly step: number;
  readonly what: Digested;
  /** The path of the actor whose state differs, or '' if the difference is in the node's outputs. */
  readonly actor: string;
  /**
   * The type of the last message or signal that the actor handled. If the node's outputs differ, this is the kind of
   * input that the node was handling.
   */
  readonly handled: string;
  /**
   * The earliest step that could have caused the difference. State is not compared with the recording after every step,
   * so this can precede `step`. It is the actor's first step after its last successful comparison.
   */
  readonly earliestStep: number;
}

export interface ReplayedIncarnation {
  /** The last step taken, and its time in microseconds since the incarnation started. */
  readonly step: number;
  readonly sinceStartUs: number;
  /** The number of hashes of each kind that matched the recording. */
  readonly equal: Readonly<Record<Digested, number>>;
  /**
   * Very large values are hashed only in part. This is the number of matches in `equal` that were based on such a
   * partial hash.
   */
  readonly partial: number;
  readonly difference?: Difference;
  /**
   * The actors' states by path. They are captured at `untilStep`, at the first difference, or else just before the
   * actors were stopped.
   */
  readonly states: ReadonlyMap<string, unknown>;
}

/** Receives the inputs and outputs of the replayed node. */
export interface ReplayWatcher {
  readonly outlets: Outlets;
  beforeEvent(event: RecordedEvent): void;
  diskAsked(operation: number): void;
}

/**
 * Feeds a real node's recorded inputs to its actors, in order and without waiting, and compares the actors' behaviour
 * with the recording. No real clock, disk or network is used. Commands, HTTP requests and task functions are not
 * executed again, because their results are in the recording.
 */
export function replayIncarnation(
  incarnation: RecordedIncarnation,
  actors: readonly ActorSpec[],
  { untilStep = Infinity, watcher }: { readonly untilStep?: number; readonly watcher?: ReplayWatcher } = {},
): ReplayedIncarnation {
  const replay = new Replay(incarnation, actors, untilStep, watcher);
  for (const event of incarnation.events()) {
    watcher?.beforeEvent(event);
    replay.take(event);
    if (replay.ended !== undefined) break;
  }
  return replay.end();
}

class Replay {
  /**
   * Set when the replay ends. A node cannot be stopped in the middle of an event, so anything that it does afterwards
   * is ignored.
   */
  ended: ReplayedIncarnation | undefined;
  readonly #node: TappedNode;
  readonly #equal = { effects: 0, state: 0, outputs: 0 };
  /**
   * Both maps are keyed by actor path. `#handled` holds the type of the actor's last input. `#uncomparedSince` holds
   * the actor's first step since its state last matched the recording.
   */
  readonly #handled = new Map<string, string>();
  readonly #uncomparedSince = new Map<string, number>();
  #partial = 0;
  #event: RecordedEvent | undefined;
  #readings = 0;
  #digests = 0;
  #step: number;
  #statesBeforeStop: ReplayedIncarnation['states'] | undefined;

  constructor(
    private readonly incarnation: RecordedIncarnation,
    actors: readonly ActorSpec[],
    private readonly untilStep: number,
    watcher: ReplayWatcher | undefined,
  ) {
    const {
      node,
      isolation,
      stepsBefore,
      lamport,
      idTag,
      zoneDataVersion,
      yieldsAfterTurns = Infinity,
    } = incarnation.header;
    this.#step = stepsBefore;
    this.#node = new TappedNode(
      {
        node,
        isolation,
        stepsBefore,
        lamport,
        idTag,
        actors,
        yieldsAfterTurns,
        beforeTurn: (...turn) => this.#beforeTurn(...turn),
      },
      {
        zoneDataVersion,
        read: () => this.#nextReading() as never,
        output: (give) => watcher && give(watcher.outlets),
        askDisk: (operation) => watcher?.diskAsked(operation),
        digested: (...digest) => this.#compare(...digest),
      },
    );
  }

  take(event: RecordedEvent): void {
    if (event.input[0] === 'stop' && this.untilStep === Infinity) this.#statesBeforeStop = this.#states();
    this.#event = event;
    this.#readings = this.#digests = 0;
    try {
      this.#node.take(event.input);
    } catch {
      // An event is only recorded if the real node handled it without throwing, so an exception during replay counts as
      // a difference.
      this.#differ('outputs', '');
    }
    // The actors may not exist before the first step.
    if (this.#step >= this.untilStep && this.#handled.size > 0) this.end();
  }

  end(difference?: Difference): ReplayedIncarnation {
    const { monotonicUs } = this.incarnation.header;
    return (this.ended ??= {
      step: this.#step,
      sinceStartUs: (this.#event?.atUs ?? monotonicUs) - monotonicUs,
      equal: { ...this.#equal },
      partial: this.#partial,
      ...(difference && { difference }),
      states: this.#statesBeforeStop ?? this.#states(),
    });
  }

  #beforeTurn(step: number, actorPath: string, what: string): void {
    if (step > this.untilStep) this.end();
    this.#step = step;
    this.#handled.set(actorPath, what);
    if (!this.#uncomparedSince.has(actorPath)) this.#uncomparedSince.set(actorPath, step);
  }

  #nextReading(): ReadValue {
    const readings = this.#event?.readings ?? [];
    if (this.#readings === readings.length) throw new RangeError('the real node did not make this call');
    const reading = readings[this.#readings++];
    if (typeof reading === 'object') throw new Error(reading.thrown);
    return reading;
  }

  #compare(digest: number, what: Digested, actorPath: string, isPartial: boolean): void {
    if (digest !== this.#event?.digests[this.#digests++]) return this.#differ(what, actorPath);
    this.#equal[what]++;
    if (isPartial) this.#partial++;
    if (what === 'state') this.#uncomparedSince.delete(actorPath);
  }

  #differ(what: Digested, actor: string): void {
    const step = this.#step;
    const handled = this.#handled.get(actor) ?? this.#event?.input[0] ?? '';
    const earliestStep = this.#uncomparedSince.get(actor) ?? step;
    this.end({ step, what, actor, handled, earliestStep });
  }

  #states(): ReplayedIncarnation['states'] {
    const { actorNode } = this.#node;
    return new Map(
      actorNode.actorPaths().map((path) => [path, copyState(actorNode.stateOf(path), actorNode.node, path)]),
    );
  }
}
