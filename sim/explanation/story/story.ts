import { nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import { chooseFaults } from './choose-faults.js';
import { chooseTurns } from './choose-turns.js';
import type { DiskLog } from '../capture/disk-log.js';
import type { Turn } from '../capture/turn.js';
import { commandStoryOf, type CommandStory, type Divergence } from './commands.js';
import type { Failure } from './failure.js';
import {
  RECOVERING,
  type FaultEvent,
  type LossEvent,
  type NodeEvent,
  type StoryEvent,
  type TurnEvent,
} from './story-event.js';
import { chooseProcessSteps, chooseStepsOfCallers } from '../process/choose-steps.js';
import { isBetweenProcesses } from '../process/process-steps.js';

/**
 * The maximum number of events chosen to explain a violation, so that the explanation can be read in about a minute.
 * `explainRun` may add up to three more, which show where values were written.
 */
const EVENTS_MAX = 16;
const LOSSES_MAX = 1;
const NODE_EVENTS_MAX = 4;
const LEADER_CHANGES_MAX = 2;
/** A service whose leaders conflict before its first command is explained by its elections, and not by its start. */
const NO_COMMANDS: CommandStory = Object.freeze({
  events: [],
  callers: [],
  calls: [],
  unapplied: new Map(),
  isByCommand: false,
  isFolded: () => false,
});
const LEADERSHIP = Object.freeze(['elected', 'deposed', 'member-dead']);

/**
 * The events that led to a violation: faults, dropped messages, crashes, restarts and the most relevant actor turns.
 */
export function eventsOf(failure: Failure, disks: DiskLog, divergence?: Divergence): readonly StoryEvent[] {
  const commands =
    commandStoryOf(failure, divergence) ?? (leadershipTurnsOf(failure).length > 0 ? NO_COMMANDS : undefined);
  const faults = chooseFaults(failure, commands?.calls ?? []);
  const isFolded = (turn: Turn | undefined): boolean => turn !== undefined && commands?.isFolded(turn) === true;
  const losses = lossesOf(failure).filter(({ step }) => !isFolded(failure.turns.get(step)));
  const around = [...faults, ...losses, ...nodeEventsOf(failure, disks, failure.nodes)];
  // Also show the crashes and restarts of nodes that a fault hit but the violation does not mention. These events do
  // not count towards `EVENTS_MAX`.
  const others = new Set(faults.flatMap(nodesHitBy).filter((node) => !failure.nodes.has(node)));
  const ofOthers = nodeEventsOf(failure, disks, others);
  const crashes = [...around, ...ofOthers]
    .filter((event) => event.kind === 'node')
    .filter(({ observation }) => observation.type === 'node-crashed');
  const hits = faults.flatMap((fault) => nodesHitBy(fault).map((node) => ({ node, atUs: fault.atUs })));
  const ofActors = chooseTurns(failure, EVENTS_MAX - around.length);
  const turns =
    commands === undefined
      ? [...ofActors, ...chooseProcessSteps(failure, crashes, hits)]
      : withCommands(failure, ofActors, commands);
  return [...around, ...ofOthers, ...leaderChangesOf(failure, commands), ...turns].sort(inOrder);
}

/** Replaces the turns of replicas with the commands and their callers. */
function withCommands(failure: Failure, ofActors: readonly TurnEvent[], story: CommandStory): readonly TurnEvent[] {
  // At the end of a run, the other turns are mostly the heartbeats of the service's protocols.
  const isRoutine = ({ isKey, repeats }: TurnEvent): boolean =>
    failure.isAtEnd && failure.processNodes.size > 0 && (isKey !== true || repeats !== undefined);
  // The code of the callers explains why they sent the commands. The actors that it used before, as for a lock, do not.
  const isExplained =
    story.isByCommand && story.callers.length > 0 && story.callers.every((turn) => failure.isOfProcess(turn));
  const others = ofActors.filter(
    (event) => !story.isFolded(event.turn) && !isRoutine(event) && (event.isKey === true || !isExplained),
  );
  const isMissing = (turn: Turn): boolean => !failure.isOfProcess(turn) && !others.some((one) => one.turn === turn);
  const shown = new Set([...story.callers, ...leadershipTurnsOf(failure)]);
  const callers = [...shown].filter(isMissing).map((turn) => failure.eventOf(turn, false));
  return [...others, ...callers, ...story.events, ...chooseStepsOfCallers(failure, story)];
}

/** Work often gets stuck when its group changes leaders. Returns the last such changes after the first command shown. */
function leaderChangesOf(failure: Failure, story: CommandStory | undefined): readonly NodeEvent[] {
  const [first] = story?.events ?? [];
  if (first === undefined || failure.stuckRequests.length === 0) return [];
  const later = failure.past.filter(({ actor, atUs }) => actor === first.turn.actor && atUs > first.atUs);
  const changes = later.flatMap((turn) => {
    const { atUs, node, step } = turn;
    const elections = failure.observed(turn).filter(({ type }) => type === 'raft-became-leader');
    return elections.map((observation): NodeEvent => ({
      kind: 'node',
      atUs,
      node,
      step,
      observation,
      isViolation: false,
    }));
  });
  return changes.slice(-LEADER_CHANGES_MAX);
}

/** For a violation in a process: the last turns in which its nodes were elected or deposed, or gave up on a member. */
function leadershipTurnsOf(failure: Failure): readonly Turn[] {
  if (failure.focus === undefined || !failure.isOfProcess(failure.focus)) return [];
  const last = new Map<string, Turn>();
  for (const turn of failure.past.filter(({ node }) => failure.nodes.has(node)))
    for (const { type } of failure.observed(turn))
      if (LEADERSHIP.includes(type)) last.set(`${turn.node} ${type}`, turn);
  return [...last.values()];
}

/** Compares events by time. A dropped message follows the turn that sent it. */
export function inOrder(a: StoryEvent, b: StoryEvent): number {
  return a.atUs - b.atUs || countOf(a) - countOf(b) || Number(a.kind === 'loss') - Number(b.kind === 'loss');
}

/** The event's step number, used to order simultaneous events. Faults come first. */
function countOf(event: StoryEvent): number {
  if (event.kind === 'fault') return 0;
  const step = event.kind === 'turn' ? event.turn.step : event.step;
  return Number(step.slice(step.lastIndexOf(':') + 1));
}

function nodesHitBy({ planned, triggeredBy }: FaultEvent): readonly NodeId[] {
  if (planned?.target.kind === 'node') return [planned.target.node];
  return planned?.target.kind === 'observer' && triggeredBy !== undefined ? [triggeredBy] : [];
}

/** The crashes, pauses and restarts of the given nodes. Their first start is omitted. */
function nodeEventsOf(failure: Failure, disks: DiskLog, nodes: ReadonlySet<NodeId>): readonly NodeEvent[] {
  const { trace, violation, untilUs, focus } = failure;
  const areInvolved = [...nodes].some((node) => failure.nodes.has(node));
  const isOfStorage = areInvolved && failure.isOfStorage;
  const events: NodeEvent[] = [];
  for (const record of trace) {
    if (record.kind !== 'observation' || record.record.actor !== '' || record.record.atUs > untilUs) continue;
    const { node, step, atUs, incarnation, observation } = record.record;
    const isFirstStart = observation.type === 'node-started' && incarnation === 1;
    if (isFirstStart || !nodes.has(node)) continue;
    const isViolation = areInvolved && violation.kind === 'crash' && observation.type === violation.property;
    const disk = isOfStorage ? disks.before(record.record) : {};
    const lostTimers = failure.lostTimers.filter((timer) => timer.node === node && timer.atUs === atUs);
    const lost = observation.type === 'node-crashed' && lostTimers.length > 0 && { lostTimers };
    events.push({ kind: 'node', atUs, node, step: `${node}:${step}`, observation, isViolation, ...disk, ...lost });
  }
  const last = events.at(-1);
  if (isOfStorage && last?.observation.type === 'node-crashed') {
    // The storage check failed while the node was recovering from its crash. The trace has no event for that moment, so
    // add one.
    const recovery = { atUs: untilUs, observation: { type: RECOVERING }, isViolation: true, ...disks.since(last.node) };
    events.push({ ...last, ...recovery });
  }
  return nearest(events, focus?.atUs ?? untilUs, NODE_EVENTS_MAX);
}

function nearest<E extends StoryEvent>(events: readonly E[], atUs: number, count: number): readonly E[] {
  return events.toSorted((a, b) => Math.abs(a.atUs - atUs) - Math.abs(b.atUs - atUs)).slice(0, count);
}

/**
 * Finds the dropped message that is most likely to matter. Dropped messages are grouped by sender, receiver, type and
 * fault, and the smallest group wins. A message that was dropped many times is probably one that the protocol resends
 * anyway, such as a heartbeat.
 * @param isSender Selects the messages by the step that sent them. Default: those to or from the failure's nodes.
 */
export function lossesOf(
  { trace, turns, untilUs, nodes, processNodes }: Failure,
  isSender?: (step: StepAddress) => boolean,
): readonly LossEvent[] {
  const losses = new Map<string, LossEvent>();
  for (const record of trace) {
    if (record.kind !== 'lost' || record.atUs > untilUs) continue;
    const { atUs, from, to, type, by, causeStep } = record;
    const step = `${nodeOf(from)}:${causeStep}`;
    const isInvolved = nodes.size === 0 || nodes.has(nodeOf(from)) || nodes.has(nodeOf(to));
    if (!(isSender?.(step) ?? isInvolved)) continue;
    const isTcp = isBetweenProcesses(record, processNodes);
    const key = `${from} ${to} ${isTcp ? '' : type} ${by}`;
    const known = losses.get(key);
    const message = turns.get(step)?.sent.find((sent) => sent.to === to && sent.message.type === type)?.message;
    const first = known ?? { kind: 'loss', atUs, step, from, to, type, by, count: 0, message, ...(isTcp && { isTcp }) };
    losses.set(key, { ...first, count: first.count + 1 });
  }
  return [...losses.values()].sort((a, b) => a.count - b.count || b.atUs - a.atUs).slice(0, LOSSES_MAX);
}
