import type { Calendar } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import type { TaskDefinition } from '../model/task.js';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import { nextDueMs, planTicks } from '../schedules/planner/plan-ticks.js';
import { attemptFailed, cancelled, claimed, isTerminal, succeeded } from '../model/run/run.js';
import { rootRunIdOf } from '../model/run/ids.js';
import type { Cursor, RunRecord, Tick } from '../model/run/records.js';
import { cronOf, newSchedule, nextTickOf } from '../store/schedule.js';
import { endOf } from '../store/workflow-events.js';
import { startWorkflowRun, moveRun, nextDeadlineMsOf, type EndedStep } from '../workflows/progress.js';
import type { Progress } from '../workflows/turn.js';
import { openRunsOf } from '../model/workflow/steps.js';
import { Backlog, type Wait } from './backlog.js';
import type { RecordedWork } from './recorded-work.js';

/** The input of a forecast. Times are milliseconds since the epoch. It covers the ticks in `(fromMs, untilMs]`. */
export interface Premises {
  /** Every task has a cron schedule. */
  readonly tasks: readonly TaskDefinition[];
  readonly slots: number;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly work: RecordedWork;
  readonly calendar: Calendar;
}

/** Receives the simulated events in chronological order. */
export interface Listener {
  tick(tick: Tick): void;
  waited(run: RunRecord, wait: Wait): void;
  /** Called when a tick's run has finished, or is still unfinished at the end of the forecast. */
  run(run: RunRecord): void;
  load(fromMs: number, untilMs: number, running: number, waiting: number): void;
}

/**
 * A discrete-event model of a cluster without latency or faults. It handles ticks, failed attempts and workflow steps
 * with the same functions that the real scheduler uses.
 */
export class IdealCluster {
  #nowMs: number;
  readonly #backlog: Backlog;
  readonly #cursors = new Map<string, Cursor>();
  readonly #open = new Map<string, RunRecord>();
  /** Unprocessed step results, grouped by the id of their workflow run. */
  readonly #stepResults = new Map<string, Map<string, EndedStep>>();
  /** The next check times of schedules and open runs. */
  readonly #plans = newDueTimes();
  readonly #events = newDueTimes();
  /** A workflow run is never retried, so these random numbers do not affect the result. */
  readonly #random = randomStream('forecast');

  constructor(
    private readonly premises: Premises,
    private readonly listener: Listener,
  ) {
    const { tasks, slots, fromMs } = premises;
    this.#nowMs = fromMs;
    this.#backlog = new Backlog(slots, fromMs);
    for (const task of tasks) {
      this.#cursors.set(task.id, newSchedule(task, fromMs, 'forecast'));
      setDue(this.#plans, task.id, fromMs);
    }
  }

  /**
   * Runs the simulation and returns the time reached. That is `untilMs`, unless the number of events or open runs
   * exceeded its limit.
   */
  play(eventsMax: number, openMax: number): number {
    for (let events = 0; events < eventsMax && this.#open.size <= openMax; events++) {
      if (this.#takeEvent()) continue;
      if (this.#nowMs === this.premises.untilMs) break;
      this.#advance();
    }
    for (const run of this.#open.values()) {
      this.#endWait(run);
      if (run.stepsBefore === undefined) this.listener.run(run);
    }
    return this.#nowMs;
  }

  /** Handles one event that is due now. Returns false if there was none. */
  #takeEvent(): boolean {
    const runId = takeDue(this.#events, this.#nowMs);
    if (runId !== undefined) {
      this.#check(this.#open.get(runId)!);
      return true;
    }
    const taskId = takeDue(this.#plans, this.#nowMs);
    if (taskId !== undefined) {
      this.#plan(this.#cursors.get(taskId)!);
      return true;
    }
    const next = this.#backlog.next();
    if (next !== undefined) this.#startAttempt(next);
    return next !== undefined;
  }

  #advance(): void {
    const backlog = this.#backlog;
    const eventMs = Math.min(nextDue(this.#events) ?? Infinity, nextDue(this.#plans) ?? Infinity);
    const nextMs = Math.min(eventMs, backlog.nextReleaseMs(), this.premises.untilMs);
    this.listener.load(this.#nowMs, nextMs, backlog.running, backlog.waiting);
    backlog.advance(nextMs);
    this.#nowMs = nextMs;
  }

  #plan(cursor: Cursor): void {
    const { calendar, fromMs } = this.premises;
    const last = this.#open.get(cursor.lastExecutionId);
    const plan = planTicks({
      cursor,
      calendar,
      nowMs: this.#nowMs,
      isLastOpen: last !== undefined,
      toReplace: last,
      existing: new Map(),
      plannerToken: 0,
      maxTicks: Infinity,
      maxRuns: Infinity,
      missedMs: fromMs,
      retentionMs: Infinity,
    });
    if (plan !== undefined) {
      this.#cursors.set(cursor.task.id, plan.cursor);
      if (plan.replacesLast === true) this.#cancel(cursor.lastExecutionId);
      for (const tick of plan.ticks) this.listener.tick(tick);
      for (const run of plan.runs) this.#put(run);
    }
    const dueMs = nextDueMs(plan?.cursor ?? cursor, calendar) ?? 0;
    // If a due tick was not planned, it is blocked. Check again when the previous run ends or the next tick is due.
    const nextMs = dueMs > this.#nowMs ? dueMs : nextTickOf(calendar, cronOf(cursor), this.#nowMs);
    if (nextMs !== undefined) setDue(this.#plans, cursor.task.id, nextMs);
  }

  #check(run: RunRecord): void {
    const { executionId, state, task } = run;
    if (task.executor.kind !== 'workflow') {
      return state === 'PENDING' ? this.#backlog.add(run) : this.#endAttempt(run);
    }
    if (state === 'PENDING') return this.#moved(startWorkflowRun(run, this.#nowMs, this.#random));
    const ends = this.#stepResults.get(executionId) ?? new Map<string, EndedStep>();
    this.#stepResults.delete(executionId);
    const progress = moveRun(run, ends, this.#nowMs, this.#random);
    if (progress !== undefined) this.#moved(progress);
    else if (run.undo === undefined) setDue(this.#events, executionId, nextDeadlineMsOf(run));
  }

  #moved({ run, started }: Progress): void {
    this.#put(run);
    for (const step of started) this.#put(step);
  }

  #startAttempt(waiting: RunRecord): void {
    const { executionId, task } = waiting;
    this.#endWait(waiting);
    this.#backlog.occupy(task.limit);
    const running = claimed(waiting, { worker: '', session: '', leaseId: '', claimedMs: this.#nowMs });
    this.#open.set(executionId, running);
    const { durationMs } = this.premises.work.attemptOf(running);
    setDue(this.#events, executionId, this.#nowMs + Math.min(durationMs, task.timeoutMs));
  }

  #endAttempt(running: RunRecord): void {
    const { executionId, attempt, task } = running;
    this.#backlog.release(task.limit);
    const { durationMs, outcome: expected, reason, classes, result } = this.premises.work.attemptOf(running);
    const outcome = durationMs > task.timeoutMs ? 'timed-out' : expected;
    if (outcome === 'succeeded') return this.#put(succeeded(running, this.#nowMs, result));
    const jitter = randomStream(`${executionId} ${attempt}`);
    this.#put(attemptFailed(running, outcome, this.#nowMs, reason, jitter, outcome === 'failed' ? { classes } : {}));
  }

  #endWait(run: RunRecord): void {
    const wait = this.#backlog.remove(run.executionId);
    if (wait !== undefined) this.listener.waited(run, wait);
  }

  #cancel(runId: string): void {
    const run = this.#open.get(runId);
    if (run === undefined) return;
    const { state, task } = run;
    this.#endWait(run);
    if (state === 'RUNNING' && task.executor.kind !== 'workflow') this.#backlog.release(task.limit);
    this.#put(cancelled(run, this.#nowMs, ''));
  }

  /**
   * Stores the new state of a run. A workflow run that changed is checked again, because it may have more steps to
   * start.
   */
  #put(run: RunRecord): void {
    const { executionId, state, notBeforeMs, steps, undo } = run;
    if (isTerminal(state)) this.#end(run);
    else {
      this.#open.set(executionId, run);
      setDue(this.#events, executionId, Math.max(this.#nowMs, notBeforeMs));
    }
    if (steps === undefined) return;
    const which = undo === undefined && !isTerminal(state) ? 'stopping' : 'all';
    for (const stepId of openRunsOf(executionId, steps, which)) this.#cancel(stepId);
  }

  #end(run: RunRecord): void {
    const { executionId, task, stepsBefore } = run;
    this.#open.delete(executionId);
    this.#stepResults.delete(executionId);
    forgetDue(this.#events, executionId);
    if (stepsBefore !== undefined) return this.#notifyRun(run);
    this.listener.run(run);
    // A tick may have been waiting for this run to end.
    const dueMs = nextDueMs(this.#cursors.get(task.id)!, this.premises.calendar) ?? Infinity;
    if (dueMs <= this.#nowMs) setDue(this.#plans, task.id, this.#nowMs);
  }

  #notifyRun(step: RunRecord): void {
    const runId = rootRunIdOf(step.executionId);
    if (!this.#open.has(runId)) return;
    const results = this.#stepResults.get(runId) ?? new Map<string, EndedStep>();
    this.#stepResults.set(runId, results.set(step.executionId, { end: endOf(step), endedMs: this.#nowMs }));
    setDue(this.#events, runId, this.#nowMs);
  }
}
