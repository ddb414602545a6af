import { nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { StepAddress } from '../../../runtime/actor/envelope.js';
import type { Observation, ObservedRecord } from '../../../runtime/actor/observation.js';
import type { Violation } from '../../properties/property.js';
import type { RunResult, TraceRecord } from '../../run.js';
import type { Cause } from '../../races/access/cause.js';
import type { Evidence } from './evidence.js';
import { findStuckRequests, type StuckRequest } from './stuck-requests.js';
import type { TurnEvent } from './story-event.js';
import { findSubjects, type Subjects } from '../../properties/subjects.js';
import type { Suspect } from '../state/suspects.js';
import { actorAddressOf, type Turn } from '../capture/turn.js';
import {
  lostTimersOf,
  nodesWithProcess,
  processStepsOf,
  type LostTimer,
  type ProcessSteps,
} from '../process/process-steps.js';
import { append } from '../../../runtime/collections/lists.js';

/** The results of analysing a violation, which are used to choose the events that explain it. */
export interface Clues {
  readonly evidence: Evidence;
  /** The nodes, ids and numbers in the violation's message. */
  readonly subjects: Subjects;
  /** The paths in the final states that the property read, most suspicious first. */
  readonly suspects: readonly Suspect[];
  /** The steps that last wrote the fields in `suspects`, most relevant first. */
  readonly origins: readonly StepAddress[];
  /** The run's narration, if it has processes. */
  readonly narration?: readonly ObservedRecord[] | undefined;
  readonly cause?: Cause | undefined;
}

const SOURCES_MAX = 3;

/** A failing run, and the starting points for explaining it. */
export class Failure {
  readonly trace: readonly TraceRecord[];
  /** The time of the violation. */
  readonly untilUs: number;
  /** The actor turns up to the violation. */
  readonly past: readonly Turn[];
  readonly subjects: Subjects;
  /** The property failed at the end of the run, so the violation's step is not meaningful. */
  readonly isAtEnd: boolean;
  readonly violating: Turn | undefined;
  /** The actor turns that emitted the observations which make the property fail. */
  readonly evidenceTurns: readonly Turn[];
  /**
   * Set if the property failed on the final state. Up to three handler calls that wrote the offending values, most
   * suspicious first.
   */
  readonly sources: readonly Turn[];
  /**
   * The handler call that the explanation is built around. Normally this is the call during which the property failed.
   * If the property only failed at the end of the run, it is the call that made replicas disagree, or else the last
   * call that is related to the violation (see `lastRelevantTurn`).
   */
  readonly focus: Turn | undefined;
  readonly nodes: ReadonlySet<NodeId>;
  readonly processNodes: ReadonlySet<NodeId>;
  readonly processSteps: ProcessSteps;
  readonly lostTimers: readonly LostTimer[];
  /** For a liveness violation: what the nodes that it names were still asking for. */
  readonly stuckRequests: readonly StuckRequest[];
  /** Set only if the cause is known. */
  readonly cause: Cause | undefined;
  /** The steps that issued the report's key statements, even if it proves no cause. */
  readonly keySteps: readonly StepAddress[];
  private readonly evidence: Evidence;
  private readonly observations: ReadonlyMap<StepAddress, readonly Observation[]>;

  constructor(
    readonly result: RunResult,
    readonly turns: ReadonlyMap<StepAddress, Turn>,
    readonly violation: Violation,
    { evidence, subjects, suspects, origins, narration = [], cause }: Clues,
  ) {
    this.evidence = evidence;
    this.processNodes = nodesWithProcess(narration);
    this.processSteps = processStepsOf(narration);
    this.lostTimers = lostTimersOf(narration);
    this.trace = result.trace ?? [];
    this.untilUs = Math.round(violation.atMs * 1000);
    this.cause = cause?.kind === 'unknown' ? undefined : cause;
    this.keySteps = cause?.keySteps ?? [];
    this.past = [...turns.values()].filter(({ atUs }) => atUs <= this.untilUs);
    this.observations = observationsOf(this.trace);
    const disagreeing = suspects.filter(({ disagrees }) => disagrees);
    const prime = disagreeing.length > 0 ? disagreeing : suspects.slice(0, 1);
    this.isAtEnd = violation.foundAtEnd === 'last-step';
    const isStuck = this.isAtEnd && violation.kind === 'eventually';
    this.stuckRequests = isStuck ? findStuckRequests(this.processSteps, subjects.nodes, this.untilUs) : [];
    const named = [...subjects.named, ...this.stuckRequests.flatMap(({ ids }) => ids)];
    this.subjects = withSuspects({ ...subjects, named }, prime, suspects);
    this.sources = this.sourcesOf(prime, origins);
    const last = turns.get(violation.step);
    this.violating = this.isAtEnd || last === undefined || this.isOfEarlierIncarnation(last) ? undefined : last;
    this.evidenceTurns = this.past.filter((turn) => this.observed(turn).some((one) => evidence.needed.has(one)));
    const [source] = this.sources;
    const atEnd = (): Turn | undefined =>
      (disagreeing.length > 0 ? source : undefined) ?? this.lastRelevantTurn() ?? source;
    this.focus = this.isAtEnd ? atEnd() : this.violating;
    const there = this.isAtEnd ? this.focus?.node : violation.step.slice(0, violation.step.lastIndexOf(':'));
    // If the message names no node, use the nodes whose observations make the property fail.
    const involved = this.subjects.nodes.size > 0 ? this.subjects.nodes : this.evidenceTurns.map(({ node }) => node);
    this.nodes = new Set([...involved, ...(there === undefined ? [] : [there])]);
  }

  /** Whether the failure concerns a node's recovery from its disk. */
  get isOfStorage(): boolean {
    const { isAtEnd, violating } = this;
    return !isAtEnd && (violating === undefined || (violating.type === 'start' && !this.isOfProcess(violating)));
  }

  isOfProcess({ node, actor }: Turn): boolean {
    return actor === PROCESS_ACTOR && this.processNodes.has(node);
  }

  observed({ step }: Turn): readonly Observation[] {
    return this.observations.get(step) ?? [];
  }

  eventOf(turn: Turn, isKey: boolean): TurnEvent {
    const observations = this.observed(turn);
    const evidence = observations.filter((one) => this.evidence.needed.has(one));
    return { kind: 'turn', atUs: turn.atUs, turn, observations, evidence, isKey, isViolation: turn === this.violating };
  }

  /**
   * Finds the handler calls that wrote the offending values. It first picks one call for each actor in `prime`. An
   * actor may have no such write, and the missing update may be the bug. In that case it picks the actor's last message
   * handler call, or else its last call of any kind.
   */
  private sourcesOf(prime: readonly Suspect[], origins: readonly StepAddress[]): readonly Turn[] {
    const changing = origins.flatMap((step) => this.turns.get(step) ?? []).filter(({ atUs }) => atUs <= this.untilUs);
    const own = [...new Set(prime.map(({ actor }) => actor))].flatMap((actor) => {
      const isOwn = (turn: Turn): boolean => actorAddressOf(turn) === actor;
      const turns = this.past.filter(isOwn);
      return changing.find(isOwn) ?? turns.findLast(({ kind }) => kind === 'message') ?? turns.at(-1) ?? [];
    });
    return [...new Set([...own, ...changing])].slice(0, SOURCES_MAX);
  }

  private lastRelevantTurn(): Turn | undefined {
    const ids = this.subjects.named.filter(({ value }) => typeof value === 'string');
    const last = this.past.findLast((turn) => findSubjects(this.observed(turn), ids).size > 0);
    // A liveness violation names a stuck item by id. The best explanation is the last event that involved this item.
    // For a safety violation, it is the last observation needed to make the property fail. If the preferred one does
    // not exist, use the other.
    return this.violation.kind === 'eventually'
      ? (last ?? this.evidenceTurns.at(-1))
      : (this.evidenceTurns.at(-1) ?? last);
  }

  /** Whether the node went down between this actor turn and the violation. */
  private isOfEarlierIncarnation(turn: Turn): boolean {
    return this.trace.some((one) => {
      if (one.kind !== 'observation' || one.record.observation.type !== 'node-crashed') return false;
      return one.record.node === turn.node && one.record.atUs >= turn.atUs && one.record.atUs <= this.untilUs;
    });
  }
}

/**
 * A violation's message may name no node or id, as in "replicas disagree". This function fills the gap from the final
 * states. It adds the nodes that hold the values in `prime`, and the string values on which replicas disagree.
 */
function withSuspects(subjects: Subjects, prime: readonly Suspect[], all: readonly Suspect[]): Subjects {
  const disputed = all.filter(({ path }) => prime.some((one) => one.disagrees && one.path === path));
  const ids = disputed.map(({ value }) => value).filter((value) => typeof value === 'string');
  const added = [...new Set(ids)].filter((id) => id !== '' && !subjects.named.some(({ value }) => value === id));
  return {
    ...subjects,
    nodes: new Set([...subjects.nodes, ...prime.map(({ actor }) => nodeOf(actor))]),
    named: [...subjects.named, ...added.map((value) => ({ field: '', value }))],
  };
}

function observationsOf(trace: readonly TraceRecord[]): ReadonlyMap<StepAddress, readonly Observation[]> {
  const observations = new Map<StepAddress, Observation[]>();
  for (const record of trace) {
    if (record.kind !== 'observation' || record.record.actor === '') continue;
    const { node, step, observation } = record.record;
    append(observations, `${node}:${step}`, observation);
  }
  return observations;
}
