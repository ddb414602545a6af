import type { StepAddress } from '../../runtime/actor/envelope.js';
import type { Cause } from '../races/access/cause.js';
import { findTarget, type RunCase, type TargetViolation } from '../minimise/index.js';
import type { EndOfRun, Violation } from '../properties/property.js';
import type { RunResult } from '../run.js';
import type { Scenario } from '../scenario.js';
import { ArrivalLog } from './capture/arrival-log.js';
import { DetailCapture } from './capture/detail-capture.js';
import { DiskLog } from './capture/disk-log.js';
import { findDivergence } from './story/divergence.js';
import { findEvidence, NO_EVIDENCE } from './story/evidence.js';
import { operationEventsOf, withEvents } from './story/operation-events.js';
import { Failure } from './story/failure.js';
import { findHeldAtEnd } from './state/held-at-end.js';
import { machineHoldings } from './state/machine-holdings.js';
import type { ExecuteRun } from './what-if/no-return.js';
import { Origins, type OriginQuery } from './capture/origins.js';
import { topItems, kindOfPlace, relevanceOf } from './story/relevance.js';
import type { Story, StoryEvent, TurnEvent } from './story/story-event.js';
import { eventsOf, inOrder } from './story/story.js';
import { subjectsOf } from '../properties/subjects.js';
import { findSuspects, type Suspect } from './state/suspects.js';
import { actorAddressOf } from './capture/turn.js';
import { findTwin } from './story/twins.js';
import { StateCapture } from './capture/state-capture.js';
import { TurnCapture } from './capture/turn-capture.js';
import { hasProcessSteps } from './process/process-steps.js';

/** A failing run, and the list of events that led to the violation (`story`). */
export interface ExplainedRun {
  readonly result: RunResult;
  readonly violation: Violation;
  readonly story: Story;
}

/**
 * Repeats the run while a capture follows the actors' turns. Returns the capture only if the run finished with the
 * same fingerprint as the original.
 */
type Watch = <W extends StateCapture>(capture: W) => W | undefined;

const ORIGINS_MAX = 3;
const QUERIES_PER_TURN = 30;

/**
 * Finds the events that led to a violation. It repeats the failing run up to five times:
 * 1. Record all actor turns (handler calls) and select the relevant ones.
 * 2. Find which handlers wrote the relevant parts of the final state.
 * 3. Record the reads and actions of the selected handlers.
 * 4. Trace those reads back to earlier writes.
 * 5. Record the details of the handlers that made these writes.
 *
 * A run with processes is repeated once more, to record their source lines, traffic and files.
 * So is a run that is not linearizable, to follow the writes that contradict the failing operation,
 * and one whose replicas differ, to compare their states.
 * If a later pass is aborted, the result has fewer details. Returns undefined if the run has no violation.
 * @param inTime Calls a function that re-evaluates the property. Returns undefined if that function times out.
 * @param cause The result of `causeOfFailure`. The story includes its key statements.
 */
export function explainRun(
  scenario: Scenario,
  runCase: RunCase,
  target: TargetViolation,
  execute: ExecuteRun,
  inTime: <T>(work: () => T) => T | undefined = (work) => work(),
  cause?: Cause,
): ExplainedRun | undefined {
  const [capture, disks, arrivals] = [new TurnCapture(), new DiskLog(), new ArrivalLog()];
  let end: EndOfRun | undefined;
  const onEnd = (given: EndOfRun): void => void (end = given);
  const hooks = { tamper: disks.tamper, onArrival: arrivals.onArrival, onEnd, ...capture.hooks(scenario) };
  const result = execute(runCase, { keepTrace: true, ...hooks });
  const violation = findTarget(result?.violations ?? [], target);
  if (result === undefined || violation === undefined) return undefined;
  const watch: Watch = (other) =>
    execute(runCase, other.hooks(scenario))?.fingerprint === result.fingerprint ? other : undefined;
  const evidence = inTime(() => findEvidence(scenario, result, violation, end)) ?? NO_EVIDENCE;
  const subjects = subjectsOf(
    violation.message,
    result.setup.nodes.map(({ id }) => id),
  );
  const suspects = findSuspects(evidence.read, subjects);
  const origins = suspects.length === 0 ? [] : (watch(new Origins(suspects.map(queryAtEnd)))?.steps ?? []);
  const narration = hasProcessSteps(result) ? execute(runCase, { narrate: true })?.narration : undefined;
  const clues = { evidence, subjects, suspects, origins, narration, cause };
  const failure = new Failure(result, capture.finish(result), violation, clues);
  // A property that only looks at observations gives no hint about which actor state is relevant. In that case, search
  // the final states for the ids and words in the violation's message.
  const guessed = failure.isAtEnd && suspects.length === 0 ? findHeldAtEnd(failure, capture.lastStates) : [];
  const held = [...suspects, ...guessed];
  const statesAt = (steps: ReadonlySet<StepAddress>) => watch(new StateCapture(steps))?.states;
  const ofOperations = operationEventsOf(failure, evidence.operations, statesAt);
  const chosen = withEvents(eventsOf(failure, disks, findDivergence(failure, statesAt)), ofOperations);
  const turns = addDetails(failure, chosen.filter(isOfActor), guessed.map(queryAtEnd), watch).map((event) => ({
    ...event,
    sentToDownNodes: arrivals.sentToDownNodes(event.turn, failure.trace),
  }));
  const events = [...chosen.filter((event) => !isOfActor(event)), ...turns].sort(inOrder);
  const heldAtEnd = failure.isAtEnd || held.length > 0 ? machineHoldings(held, failure.past, capture.lastStates) : [];
  return { result, violation, story: { subjects: failure.subjects, events, heldAtEnd, ...(cause && { cause }) } };
}

function isOfActor(event: StoryEvent): event is TurnEvent {
  return event.kind === 'turn' && event.process === undefined;
}

function queryAtEnd({ actor, keys, worth }: Pick<Suspect, 'actor' | 'keys' | 'worth'>): OriginQuery {
  return { actor, keys, step: '', weight: worth };
}

/**
 * Reruns the simulation to record the reads and state changes of each handler call in `turns`. Some of the values read
 * may come from earlier handler calls. Up to three of those earlier calls are added to the result.
 */
function addDetails(
  failure: Failure,
  turns: readonly TurnEvent[],
  ofEnd: readonly OriginQuery[],
  watch: Watch,
): readonly TurnEvent[] {
  const close = turns.length + ofEnd.length === 0 ? undefined : watch(new DetailCapture(turns));
  if (close === undefined) return turns;
  const detailed = turns.map((event) => close.detailed(event));
  const twin = findTwin(
    detailed.filter(({ evidence = [] }) => evidence.length > 0),
    failure.subjects,
    close.states,
  );
  const queries = [...ofEnd, ...turns.flatMap((event) => queriesOf(failure, event, close))];
  const origins = turns.some(({ commands }) => commands) ? [] : findOrigins(failure, turns, queries, watch);
  const closer = origins.length === 0 ? undefined : watch(new DetailCapture(origins));
  return [
    ...detailed.map((event) => (event.isViolation && twin !== undefined ? { ...event, twin } : event)),
    ...origins.map((event) => closer?.detailed(event) ?? event),
  ];
}

function queriesOf({ subjects, focus }: Failure, { turn }: TurnEvent, close: DetailCapture): readonly OriginQuery[] {
  const queries = close.readsOf(turn.step).map(({ path, keys, value }) => {
    const weight = (turn === focus ? 2 : 1) * (1 + relevanceOf(subjects, path, [value]));
    return { actor: actorAddressOf(turn), step: turn.step, path, keys, weight };
  });
  return topItems(queries, QUERIES_PER_TURN, ({ weight }) => weight, kindOfPlace);
}

function findOrigins(
  failure: Failure,
  narrated: readonly TurnEvent[],
  queries: readonly OriginQuery[],
  watch: Watch,
): readonly TurnEvent[] {
  const steps = queries.length === 0 ? [] : (watch(new Origins(queries))?.steps ?? []);
  return steps
    .filter((step) => !narrated.some(({ turn }) => turn.step === step))
    .slice(0, ORIGINS_MAX)
    .map((step, place) => failure.eventOf(failure.turns.get(step)!, place === 0));
}
