import { messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { attemptOutcomeType, runStateType } from '../model/run/records.js';
import { runDetailsType, workInputType } from '../model/executors/work.js';
import { drawnDefaultsType } from '../model/workflow/steps.js';
import { handlerOptionsType, inputType } from '../model/handler-options.js';
import { durableEndType, journalCallType, journalReplyType } from '../model/durable/protocol.js';

/*
 * The messages between a remote worker and a member. Each request gets one response, and is safe to repeat. The rest of
 * this folder imports only types from this file, so a worker does not load the schemas.
 */

const attemptIdFields = { executionId: t.string, fencingToken: t.int };
const attemptIdType = t.object(attemptIdFields);
export type RemoteAttemptId = Infer<typeof attemptIdType>;

const settingsFields = {
  /** How many attempts the worker runs concurrently. With 0, no further attempt starts. */
  slots: t.int,
  /** The fields of `Offer`. The default for `types` is all task types. */
  offer: t.object({
    labels: t.optional(t.array(t.string)),
    queues: t.optional(t.array(t.string)),
    types: t.optional(t.array(t.string)),
  }),
};
export type WorkerSettings = Infer<ReturnType<typeof t.object<typeof settingsFields>>>;

/** Identifies a session and the member that holds it. A member forwards requests that name another member. */
const handleFields = { session: t.string, epoch: t.int, member: t.string };
export type SessionHandle = Infer<ReturnType<typeof t.object<typeof handleFields>>>;

/** An `AttemptResult`, with the id of its attempt. */
const resultType = t.object({
  ...attemptIdFields,
  ok: t.bool,
  /** With `snoozeMs`, this is an `Amendment`. Send one only if the `start` command had `options`. */
  value: t.optional(t.plain),
  types: t.optional(t.plain),
  /** Replaces the input if the run ends. Send it only if the `start` command had `options`. */
  strippedInput: t.optional(inputType),
  /** Send it only if the `start` command had `options`. */
  hasCompensated: t.optional(t.bool),
  /** A request may still be in progress. Send it only if the `start` command had `options`. */
  isCutOff: t.optional(t.bool),
  error: t.optional(t.string),
  /** Default true. */
  mayHaveHappened: t.optional(t.bool),
  outcome: t.optional(t.oneOf('timed-out', 'handed-over', 'lost')),
  classes: t.optional(t.array(t.string)),
  retryAfterMs: t.optional(t.number),
  snoozeMs: t.optional(t.number),
  durable: t.optional(durableEndType),
  isStillRunning: t.optional(t.bool),
  progress: t.optional(t.plain),
  progressTypes: t.optional(t.plain),
});
export type RemoteResult = Infer<typeof resultType>;

/** `sequence` increases within an attempt, so that a delayed report cannot overwrite a newer one. */
const progressType = t.object({ ...attemptIdFields, sequence: t.int, value: t.plain, types: t.optional(t.plain) });
export type RemoteProgress = Infer<typeof progressType>;

const requestFields = {
  /** Opens a session, whose id starts with `name`. Response: `session`. */
  open: { name: t.string, leaseMs: t.optional(t.int), ...settingsFields },
  /**
   * Moves the session to the member that receives this request, and replaces its settings. `epoch` must be higher than
   * in any earlier request. `attempts` lists every attempt that the worker has started and whose result has not been
   * acknowledged. With `heartbeat`, the request also renews the lease. Response: `session`.
   */
  resume: {
    session: t.string,
    epoch: t.int,
    attempts: t.array(attemptIdType),
    heartbeat: t.optional(t.bool),
    ...settingsFields,
  },
  /** Renews the lease. Response: `renewed`. */
  heartbeat: handleFields,
  /** Waits up to `waitMs` for the commands after `cursor`, which starts at 0 in each epoch. Response: `commands`. */
  poll: { ...handleFields, cursor: t.int, waitMs: t.int },
  /**
   * Response: `reported`, once every result has been stored or is no longer wanted. `wantsOutcomes` also asks for the
   * outcomes of results that an earlier request has stored.
   */
  report: {
    ...handleFields,
    results: t.array(resultType),
    progress: t.optional(t.array(progressType)),
    wantsOutcomes: t.optional(t.bool),
  },
  /**
   * Makes calls for the attempts of durable runs. Their replies arrive as commands. After a `resume`, repeat the calls
   * that have no reply yet. Response: `called`.
   */
  call: { ...handleFields, calls: t.array(journalCallType) },
  /** Ends the session, so that its remaining attempts are retried immediately. Response: `closed`. */
  close: handleFields,
};

export const workerRequests = messages('worker-request', requestFields);
export type WorkerRequest = MessageOf<typeof workerRequests>;

const commandType = t.variants({
  /** Released workers reject an unknown field in `work` or `details`, so each release adds its fields next to them. */
  start: {
    work: workInputType,
    details: t.optional(runDetailsType),
    options: t.optional(handlerOptionsType),
    clusterVersion: t.optional(t.int),
    isInSaga: t.optional(t.bool),
    isFinal: t.optional(t.bool),
    graphId: t.optional(t.string),
    defaults: t.optional(t.array(drawnDefaultsType)),
    /** A field of `work.failure`. */
    keepsEffects: t.optional(t.bool),
  },
  /** Signal the attempt to stop, and report its result when it has stopped. */
  abort: attemptIdFields,
  /** Stop the attempt, and report a result without waiting for it. */
  cancel: attemptIdFields,
  /** The reply to a call. Ignore it if the attempt is not waiting for that `callId`. */
  reply: { reply: journalReplyType },
});
export type WorkerCommand = Infer<typeof commandType>;

const storedResultType = t.object({
  executionId: t.string,
  attempt: t.int,
  outcome: attemptOutcomeType,
  state: runStateType,
});
export type StoredResult = Infer<typeof storedResultType>;

const refusalCodeType = t.oneOf(
  'unavailable', // the member or the store did not respond: resume on another member
  'moved', // this member does not hold the session at this epoch: resume
  'ended', // the session does not exist: stop its attempts, and open a new session
  'too-many', // the member holds as many sessions as it may: try another member
  'unsupported', // the cluster cannot have remote workers, or the worker's release is too old
  'invalid', // the request is malformed or exceeds a limit
);
export type RefusalCode = Infer<typeof refusalCodeType>;

export const workerResponses = messages('worker-response', {
  /**
   * `isRenewed` says whether the request renewed the lease. Members always send it and `offersOutcomes: true`, because
   * workers of 0.5.0 use `heartbeat` in `resume` and `wantsOutcomes` in `report` only if they see these fields.
   */
  session: { ...handleFields, leaseMs: t.int, isRenewed: t.optional(t.bool), offersOutcomes: t.optional(t.bool) },
  /** `isPolling` is false if the member holds no poll. The worker's poll or its response may then have been lost. */
  renewed: { isPolling: t.bool },
  /** Pass `cursor` to the next poll. */
  commands: { commands: t.array(commandType), cursor: t.int },
  /**
   * `stored` lists the results that this request has written to the store, except for snoozes. With `wantsOutcomes`,
   * a repeated result adds all of the session's finished attempts of that run.
   */
  reported: { stored: t.array(storedResultType) },
  called: {},
  closed: {},
  refused: { code: refusalCodeType, message: t.string },
});
export type WorkerResponse = MessageOf<typeof workerResponses>;
