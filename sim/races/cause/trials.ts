// Runs the experiments for a cause. Each *trial* repeats the failing run with another fault plan, and either fails in the same
// way, passes, or is inconclusive.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { PlacedActivity } from '../../faults/aiming/activity.js';
import { NO_ACCESSES } from '../access/access.js';
import { isMessage, logActivities, type Message } from '../ordering/messages.js';
import { ioLogOf, type IoLog } from '../search/io-calls.js';
import { searchOptionsOf, type SearchOptions } from '../search/options.js';
import type { ObservedRun } from '../search/timeline.js';
import type { FaultPlan } from '../../faults/plan.js';
import { findTarget, type RunCase, type TargetViolation } from '../../minimise/run-case.js';
import type { Violation } from '../../properties/property.js';
import type { RunResult } from '../../run.js';
import type { Scenario } from '../../scenario.js';
import { placeOfFailure } from '../../trace/failure-group.js';
import type { ExecuteRun } from '../../explanation/what-if/no-return.js';
import { firstOf } from '../../../runtime/collections/lists.js';
import { required } from '../../../runtime/assert.js';
import { Order } from './order.js';

/** The failing run, or an experiment with it. */
export interface Trial {
  readonly plan: FaultPlan;
  /** A run that fails in another way, or skips a check, says nothing about this failure. */
  readonly outcome: 'passes' | 'fails' | 'inconclusive';
  readonly violation: Violation | undefined;
  /** The run's statements, and which of them saw which commit. */
  readonly order: Order;
  readonly messages: readonly Message[];
  /** The calls to other servers and the file operations that requests have made. */
  readonly io: IoLog;
  /** The run in the form from which the search for races derives its trials. */
  readonly observed: Omit<ObservedRun, 'routing'>;
  /** The connections on which the test's clients sent requests. */
  readonly clientConnections: ReadonlySet<string | undefined>;
  /** When the client of each connection last read from it. */
  readonly lastReadUs: ReadonlyMap<string | undefined, number>;
  /** By name: when each fault that started was active. */
  readonly faults: ReadonlyMap<string, Period>;
  readonly endUs: number;
}

interface Period {
  readonly startUs: number;
  readonly endUs: number;
}

interface Observed {
  /** Undefined if the run was refused, for lack of time or of a server. */
  readonly result: RunResult | undefined;
  readonly activities: readonly PlacedActivity[];
}

// The budget for all trials of one failure together.
const RUNS_MAX = 60;
const STEPS_MAX = 1_000_000;

/** The violation of a trial that is known to have failed. */
export function violationOf({ violation }: Trial): Violation {
  return required(violation, 'the violation of a failing trial');
}

/** Asserts that the fault started in this trial, and returns when it was active. */
export function periodOf({ faults }: Trial, name: string): Period {
  return required(faults.get(name), 'the period of a fault');
}

function hasExitedNormally(node: string, { trace = [] }: RunResult): boolean {
  return trace.some((one) => {
    if (one.kind !== 'observation' || one.record.node !== node) return false;
    return one.record.observation.type === 'process-exited' && one.record.observation['code'] === 0;
  });
}

/** Remembers all trials, and limits their number and their steps. */
export class Trials {
  readonly all: Trial[] = [];
  /** The longest time from one statement of a busy request to the next. */
  readonly settleMs: number;
  readonly searchOptions: SearchOptions;
  /**
   * Whether `execute` has refused a run, for lack of time or of a server. Unlike the limits on runs and steps, that depends on
   * the machine.
   */
  isCutShort = false;
  private runsLeft = RUNS_MAX;
  private stepsLeft = STEPS_MAX;
  /** The line at which the original run threw, if it did. */
  private throwPlace: string | undefined;

  constructor(
    scenario: Scenario,
    readonly runCase: RunCase,
    private readonly target: TargetViolation,
    private readonly execute: ExecuteRun,
  ) {
    this.searchOptions = searchOptionsOf(scenario, runCase.setup);
    this.settleMs = this.searchOptions.settleMs;
  }

  get original(): Trial {
    return firstOf(this.all);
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

  /** Repeats a run, so that its accesses have the application's lines. */
  withLines(plan: FaultPlan): Trial | undefined {
    const { result, activities } = this.observe(this.wholeRun(plan), { narrate: true });
    return result && this.trialOf(plan, result, activities);
  }

  /**
   * Runs a plan, or returns the earlier trial with the same plan. Returns undefined if no more runs are possible. The first
   * call must have the failing run's own plan.
   */
  run(plan: FaultPlan): Trial | undefined {
    const known = this.all.find((trial) => JSON.stringify(trial.plan) === JSON.stringify(plan));
    if (known !== undefined || this.isExhausted) return known;
    const isOriginal = this.all.length === 0;
    const { result, activities } = isOriginal
      ? this.observe(this.runCase, { narrate: true })
      : this.runUntilDecided(plan);
    if (result === undefined) {
      this.isCutShort = true;
      this.limitTo(0);
      return undefined;
    }
    if (isOriginal) this.throwPlace = this.placeOf(result);
    this.runsLeft--;
    this.stepsLeft -= result.steps;
    const trial = this.trialOf(plan, result, activities);
    this.all.push(trial);
    return trial;
  }

  private observe(runCase: RunCase, { narrate = false } = {}): Observed {
    const activities: PlacedActivity[] = [];
    const onActivity = (activity: PlacedActivity): void => void activities.push(activity);
    return { result: this.execute(runCase, { keepAccesses: true, keepTrace: true, narrate, onActivity }), activities };
  }

  /** All uncaught errors violate the same property, so only their line tells them apart. */
  private placeOf({ failures = [] }: RunResult): string | undefined {
    return placeOfFailure(failures, this.target.property);
  }

  private trialOf(plan: FaultPlan, result: RunResult, activities: readonly PlacedActivity[]): Trial {
    const violation = this.placeOf(result) === this.throwPlace ? findTarget(result.violations, this.target) : undefined;
    // A liveness property is not checked if the run owed no progress, so such a pass proves nothing.
    const isSkipped = this.target.kind === 'eventually' && result.progressNotOwed !== undefined;
    const withoutViolation = result.verdict === 'passed' && !isSkipped ? 'passes' : 'inconclusive';
    const outcome = violation ? 'fails' : withoutViolation;
    const endUs = Math.round(result.simulatedMs * 1000);
    const faults = new Map<string, Period>();
    for (const record of result.trace ?? []) {
      if (record.kind !== 'fault') continue;
      const startUs = faults.get(record.name)?.startUs ?? record.atUs;
      faults.set(record.name, { startUs, endUs: record.what === 'undo' ? record.atUs : endUs });
    }
    const { clients } = this.searchOptions;
    const log = result.accessLog ?? NO_ACCESSES;
    const logged = logActivities(activities, result.setup);
    const messages = logged.filter(isMessage);
    const fromClients = messages.filter(({ call, at }) => call !== undefined && clients.has(at.node));
    const reads = activities.filter(({ type, isLast }) => type === 'socket:read' && isLast === true);
    const lastReadUs = new Map(reads.map(({ connection, atUs }) => [connection, atUs]));
    return {
      plan,
      lastReadUs,
      outcome,
      violation,
      order: new Order(log),
      messages,
      io: ioLogOf(logged, clients),
      observed: { log, activities: logged, hasFailed: outcome !== 'passes' },
      clientConnections: new Set(fromClients.map(({ connection }) => connection)),
      faults,
      endUs,
    };
  }

  /**
   * Runs an experiment, normally to the end of the scenario. There is a shortcut if the original failure was an error
   * that a client threw, and the original run was cut short (`cutAtMs`). Then a run of the same length is tried first.
   * It is enough if it fails again, or if the client exits normally and so can no longer throw.
   */
  private runUntilDecided(plan: FaultPlan): Observed {
    const client = this.runCase.setup.nodes.find(
      ({ id, role }) => role === 'client' && violationOf(this.original).step.startsWith(`${id}:`),
    );
    if (this.runCase.cutAtMs !== undefined && this.throwPlace !== undefined && client !== undefined) {
      const short = this.observe({ ...this.runCase, plan });
      const { result } = short;
      if (!result || findTarget(result.violations, this.target) || hasExitedNormally(client.id, result)) return short;
    }
    return this.observe(this.wholeRun(plan));
  }

  /** A delay moves the failure, so only a run to the end can show that it is gone. */
  private wholeRun(plan: FaultPlan): RunCase {
    const { cutAtMs: _cut, ...whole } = this.runCase;
    return { ...whole, plan };
  }
}
