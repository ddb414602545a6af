import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import { isMessage, logActivities, settleMsOf, type Message } from '../ordering/messages.js';
import type { FaultPlan } from '../../faults/plan.js';
import { findTarget, type RunCase, type TargetViolation } from '../../minimise/run-case.js';
import type { Violation } from '../../properties/property.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { placeOfFailure } from '../../trace/failure-group.js';
import type { ExecuteRun } from '../../explanation/what-if/no-return.js';
import { Order } from './order.js';

/** The failing run, or an experiment with it. */
export interface Trial {
  readonly plan: FaultPlan;
  /** A run that fails in another way, or skips a check, says nothing about this failure. */
  readonly outcome: 'passes' | 'fails' | 'inconclusive';
  readonly violation: Violation | undefined;
  readonly order: Order;
  readonly messages: readonly Message[];
  /** When the client of each connection last read from it. */
  readonly lastReadUs: ReadonlyMap<string | undefined, number>;
  /** When each fault that started was active. */
  readonly faults: ReadonlyMap<string, { readonly startUs: number; readonly endUs: number }>;
  readonly endUs: number;
}

const RUNS_MAX = 60;
const STEPS_MAX = 1_000_000;

/** Repeats a failing run with other plans, and remembers the results. */
export class Trials {
  readonly all: Trial[] = [];
  /** The longest time from one statement of a busy request to the next. */
  readonly settleMs: number;
  /** Whether `execute` has refused a run. The other limits are counts, which give the same result on every machine. */
  isCutShort = false;
  private runsLeft = RUNS_MAX;
  private stepsLeft = STEPS_MAX;
  private place: string | undefined;

  constructor(
    scenario: Scenario,
    readonly runCase: RunCase,
    private readonly target: TargetViolation,
    private readonly execute: ExecuteRun,
  ) {
    this.settleMs = settleMsOf(scenario, runCase.setup);
  }

  get original(): Trial {
    return this.all[0]!;
  }

  get isExhausted(): boolean {
    return this.runsLeft <= 0 || this.stepsLeft <= 0;
  }

  limitTo(runs: number): void {
    this.runsLeft = Math.min(this.runsLeft, runs);
  }

  which(outcome: Trial['outcome']): readonly Trial[] {
    return this.all.filter((trial) => trial.outcome === outcome);
  }

  /** Repeats a run to record the application's lines. */
  narrate({ plan }: Trial): readonly ObservedRecord[] {
    if (this.isCutShort) return [];
    return this.execute(this.wholeRun(plan), { narrate: true })?.narration ?? [];
  }

  /** The first call must have the failing run's own plan. Returns undefined if no more runs are possible. */
  run(plan: FaultPlan): Trial | undefined {
    const known = this.all.find((trial) => JSON.stringify(trial.plan) === JSON.stringify(plan));
    if (known !== undefined || this.isExhausted) return known;
    const isOriginal = this.all.length === 0;
    const activities: PlacedActivity[] = [];
    const onActivity = (activity: PlacedActivity): void => void activities.push(activity);
    const options = { keepAccesses: true, keepTrace: true, narrate: isOriginal, onActivity };
    const result = isOriginal ? this.execute(this.runCase, options) : this.runUntilDecided(plan, options, activities);
    this.isCutShort ||= result === undefined;
    if (result?.accessLog === undefined) return void this.limitTo(0);
    this.runsLeft--;
    this.stepsLeft -= result.steps;
    // All uncaught errors violate the same property, so only the line tells them apart.
    const place = placeOfFailure(result.failures ?? [], this.target.property);
    if (isOriginal) this.place = place;
    const violation = place === this.place ? findTarget(result.violations, this.target) : undefined;
    const isSkipped = this.target.kind === 'eventually' && result.progressNotOwed !== undefined;
    const outcome = violation ? 'fails' : result.verdict === 'passed' && !isSkipped ? 'passes' : 'inconclusive';
    const endUs = Math.round(result.simulatedMs * 1000);
    const faults = new Map<string, { startUs: number; endUs: number }>();
    for (const record of result.trace ?? []) {
      if (record.kind !== 'fault') continue;
      const startUs = faults.get(record.name)?.startUs ?? record.atUs;
      faults.set(record.name, { startUs, endUs: record.what === 'undo' ? record.atUs : endUs });
    }
    const messages = logActivities(activities, result.setup).filter(isMessage);
    const reads = activities.filter(({ type, isLast }) => type === 'socket:read' && isLast === true);
    const lastReadUs = new Map(reads.map(({ connection, atUs }) => [connection, atUs]));
    this.all.push({
      plan,
      lastReadUs,
      outcome,
      violation,
      order: new Order(result.accessLog),
      messages,
      faults,
      endUs,
    });
    return this.all.at(-1);
  }

  /** A server's timers can keep a passing run busy for long, but a process that has exited cannot throw any more. */
  private runUntilDecided(
    plan: FaultPlan,
    options: Parameters<ExecuteRun>[1],
    activities: PlacedActivity[],
  ): RunResult | undefined {
    const client = this.runCase.setup.nodes.find(
      ({ id, role }) => role === 'client' && this.original.violation!.step.startsWith(`${id}:`),
    );
    if (this.runCase.cutAtMs !== undefined && this.place !== undefined && client !== undefined) {
      const result = this.execute({ ...this.runCase, plan }, options);
      const hasExited = result?.trace?.some(
        (one) =>
          one.kind === 'observation' &&
          one.record.node === client.id &&
          one.record.observation.type === 'process-exited' &&
          one.record.observation['code'] === 0,
      );
      if (result === undefined || hasExited === true || findTarget(result.violations, this.target)) return result;
      activities.length = 0;
    }
    return this.execute(this.wholeRun(plan), options);
  }

  /** A delay moves the failure, so only a run to the end can show that it is gone. */
  private wholeRun(plan: FaultPlan): RunCase {
    const { cutAtMs: _cut, ...whole } = this.runCase;
    return { ...whole, plan };
  }
}
