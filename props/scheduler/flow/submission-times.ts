import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import type { Setup } from '../../../sim/setup.js';
import { factOf } from '../facts.js';
import { submissionsOf } from '../workloads/workload.js';

/** A submission as its client saw it. Times are simulated microseconds, and Infinity until the event has happened. */
export interface Submitted {
  readonly submissionId: string;
  readonly task: TaskDefinition;
  sentUs: number;
  acknowledgedUs: number;
  /** The run that the submission was accepted for, or ''. */
  executionId: string;
}

export const SUBMISSION_EVENTS = ['submission-sent', 'submission-ended', 'task-accepted'] as const;

/** The workload's submissions that match `isWanted`, by submission id. Pass observations to `noteSubmission`. */
export function submissionsWhere(setup: Setup, isWanted: (task: TaskDefinition) => boolean): Map<string, Submitted> {
  const wanted = submissionsOf(setup).filter(({ task }) => isWanted(task));
  return new Map(
    wanted.map(({ submissionId, task }) => [
      submissionId,
      { submissionId, task, sentUs: Infinity, acknowledgedUs: Infinity, executionId: '' },
    ]),
  );
}

export function noteSubmission(submissions: ReadonlyMap<string, Submitted>, record: ObservedRecord): undefined {
  const sent = factOf(record, 'submission-sent');
  const ended = factOf(record, 'submission-ended');
  const accepted = factOf(record, 'task-accepted');
  const submission = submissions.get((sent ?? ended ?? accepted)?.submissionId ?? '');
  if (submission === undefined) return;
  if (sent) submission.sentUs = Math.min(submission.sentUs, record.atUs);
  if (ended?.how === 'accepted') submission.acknowledgedUs = record.atUs;
  if (accepted) submission.executionId = accepted.executionId;
}

/** Whether the client had the response to `earlier` before it first sent `later`. */
export function precedes(earlier: Submitted, later: Submitted): boolean {
  return earlier.acknowledgedUs < later.sentUs;
}
