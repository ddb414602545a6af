import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { coordinatorErrorType } from '../../protocols/coordinator/index.js';
import { taskDefinitionType } from '../model/task.js';
import { handlerOptionsType } from '../model/handler-options.js';
import { quotaType } from '../model/namespaces/quota.js';
import { offerType } from '../model/routing/offer.js';
import { rolloutAnswers, rolloutRequests } from './rollouts.js';
import { serviceAnswers, serviceRequests } from './services.js';
import {
  cursorType,
  runStateType,
  runRecordType,
  scheduleResultsFields,
  tickOutcomeType,
} from '../model/run/records.js';
import { traceHeadersType } from '../model/run/trace.js';
import { durableAnswers, durableRequests, signalType } from './durable.js';

/** The actor path of a node's API actor, which accepts `schedulerRequests`. */
export const SCHEDULER_ACTOR = 'scheduler';

/**
 * A pagination cursor for a list of runs. `atMs` is the due time of a waiting run, the creation time of a running run,
 * or the end time of a finished run.
 */
const placeInListType = t.object({ atMs: t.int, executionId: t.string });
export type PlaceInList = Infer<typeof placeInListType>;

export const SCHEDULE_CHANGES = ['pause', 'resume', 'remove'] as const;
const scheduleChangeType = t.oneOf(...SCHEDULE_CHANGES);
export type ScheduleChange = Infer<typeof scheduleChangeType>;

export const TASK_CHANGES = ['pause', 'resume'] as const;
const taskChangeType = t.oneOf(...TASK_CHANGES);
export type TaskChange = Infer<typeof taskChangeType>;

/** A schedule as it is shown to users. */
const knownScheduleType = t.object({
  task: taskDefinitionType,
  generation: t.int,
  isPaused: t.bool,
  /**
   * True if a node's definitions file has declared the schedule, and false if it was only submitted through the API.
   */
  isFromFile: t.bool,
  /**
   * The time of the next tick. Null if the schedule is paused, has no more ticks, or cannot be evaluated on this node.
   */
  nextMs: t.nullable(t.int),
  /** The id of the schedule's latest run, or '' if there is none. */
  lastExecutionId: t.string,
  /** Set while a backfill is in progress. It still has to run the ticks in `(throughMs, endMs]`. */
  backfill: t.optional(t.object({ throughMs: t.int, endMs: t.int })),
  ...scheduleResultsFields,
  /**
   * The first tick after the last success, or after the last change of the schedule. A time in the past means that a
   * success is outstanding. Absent if `nextMs` is null.
   */
  successDueMs: t.optional(t.int),
});
export type KnownSchedule = Infer<typeof knownScheduleType>;

/** Maximum number of items of each kind in one list response. */
export const LIST_LIMIT = 1_000;
/** The handlers in one `declare-handlers`. */
export const DECLARED_MAX = 40;
export const LAST_TICKS_MAX = 100;
/** Maximum number of rows in one `forget-rows` request. */
export const FORGET_MAX = 100;

/** The requests that a node's API actor accepts at the actor path `scheduler`. Send them with `ask`. */
export const schedulerRequests = messages('scheduler-request', {
  ...rolloutRequests,
  ...serviceRequests,
  ...durableRequests,
  /**
   * Pauses or resumes a task, identified by its id or its function name. Response: `task-changed`, `rejected` or
   * `scheduler-failed`.
   */
  'change-task': { name: t.string, change: taskChangeType },
  /**
   * Lists up to 1,000 names of paused tasks, starting after `after`. With `name`, lists only that task, if it is
   * paused. Response: `paused-tasks` or `scheduler-failed`.
   */
  'paused-tasks': { name: t.optional(t.string), namespace: t.optional(t.string), after: t.optional(t.string) },
  /**
   * Runs a task, or registers its schedule. Requests count as one submission if they share a `submissionId`, or a task
   * and dedupe key. This holds across nodes. For a one-off task, the attempts continue the distributed trace in
   * `trace`. A one-off task is rejected if a schedule has its id, unless `keepsSchedule` is set. Response: `accepted`,
   * `rejected` or `scheduler-failed`.
   */
  submit: {
    submissionId: t.string,
    task: taskDefinitionType,
    trace: t.optional(traceHeadersType),
    keepsSchedule: t.optional(t.bool),
    /** A signal for the new run, or for the existing run of a duplicate. The response can then be `not-signalled`. */
    signal: t.optional(signalType),
  },
  /**
   * Like `submit`, for a row of an outbox table. `submissionId` is the row's id. `epoch` must come from an
   * `outbox-rows` response that arrived before the row was read. Can also respond with `epoch-outdated`.
   */
  'submit-row': { submissionId: t.string, task: taskDefinitionType, outbox: t.string, epoch: t.int },
  /** Reads an outbox's epoch, and up to 1,000 ids of submitted rows. Response: `outbox-rows` or `rejected`. */
  'outbox-rows': { outbox: t.string, after: t.optional(t.string) },
  /** Forgets rows that were deleted from the table, and changes the epoch. Response: `rows-forgotten` or `rejected`. */
  'forget-rows': { outbox: t.string, rows: t.array(t.string) },
  /**
   * Cancels a run. With `force`, a durable run ends immediately: it neither compensates nor cancels its children.
   * Response: `cancelled`, `not-cancelled` or `scheduler-failed`.
   */
  cancel: { executionId: t.string, force: t.optional(t.bool) },
  /** Reads a run. Response: `shown` or `scheduler-failed`. */
  show: { executionId: t.string },
  /**
   * Lists open runs, finished runs and schedules, up to `limit` (at most 1,000) of each. `task`, `state`, `namespace`
   * and `workflows` are filters. `before` continues from a cursor. Without `state`, it pages through finished runs
   * only.
   *
   * Open runs are listed with running ones first, then waiting ones by due time. Finished runs are listed newest first.
   * Response: `listed` or `scheduler-failed`.
   */
  list: {
    limit: t.int,
    state: t.optional(runStateType),
    task: t.optional(t.string),
    before: t.optional(placeInListType),
    workflows: t.optional(t.bool),
    namespace: t.optional(t.string),
  },
  /**
   * Lists up to `limit` (at most 1,000) schedules in task id order, starting after the id `after`. With `task`, lists
   * only that schedule. Response: `schedules` or `scheduler-failed`.
   */
  schedules: { limit: t.int, after: t.optional(t.string), task: t.optional(t.string), namespace: t.optional(t.string) },
  /** Lists a task's last `limit` (at most 100) retained ticks. Response: `ticks` or `scheduler-failed`. */
  ticks: { taskId: t.string, limit: t.int },
  /**
   * Stores the options of up to `DECLARED_MAX` handlers, for the runs that are submitted without them. With `namespace`,
   * they apply only there. With `isPlain`, the handler is not a durable function, so its runs refuse signals.
   * Without `options`, the stored ones stay.
   * Response: `handlers-declared`, `rejected` or `scheduler-failed`.
   */
  'declare-handlers': {
    handlers: t.array(
      t.object({ name: t.string, options: t.optional(handlerOptionsType), isPlain: t.optional(t.bool) }),
    ),
    namespace: t.optional(t.string),
  },
  /** Replaces a namespace's quota. `{}` removes it. Response: `quota-set`, `rejected` or `scheduler-failed`. */
  'set-quota': { namespace: t.string, quota: quotaType },
  /**
   * Lists up to 100 quotas after the namespace `after`, or only the quota of `namespace`. Response: `quotas` or
   * `scheduler-failed`.
   */
  quotas: { namespace: t.optional(t.string), after: t.optional(t.string) },
  /** Lists the workers that accept work from the dispatcher. Response: `workers` or `scheduler-failed`. */
  workers: {},
  /** Pauses, resumes or removes a schedule. Response: `schedule-changed`, `no-schedule` or `scheduler-failed`. */
  'change-schedule': { taskId: t.string, change: scheduleChangeType },
  /**
   * Runs a schedule's ticks in the past range `(afterMs, endMs]`, up to 10,000 of them. Only with `fresh` may a
   * tick get a second run. Response: `backfill-begun`, `rejected` (with an empty submission id), `no-schedule`
   * or `scheduler-failed`.
   */
  'backfill-schedule': { taskId: t.string, afterMs: t.int, endMs: t.int, fresh: t.optional(t.bool) },
  /**
   * Runs a schedule's task once now, in addition to its ticks. Response: `accepted`, `no-schedule` or
   * `scheduler-failed`.
   */
  'run-schedule': { taskId: t.string, submissionId: t.string },
  /**
   * Retries a finished run as a new run. `task` replaces the definition and must have the same id. `input` replaces the
   * function's input. A retry that continues the run has an id that is derived from the run. One that starts afresh has
   * the id of its submission. Response: `accepted`, `not-retried` or `scheduler-failed`.
   */
  'retry-run': {
    executionId: t.string,
    submissionId: t.string,
    task: t.optional(taskDefinitionType),
    input: t.optional(t.plain),
    inputTypes: t.optional(t.plain),
    /** The run as the node's archive has it. It is used if the store no longer has the run. */
    archived: t.optional(runRecordType),
    /** Starts from the top, with new idempotency keys. */
    fresh: t.optional(t.bool),
    /** The steps that count as undone, and so run again with new keys. */
    repeat: t.optional(t.array(t.string)),
    /** Confirms that the effects of the steps outside `repeat` still stand, so that they keep their keys. */
    keepOthers: t.optional(t.bool),
    /** Refuses a retry that would start afresh. */
    fromFailedStep: t.optional(t.bool),
    /** See the response `journal-needed`. */
    hasJournal: t.optional(t.bool),
  },
});
export type SchedulerRequest = MessageOf<typeof schedulerRequests>;
export type RequestOf<Type extends SchedulerRequest['type']> = Omit<Extract<SchedulerRequest, { type: Type }>, 'type'>;
export type ListQuery = RequestOf<'list'>;

export const schedulerAnswers = messages('scheduler-answer', {
  ...rolloutAnswers,
  ...serviceAnswers,
  ...durableAnswers,
  /** `isDuplicate` is true if the task was already in that state. */
  'task-changed': { name: t.string, change: taskChangeType, isDuplicate: t.bool },
  /** If `next` is set, pass it as `after` to get the next page. */
  'paused-tasks': { names: t.array(t.string), next: t.optional(t.string) },
  /** The submission is durable and will run. `executionId` is '' for a schedule. `generation` is 0 for a single run. */
  accepted: {
    submissionId: t.string,
    taskId: t.string,
    executionId: t.string,
    generation: t.int,
    isDuplicate: t.bool,
  },
  /**
   * If `awaitsVersion` is set, the request can succeed once the cluster has reached that version. `awaitsRoom` marks a
   * schedule that a full store has refused.
   */
  rejected: {
    submissionId: t.string,
    reason: t.string,
    awaitsVersion: t.optional(t.int),
    awaitsRoom: t.optional(t.bool),
  },
  /** The submission had no effect. Read the epoch again, and then the row. */
  'epoch-outdated': {},
  /** If `next` is set, pass it as `after` to get the next page. */
  'outbox-rows': { epoch: t.int, rows: t.array(t.string), next: t.optional(t.string) },
  'rows-forgotten': {},
  /** `isRequested` is set for a durable run that has started. It ends once it has compensated, and may still succeed. */
  cancelled: { executionId: t.string, isRequested: t.optional(t.bool) },
  /**
   * The run is unknown or has already ended. If `isOpen` is set, the run is still open, but could not be cancelled
   * because it is being compensated or its record is unreadable.
   */
  'not-cancelled': { executionId: t.string, reason: t.string, isOpen: t.optional(t.bool) },
  /** For a run in the queue of an order key, `waitsFor` is the run that holds the key. */
  shown: { execution: t.nullable(runRecordType), waitsFor: t.optional(t.string) },
  /** If `next` is set, pass it as `before` to get the next page. */
  listed: {
    open: t.array(runRecordType),
    done: t.array(runRecordType),
    schedules: t.array(cursorType),
    next: t.optional(placeInListType),
  },
  /** If `next` is set, pass it as `after` to get the next page. */
  schedules: { schedules: t.array(knownScheduleType), next: t.optional(t.string) },
  /** Newest first. `executionId` is '' if the tick created no run. */
  ticks: { ticks: t.array(t.object({ nominalMs: t.int, outcome: tickOutcomeType, executionId: t.string })) },
  'handlers-declared': {},
  'quota-set': { namespace: t.string, quota: quotaType },
  /**
   * `openNow` is the number of waiting and running runs in the namespace. If `next` is set, pass it as `after` to get
   * the next page.
   */
  quotas: {
    quotas: t.array(t.object({ namespace: t.string, quota: quotaType, openNow: t.int })),
    next: t.optional(t.string),
  },
  /** For a remote worker, `node` is the id of its session, and `member` is the node that holds the session. */
  workers: {
    workers: t.array(t.object({ node: t.string, slots: t.int, offer: offerType, member: t.optional(t.string) })),
  },
  /** `isDuplicate` is true if the schedule was already in that state. */
  'schedule-changed': { taskId: t.string, change: scheduleChangeType, isDuplicate: t.bool },
  /** `ticks` is the number of ticks that will run again. `generation` distinguishes them from the original ticks. */
  'backfill-begun': { taskId: t.string, generation: t.int, ticks: t.int },
  'no-schedule': { taskId: t.string },
  'not-retried': { executionId: t.string, reason: t.string },
  /** The coordinator failed or timed out. If `mayHaveHappened` is false, the request had no effect. */
  'scheduler-failed': { error: coordinatorErrorType, mayHaveHappened: t.bool },
});
export type SchedulerAnswer = MessageOf<typeof schedulerAnswers>;
