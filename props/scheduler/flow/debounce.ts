import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Monitor, Shared } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { watching, firstViolation } from '../../watching.js';
import {
  arrivesBefore,
  isStoredBefore,
  noteSubmission,
  SUBMISSION_EVENTS,
  submissionsWhere,
  type Submitted,
} from './submission-times.js';
import { CLOCK_SLACK_MS, RunLog } from '../run-log.js';
import { submittedRunId } from '../../../scheduler/model/index.js';

/**
 * Checks that a debounced run gets the last input that was accepted for it. The input of each submission must be its
 * id.
 */
export function lastInputRuns(setup: Setup): Monitor {
  const submissions = submissionsWhere(setup, ({ debounceMs }) => debounceMs !== undefined);
  const inputs = new Map<string, string>();
  return {
    ...watching(['work-started', ...SUBMISSION_EVENTS], (fact, record) => {
      if (fact.type !== 'work-started') return noteSubmission(submissions, record);
      const { executionId, executor } = fact.input;
      const input = executor.kind === 'function' ? executor.input : null;
      if (typeof input !== 'string' || !submissions.has(input)) return undefined;
      const first = getOrInsert(inputs, executionId, () => input);
      return first === input ? undefined : `${executionId} started with the input ${first}, and later with ${input}`;
    }),
    end() {
      for (const submission of submissions.values()) {
        const { submissionId, executionId } = submission;
        const ran = submissions.get(inputs.get(executionId) ?? '');
        if (
          ran !== undefined &&
          (ran.task.dedupeKey !== submission.task.dedupeKey || ![executionId, ''].includes(ran.executionId))
        )
          return `${executionId} ran with the input of ${ran.submissionId}, which belongs to another run`;
        if (ran !== undefined && (isStoredBefore(ran, submission) || arrivesBefore(ran, submission)))
          return `${executionId} ran with the input of ${ran.submissionId}, but ${submissionId} was accepted for it later`;
      }
      return undefined;
    },
  };
}

/** Checks that no submission postpones a debounced run beyond its maximum wait. */
export function maxWaitKept(setup: Setup): Monitor {
  const submissions = submissionsWhere(setup, ({ debounceMaxWaitMs }) => debounceMaxWaitMs !== undefined);
  const tasks = new Map([...submissions.values()].map(({ task }) => [task.id, task]));
  const firstSeen = new Map<string, { readonly revision: number; readonly notBeforeMs: number }>();
  return watching(['execution-changed'], (fact) => {
    const { executionId, taskId, version, state, revision, notBeforeMs } = fact;
    const task = tasks.get(taskId);
    if (task === undefined || state !== 'PENDING' || version > 1) return undefined;
    const first = firstSeen.get(executionId) ?? fact;
    firstSeen.set(executionId, revision < first.revision ? fact : first);
    // If the run's creation was not observed, `first` is a later state. That only makes the check more lenient.
    const waitMs = notBeforeMs - first.notBeforeMs + task.debounceMs!;
    if (revision < first.revision || waitMs <= task.debounceMaxWaitMs!) return undefined;
    return `${executionId} is due ${waitMs} ms after its first submission; the maximum is ${task.debounceMaxWaitMs} ms`;
  });
}

/** Builds a property that checks every debounced submission that an auditor saw being stored. */
function ofEachStored(check: (submission: Submitted, all: readonly Submitted[], log: RunLog) => string | undefined) {
  return (setup: Setup, shared: Shared): Monitor => {
    const log = shared.the(RunLog);
    const submissions = submissionsWhere(setup, ({ debounceMs }) => debounceMs !== undefined);
    return {
      ...watching(SUBMISSION_EVENTS, (_fact, record) => noteSubmission(submissions, record)),
      end() {
        const stored = [...submissions.values()].filter(({ storedAt }) => storedAt !== undefined);
        return firstViolation(stored, (submission) => check(submission, stored, log));
      },
    };
  };
}

function createdItsRun({ task, submissionId, executionId }: Submitted): boolean {
  return executionId === submittedRunId(task.id, submissionId);
}

/** When the run was due just after this submission. NaN if no auditor saw that state. */
function dueMsAfter({ executionId, storedAt }: Submitted, log: RunLog): number {
  return log.get(executionId)?.states.find(({ revision }) => revision === storedAt)?.notBeforeMs ?? NaN;
}

/** The end of the maximum wait of the run that `creator` created. */
function latestMsOf(creator: Submitted, log: RunLog): number {
  const { debounceMs, debounceMaxWaitMs = Infinity } = creator.task;
  return dueMsAfter(creator, log) - debounceMs! + debounceMaxWaitMs;
}

/**
 * Until when the run that `creator` created must accept submissions. If a delayed submission's run was moved behind
 * another run, its due time does not show when it was created. Its maximum wait then counts from the submission.
 */
function acceptsUntilMs(creator: Submitted, all: readonly Submitted[], log: RunLog): number {
  const { task, sentUs, executionId } = creator;
  const isAhead = (other: Submitted): boolean =>
    other.task.dedupeKey === task.dedupeKey &&
    other.executionId !== executionId &&
    dueMsAfter(other, log) + 1 === dueMsAfter(creator, log);
  if (!all.some(isAhead)) return latestMsOf(creator, log);
  return sentUs / 1000 + log.clockOffsetMs.min + (task.debounceMaxWaitMs ?? Infinity);
}

/** Each submission makes its run due `debounceMs` later, or exactly at the end of the maximum wait. */
export const debounceDelayKept = ofEachStored((submission, all, log) => {
  const { submissionId, executionId, task, sentUs, acceptedUs } = submission;
  const creator = all.find((one) => one.executionId === executionId && createdItsRun(one));
  if (creator === undefined) return undefined;
  const dueMs = dueMsAfter(submission, log);
  const soonestMs = sentUs / 1000 + log.clockOffsetMs.min - CLOCK_SLACK_MS + task.debounceMs!;
  const lastMs = acceptedUs / 1000 + log.clockOffsetMs.max + CLOCK_SLACK_MS + task.debounceMs!;
  const earlyMs = Math.min(soonestMs, acceptsUntilMs(creator, all, log)) - dueMs;
  const lateMs = dueMs - Math.min(lastMs, latestMsOf(creator, log));
  if (earlyMs > 0) return `${submissionId} made ${executionId} due at least ${Math.ceil(earlyMs)} ms too early`;
  return lateMs > 0 ? `${submissionId} made ${executionId} due at least ${Math.ceil(lateMs)} ms too late` : undefined;
});

/** A submission creates a run only if the previous run of its key has started, ended or reached its maximum wait. */
export const waitingRunsAreReused = ofEachStored((submission, all, log) => {
  const { submissionId, task, storedAt = 0, acceptedUs } = submission;
  if (!createdItsRun(submission)) return undefined;
  const waiting = all.find((other) => {
    if (other.task.dedupeKey !== task.dedupeKey || other.storedAt! >= storedAt || !createdItsRun(other)) return false;
    const start = log.get(other.executionId)?.states.find(({ state, version }) => state === 'RUNNING' && version === 2);
    const mayWait = acceptedUs / 1000 + log.clockOffsetMs.max + CLOCK_SLACK_MS < acceptsUntilMs(other, all, log);
    return mayWait && start !== undefined && start.revision > storedAt;
  });
  return waiting && `${submissionId} created a run, although ${waiting.executionId} was waiting with the same key`;
});
