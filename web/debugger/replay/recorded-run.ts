import { createCalendar } from '../../../runtime/node/calendar.js';
import { TurnCapture } from '../../../sim/explanation/index.js';
import type { RunCase } from '../../../sim/minimise/index.js';
import type { Scenario } from '../../../sim/scenario.js';
import { RunInProgress } from '../../../sim/world/run-in-progress.js';
import { runInline } from '../../../sim/world/run-inline.js';
import type { Captions } from '../timeline/captions.js';
import { search } from '../timeline/search.js';
import type { RecordedStep, ShownRun } from '../timeline/shown-run.js';
import { showSimulatedRun, WITNESSED_STEPS_MAX } from '../timeline/simulated-run.js';
import {
  addressOf,
  causeOf,
  endsIncarnation,
  findEvent,
  findStep,
  NO_EVENT,
  seriesOf,
  type Timeline,
} from '../timeline/timeline.js';
import { TraceTimeline } from '../timeline/trace-timeline.js';
import { MessageLog } from './message-log.js';
import { restartsAt, type Restart } from './restarts.js';
import { detailsOf, type TurnDetails } from './turn-details.js';
import { TurnRecorder, type RecordedTurn } from './turn-recorder.js';

/** The search replays each handler call for its effects. That takes too long in a run with more events than this. */
const SEARCHED_EFFECTS_EVENTS_MAX = 5000;

export interface RunOrder {
  readonly runCase: RunCase;
  readonly maxSteps: number | undefined;
  /** The property to explain if several fail. */
  readonly property: string | undefined;
}

/** The simulator's details for one event. */
export interface Inspection<State = unknown> {
  /**
   * The handler call for this event. For a lost message, the handler call that sent it. Undefined if no handler ran.
   */
  readonly turn: TurnDetails | undefined;
  /** The message or the fields of the event itself. */
  readonly contents: unknown;
  readonly restarts: readonly Restart<State>[];
  /** See `MessageLog.occurrenceAt`. */
  readonly occurrence: number;
  /**
   * The requested actor's state, and the step that produced that state. Undefined if none of the actor's handlers has
   * run yet.
   */
  readonly held: { readonly state: State; readonly step: string; readonly isLost: boolean } | undefined;
  /** Set instead of `turn` and `held` in a run with processes. */
  readonly recorded?: RecordedStep | undefined;
}

/** A simulated run whose events can be inspected in any order once it has ended. */
export class RecordedRun {
  private readonly calendar = createCalendar();
  private readonly recorder = new TurnRecorder();
  private readonly messages = new MessageLog();
  private readonly trace = new TraceTimeline();
  private readonly run: RunInProgress;
  private readonly effects = new Map<number, unknown>();
  private capture: TurnCapture | undefined;

  /**
   * @param known The timeline, if it was already built when the debugger file was written.
   * @throws InvalidRun or InvalidPlan.
   */
  constructor(
    private readonly scenario: Scenario,
    private readonly order: RunOrder,
    private known?: Timeline,
  ) {
    const { recorder, messages, trace, calendar } = this;
    const settings = { keepTrace: known === undefined, maxSteps: order.maxSteps };
    let [node, step] = ['', 0];
    this.run = RunInProgress.begin(recorder.recorded(scenario), order.runCase, settings, {
      calendar,
      guard: {
        enter(atNode, actor, atStep) {
          [node, step] = [atNode, atStep];
          recorder.enter(node, actor, step);
        },
        leave() {
          recorder.leave();
          messages.turnTaken(node, step, recorder.turnAt(node, step)?.inputs[0]);
        },
      },
      effects({ kind, node: atNode, subject }) {
        if (kind === 'observation' && subject === 'node-started') recorder.starts.nodeStarted(atNode);
      },
      onSend: (sent, envelope) => messages.sent(sent, envelope),
      onArrival(envelope, sentAtUs, atUs, isUp) {
        if (isUp) messages.arrives(envelope);
        trace.onArrival(envelope, sentAtUs, atUs, isUp);
      },
    });
  }

  /**
   * Runs the simulation and returns its fingerprint. `onProgress` receives the completed fraction of simulated time.
   */
  runToEnd(onProgress?: (share: number) => void): string {
    const endMs = this.known === undefined ? this.scenario.faultMs + this.scenario.healMs : this.known.endUs / 1000;
    for (let percent = 1; percent < 100; percent++) {
      this.run.advance({ atMs: (endMs * percent) / 100 });
      onProgress?.(percent / 100);
    }
    return this.run.result().fingerprint;
  }

  show(): ShownRun {
    const { scenario, timeline, calendar, order } = this;
    return showSimulatedRun({ ...order, scenario, timeline, result: this.run.result() }, (runCase, options) =>
      runInline(scenario, runCase, { maxSteps: order.maxSteps, ...options, calendar }),
    );
  }

  /** @param actor The address of the actor whose state to return. Default: the actor that handled the event. */
  inspect(event: number, actor?: string): Inspection {
    const { timeline, recorder } = this;
    const { kind, lane, actor: own } = seriesOf(timeline, event);
    const turnEvent = kind === 'turn' ? event : own === '' ? NO_EVENT : findStep(timeline, addressOf(timeline, event));
    const recorded = turnEvent === NO_EVENT ? undefined : this.turnOf(turnEvent);
    const { turn, state } = recorded === undefined ? {} : detailsOf(recorder, recorded);
    return {
      turn,
      contents: this.contentsOf(event),
      restarts: restartsAt(timeline, recorder, event),
      occurrence: kind === 'turn' ? this.messages.occurrenceAt(timeline.lanes[lane]!, timeline.step[event]!) : 0,
      held:
        actor === undefined && turn !== undefined
          ? { state, step: addressOf(timeline, event), isLost: false }
          : this.heldBy(actor ?? `${timeline.lanes[lane]}/${own}`, event),
    };
  }

  /**
   * Returns the event that caused this one. Its handler sent the message, set the timer or made the observation.
   * Returns `NO_EVENT` if the cause is unknown.
   */
  cause(event: number): number {
    const { timeline, scenario, order, calendar } = this;
    const { kind, actor, from } = seriesOf(timeline, event);
    if (from !== '') return findStep(timeline, causeOf(timeline, event));
    if (kind !== 'turn') return actor === '' ? NO_EVENT : findStep(timeline, addressOf(timeline, event));
    if (this.capture === undefined && this.run.result().steps <= WITNESSED_STEPS_MAX) {
      this.capture = new TurnCapture();
      runInline(scenario, order.runCase, { ...this.capture.hooks(scenario), maxSteps: order.maxSteps, calendar });
    }
    return findStep(timeline, this.capture?.turns.get(addressOf(timeline, event))?.cause ?? '');
  }

  search(query: string, captions: Captions = new Map()): number[] {
    return search(this.timeline, query, {
      captions,
      contentsOf: (event) => this.contentsOf(event),
      effectsOf: (event) => this.effectsOf(event),
    });
  }

  private get timeline(): Timeline {
    return (this.known ??= this.trace.finish(this.run.result()));
  }

  private turnOf(event: number): RecordedTurn | undefined {
    const { timeline } = this;
    return this.recorder.turnAt(timeline.lanes[seriesOf(timeline, event).lane]!, timeline.step[event]!);
  }

  private contentsOf(event: number): unknown {
    const { timeline } = this;
    const { kind, lane, actor, type } = seriesOf(timeline, event);
    if (kind === 'observation') return timeline.fields[event];
    const values =
      kind === 'lost'
        ? this.messages.lost(causeOf(timeline, event), `${timeline.lanes[lane]}/${actor}`, type)
        : (this.turnOf(event)?.inputs ?? []);
    return values.length > 1 ? values : values[0];
  }

  /** The values that the step panel lists under the restarts, changes and effects of an event. */
  private effectsOf(event: number): unknown {
    const { timeline, recorder, effects } = this;
    if (timeline.atUs.length > SEARCHED_EFFECTS_EVENTS_MAX) return undefined;
    if (effects.has(event)) return effects.get(event);
    effects.set(event, undefined);
    try {
      const turn = seriesOf(timeline, event).kind === 'turn' ? this.turnOf(event) : undefined;
      const { calls = [], changes = [] } = turn === undefined ? {} : detailsOf(recorder, turn).turn;
      const restarts = restartsAt(timeline, recorder, event);
      const allChanges = [...changes, ...restarts.flatMap((restart) => restart.changes ?? [])];
      effects.set(event, [
        calls.map(({ name, args }) => [name, args]),
        allChanges.map(({ path, before, after }) => [path, before, after]),
        restarts.map(({ by, stored }) => ['restart', by, stored]),
      ]);
    } catch {
      // The panel shows no effects for a handler that cannot be replayed.
    }
    return effects.get(event);
  }

  private heldBy(address: string, event: number): Inspection['held'] {
    const { timeline } = this;
    const lane = timeline.lanes.findIndex((node) => address.startsWith(`${node}/`));
    const path = address.slice(address.indexOf('/') + 1);
    let isLost = false;
    const last = findEvent(timeline, event, -1, (series, earlier) => {
      if (series.lane !== lane) return false;
      isLost ||= endsIncarnation(series);
      return series.kind === 'turn' && series.actor === path && this.turnOf(earlier) !== undefined;
    });
    if (last === NO_EVENT) return undefined;
    return { state: this.recorder.replay(this.turnOf(last)!).after, step: addressOf(timeline, last), isLost };
  }
}
