import type { ObservedRecord } from '../../runtime/actor/observation.js';
import type { AttemptOutcome } from '../../scheduler/index.js';
import { schedulerObservation } from '../../scheduler/observations.js';
import type { WorkInput, RunState } from '../../scheduler/model/index.js';
import { LogSampler } from './log-sampler.js';
import type { Log } from './log.js';

const REASON_LENGTH = 1_000;
const LINES_IN_10_S = 10;

/** Logs attempts that failed on this node. Also logs when this node marks a vanished worker's attempt as lost, and ticks that overlap. */
export class FailureLog {
  readonly #sampler = new LogSampler(LINES_IN_10_S, (_kind, count) =>
    this.log('warn', 'more-attempts-failed', { count, remedy: 'orrery task list --state failed' }),
  );

  readonly #warningSampler = new LogSampler(LINES_IN_10_S, (warning, count) =>
    this.log('warn', 'warnings-left-out', { warning, count }),
  );

  constructor(private readonly log: Log) {}

  attemptFailed(
    { taskId, executionId, attempt }: Pick<WorkInput, 'taskId' | 'executionId' | 'attempt'>,
    reason: string,
  ): void {
    if (!this.#sampler.passes('attempt-failed')) return;
    this.log('warn', 'attempt-failed', {
      task: taskId,
      execution: executionId,
      attempt,
      reason: withinLength(reason),
    });
  }

  /** Logs a problem that does not fail the attempt. */
  warn(event: string, { taskId, executionId }: WorkInput, reason: string): void {
    if (!this.#warningSampler.passes(event)) return;
    this.log('warn', event, { task: taskId, execution: executionId, reason: withinLength(reason) });
  }

  observed(record: ObservedRecord): void {
    const refused = schedulerObservation(record, 'attempt-refused');
    if (refused !== undefined) return this.attemptFailed(refused, refused.reason);
    const tick = schedulerObservation(record, 'tick-recorded');
    if (tick?.outcome === 'skipped-overlap' && this.#warningSampler.passes('tick-skipped')) {
      const remedy = 'the previous run has not ended; to run such ticks, set overlap to allow or queue-one';
      this.log('warn', 'tick-skipped', { task: tick.taskId, due: new Date(tick.nominalMs).toISOString(), remedy });
    }
    const preempted = schedulerObservation(record, 'attempt-preempted');
    // Only this worker knows why it lost the lease, and the store may reject its report, so log the reason here.
    if (preempted?.isLeaseLost === true && this.#sampler.passes('lease-lost')) {
      const { executionId: execution, attempt, reason } = preempted;
      this.log('warn', 'lease-lost', { execution, attempt, reason });
    }
    const end = attemptEndIn(record);
    // Rate-limit each run state separately. Otherwise a flood of retried attempts could hide a run that failed for
    // good.
    if (end?.outcome !== 'lost' || !this.#sampler.passes(`attempt-lost ${end.state}`)) return;
    const { taskId: task, executionId: execution, attempt, state, reason } = end;
    this.log('warn', 'attempt-lost', { task, execution, attempt, state, reason });
  }

  /** Logs the counts of suppressed lines. */
  close(): void {
    this.#sampler.flush();
    this.#warningSampler.flush();
  }
}

/**
 * Shortens a failure reason by cutting out the middle. The error is at the start of a stack trace, but at the end of a
 * command's output. `orrery task show` has the full text.
 */
function withinLength(reason: string): string {
  if (reason.length <= REASON_LENGTH) return reason;
  return `${reason.slice(0, REASON_LENGTH / 2)}\n…\n${reason.slice(-REASON_LENGTH / 2)}`.toWellFormed();
}

interface StoredEnd {
  readonly executionId: string;
  readonly attempt: number;
  readonly outcome: AttemptOutcome;
  /** The run's state after the attempt. */
  readonly state: RunState;
  /** The task and the reason are set if the attempt was lost. */
  readonly taskId?: string;
  readonly reason?: string;
}

/** If the event says that this node stored an attempt's outcome, returns it. The attempt may be a lost worker's. */
export function attemptEndIn(record: ObservedRecord): StoredEnd | undefined {
  const event = schedulerObservation(record, 'attempt-reported', 'execution-taken-back', 'execution-reaped');
  if (event === undefined || event.type === 'attempt-reported') return event;
  return { ...event, outcome: 'lost', state: event.state ?? 'PENDING' };
}
