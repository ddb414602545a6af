import type { NodeId } from '../../runtime/address.js';
import type { StepAddress } from '../../runtime/envelope.js';
import type { Observation } from '../../runtime/observation.js';
import type { Violation } from '../properties/property.js';
import type { RunResult, TraceRecord } from '../run.js';
import { isJudgedAtEnd, type Evidence } from './evidence.js';
import type { TurnEvent } from './story-event.js';
import { findSubjects, subjectsOf, type Subjects } from './subjects.js';
import type { Turn } from './turn.js';

/** A failing run, and where in it to begin looking. */
export class Failure {
  readonly trace: readonly TraceRecord[];
  /** The time of the violation. */
  readonly untilUs: number;
  /** The turns up to then. */
  readonly past: readonly Turn[];
  readonly subjects: Subjects;
  /** The property was judged at the end of the run, so the step of the violation says nothing. */
  readonly isAtEnd: boolean;
  readonly violating: Turn | undefined;
  /** The turns that made the observations which the property needs. */
  readonly testifying: readonly Turn[];
  /** The turn to look back from: the violating one, or else the last that told of the subjects. */
  readonly focus: Turn | undefined;
  /** The nodes involved. */
  readonly nodes: ReadonlySet<NodeId>;
  private readonly observations: ReadonlyMap<StepAddress, readonly Observation[]>;

  constructor(
    readonly result: RunResult,
    readonly turns: ReadonlyMap<StepAddress, Turn>,
    readonly violation: Violation,
    readonly evidence: Evidence,
  ) {
    this.trace = result.trace ?? [];
    this.untilUs = Math.round(violation.atMs * 1000);
    this.past = [...turns.values()].filter(({ atUs }) => atUs <= this.untilUs);
    this.observations = observationsOf(this.trace);
    this.subjects = subjectsOf(
      violation.message,
      result.setup.nodes.map(({ id }) => id),
    );
    this.isAtEnd = isJudgedAtEnd(violation, result);
    const last = turns.get(violation.step);
    this.violating = this.isAtEnd || last === undefined || this.isOfEarlierLife(last) ? undefined : last;
    this.testifying = this.past.filter((turn) => this.observed(turn).some((one) => evidence.needed.has(one)));
    this.focus = this.isAtEnd ? this.lastTelling() : this.violating;
    const there = this.isAtEnd ? this.focus?.node : violation.step.slice(0, violation.step.lastIndexOf(':'));
    this.nodes = new Set([...this.subjects.nodes, ...(there === undefined ? [] : [there])]);
  }

  /** What failed is how a node came back, or that it did not. */
  get isOfStorage(): boolean {
    return !this.isAtEnd && (this.violating === undefined || this.violating.type === 'start');
  }

  observed({ step }: Turn): readonly Observation[] {
    return this.observations.get(step) ?? [];
  }

  eventOf(turn: Turn, isKey: boolean): TurnEvent {
    const observations = this.observed(turn);
    const evidence = observations.filter((one) => this.evidence.needed.has(one));
    return { kind: 'turn', atUs: turn.atUs, turn, observations, evidence, isKey, isViolation: turn === this.violating };
  }

  private lastTelling(): Turn | undefined {
    const ids = this.subjects.named.filter(({ value }) => typeof value === 'string');
    const last = this.past.findLast((turn) => findSubjects(this.observed(turn), ids).size > 0);
    // Progress stopped after the last word of its subject. Safety broke at the last piece of evidence.
    return this.violation.kind === 'eventually' ? (last ?? this.testifying.at(-1)) : (this.testifying.at(-1) ?? last);
  }

  /** The node went down after this turn, and before the violation. */
  private isOfEarlierLife(turn: Turn): boolean {
    return this.trace.some((one) => {
      if (one.kind !== 'observation' || one.record.observation.type !== 'node-crashed') return false;
      return one.record.node === turn.node && one.record.atUs >= turn.atUs && one.record.atUs <= this.untilUs;
    });
  }
}

/** What actors observed, by the step. */
function observationsOf(trace: readonly TraceRecord[]): ReadonlyMap<StepAddress, readonly Observation[]> {
  const observations = new Map<StepAddress, Observation[]>();
  for (const record of trace) {
    if (record.kind !== 'observation' || record.record.actor === '') continue;
    const { node, step, observation } = record.record;
    const there = observations.get(`${node}:${step}`) ?? [];
    observations.set(`${node}:${step}`, there);
    there.push(observation);
  }
  return observations;
}
