import type { AttemptFields, AttemptOutcome } from '../../scheduler/index.js';
import type { ScrapedMetrics } from './scraped-metrics.js';
import type { TaskMetrics } from './task-metrics.js';

/** Histogram buckets, from 10 ms to an hour. */
const DURATION_SECONDS = [0.01, 0.05, 0.1, 0.5, 1, 5, 15, 60, 300, 900, 3600];

/** How many attempt start times to remember. This exceeds the number of attempts that a node can run concurrently. */
const STARTS_MAX = 4096;

export class AttemptMetrics {
  readonly #startedUs = new Map<string, number>();
  /** Every series starts at 0. A series that first appeared with the value 1 would show no increase in Prometheus. */
  readonly #ended = { succeeded: 0, failed: 0, 'timed-out': 0, lost: 0, cancelled: 0, 'handed-over': 0, preempted: 0 };
  readonly #started;
  readonly #snoozes;
  readonly #countDuration;

  constructor(
    metrics: ScrapedMetrics,
    private readonly tasks: TaskMetrics,
  ) {
    this.#started = metrics.tally('orrery_attempts_started_total', 'Attempts started on this node.');
    this.#snoozes = metrics.tally('orrery_attempts_snoozed_total', 'Attempts snoozed on this node.');
    metrics.gauge('orrery_attempts_running', 'Attempts currently running on this node.', () => this.#startedUs.size);
    metrics.counter(
      'orrery_attempts_total',
      'Attempts finished on this node, by outcome.',
      () => this.#ended,
      'outcome',
    );
    this.#countDuration = metrics.histogram(
      'orrery_attempt_duration_seconds',
      'Time from the start of an attempt until its outcome was stored.',
      DURATION_SECONDS,
    );
  }

  start({ executionId }: AttemptFields, atUs: number): void {
    this.#started.count++;
    this.#startedUs.set(executionId, atUs);
    // If the worker actor was restarted, its earlier attempts never report their end, so evict the oldest entry.
    if (this.#startedUs.size > STARTS_MAX) this.#startedUs.delete(this.#startedUs.keys().next().value!);
  }

  /** A snooze is not counted as an outcome, so it does not trigger alerts on outcomes other than `succeeded`. */
  snooze({ executionId }: AttemptFields): void {
    this.#snoozes.count++;
    this.#startedUs.delete(executionId);
  }

  /** Counts each attempt once, even if it is first preempted and then also reported as lost. */
  end({ executionId }: AttemptFields, atUs: number, outcome: AttemptOutcome | 'preempted'): void {
    const sinceUs = this.#startedUs.get(executionId);
    // Count an attempt only if it started, or if it was handed over at shutdown while waiting for a slot.
    if (sinceUs !== undefined || outcome === 'handed-over') this.#ended[outcome]++;
    if (sinceUs === undefined) return;
    this.#startedUs.delete(executionId);
    const seconds = (atUs - sinceUs) / 1e6;
    this.#countDuration(seconds);
    if (outcome !== 'preempted') this.tasks.count(executionId, outcome, seconds);
  }
}
