import type { OperationResult } from '../../../protocols/coordinator/index.js';
import type { Outcome } from '../../../protocols/recipes/client/client.js';
import type { Context } from '../../../runtime/actor/context.js';
import { assert } from '../../../runtime/assert.js';
import type { Message, Plain } from '../../../runtime/schema/data.js';
import { clusterMs, isSurelyAfter, STARTING_LAG_MAX_MS } from '../../clock/cluster-time-user.js';
import { pausedUnstarted, requeued, withoutLastStep } from '../../model/durable/durable-run.js';
import { withEffect } from '../../model/run/attempt-effect.js';
import {
  attemptFailed,
  givenBack,
  isSameEnd,
  isTerminal,
  lastOutcome,
  succeeded,
  withoutDetails,
} from '../../model/run/run.js';
import { withLastAttempt, type RunRecord, type Stored } from '../../model/run/records.js';
import { isSnoozing, snoozed } from '../../model/run/snooze.js';
import {
  afterGrace,
  OVERDUE_GRACE_MS,
  stillRunning,
  workInput,
  type WorkInput,
  type AttemptFailure,
  type AttemptResult,
} from '../../model/executors/work.js';
import { storedValue, type ValueTypes } from '../../model/values/value-types.js';
import { lostAttemptOf, observe, type SchedulerObservation } from '../../observations.js';
import { reportOutcome, versionOf, withInputOfVersion } from '../../rollouts/choice.js';
import { isStorable, withProgress } from '../../store/progress.js';
import {
  findAttempt,
  setPhase,
  workTag,
  type Attempt,
  type AttemptId,
  type BaseWorkerState,
  type MachineContext,
} from './state.js';
import {
  OF_OTHER_WORK,
  optionsOf,
  amendmentType,
  missingOrder,
  notForSchedules,
  OF_KEY,
  withDefaults,
  type Amendment,
  type HandlerOptions,
} from '../../model/handler-options.js';
import { afterDurableEnd, NEEDS_DISPATCHER, withHints } from '../../durable/attempt-end.js';
import type { DurableEnd } from '../../model/durable/protocol.js';
import { PERMANENT_FAILURE } from '../../model/retry/failure-classes.js';
import { findDefinitionFault, validateInput } from '../../definitions/validate/validate-definition.js';
import { findFieldNeedingDispatcher } from '../../definitions/dispatcher-fields.js';
import { namespaceOf, qualified } from '../../model/namespaces/names.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { debounceOrderKey } from '../../model/task.js';
import { formOf, functionCall, withOpaqueInput } from '../../model/values/opaque.js';
import { strippedFieldsOf, withoutPlaceholders } from '../../model/workflow/sub-workflows.js';

export type ReportContinuation = AttemptId & { readonly kind: 'report' };

/** The parts of an attempt's life cycle that depend on whether the attempt was assigned or claimed. */
export interface AttemptSource<M extends Message, S, A> {
  /** The timer message on which the actor calls `endOverdue`. */
  readonly overdueTimer: M;
  /** Called when the handler has stopped. Returns `released` if the attempt is finished and has no result to store. */
  workStopped?(context: MachineContext<M>, state: S, attempt: A, result: AttemptResult): 'report' | 'released';
  /** Writes `after` to the store if the attempt still owns the run. The actor passes the result to `reportSettled`. */
  sendReport(
    context: MachineContext<M>,
    state: S,
    attempt: A,
    after: RunRecord,
    continuation: ReportContinuation,
  ): void;
  /**
   * When the store rejects an attempt's result, it also returns the current record. This extracts the run from
   * `results`.
   */
  findRun(results: readonly OperationResult[]): Stored<RunRecord> | undefined;
}

/** Takes an attempt through start, timeout, abort and storing its result. All state lives in the worker actor. */
export class AttemptMachine<M extends Message, S extends BaseWorkerState<A>, A extends Attempt> {
  constructor(private readonly source: AttemptSource<M, S, A>) {}

  /** @param run The run as the executor should see it, for example with the version that a rollout chose. */
  start(context: MachineContext<M>, state: S, attempt: A, run = attempt.execution): void {
    const { executionId, attempt: number, task, progress } = run;
    const { token } = attempt;
    setPhase(state, attempt, 'running');
    if (progress !== undefined) {
      const from = { fromAttempt: progress.attempt, sequence: progress.sequence };
      observe(context, { type: 'attempt-resumed', executionId, attempt: number, token, ...from });
    }
    const tag = workTag.make({ executionId, token });
    attempt.startedMs = context.nowMs();
    const startedMs = task.durable === true ? attemptTimeMs(context, state, attempt) : 0;
    const options = task.executor.kind === 'function' ? optionsOf(attempt.execution.task, OF_OTHER_WORK) : undefined;
    const whole = workInput(run, token, startedMs, options);
    const input = state.clusterVersion === OLDEST_VERSION ? withoutOptions(whole) : whole;
    attempt.workId = context.startWork(task.executor.kind, input, tag);
    this.#scheduleOverdueCheck(context, state, attempt, attempt.startedMs);
    observe(context, { type: 'attempt-started', executionId, attempt: number, token });
  }

  /** Signals the handler to stop. The attempt keeps its slot until the handler stops or the grace period expires. */
  abort(context: MachineContext<M>, state: S, attempt: A): void {
    assert(attempt.phase === 'running', 'only running work can be aborted');
    if (attempt.abortedMs !== undefined) return;
    attempt.abortedMs = context.nowMs();
    context.abortWork(attempt.workId);
    this.#scheduleOverdueCheck(context, state, attempt, attempt.abortedMs);
  }

  abortLater(context: MachineContext<M>, state: S, attempt: A, delayMs: number): void {
    const nowMs = context.nowMs();
    attempt.abortDueMs = nowMs + delayMs;
    this.#scheduleOverdueCheck(context, state, attempt, nowMs);
  }

  /** Aborts attempts that have timed out, and stops waiting for aborted attempts whose grace period has ended. */
  endOverdue(context: MachineContext<M>, state: S): void {
    const nowMs = context.nowMs();
    const { abortGraceMs } = state.options;
    state.overdueMs = Infinity;
    for (const attempt of state.attempts.values()) {
      if (attempt.phase !== 'running') continue;
      if (overdueMsOf(state, attempt) > nowMs) this.#scheduleOverdueCheck(context, state, attempt, nowMs);
      else if (abortGraceMs !== undefined && attempt.abortedMs === undefined) this.abort(context, state, attempt);
      else {
        context.cancelWork(attempt.workId);
        if (abortGraceMs === undefined) this.fail(context, state, attempt, timedOut(attempt));
        else this.workEnded(context, state, attempt, stillRunning(timedOut(attempt), afterGrace(abortGraceMs)));
      }
    }
  }

  workEnded(context: MachineContext<M>, state: S, attempt: A, result: AttemptResult): void {
    assert(attempt.phase === 'running', 'only running work can end');
    if (this.source.workStopped?.(context, state, attempt, result) === 'released') return;
    // An aborted handler may return without an error even though it did not finish.
    if ((result.ok || result.snoozeMs !== undefined) && attempt.abortedMs !== undefined) result = timedOut(attempt);
    if (isStorable(result.progress)) recordProgress(context, state, attempt, result.progress, result.progressTypes);
    if (result.strippedInput !== undefined) attempt.strippedInput = result.strippedInput;
    if (result.hasCompensated === true) attempt.hasCompensated = true;
    const { execution } = attempt;
    const atMs = attemptTimeMs(context, state, attempt);
    if (result.amendment !== undefined) this.#amend(context, state, attempt, result.amendment);
    else if (result.snoozeMs !== undefined)
      this.finish(context, state, attempt, snoozed(execution, atMs, result.snoozeMs));
    else if (result.ok) this.finish(context, state, attempt, succeeded(execution, atMs, result.value, result.types));
    else if (result.durable !== undefined) this.#durableEnded(context, state, attempt, result.durable, result.error);
    else this.fail(context, state, attempt, withTimeoutDetected(attempt, result, context.nowMs()));
  }

  #amend(context: MachineContext<M>, state: S, attempt: A, amendment: Amendment): void {
    const after = amended(attempt.execution, amendment, attemptTimeMs(context, state, attempt), state.options.assigns);
    if (typeof after !== 'string') return this.finish(context, state, attempt, after);
    const error = `not started, because the run cannot have the options of its handler: ${after}`;
    this.refuse(context, state, attempt, error);
  }

  /** Fails a run whose work cannot start, without a retry. */
  refuse(context: MachineContext<M>, state: S, attempt: A, error: string): void {
    const { executionId, attempt: number, task } = attempt.execution;
    observe(context, { type: 'attempt-refused', taskId: task.id, executionId, attempt: number, reason: error });
    this.fail(context, state, attempt, { ok: false, error, mayHaveHappened: false, classes: [PERMANENT_FAILURE] });
  }

  #durableEnded(context: MachineContext<M>, state: S, attempt: A, end: DurableEnd, reason: string): void {
    const { execution } = attempt;
    if (!state.options.assigns) return this.refuse(context, state, attempt, NEEDS_DISPATCHER);
    if ('seen' in end) attempt.seenSequence = end.seen;
    const atMs = attemptTimeMs(context, state, attempt);
    const after = afterDurableEnd(execution, end, reason, atMs, context.random('retry-jitter'));
    this.finish(context, state, attempt, withHints(execution, after, end));
  }

  /** Reports a failed attempt. The retry policy decides whether the run is retried, unless the work outlasted its grace period. */
  fail(context: MachineContext<M>, state: S, attempt: A, failure: AttemptFailure): void {
    const { outcome = 'failed', error, mayHaveHappened, isStillRunning } = failure;
    const atMs = attemptTimeMs(context, state, attempt);
    // An endless run outlives any number of shutdowns, so they must not add to its history.
    if (outcome === 'handed-over' && attempt.execution.task.durable === true)
      return this.finish(context, state, attempt, snoozed(withoutLastStep(attempt.execution), atMs, 0));
    const random = context.random('retry-jitter');
    const advice = isStillRunning && failure.retryAfterMs === undefined ? { classes: [PERMANENT_FAILURE] } : failure;
    const after =
      outcome === 'handed-over' && !mayHaveHappened
        ? givenBack(attempt.execution, atMs, random)
        : attemptFailed(attempt.execution, outcome, atMs, error, random, advice);
    let marked = isStillRunning ? withLastAttempt(after, { isStillRunning }) : after;
    // No run has `isInSaga` at version 14, which could not decode `isCutOff`.
    if (failure.isCutOff === true && after.isInSaga === true) marked = withLastAttempt(marked, { isCutOff: true });
    this.finish(context, state, attempt, withEffect(marked, mayHaveHappened));
  }

  /** Ends the attempt and writes `after` as the run's new record. */
  finish(context: MachineContext<M>, state: S, attempt: A, after: RunRecord): void {
    assert(after.state !== 'RUNNING', 'a report must end the attempt');
    setPhase(state, attempt, 'reporting');
    if (!isSnoozing(after) && after.task.rollout !== undefined) attempt.tookMs = context.nowMs() - attempt.startedMs;
    const stripped = withStrippedInput(after, attempt, state.options.assigns);
    const marked = attempt.hasCompensated === true ? { ...stripped, isKeptLonger: true } : stripped;
    attempt.after = withProgress(withJournalBytes(marked, attempt), attempt.progress);
    this.report(context, state, attempt);
  }

  report(context: MachineContext<M>, state: S, attempt: A): void {
    const { after, token } = attempt;
    assert(attempt.phase === 'reporting' && after !== null, 'only an attempt that has ended can be reported');
    this.source.sendReport(context, state, attempt, after, { kind: 'report', executionId: after.executionId, token });
  }

  /**
   * Handles the store's response after a result was written. Returns the attempt, or undefined if the write will be
   * retried.
   */
  reportSettled(context: MachineContext<M>, state: S, id: AttemptId, outcome: Outcome): A | undefined {
    const attempt = findAttempt(state, id, 'reporting');
    if (attempt === undefined) return undefined;
    const { after, token } = attempt;
    const { executionId, attempt: number } = attempt.execution;
    assert(after !== null, 'the store responded to a report that was never sent');
    if (outcome.kind === 'failed') {
      if (outcome.error === 'invalid') attempt.after = withoutDetails(after);
      this.report(context, state, attempt);
      return undefined;
    }
    // A resent write is also rejected if the original was applied and only its response was lost.
    const stored = outcome.kind === 'lost' ? this.source.findRun(outcome.results) : undefined;
    const written = outcome.kind === 'done' ? outcome : stored && isSameEnd(stored.value, after) ? stored : undefined;
    if (written !== undefined) context.observe(reportStored(after, token, written.revision));
    else observe(context, { type: 'report-refused', executionId, attempt: number, token });
    // If the report was refused, the dispatcher may already have counted this attempt as a crash.
    if (written !== undefined && attempt.tookMs !== undefined) reportOutcome(context, after, attempt.tookMs);
    setPhase(state, attempt, 'over');
    return attempt;
  }

  /** All attempts share one timer, because nearly all of them end long before it fires. */
  #scheduleOverdueCheck(context: MachineContext<M>, state: S, attempt: A, nowMs: number): void {
    const overdueMs = overdueMsOf(state, attempt);
    if (overdueMs >= state.overdueMs) return;
    state.overdueMs = overdueMs;
    context.setTimer('overdue', Math.max(0, overdueMs - nowMs), this.source.overdueTimer);
  }
}

type Preempted = Extract<SchedulerObservation, { type: 'attempt-preempted' }>;
type AttemptContext = Pick<Context, 'nowMs' | 'wallMs' | 'observe' | 'cancelWork'>;

/** Ends an attempt that no longer owns its run. A running handler is cancelled, and no result is stored. */
export function abandon(context: AttemptContext, state: BaseWorkerState, attempt: Attempt): void {
  if (attempt.phase === 'running') context.cancelWork(attempt.workId);
  setPhase(state, attempt, 'over');
}

export function preempted({ execution, token }: Attempt, reason: string): Preempted {
  return { type: 'attempt-preempted', executionId: execution.executionId, attempt: execution.attempt, token, reason };
}

/** Keeps the attempt's latest progress in memory, to be stored with the next progress write or the result. */
export function recordProgress(
  context: AttemptContext,
  state: BaseWorkerState,
  attempt: Attempt,
  value: Plain,
  types: ValueTypes | undefined,
): void {
  const number = attempt.execution.attempt;
  // After a snooze, the run already has progress with the same attempt number.
  const last = attempt.progress ?? attempt.execution.progress;
  const sequence = last?.attempt === number ? last.sequence + 1 : 1;
  const atMs = attemptTimeMs(context, state, attempt);
  attempt.progress = { attempt: number, sequence, atMs, ...storedValue(value, types) };
}

/** An assignment normally reaches its worker within this time. */
const USUAL_DELIVERY_MS = 50;

/**
 * Returns the cluster time for an attempt's timestamps. A new node can get runs before it knows the cluster time. Its
 * own clock may be off by days, which would delay retries. So it estimates the time from the assignment's timestamp.
 * If the assignment was delayed, that would shorten the backoff. So the node corrects the estimate with its fastest
 * assignment, and with its own clock if latency can explain the difference. Like the cluster time, the result can
 * go backwards.
 */
export function attemptTimeMs(context: AttemptContext, state: BaseWorkerState, attempt: Attempt): number {
  const { claim } = attempt.execution;
  if (state.epochMs !== null || claim === null) return clusterMs(context, state);
  const ownMs = claim.claimedMs + (attempt.phase === 'acquiring' ? 0 : Math.floor(context.nowMs() - attempt.startedMs));
  const bestMs = Math.floor(context.nowMs() + state.minEpochMs);
  // A much later estimate may come from an assignment that was made before the clocks were corrected.
  const estimateMs = bestMs > ownMs + USUAL_DELIVERY_MS && !isSurelyAfter(bestMs, ownMs) ? bestMs : ownMs;
  const wallMs = Math.floor(context.wallMs());
  return wallMs > estimateMs + USUAL_DELIVERY_MS && wallMs <= estimateMs + STARTING_LAG_MAX_MS ? wallMs : estimateMs;
}

/** Retention counts the journal towards its size limit. */
function withJournalBytes(after: RunRecord, { execution, journalBytes = 0 }: Attempt): RunRecord {
  const hasGrown = journalBytes > (after.journalBytes ?? 0) && after.continued === execution.continued;
  return hasGrown ? { ...after, journalBytes } : after;
}

function overdueMsOf({ isSole, options }: BaseWorkerState, attempt: Attempt): number {
  const { startedMs, timeoutMs, abortedMs, abortDueMs = Infinity } = attempt;
  if (abortedMs !== undefined) return isSole ? Infinity : abortedMs + (options.abortGraceMs ?? 0) + OVERDUE_GRACE_MS;
  return isSole ? abortDueMs : Math.min(abortDueMs, startedMs + timeoutMs + OVERDUE_GRACE_MS);
}

export function timedOut({ timeoutMs }: Attempt): AttemptFailure {
  return { ok: false, error: `took longer than ${timeoutMs} ms`, mayHaveHappened: true, outcome: 'timed-out' };
}

/**
 * Treats a failure that arrives after the timeout as a timeout, unless the executor has set the outcome itself. An
 * attempt that timed out may have had its side effect.
 */
function withTimeoutDetected(
  { startedMs, timeoutMs }: Attempt,
  failure: AttemptFailure,
  nowMs: number,
): AttemptFailure {
  const tookMs = nowMs - startedMs - (failure.stalledMs ?? 0);
  if (failure.outcome !== undefined || tookMs < timeoutMs) return failure;
  return { ...failure, outcome: 'timed-out', mayHaveHappened: true };
}

function reportStored(after: RunRecord, token: number, revision: number): SchedulerObservation {
  const { executionId, attempt, state } = after;
  if (isSnoozing(after)) return { type: 'attempt-snoozed', executionId, attempt: attempt + 1, token, revision };
  const outcome = lastOutcome(after);
  const report = { executionId, attempt, token, revision, outcome, state };
  return { type: 'attempt-reported', ...(outcome === 'lost' ? { ...report, ...lostAttemptOf(after) } : report) };
}

/** Without `options`, an executor reports nothing that would add a field to the run. An older member could not read it. */
function withoutOptions({ options: _options, ...input }: WorkInput): WorkInput {
  return input;
}

/** Replaces the input of a run that has ended. An open run, and a step for its workflow, note the stripped fields. */
function withStrippedInput(after: RunRecord, { execution, strippedInput }: Attempt, assigns: boolean): RunRecord {
  if (strippedInput === undefined || formOf(strippedInput.types) !== undefined) return after;
  const input = after.state === 'SUCCEEDED' ? withoutPlaceholders(strippedInput) : strippedInput;
  if (validateInput({ ...after.task, executor: functionCall('task', input) }) !== undefined) return after;
  if (!isTerminal(after.state))
    return after.task.durable === true ? after : { ...after, strippedFields: strippedFieldsOf(after.task, input) };
  const task = withInputOfVersion(after.task, versionOf(execution), input);
  if (after.stepsBefore !== undefined) return { ...after, task, strippedFields: strippedFieldsOf(after.task, input) };
  return { ...after, task: assigns ? withOpaqueInput(task) : task };
}

/** The order key that a run must get, or the reason why it cannot get one. */
function orderOf(run: RunRecord, handler: HandlerOptions): Pick<HandlerOptions, 'orderKey'> | string {
  const option = missingOrder(run.task, handler);
  if (option === undefined) return {};
  if (run.nominalMs !== 0) return notForSchedules(option);
  // Its owner may hold the same key, and the order of the calls is no longer known.
  if ((run.parent ?? run.stepsBefore) !== undefined)
    return option === 'orderKey'
      ? 'a child cannot get an orderKey later; pass it to run.call, or share the options with defineTask'
      : 'a child cannot have debounceMs; submit the task from a step instead';
  return { orderKey: handler.orderKey ?? debounceOrderKey(run.task) };
}

/**
 * Requeues a run with the options or the input that its worker asks for. The handler has not been called, so the run
 * keeps its attempt and its due time. Returns the reason if the amendment is invalid.
 */
function amended(run: RunRecord, amendment: Amendment, atMs: number, assigns: boolean): RunRecord | string {
  const malformed = amendmentType.check(amendment, 'amendment');
  if (malformed !== undefined) return malformed;
  const { input, defaults, pause } = amendment;
  if (pause !== undefined) return pausedUnstarted(run, atMs, pause);
  const order = orderOf(run, amendment.options ?? {});
  if (typeof order === 'string') return order;
  const options = { ...optionsOf(amendment.options ?? {}, [...OF_KEY, 'orderKey']), ...order };
  if ((input ?? defaults) === undefined && Object.keys(options).length === 0) return 'the amendment is empty';
  if (formOf(input?.types) !== undefined) return 'input: must not be opaque';
  if (options.rollout?.versions.some(({ executor }) => executor.kind !== 'function') === true)
    return 'rollout: a version must be a function';
  const task = { ...run.task, ...options };
  // The other fields are valid, but a step's id and a tick's schedule would not pass as those of a submission.
  const error = findDefinitionFault(
    {
      ...task,
      id: qualified(namespaceOf(task.id), 'task'),
      schedule: { kind: 'now' },
      executor: functionCall('task', input ?? defaults ?? { value: null }),
    },
    null,
  );
  if (error !== undefined) return error;
  const field = assigns ? undefined : findFieldNeedingDispatcher(task);
  if (field !== undefined) return `${field} needs a dispatcher, and a gossip cluster has none`;
  const given = input === undefined ? task : withInputOfVersion(task, versionOf(run), input);
  const stored = input !== undefined && assigns ? withOpaqueInput(given) : given;
  return { ...requeued(withDefaults(run, defaults), atMs), task: stored, notBeforeMs: run.notBeforeMs };
}
