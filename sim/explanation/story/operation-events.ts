import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { RelatedOperation } from '../../properties/related-operations.js';
import { actorAddressOf, type StateAt, type Turn } from '../capture/turn.js';
import { changesBetween, entriesOf, isCompound, type StateChange } from '../state/state-changes.js';
import { shortValue } from '../format/short-value.js';
import type { Failure } from './failure.js';
import type { NodeEvent, StoryEvent, TurnEvent } from './story-event.js';
import { lossesOf } from './story.js';

/** Repeats the run to record the actors' states before and after these turns. */
type CaptureStates = (steps: ReadonlySet<StepAddress>) => ReadonlyMap<StepAddress, StateAt> | undefined;

/** An actor's last turn before a crash, and its first turn afterwards. */
interface Restart {
  readonly crash: NodeEvent;
  readonly last: Turn;
  readonly first: Turn;
}

/** The effects of the turns and restarts that may concern a write. */
interface Changes {
  readonly ofTurns: ReadonlyMap<Turn, readonly StateChange[]>;
  readonly ofRestarts: ReadonlyMap<Restart, readonly StateChange[]>;
}

/** The turns that an operation caused on actors other than its client. */
interface Trail {
  readonly operation: RelatedOperation;
  readonly steps: ReadonlySet<StepAddress>;
  readonly turns: readonly Turn[];
}

const TRAIL_TURNS_MAX = 60;
const RESTARTS_MAX = 40;
const HOLDERS_MAX = 3;
const RESPONDERS_MAX = 2;
const PATHS_MAX = 3;
const DEPTH_MAX = 8;

/**
 * For a violation of linearizability, follows the writes that contradict the failing operation: their invocation and
 * acknowledgement, the actors that applied them, the restarts that undid them and the messages that were dropped.
 */
export function operationEventsOf(
  failure: Failure,
  operations: readonly RelatedOperation[],
  captureStates: CaptureStates,
): readonly StoryEvent[] {
  const trails = operations.map((operation) => trailOf(failure, operation));
  const writes = trails.filter(({ operation }) => operation.role === 'write');
  const failing = trails.filter(({ operation }) => operation.role === 'failing');
  const servers = new Set(failing.flatMap(({ turns }) => turns.map(actorAddressOf)));
  const changes = changesOf(
    failure,
    writes.flatMap(({ turns }) => turns),
    captureStates,
  );
  return [
    ...operations.flatMap((operation) => endsOf(failure, operation)),
    ...writes.flatMap((trail, index) => fateOf(failure, trail, changes, servers, index === 0)),
    ...failing.flatMap((own) => respondersOf(failure, own, writes[0], changes)),
  ];
}

/** Adds events to a story. An event that the story already has keeps its place, and gains the note. */
export function withEvents(events: readonly StoryEvent[], added: readonly StoryEvent[]): readonly StoryEvent[] {
  const keyOf = (event: StoryEvent): unknown => {
    if (event.kind === 'turn') return event.turn;
    return event.kind === 'loss'
      ? `${event.step} ${event.to} ${event.type}`
      : event.kind === 'node'
        ? event.observation
        : event;
  };
  const byKey = new Map(events.map((event) => [keyOf(event), event]));
  for (const event of added) {
    const known = byKey.get(keyOf(event));
    if (known === undefined) byKey.set(keyOf(event), event);
    else if ((known.kind === 'turn' || known.kind === 'node') && 'note' in event) {
      const note = [known.note, event.note].filter((text) => text !== undefined).join('; ');
      byKey.set(keyOf(event), { ...known, ...('isKey' in event && event.isKey && { isKey: true }), note });
    }
  }
  return [...byKey.values()];
}

function trailOf(failure: Failure, operation: RelatedOperation): Trail {
  const client = failure.turns.get(operation.invoked);
  const steps = new Set([operation.invoked]);
  const turns: Turn[] = [];
  for (const turn of failure.past) {
    if (turn.cause === '' || !steps.has(turn.cause)) continue;
    // A client that starts its next operation from the response would otherwise extend the trail for ever.
    if (turn.step === operation.completed) continue;
    steps.add(turn.step);
    const isOfClient = client !== undefined && actorAddressOf(turn) === actorAddressOf(client);
    if (!isOfClient && !failure.isOfProcess(turn) && turns.push(turn) >= TRAIL_TURNS_MAX) break;
  }
  return { operation, steps, turns };
}

function noted(failure: Failure, turn: Turn, note: string, isKey = false): TurnEvent {
  return { ...failure.eventOf(turn, isKey), note };
}

function endsOf(failure: Failure, { role, description, invoked, completed }: RelatedOperation): readonly TurnEvent[] {
  const at = (step: StepAddress | undefined, note: string): readonly TurnEvent[] => {
    const turn = step === undefined ? undefined : failure.turns.get(step);
    const isShown = turn !== undefined && turn.atUs <= failure.untilUs && !failure.isOfProcess(turn);
    return isShown ? [noted(failure, turn, note)] : [];
  };
  if (role === 'failing') return at(invoked, `${description} is invoked`);
  if (role === 'witness') return at(completed, `${description} completes`);
  const acknowledged = at(completed, `${description} is acknowledged`);
  const outcome = completed === undefined ? ', and is never acknowledged' : '';
  return [...at(invoked, `${description} is invoked${outcome}`), ...acknowledged];
}

function changesOf(failure: Failure, reached: readonly Turn[], captureStates: CaptureStates): Changes {
  const restarts = restartsOf(failure, reached);
  const turns = [...reached, ...restarts.flatMap(({ last, first }) => [last, first])];
  const states = turns.length === 0 ? undefined : captureStates(new Set(turns.map(({ step }) => step)));
  const between = (before: unknown, after: unknown): readonly StateChange[] =>
    before === undefined || after === undefined ? [] : changesBetween(before, after);
  const at = ({ step }: Turn): StateAt | undefined => states?.get(step);
  // An actor without a `start` handler has no turn for its restart.
  const recovered = (first: Turn): unknown => (first.type === 'start' ? at(first)?.after : at(first)?.before);
  return {
    ofTurns: new Map(reached.map((turn) => [turn, between(at(turn)?.before, at(turn)?.after)])),
    ofRestarts: new Map(restarts.map((one) => [one, between(at(one.last)?.after, recovered(one.first))])),
  };
}

/** The restarts of each actor after its first turn in `reached`. */
function restartsOf({ trace, past }: Failure, reached: readonly Turn[]): readonly Restart[] {
  const restarts: Restart[] = [];
  for (const one of trace) {
    if (one.kind !== 'observation' || one.record.observation.type !== 'node-crashed') continue;
    if (restarts.length >= RESTARTS_MAX) break;
    const { node, atUs, step, observation } = one.record;
    const crash: NodeEvent = { kind: 'node', atUs, node, step: `${node}:${step}`, observation, isViolation: false };
    for (const actor of new Set(
      reached.filter((turn) => turn.node === node && turn.atUs <= atUs).map(actorAddressOf),
    )) {
      const own = past.filter((turn) => actorAddressOf(turn) === actor);
      const [last, first] = [own.findLast((turn) => turn.atUs <= atUs), own.find((turn) => turn.atUs > atUs)];
      if (last !== undefined && first !== undefined) restarts.push({ crash, last, first });
    }
  }
  return restarts;
}

/**
 * @param servers The actors that handled the failing operation. Their changes are shown first.
 * @param isMain The write is the one that the violation names. Other writes are shown in less detail.
 */
function fateOf(
  failure: Failure,
  trail: Trail,
  changes: Changes,
  servers: ReadonlySet<string>,
  isMain: boolean,
): readonly StoryEvent[] {
  const { description } = trail.operation;
  const events = holdersOf(trail, changes)
    .map((turn) => ({
      turn,
      losses: lossByCrash(description, turn, changes),
      isServer: servers.has(actorAddressOf(turn)),
    }))
    .sort((a, b) => b.losses.length - a.losses.length || Number(b.isServer) - Number(a.isServer))
    .filter(({ losses }, index) => index < (isMain || losses.length > 0 ? HOLDERS_MAX : 1))
    .flatMap(({ turn, losses }) => [
      noted(failure, turn, `${description} changes the state of ${actorAddressOf(turn)}`),
      ...losses,
    ]);
  return isMain ? [...events, ...lossesOf(failure, (step) => trail.steps.has(step))] : events;
}

/** For each actor, the first turn in which the write changed its state. Changes that hold the write's value are preferred. */
function holdersOf({ operation, turns }: Trail, { ofTurns }: Changes): readonly Turn[] {
  const values = scalarsOf(operation.argument).slice(-1);
  const holdsValue = ({ path, after }: StateChange): boolean =>
    values.some((value) => scalarsOf(after).includes(value) || path.endsWith(`.${String(value)}`));
  const changing = turns.filter((turn) => ofTurns.get(turn)!.length > 0);
  const holding = changing.filter((turn) => ofTurns.get(turn)!.some(holdsValue));
  return firstOfEachActor(holding.length > 0 ? holding : changing);
}

function firstOfEachActor(turns: readonly Turn[]): readonly Turn[] {
  const actors = turns.map(actorAddressOf);
  return turns.filter((turn, at) => actors.indexOf(actorAddressOf(turn)) === at);
}

/** The first crash that reset a part of the state which still had the value from `turn`, if there is one. */
function lossByCrash(write: string, turn: Turn, { ofTurns, ofRestarts }: Changes): readonly NodeEvent[] {
  const actor = actorAddressOf(turn);
  for (const [{ crash, last }, resets] of ofRestarts) {
    if (last.atUs < turn.atUs || actorAddressOf(last) !== actor) continue;
    const undone = resets.filter((reset) => ofTurns.get(turn)!.some((change) => undoes(reset, change)));
    if (undone.length === 0) continue;
    const textOf = (value: unknown): string => (value === undefined ? 'nothing' : shortValue(value));
    const texts = undone
      .slice(0, PATHS_MAX)
      .map(({ path, before, after }) => `${path}: ${textOf(before)} -> ${textOf(after)}`);
    return [{ ...crash, note: `${actor} restarts without the changes of ${write} (${texts.join('; ')})` }];
  }
  return [];
}

function undoes(reset: StateChange, change: StateChange): boolean {
  const isInside = reset.path === change.path || change.path.startsWith(`${reset.path}.`);
  const held = scalarsOf(reset.before);
  const written = scalarsOf(change.after);
  return isInside && written.length > 0 && written.every((value) => held.includes(value));
}

/** The first turns that handled the failing operation. The state that they read is the source of the wrong result. */
function respondersOf(
  failure: Failure,
  { operation, turns }: Trail,
  write: Trail | undefined,
  { ofTurns }: Changes,
): readonly TurnEvent[] {
  const arrivalUs = (turn: Turn): number =>
    failure.past.find(({ cause, node }) => cause === turn.step && node !== turn.node)?.atUs ?? Infinity;
  return firstOfEachActor(turns)
    .filter((turn) => arrivalUs(turn) < Infinity)
    .sort((a, b) => arrivalUs(a) - arrivalUs(b))
    .slice(0, RESPONDERS_MAX)
    .map((turn) => {
      const hasChanged = (one: Turn): boolean =>
        actorAddressOf(one) === actorAddressOf(turn) && one.atUs <= turn.atUs && ofTurns.get(one)!.length > 0;
      const isMissed = write !== undefined && write.turns.length < TRAIL_TURNS_MAX && !write.turns.some(hasChanged);
      const missed = isMissed ? `, whose state ${write.operation.description} has not changed` : '';
      return noted(failure, turn, `${operation.description} reaches ${actorAddressOf(turn)}${missed}`, true);
    });
}

function scalarsOf(value: unknown, depthLeft = DEPTH_MAX): readonly unknown[] {
  if (!isCompound(value)) return value === undefined || value === null ? [] : [value];
  return depthLeft === 0 ? [] : entriesOf(value).flatMap(([, item]) => scalarsOf(item, depthLeft - 1));
}
