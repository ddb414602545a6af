import { judgeEffect, newFencedSink, type Effect } from '../../../scheduler/index.js';
import type { SchedulerObservation } from '../../../scheduler/observations.js';
import { submittedRunId } from '../../../scheduler/model/index.js';
import type { TrialTask } from './tasks.js';
import { nowMs } from './waiting.js';

/**
 * A submission as seen from outside the cluster. Times come from `nowMs`, and are absent until the event has happened.
 */
export interface Submission {
  readonly task: TrialTask;
  readonly submissionId: string;
  readonly executionId: string;
  /** When the submission was scheduled to be sent, even if it was actually sent later. */
  readonly dueMs: number;
  acceptedMs?: number;
  effectMs?: number;
}

/**
 * Records submissions and their side effects, outside the cluster. It stands in for the external system to which tasks
 * apply their side effects.
 */
export class Ledger {
  /** Duplicate side effects: the same run was executed twice, and its second side effect was rejected. */
  readonly repetitions: { readonly executionId: string; readonly atMs: number }[] = [];
  readonly #submissions = new Map<string, Submission>();
  readonly #sink = newFencedSink(Infinity);
  #doneCount = 0;

  get submissions(): readonly Submission[] {
    return [...this.#submissions.values()];
  }
  /** The number of submissions whose side effect has been applied. */
  get doneCount(): number {
    return this.#doneCount;
  }
  get openCount(): number {
    return this.#submissions.size - this.#doneCount;
  }
  /** Submissions that were accepted but whose side effect has not been applied so far. */
  get lost(): readonly Submission[] {
    return this.submissions.filter(({ acceptedMs, effectMs }) => acceptedMs !== undefined && effectMs === undefined);
  }

  add(task: TrialTask, dueMs: number): Submission {
    const submissionId = `s${this.#submissions.size + 1}`;
    const submission = {
      task,
      submissionId,
      executionId: submittedRunId(task.definition.id, submissionId),
      dueMs,
    };
    this.#submissions.set(submission.executionId, submission);
    return submission;
  }

  /**
   * Applies or rejects a task's side effect. Returns an observation of the outcome, in the same form as in the
   * simulator.
   */
  takeEffect(effect: Effect): SchedulerObservation {
    const { executionId, attempt, fencingToken } = effect;
    const { kind } = judgeEffect(this.#sink, effect, null);
    if (kind !== 'applied') {
      this.repetitions.push({ executionId, atMs: nowMs() });
      return { type: 'effect-refused', executionId, attempt, token: fencingToken, reason: kind };
    }
    const submission = this.#submissions.get(executionId);
    if (submission !== undefined) {
      submission.effectMs = nowMs();
      this.#doneCount++;
    }
    return { type: 'effect-applied', executionId, attempt, token: fencingToken };
  }
}
