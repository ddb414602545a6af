import type { NodeId } from '../../../runtime/actor/address.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { Turn } from '../capture/turn.js';
import type { CommandStory } from '../story/commands.js';
import type { Failure } from '../story/failure.js';
import { isFinding, OUTCOME_OBSERVATIONS } from '../story/finding.js';
import type { ProcessDetails, TurnEvent } from '../story/story-event.js';
import type { ProcessStep } from './process-steps.js';
import { findOverlap, mayBeSharedState, tasksOf, type Overlap, type Task } from './tasks.js';
import type { Transfer } from './traffic.js';

const STEPS_MAX = 14;
/** The table of a cause's statements needs room too. */
const STEPS_WITH_CAUSE_MAX = 7;
const WRITES_MAX = 3;
const EVIDENCE_STEPS_MAX = 3;
const STEPS_OF_TASK_MAX = 4;
const STEPS_OF_LOSS_MAX = 4;
const LOST_MESSAGES_MAX = 20;
/** A library that has received something passes it on to the user's code within this time. */
const HAND_OVER_US = 1000;

/**
 * Picks the steps of processes that best explain a failure: those that the property points to, two tasks that raced,
 * what a crash lost, and then the causes of all these, nearest first.
 * @param crashes The crashes that the explanation shows.
 * @param faults When and where its faults hit a node.
 */
export function chooseProcessSteps(
  failure: Failure,
  crashes: readonly Moment[],
  faults: readonly Moment[],
): readonly TurnEvent[] {
  if (failure.processNodes.size === 0) return [];
  const history = new History([...failure.processSteps.values()].filter(({ atUs }) => atUs <= failure.untilUs));
  if (isFinding(failure.violation)) return stepsOfFinding(failure, history, crashes);
  const keyTurns = [failure.focus, ...failure.evidenceTurns.slice(-EVIDENCE_STEPS_MAX)].filter(
    (turn) => turn !== undefined,
  );
  const own = keyTurns.filter((turn) => failure.isOfProcess(turn));
  // The observations of a process that was blocked appear in a later step, which runs no code.
  const pointedTo = own.flatMap((turn) => history.steps.get(turn.step) ?? history.lastBefore(turn) ?? []);
  // A late read is not caused by the arrival of its data, so the senders are added.
  const senders = pointedTo.flatMap(({ received }) => received.map(({ sentAt }) => sentAt));
  const causing = [...keyTurns.map(({ cause }) => cause), ...senders].flatMap((step) => history.steps.get(step) ?? []);
  const lastOfNodes = failure.isAtEnd ? [...failure.nodes].map((node) => ({ node, atUs: failure.untilUs })) : [];
  const keys = new Set([...pointedTo, ...causing, ...lastOfNodes.flatMap((end) => history.lastBefore(end) ?? [])]);
  const overlap =
    failure.violation.propertyError === undefined && failure.cause === undefined
      ? findOverlap(history.tasks, keys)
      : undefined;
  const racing = overlap === undefined ? [] : [overlap.first, overlap.second].flatMap(mainStepsOf);
  const interrupted = crashes.flatMap((crash) => history.lastBefore(crash) ?? []);
  const needed = new Set([
    ...keys,
    ...racing,
    ...history.stepsOfStatements(failure.keySteps),
    ...(failure.cause === undefined ? history.lastWrites() : []),
    ...history.stepsOfLosses(),
    ...interrupted,
    ...history.stepsAfter(faults),
    ...history.stepsOfRetry(),
  ]);
  const room = failure.cause === undefined ? STEPS_MAX : STEPS_WITH_CAUSE_MAX;
  const chosen = history.withCauses(new Set([...needed, ...history.lastSocketEvents()]), room);
  const turns = new Set([...own, ...[...chosen].flatMap(({ step }) => failure.turns.get(step) ?? [])]);
  return [...turns].flatMap((turn) => {
    const step = history.steps.get(turn.step);
    const event = failure.eventOf(turn, step === undefined || needed.has(step));
    if (step !== undefined && event.observations.length === 0 && isImplied(step, chosen)) return [];
    return { ...event, process: step === undefined ? emptyStep(turn) : history.detailsOf(step, overlap) };
  });
}

/**
 * The steps that the property points to and the senders of what they received, the steps of stuck requests, and those of
 * the requests and other tasks in which `callers` sent a command.
 */
export function chooseStepsOfCallers(failure: Failure, { callers, unapplied }: CommandStory): readonly TurnEvent[] {
  const history = new History([...failure.processSteps.values()].filter(({ atUs }) => atUs <= failure.untilUs));
  const observers = [failure.focus, ...failure.evidenceTurns.slice(-EVIDENCE_STEPS_MAX)];
  const steps = callers.flatMap((caller) => history.stepsAround(caller));
  const received = failure.violating && history.steps.get(failure.violating.step)?.received;
  const senders = received?.map(({ sentAt }) => sentAt) ?? [];
  const stuck = failure.stuckRequests.flatMap((request) => request.steps);
  const turns = new Set([
    ...observers,
    ...[...steps.map(({ step }) => step), ...senders, ...stuck].map((step) => failure.turns.get(step)),
  ]);
  return [...turns].flatMap((turn) => {
    if (turn === undefined || !failure.isOfProcess(turn)) return [];
    const step = history.steps.get(turn.step);
    const process = step === undefined ? emptyStep(turn) : history.detailsOf(step, undefined);
    const note = unapplied.has(turn)
      ? `no member had applied the command ${unapplied.get(turn)} by the time of the violation`
      : failure.stuckRequests.find((request) => request.steps[0] === turn.step)?.note;
    return { ...failure.eventOf(turn, false), process, ...(note !== undefined && { note }) };
  });
}

/** The steps of the statements in a finding's report, and those of the trial's outside calls and responses. */
function stepsOfFinding(failure: Failure, history: History, crashes: readonly Moment[]): readonly TurnEvent[] {
  const statements = new Set(history.stepsOfStatements(failure.cause?.rows.map(({ step }) => step) ?? []));
  const interrupted = crashes.flatMap((crash) => history.lastBefore(crash) ?? []);
  const outcomes = failure.past
    .filter((turn) => failure.observed(turn).some(({ type }) => OUTCOME_OBSERVATIONS.has(type)))
    .slice(-STEPS_WITH_CAUSE_MAX);
  const turns = [...statements, ...interrupted].flatMap(({ step }) => failure.turns.get(step) ?? []);
  return [...new Set([...turns, ...outcomes])].map((turn) => {
    const step = history.steps.get(turn.step);
    const process = step === undefined ? emptyStep(turn) : history.detailsOf(step, undefined);
    return { ...failure.eventOf(turn, step !== undefined && statements.has(step)), process };
  });
}

interface Moment {
  readonly node: NodeId;
  readonly atUs: number;
}

/** The steps up to the violation, and how they caused each other. */
class History {
  readonly steps: ReadonlyMap<StepAddress, ProcessStep>;
  readonly tasks: readonly Task[];

  constructor(private readonly past: readonly ProcessStep[]) {
    this.steps = new Map(past.map((step) => [step.step, step]));
    this.tasks = tasksOf(past);
  }

  /** The node's last step that ran the user's code, up to this time. */
  lastBefore({ node, atUs }: Moment): ProcessStep | undefined {
    return this.past.findLast((step) => step.node === node && step.atUs <= atUs && step.lines.length > 0);
  }

  /** The step that sent a command, the start of its request if it has one, and the step that got the result. */
  stepsAround(caller: Turn): readonly ProcessStep[] {
    const sender = this.steps.get(caller.step) ?? this.lastBefore(caller);
    if (sender === undefined) return [];
    const steps = this.tasks.findLast((task) => task.steps.includes(sender))?.steps ?? [];
    const request = steps.slice(0, 1).filter(({ received }) => received.length > 0);
    return [...request, sender, ...steps.slice(steps.indexOf(sender) + 1).slice(0, 1)];
  }

  /** These steps, and for each the last step in which a database received a statement that it issued. */
  stepsOfStatements(issuers: readonly StepAddress[]): readonly ProcessStep[] {
    return issuers.flatMap((issuer) => {
      const isIssued = ({ statement }: Transfer): boolean => (statement?.caller?.step ?? statement?.sentAt) === issuer;
      const arrival = this.past.findLast(({ received }) => received.some(isIssued));
      return [this.steps.get(issuer), arrival].filter((step) => step !== undefined);
    });
  }

  lastWrites(): readonly ProcessStep[] {
    return this.past
      .filter(({ received }) => received.some(({ statement }) => statement?.reply?.confirmsWrite))
      .slice(-WRITES_MAX);
  }

  lastSocketEvents(): readonly ProcessStep[] {
    return this.past
      .filter(({ notes }) => notes.some(({ kind }) => kind === 'close' || kind === 'disconnect'))
      .filter((step) => !isDriverRoutine(step))
      .slice(-2);
  }

  /** What each of these nodes did next. */
  stepsAfter(moments: readonly Moment[]): readonly ProcessStep[] {
    return moments.flatMap(({ node, atUs }) => this.past.find((step) => step.node === node && step.atUs >= atUs) ?? []);
  }

  /** The last HTTP request that was sent again after its response was lost: both arrivals, and the code that resent it. */
  stepsOfRetry(): readonly ProcessStep[] {
    for (const responder of this.past.filter(hasLostMessage).slice(-LOST_MESSAGES_MAX).reverse()) {
      const first = this.tasks.find(({ steps }) => steps.includes(responder))?.steps[0];
      const lost = first?.received.findLast(({ request }) => request !== undefined);
      if (first === undefined || lost === undefined) continue;
      const isSame = ({ text, from }: Transfer): boolean => text === lost.text && from === lost.from;
      const second = this.past.find(({ atUs, received }) => atUs > responder.atUs && received.some(isSame));
      const sender = second && this.steps.get(second.received.find(isSame)!.sentAt);
      if (second !== undefined && sender !== undefined)
        return [first, responder, this.lastBefore(sender) ?? sender, second];
    }
    return [];
  }

  /** The last step that found something missing after a crash, and the last changes to those files. */
  stepsOfLosses(): readonly ProcessStep[] {
    const finder = this.past.findLast(({ notes }) => notes.some(({ kind }) => kind === 'loss'));
    if (finder === undefined) return [];
    const lost = finder.notes.flatMap(({ kind, paths = [] }) => (kind === 'loss' ? paths : []));
    const changes = this.earlierOnNode(finder).filter(({ notes }) =>
      notes.some(({ paths = [] }) => paths.some((path) => lost.includes(path))),
    );
    return [finder, ...changes.slice(-STEPS_OF_LOSS_MAX)];
  }

  /** Adds related steps, breadth first, while there is room. */
  withCauses(needed: ReadonlySet<ProcessStep>, room: number): ReadonlySet<ProcessStep> {
    if (this.past.length <= room) return new Set(this.past);
    const chosen = new Set(needed);
    const size = (): number => [...chosen].filter((step) => !isImplied(step, chosen)).length;
    for (const step of chosen) {
      const receivers = step.sent.flatMap(({ receivedAt = '' }) => this.steps.get(receivedAt) ?? []);
      for (const related of [...this.causesOf(step), ...receivers, ...this.rivalsOf(step), ...this.reactionsTo(step)])
        if (size() < room && !isDriverRoutine(related)) chosen.add(related);
    }
    return chosen;
  }

  detailsOf(step: ProcessStep, overlap: Overlap | undefined): ProcessDetails {
    const task = this.tasks.find(({ steps }) => steps.includes(step));
    const start = task?.steps[0];
    const request = start === step ? undefined : start?.received.at(-1)?.request;
    const isSecond = overlap?.second.steps.includes(step) === true;
    return {
      ...step,
      ...(request !== undefined && { request }),
      ...(isSecond && { overlaps: describeOverlap(step, overlap) }),
    };
  }

  private causesOf(step: ProcessStep): readonly ProcessStep[] {
    const senders = [
      ...step.received.map(({ sentAt }) => sentAt),
      ...step.notes.flatMap(({ causedBy }) => causedBy ?? []),
    ];
    const continued = step.lines.flatMap(({ continues }) =>
      continues === undefined ? [] : `${step.node}:${continues}`,
    );
    const known = [...senders, ...continued].flatMap((address) => this.steps.get(address) ?? []);
    if (senders.length > 0) return known;
    // Libraries spread a request or a file operation over callbacks that run none of the user's code.
    const previous = this.earlierOnNode(step).at(-1);
    if (previous === undefined) return known;
    const isHandOver =
      previous.lines.length === 0 && (continued.length === 0 || step.atUs - previous.atUs <= HAND_OVER_US);
    return step.lines.length === 0 || isHandOver ? [previous, ...known] : known;
  }

  /** The latest earlier steps that used the same files. */
  private rivalsOf(step: ProcessStep): readonly ProcessStep[] {
    const own = step.notes.flatMap(({ paths = [] }) => paths);
    if (own.length === 0) return [];
    return this.earlierOnNode(step)
      .filter(({ notes }) => notes.some(({ paths = [] }) => paths.some((path) => own.includes(path))))
      .slice(-2);
  }

  /** The steps that saw this step close a connection, or got the results of its calls. */
  private reactionsTo({ step }: ProcessStep): readonly ProcessStep[] {
    return this.past.filter(({ notes }) => notes.some(({ causedBy }) => causedBy === step));
  }

  private earlierOnNode(step: ProcessStep): readonly ProcessStep[] {
    return this.past.slice(0, this.past.indexOf(step)).filter(({ node }) => node === step.node);
  }
}

function hasLostMessage({ sent }: ProcessStep): boolean {
  return sent.some(({ receivedAt }) => receivedAt === undefined);
}

/** Whether a step only logs in to a database, logs out, or the like. */
function isDriverRoutine({ received, sent }: ProcessStep): boolean {
  return received.length + sent.length > 0 && [...received, ...sent].every(({ isRoutine }) => isRoutine === true);
}

/** The first step of a task, and those of the others that produced a value or ended it. */
function mainStepsOf({ steps }: Task): readonly ProcessStep[] {
  const rest = steps
    .slice(1)
    .filter((step) => step === steps.at(-1) || step.lines.some(({ value }) => value !== undefined));
  return [steps[0]!, ...rest.slice(1 - STEPS_OF_TASK_MAX)];
}

/** Whether a step only sends messages that are shown where they arrive. */
function isImplied({ lines, notes, received, sent }: ProcessStep, chosen: ReadonlySet<ProcessStep>): boolean {
  const isShown = (address: StepAddress | undefined): boolean => [...chosen].some(({ step }) => step === address);
  return lines.length + notes.length + received.length === 0 && sent.every(({ receivedAt }) => isShown(receivedAt));
}

function describeOverlap(step: ProcessStep, { first, second }: Overlap): NonNullable<ProcessDetails['overlaps']> {
  const sameValues = step.lines
    .filter((line) => mayBeSharedState(line, first, second))
    .flatMap(({ place, value }) => {
      const same = first.lines.find(({ line }) => line.place === place && line.value === value);
      return same === undefined || value === undefined ? [] : [{ place, value, step: same.step.step }];
    });
  const last = first.steps.findLast(({ atUs }) => atUs <= step.atUs);
  // The first await of a step is the outermost, which the reader is most likely to know.
  const line = step === second.steps[0] ? last?.lines.find(({ waits }) => waits === true) : undefined;
  const waiting = last && line && { waiting: { step: last.step, place: line.place } };
  return { first: first.steps[0]!.step, second: second.steps[0]!.step, sameValues, ...waiting };
}

function emptyStep({ step, node, atUs }: Turn): ProcessStep {
  return { step, node, atUs, cause: '', lines: [], received: [], sent: [], notes: [] };
}
