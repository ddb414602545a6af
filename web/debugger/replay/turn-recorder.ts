import type { AnyActorDefinition } from '../../../runtime/actor/actor.js';
import type { TurnGuard } from '../../../runtime/actor/turn-guard.js';
import type { Scenario } from '../../../sim/scenario.js';
import { ContextTape, type Listeners } from './context-tape.js';
import { differences } from './differences.js';
import { snapshotOf } from './snapshot.js';
import { StartLog } from './start-log.js';

type Handler = (context: object, state: unknown, ...inputs: unknown[]) => void;

/**
 * The recorder copies an actor's state every 200 handler calls, and replays from the nearest copy. A state of more than
 * 1,600 objects is copied less often, so that the copies cost at most `SNAPSHOT_OBJECTS_PER_TURN` objects per handler
 * call.
 */
const SNAPSHOT_TURNS_LEAST = 200;
const SNAPSHOT_OBJECTS_PER_TURN = 8;
/**
 * Replaying from the last snapshot on every key press would be slow. So the recorder also caches a state close to the
 * selected handler call, at the previous multiple of `NEARBY_TURNS` calls. It keeps up to `NEARBY_MAX` such states.
 */
const NEARBY_TURNS = 64;
const NEARBY_MAX = 32;
const NOT_REPEATABLE =
  'Cannot step through this actor: it depends on something outside its state, such as a module-level variable.';

/** Consecutive handler calls of one actor, and the actor's state before the first call. */
interface Segment {
  readonly context: object;
  /**
   * The actor's real state object, as opposed to the copy in `snapshot`. When a handler is called with a different
   * object, the actor has restarted and a new segment begins.
   */
  readonly liveState: unknown;
  readonly snapshot: unknown;
  /**
   * The expected state after replaying all of `turns`. Normally this is the next segment's snapshot. If the actor
   * restarted or the run ended after this segment, it is `liveState`.
   */
  outcome: unknown;
  /** Whether replaying the handler calls produces `outcome`. Undefined until the first replay. */
  isRepeatable?: boolean;
  readonly turnsMax: number;
  readonly turns: RecordedTurn[];
  /** If this segment starts with a restart, the actor's last handler call before the restart. */
  readonly beforeRestart: RecordedTurn | undefined;
}

export interface RecordedTurn {
  readonly segment: Segment;
  readonly handler: Handler;
  readonly owner: object;
  /** The handler's arguments after the context and the state. */
  readonly inputs: readonly unknown[];
  readonly tapeFrom: number;
  tapeTo: number;
}

export interface ReplayedTurn {
  readonly before: unknown;
  readonly after: unknown;
  readonly thrown: { readonly error: unknown } | undefined;
}

/**
 * Records a simulation so that the debugger can replay any single handler call (turn). A replay needs only the actor's
 * state, the message, and the values that the context returned. The class implements `TurnGuard` only to learn the
 * node, actor and step number of each handler call.
 */
export class TurnRecorder implements TurnGuard {
  readonly starts = new StartLog();
  private readonly tape = new ContextTape((definition, name) => this.child(definition as AnyActorDefinition, name));
  private readonly definitions = new WeakMap<AnyActorDefinition, AnyActorDefinition>();
  /** For each node: its handler calls indexed by step number, and the latest `Segment` of each actor. */
  private readonly nodes = new Map<string, { turns: RecordedTurn[]; segments: Map<string, Segment> }>();
  private readonly nearby = new Map<Segment, { readonly place: number; readonly state: unknown }>();
  private place: { readonly node: string; readonly actor: string; readonly step: number } | undefined;

  /** Wraps the scenario's actors so that their handler calls are recorded. The actors' behaviour does not change. */
  recorded(scenario: Scenario): Scenario {
    const programs = { ...scenario.programs };
    for (const [name, program] of Object.entries(programs)) {
      programs[name] = (node, params) => {
        const specs = program(node, params);
        this.starts.nodeBoots(
          node,
          specs.map((spec) => spec.name),
        );
        return specs.map((spec) => ({
          ...spec,
          definition: this.starts.watched(this.definition(spec.definition), node, spec.name),
        }));
      };
    }
    return { ...scenario, programs };
  }

  enter(node: string, actor: string, step: number): void {
    if (!this.nodes.has(node)) this.nodes.set(node, { turns: [], segments: new Map() });
    this.place = { node, actor, step };
    this.starts.stepTaken(node, step);
  }

  leave(): void {
    this.place = undefined;
  }

  /** The handler call at a step. Undefined if the step has not run, or called no handler. */
  turnAt(node: string, step: number): RecordedTurn | undefined {
    return this.nodes.get(node)?.turns[step];
  }

  /**
   * Replays a handler call on a copy of the state. Throws if the actor behaves differently than in the original run.
   */
  replay(turn: RecordedTurn, listeners?: Listeners): ReplayedTurn {
    const { segment } = turn;
    segment.isRepeatable ??=
      differences(this.stateAfter(segment.snapshot, segment.turns), segment.outcome).length === 0;
    if (!segment.isRepeatable) throw new Error(NOT_REPEATABLE);
    const place = segment.turns.indexOf(turn);
    const near = place - (place % NEARBY_TURNS);
    if (this.nearby.get(segment)?.place !== near) {
      if (this.nearby.size >= NEARBY_MAX) this.nearby.clear();
      this.nearby.set(segment, { place: near, state: this.stateAfter(segment.snapshot, segment.turns.slice(0, near)) });
    }
    const state = this.stateAfter(this.nearby.get(segment)!.state, segment.turns.slice(near, place));
    const before = snapshotOf(state);
    return { before, thrown: this.take(turn, state, listeners), after: state };
  }

  private stateAfter(snapshot: unknown, turns: readonly RecordedTurn[]): unknown {
    const state = snapshotOf(snapshot);
    for (const turn of turns) this.take(turn, state);
    return state;
  }

  private take(turn: RecordedTurn, state: unknown, listeners?: Listeners): ReplayedTurn['thrown'] {
    let thrown: ReplayedTurn['thrown'];
    const call = (): void => {
      try {
        turn.handler.call(turn.owner, turn.segment.context, state, ...snapshotOf(turn.inputs));
      } catch (error) {
        thrown = { error };
      }
    };
    if (this.tape.play(turn.tapeFrom, call, listeners) === turn.tapeTo) return thrown;
    throw new Error(NOT_REPEATABLE);
  }

  /** While a handler call is replayed, there is no place, and `spawn` starts nothing. */
  private child(definition: AnyActorDefinition, name: string): AnyActorDefinition {
    const { place } = this;
    return place ? this.starts.watched(this.definition(definition), place.node, `${place.actor}/${name}`) : definition;
  }

  private definition(original: AnyActorDefinition): AnyActorDefinition {
    if (!this.definitions.has(original)) {
      const { on, signals = {}, start } = original;
      const handlers = {
        on: this.handlers(on),
        signals: this.handlers(signals),
        ...this.handlers({ start }, original),
      };
      this.definitions.set(original, { ...original, ...handlers });
    }
    return this.definitions.get(original)!;
  }

  private handlers(table: object, owner = table): Record<string, Handler> {
    const recording: Record<string, Handler> = {};
    for (const name in table) {
      const handler = Reflect.get(table, name) as Handler | undefined;
      if (handler !== undefined)
        recording[name] = (context, state, ...inputs) => this.record(handler, owner, context, state, inputs);
    }
    return recording;
  }

  private record(handler: Handler, owner: object, context: object, state: unknown, inputs: unknown[]): void {
    const { node, actor, step } = this.place!;
    const { turns, segments } = this.nodes.get(node)!;
    const segment = segmentFor(segments.get(actor), this.tape.taped(context), state);
    const turn = { segment, handler, owner, inputs: snapshotOf(inputs), tapeFrom: this.tape.length, tapeTo: 0 };
    segments.set(actor, segment);
    segment.turns.push(turn);
    turns[step] = turn;
    try {
      handler.call(owner, segment.context, state, ...inputs);
    } finally {
      turn.tapeTo = this.tape.length;
    }
  }
}

function segmentFor(last: Segment | undefined, context: object, liveState: unknown): Segment {
  const isSameIncarnation = last?.context === context && last.liveState === liveState;
  if (isSameIncarnation && last.turns.length < last.turnsMax) return last;
  const copies = new Map<object, unknown>();
  const snapshot = snapshotOf(liveState, copies);
  const turnsMax = Math.max(SNAPSHOT_TURNS_LEAST, copies.size / SNAPSHOT_OBJECTS_PER_TURN);
  if (isSameIncarnation) last.outcome = snapshot;
  return {
    context,
    liveState,
    snapshot,
    outcome: liveState,
    turnsMax,
    turns: [],
    beforeRestart: isSameIncarnation ? undefined : last?.turns.at(-1),
  };
}
