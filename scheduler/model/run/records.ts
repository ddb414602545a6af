import { leftEffectsType, pastType } from '../durable/protocol.js';
import { t, type Infer, type Type } from '../../../runtime/schema/schema.js';
import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { taskDefinitionType, tickRulesType } from '../task.js';
import { drawnDefaultsType, shardType, stepEndType, stepRunType, strippedFieldsType } from '../workflow/steps.js';
import { offerType } from '../routing/offer.js';
import { traceHeadersType } from './trace.js';
import { roomType } from './room.js';

/**
 * The outcome of an attempt. `lost`: the worker's lease expired before it could report. `handed-over`: the worker was
 * shut down, or had no slot for the attempt.
 */
export const attemptOutcomeType = t.oneOf('succeeded', 'failed', 'timed-out', 'lost', 'cancelled', 'handed-over');
export type AttemptOutcome = Infer<typeof attemptOutcomeType>;

export const attemptType = t.object({
  attempt: t.int,
  worker: t.string,
  startedMs: t.int,
  endedMs: t.int,
  outcome: attemptOutcomeType,
  detail: t.string,
  /** Whether a failed attempt may have had its side effect. Read it with `mayHaveHappened()`. */
  mayHaveHappened: t.optional(t.bool),
  /** The error of a saga's step or child does not show that its request has ended. */
  isCutOff: t.optional(t.bool),
  /** The attempt timed out and did not stop within the grace period. */
  isStillRunning: t.optional(t.bool),
});
export type Attempt = Infer<typeof attemptType>;

/** The progress that an attempt reported. `sequence` increases within an attempt. `atMs` is in cluster time. */
export const progressType = t.object({
  attempt: t.int,
  sequence: t.int,
  atMs: t.int,
  value: t.plain,
  types: t.optional(t.plain),
});
export type Progress = Infer<typeof progressType>;

export const EXECUTION_STATES = ['PENDING', 'RUNNING', 'SUCCEEDED', 'FAILED', 'CANCELLED'] as const;
export const runStateType = t.oneOf(...EXECUTION_STATES);
export type RunState = (typeof EXECUTION_STATES)[number];

/**
 * The worker that holds the running attempt. `session` changes whenever the worker restarts, so a worker can recognise
 * a claim from before its restart.
 */
export const claimType = t.object({
  worker: t.string,
  session: t.string,
  leaseId: t.string,
  claimedMs: t.int,
  /** The fencing token of the dispatcher that assigned the attempt. */
  dispatcherToken: t.optional(t.int),
});
export type Claim = Infer<typeof claimType>;

/**
 * The compensation state of an unsuccessful workflow run. When compensation ends, the run gets `outcome` and `detail`.
 */
export const compensationType = t.object({
  state: t.oneOf('UNDOING', 'UNDONE', 'UNDO_FAILED'),
  outcome: attemptOutcomeType,
  detail: t.string,
});

/** The stored form of `RunFailure`, which documents the fields. */
const runFailureType = t.object({
  text: t.string,
  task: t.string,
  runId: t.string,
  outcome: t.string,
  reason: t.string,
  attempts: t.int,
  endedMs: t.int,
  output: t.string,
  keepsEffects: t.optional(t.bool),
});

/** The optional fields of a run that are passed on to its executor. */
export const contextFields = {
  /** The idempotency key for the run's requests, if it differs from the run id. */
  idempotencyKey: t.optional(t.string),
  /** For a workflow step: the outcomes of the steps that it depends on, by step id. */
  stepsBefore: t.optional(t.record(stepEndType)),
  /** For a `forEach` step: the element that this run processes. */
  element: t.optional(t.plain),
  elementTypes: t.optional(t.plain),
  /** For a sharded task or step: the shard that this run processes. */
  shard: t.optional(shardType),
  /** The trace context of the submission. A step has the context of its workflow run. */
  trace: t.optional(traceHeadersType),
  /** For a failure notification: the failure that it reports. */
  failure: t.optional(runFailureType),
  /** For a step or a notification, which has no input of its own: the schema's defaults. A workflow collects them. */
  defaults: t.optional(t.array(drawnDefaultsType)),
};

/** One run of a task, with all its attempts. Times are epoch milliseconds, by the clock of the node that wrote them. */
export const runRecordType = t.object({
  executionId: t.string,
  /** The definition at the time the run was created. Later changes to the task do not affect it. */
  task: taskDefinitionType,
  /** The generation of the schedule that created the run, or 0 for a submitted run. */
  generation: t.int,
  /** The scheduled time of the tick that created the run, or 0 for a submitted run. */
  nominalMs: t.int,
  state: runStateType,
  createdMs: t.int,
  /** The earliest time at which the next attempt can start. */
  notBeforeMs: t.int,
  /** The number of attempts started so far. */
  attempt: t.int,
  claim: t.nullable(claimType),
  history: t.array(attemptType),
  /** For a task with a rollout: the version that each attempt used. */
  versions: t.optional(t.array(t.string)),
  result: t.plain,
  /** See `values/value-types.ts`. */
  resultTypes: t.optional(t.plain),
  finishedMs: t.int,
  /**
   * Set if the run was due but no free worker could take it. It then waits in a separate queue, so that
   * it does not block other runs.
   */
  isSetAside: t.optional(t.bool),
  /** How many times the run has snoozed, and the attempt and time of the last snooze. */
  snooze: t.optional(
    t.object({
      count: t.int,
      attempt: t.int,
      atMs: t.int,
      /** For a durable run: why it waits. See `waitOf`. */
      reason: t.optional(t.string),
      /** For a durable run: how many times in a row it has paused. */
      pauses: t.optional(t.int),
      /** For a durable run: no attempt has executed its current journal. */
      isUnstarted: t.optional(t.bool),
      /** For a durable run: it resumes at the highest priority. */
      isUrgent: t.optional(t.bool),
    }),
  ),
  /** Set if the run was moved to a per-task queue because its task was paused. */
  hasOwnQueue: t.optional(t.bool),
  /** Set once the run has left the queue of its order key and taken the key's lock. */
  holdsOrderKey: t.optional(t.bool),
  /** The last reported progress, which is the next attempt's checkpoint. */
  progress: t.optional(progressType),
  /** For a started workflow run: the state of each step, in definition order. */
  steps: t.optional(t.array(stepRunType)),
  ...contextFields,
  /** For a workflow step: the earliest deadline of its enclosing workflows. No attempt runs past this deadline. */
  deadlineMs: t.optional(t.int),
  /** What to remove from the inputs of an open run when it ends. A finished step has them for its workflow. */
  strippedFields: t.optional(t.array(strippedFieldsType)),
  /** For a step of a library's workflow: the id of its run's graph. See `graphIdOf`. */
  graphId: t.optional(t.string),
  /** For a workflow step: whether it has a compensation. */
  canBeUndone: t.optional(t.bool),
  /** For a workflow step or a child: a compensation may follow it, so a cancellation first lets its attempt finish. */
  isInSaga: t.optional(t.bool),
  /** For a durable child that has ended, and for any run that `hasKeptEffects`. */
  leftEffects: t.optional(leftEffectsType),
  /** For a workflow run that is being compensated, or has been: the state and the cause. */
  undo: t.optional(compensationType),
  /** For a run that a durable run has created: that run, and its step. */
  parent: t.optional(t.object({ executionId: t.string, step: t.string })),
  /** For a durable run: how many times it has continued as new. */
  continued: t.optional(t.int),
  /** For a run that has continued as new, and for its retry. Absent if a worker has not said. */
  past: t.optional(pastType),
  /**
   * For a durable run that resumes a failed compensation: the run whose journal it copies, and that journal's scope.
   */
  resumes: t.optional(t.object({ executionId: t.string, createdMs: t.int, scope: t.string })),
  /** For a durable run: the approximate size of its journal when it last stopped. */
  journalBytes: t.optional(t.int),
  /** For a durable run: how the last step of its latest attempt ended. */
  lastStep: t.optional(t.oneOf('succeeded', 'failed')),
  /** An unstarted durable run has something to compensate: a signal, or the steps of the run that it retries. */
  owesUndo: t.optional(t.bool),
  /** For a retry that continues a run, or its child: the run whose idempotency keys it uses. */
  retryOf: t.optional(t.string),
  /** For a retry, and for some children and steps: the id under which the keys of signals are remembered. */
  familyId: t.optional(t.string),
  /** For a durable run that a restored cluster may create again: its idempotency keys depend only on its id. */
  hasStableKeys: t.optional(t.bool),
  /** The state of the capacity gate. */
  room: t.optional(roomType),
  /** For a receipt, which has no history: why the run or its compensation failed. */
  reason: t.optional(t.string),
  /** For a durable run or a dedupe marker: the run may have reversed an effect. See `keyMsOf`. */
  isKeptLonger: t.optional(t.bool),
});
export type RunRecord = Infer<typeof runRecordType>;

/** Sets fields on the run's last finished attempt. The packed encoding stores optional fields automatically. */
export function withLastAttempt(run: RunRecord, fields: Partial<Attempt>): RunRecord {
  const { history } = run;
  return { ...run, history: history.with(-1, { ...history.at(-1)!, ...fields }) };
}

export const tickOutcomeType = t.oneOf('ran', 'skipped-overlap', 'skipped-misfire', 'coalesced', 'superseded');
export type TickOutcome = Infer<typeof tickOutcomeType>;

/** The outcome of one tick. It is written once. */
export const tickType = t.object({
  taskId: t.string,
  nominalMs: t.int,
  generation: t.int,
  outcome: tickOutcomeType,
  /** The id of the run that the tick created, or '' if it created none. */
  executionId: t.string,
  /** The fencing token of the planner that recorded the tick. */
  plannerToken: t.int,
  recordedMs: t.int,
});
export type Tick = Infer<typeof tickType>;

/**
 * A range of past ticks, left by an older definition or requested by a backfill. The planner processes them in addition
 * to the current ticks.
 */
const spanFields = {
  expression: t.string,
  timeZone: t.string,
  rules: t.optional(tickRulesType),
  generation: t.int,
  throughMs: t.int,
  endMs: t.int,
};

/**
 * A schedule's stored record. It holds the definition and the planner's progress. The planner updates it and records
 * the ticks in one transaction.
 */
export const cursorType = t.object({
  task: taskDefinitionType,
  generation: t.int,
  /** The current version (generation) of the schedule's definition applies to ticks after this time. */
  startMs: t.int,
  /** Every tick up to this time has a recorded outcome. */
  throughMs: t.int,
  /** The id of the last run that this schedule created, or '' if there is none. */
  lastExecutionId: t.string,
  /** The ids of the submissions that created or changed the schedule, oldest first. Resending one changes nothing. */
  submissions: t.array(t.string),
  /**
   * The unprocessed ticks of the previous definition, or null if there are none. The planner records them as
   * superseded.
   */
  replaced: t.nullable(t.object(spanFields)),
  /** Set while past ticks are being backfilled. A backfill has its own generation. */
  backfill: t.optional(t.object(spanFields)),
  /** The missed ticks of definitions that were replaced during `backfill`. Each range becomes the backfill in turn. */
  laterBackfills: t.optional(t.array(t.object(spanFields))),
});
export type Cursor = Infer<typeof cursorType>;

const successFields = { executionId: t.string, endedMs: t.int };
export const scheduleResultType = t.object({ ...successFields, state: runStateType, reason: t.string });

export const scheduleResultsFields = {
  /** The schedule's run that ended last. Runs that were cancelled before they started do not count. */
  lastResult: t.optional(scheduleResultType),
  lastSuccess: t.optional(t.object(successFields)),
  /** The number of runs that have failed since the last success. Absent if it is unknown. */
  consecutiveFailures: t.optional(t.int),
};
const scheduleResultsType = t.object(scheduleResultsFields);
export type ScheduleResults = Infer<typeof scheduleResultsType>;

/** A member's wall clock at the time it was published. */
export const clockType = t.object({
  wallMs: t.int,
  /** The member's incarnation. A record of a member that has just started may lack it. */
  incarnation: t.optional(t.int),
});

/** The record that a worker publishes about itself, attached to its lease. */
export const announcementType = t.object({
  /** Changes whenever the worker restarts. A worker that shuts down sets it to '', which releases its attempts. */
  session: t.string,
  slots: t.int,
  /** The labels, queues and task types that the worker accepts. */
  offer: t.optional(offerType),
  /** How many attempts the worker accepts beyond its slots. */
  prefetch: t.optional(t.int),
  /**
   * For a remote worker: the member that holds its session. The `session` of a member's `sessions` actor changes
   * whenever that actor restarts.
   */
  host: t.optional(t.object({ node: t.string, session: t.string })),
});
export type Announcement = Infer<typeof announcementType>;

/** The TTL of a worker's lease, stored only if the lease is short or replaced an earlier one. */
export const shortLeaseType = t.object({ session: t.string, ttlMs: t.int });

/** The keys of the limits whose circuit breakers are open. */
export const openBreakersType = t.array(t.string);

/** A record with the revision of its last change, for use in a compare-and-swap. */
export interface Stored<T> {
  readonly value: T;
  readonly revision: number;
}

/** Decodes an entry. Returns undefined if it has the wrong shape, for example if another version wrote it. */
export function decode<T>(type: Type<T>, entry: KeyValue, value: unknown = entry.value): Stored<T> | undefined {
  if (type.check(value, entry.key) !== undefined) return undefined;
  return { value: value as T, revision: entry.modRevision };
}

/** Decodes a schedule's record. Returns undefined if the entry is malformed or its task has no cron schedule. */
export function decodeCursor(entry: KeyValue): Stored<Cursor> | undefined {
  const found = decode(cursorType, entry);
  return found?.value.task.schedule.kind === 'cron' ? found : undefined;
}
