import { omitsDuration } from '../define-scenario.js';
import type { FaultLedger } from '../faults/fault-ledger.js';
import type { PreparedRun } from './inputs/prepared-run.js';

/** A run waits for the timers of processes for at most this many steps after its planned end. */
const OVERTIME_STEPS = 10_000;
/** Long enough for a daily job. */
export const OVERTIME_MAX_US = 25 * 3_600_000_000;
/** A run follows sweeps for at most this long and this many steps after its planned end. An expiry is often one hour. */
const SWEEPS_US = 65 * 60_000_000;
const SWEEP_STEPS = 5_000;
/** Following a sweep can take longer than the rest of the run, so only seeds 1, 6, 11 and so on do it. */
const SEEDS_PER_SWEEP = 5;

/**
 * Decides when the phases of a run end. Their lengths are fixed, unless the scenario has processes and omits them.
 * Without `faultMs`, aimed faults can start at any time, and the healing phase follows the last one. Without `healMs`,
 * the run also waits for the processes' timers.
 */
export class Phases {
  /** When the last fault ended, or will end at the latest. */
  healedUs: number;
  endUs: number;
  readonly allowsLateFaults: boolean;
  /** Whether the run will ask for the processes' timers before it ends. */
  readonly waitsForTimers: boolean;
  private readonly healUs: number;
  /** Where the run would have ended without timers. */
  private overtime: { readonly fromUs: number; readonly steps: number } | undefined;

  constructor(private readonly prepared: PreparedRun) {
    const { scenario, plan, timing, core, setup, isCut } = prepared;
    const hasProcesses = plan.processes !== undefined;
    this.healedUs = timing.faultUs;
    this.endUs = timing.endUs;
    this.healUs = Math.round(scenario.healMs * 1000);
    this.allowsLateFaults = hasProcesses && omitsDuration(scenario, 'faultMs') && core.length === setup.nodes.length;
    this.waitsForTimers = hasProcesses && omitsDuration(scenario, 'healMs') && !isCut;
  }

  /** Starts and ends the aimed faults that are due after `faultMs`, and moves the healing phase behind them. */
  advanceLateFaults(ledger: FaultLedger, nowUs: number): void {
    ledger.advance(nowUs);
    if (ledger.active.length === 0) ledger.restore(this.prepared.core);
    const { nextDueUs } = ledger.schedule;
    this.healedUs = nextDueUs === Infinity ? nowUs : nextDueUs;
    if (!this.prepared.isCut) this.endUs = Math.max(this.endUs, this.healedUs + this.healUs);
  }

  /** A slow start does not use up the healing phase. Returns whether the run was extended. */
  waitForStart(startingUs: number): boolean {
    const { endUs } = this;
    this.endUs = Math.max(endUs, startingUs + this.healUs);
    return this.endUs > endUs;
  }

  /** Whether the run waits for a round of a sweep that is due at this time. */
  followsSweep(dueUs: number, steps: number): boolean {
    const { seed, plan, timing } = this.prepared;
    // The runs of the search for races are compared with one another, so they must end in the same way.
    if (seed % SEEDS_PER_SWEEP !== 1 || plan.processes?.order !== undefined) return false;
    return dueUs <= timing.endUs + SWEEPS_US && steps - (this.overtime?.steps ?? steps) < SWEEP_STEPS;
  }

  /**
   * Called at the end of the run with the due times of the timers that it should wait for. Extends the run as far as the
   * steps allow. Each extension at most doubles the overtime, so that a busy cluster is noticed early.
   */
  waitFor(dueTimesUs: readonly number[], steps: number): void {
    const { endUs, healUs } = this;
    const start = (this.overtime ??= { fromUs: endUs, steps });
    const [spentUs, spentSteps] = [endUs - start.fromUs, steps - start.steps];
    const affordableUs = spentSteps === 0 ? Infinity : start.fromUs + (spentUs * OVERTIME_STEPS) / spentSteps;
    // A few steps say little about the rate, because they may be the work itself.
    const limitUs = Math.min(OVERTIME_MAX_US, spentSteps < OVERTIME_STEPS / 20 ? Infinity : affordableUs);
    const reachable = dueTimesUs.filter((dueUs) => dueUs <= limitUs);
    const lastUs = reachable.reduce((last, dueUs) => Math.max(last, dueUs + healUs), 0);
    this.endUs = Math.max(endUs, Math.min(lastUs, endUs + Math.max(healUs, spentUs)));
    // The work that a timer starts gets as long as the work after a fault.
    const extendedUs = this.endUs;
    for (const dueUs of reachable) if (dueUs <= extendedUs) this.endUs = Math.max(this.endUs, dueUs + healUs);
  }
}
