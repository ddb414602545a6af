import { observationReader, type ObservedRecord } from '../../../runtime/actor/observation.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import type { Setup } from '../../../sim/setup.js';
import { factOf } from '../facts.js';
import type { SubmissionObservation } from './observing-submissions.js';
import { submissionsOf } from '../workloads/workload.js';

/** The history of a submission. Times are simulated microseconds, and Infinity until the event has happened. */
export interface Submitted {
  readonly submissionId: string;
  readonly task: TaskDefinition;
  sentUs: number;
  /** When an API actor first accepted the submission. */
  acceptedUs: number;
  /** Each arrival at an API actor before acceptance. */
  readonly arrivals: ObservedRecord[];
  /** The revision that stored the submission, if an auditor saw it. */
  storedAt?: number;
  /** The run that the submission was accepted for, or ''. */
  executionId: string;
}

export const SUBMISSION_EVENTS = [
  'submission-sent',
  'submission-arrived',
  'submission-stored',
  'task-accepted',
] as const;

const read = observationReader<SubmissionObservation>();

/** The workload's submissions that match `isWanted`, by submission id. Pass observations to `noteSubmission`. */
export function submissionsWhere(setup: Setup, isWanted: (task: TaskDefinition) => boolean): Map<string, Submitted> {
  const wanted = submissionsOf(setup).filter(({ task }) => isWanted(task));
  return new Map(
    wanted.map(({ submissionId, task }) => [
      submissionId,
      { submissionId, task, sentUs: Infinity, acceptedUs: Infinity, arrivals: [], executionId: '' },
    ]),
  );
}

export function noteSubmission(submissions: ReadonlyMap<string, Submitted>, record: ObservedRecord): undefined {
  const sent = factOf(record, 'submission-sent');
  const arrived = read(record, 'submission-arrived');
  const stored = read(record, 'submission-stored');
  const accepted = factOf(record, 'task-accepted');
  const submission = submissions.get((sent ?? arrived ?? accepted)?.submissionId ?? stored?.ownId.split('=')[1] ?? '');
  if (submission === undefined) return;
  if (sent) submission.sentUs = Math.min(submission.sentUs, record.atUs);
  if (stored) submission.storedAt = Math.min(submission.storedAt ?? Infinity, stored.revision);
  if (submission.acceptedUs < Infinity) return;
  if (arrived) submission.arrivals.push(record);
  if (accepted === undefined) return;
  submission.executionId = accepted.executionId;
  submission.acceptedUs = record.atUs;
}

export function isStoredBefore(earlier: Submitted, later: Submitted): boolean {
  return earlier.acceptedUs < later.sentUs || (earlier.storedAt ?? Infinity) < (later.storedAt ?? 0);
}

/** Whether one API actor received both in this order, and neither has another arrival. */
export function arrivesBefore(earlier: Submitted, later: Submitted): boolean {
  const [first, second] = [earlier, later].map(onlyArrival);
  if (first === undefined || second === undefined) return false;
  return first.node === second.node && first.incarnation === second.incarnation && first.step < second.step;
}

/** A submission with a dedupe key joins the line of its order key only after a read, which can be overtaken. */
function onlyArrival({ task, arrivals, acceptedUs }: Submitted): ObservedRecord | undefined {
  return arrivals.length === 1 && acceptedUs < Infinity && task.dedupeWhileOpen !== true ? arrivals[0] : undefined;
}
