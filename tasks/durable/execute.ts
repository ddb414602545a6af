import type { StandardSchemaV1 } from '@standard-schema/spec';
import { assert } from '../../runtime/assert.js';
import { performance, wallClockMs } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  childRunId,
  isLaterScope,
  validateChild,
  validateInput,
  type DurableEnd,
  type DurableWork,
  type InboxMessage,
  type Past,
  stableScope,
} from '../../scheduler/durable/index.js';
import { jsonLength, type StoredValue, type TaskDefinition } from '../../scheduler/model/index.js';
import type { DurableFunction } from '../replay/context.js';
import type { Append, ChildRequest, DurablePort, ExecutionOptions, LastRead, Outcome } from '../replay/port.js';
import { restoreError } from '../../service/journal/recorded-values.js';
import { runDurable } from '../replay/run-durable.js';
import { formatFailure } from '../../service/executors/executor.js';
import { CLOSING, DURABLE } from '../../service/executors/function/context-keys.js';
import {
  readUnstartedRun,
  type DurableAttempt,
  type FunctionContext,
  type UnstartedRun,
} from '../../service/executors/function/function-executor.js';
import { ClassifiedFailure } from '../../service/executors/function/function-result.js';
import type { Ended, Retrying } from '../../service/journal/records.js';
import { thrownText } from '../../service/process/user-code.js';
import { decodeValue } from '../../service/values/decode.js';
import { PermanentFailure, TaskRejected } from '../errors.js';
import type { AttemptEvent } from '../events.js';
import { inputOfWork } from '../input.js';
import { definitionOf } from '../task-options.js';
import { AttemptJournal, CallRefused, type Child } from './attempt-journal.js';
import { InputConflict, stableInput, whyAmbiguous } from './recorded-input.js';
import { SuspendedExecutions, type Resumptions } from './suspended-executions.js';

/*
 * Connects the replay engine (`tasks/replay`) to a worker. An attempt loads the run's journal, and executes the
 * function through a port. Any outcome other than a return, such as a sleep, reaches the worker as a
 * `ClassifiedFailure`.
 *
 * - `seen` says how far the run has read its inbox: the highest sequence of its messages, or 0. A later message wakes a
 *   run that is suspended or paused.
 * - `scope` identifies the run's journal. It changes when the run continues as new.
 * - `compensates` is set in a retry that only resumes a failed compensation. It is the id of the run that executed the
 *   steps. Such a retry replays a copy of the journal that it retries, under that id.
 */

/** A registered durable function, and the parts of its scheduler that it needs. */
export interface DurableHandler extends Pick<ExecutionOptions, 'stepDefaults'> {
  readonly durable: DurableFunction<never, unknown>;
  readonly schema: StandardSchemaV1 | undefined;
  /** Builds the definition of a child run. Rejects with `TaskRejected`. */
  defineChild(request: ChildRequest, parentId: string): Promise<TaskDefinition>;
  stepFailed(event: Omit<AttemptEvent, 'task'>): void;
  /** The function's suspended executions on this worker. Created by the first attempt. */
  suspended?: SuspendedExecutions;
}

/** An attempt, with the parts that the test tools replace. */
export interface TestedAttempt extends DurableAttempt, Pick<ExecutionOptions, 'randomness' | 'tookOldBranch'> {
  readonly suspended?: Resumptions;
  readonly keyPrefix?: string | undefined;
}

/**
 * The fields of `DurableEnd` that the attempt collects while it runs. `lastStep` tells a circuit breaker or retry
 * budget how the latest step attempt ended. With `isUrgent`, a suspended run resumes before other runs.
 */
type Hints = { lastStep?: 'succeeded' | 'failed'; isUrgent?: true; past?: Past };

/** The longest time that an assignment is assumed to take to reach this process. */
const ASSIGNMENT_LAG_MS = 15_000;
/** Leaves room in the first line of a failure for the error of a compensation. */
const CAUSE_LENGTH = 150;
const WAS_NOT_DURABLE =
  'the run that this one retries was not durable, or its task had another name, so its steps would get other idempotency keys; if its effects should happen again, cancel this one with force, and retry it with fresh';
/** The outcome of an aborted step for its `stepFailed` event, by the name of its error. */
const ABORTED_OUTCOMES = new Map<string, AttemptEvent['outcome']>([
  ['TimeoutError', 'timed-out'],
  ['AbortError', 'cancelled'],
]);

/** Runs one attempt of a durable function. Unless the function returns, this throws a `ClassifiedFailure`. */
export async function executeDurable(
  handler: DurableHandler,
  input: Plain,
  context: FunctionContext,
): Promise<unknown> {
  const attempt = context[DURABLE];
  // The producer did not know that the function is durable. The worker marks the run, and starts it again.
  if (attempt === undefined) throw attemptEnd('starting', { kind: 'suspended', seen: 0, untilMs: 0 });
  const journal = new AttemptJournal(attempt.host.journal, attempt.work, clockOf(attempt.work.durable));
  const close = (): void => journal.close();
  context.signal.addEventListener('abort', close);
  if (context.signal.aborted) close();
  const hints: Hints = {};
  const port = new AttemptPort(handler, context, attempt, journal, hints);
  const outcome = await outcomeOf(handler, input, port, attempt, journal).finally(close);
  attempt.hasCompensated = journal.hasCompensated;
  if (outcome.type === 'returned') return outcome.value;
  if (outcome.type === 'paused') attempt.host.warn('run-paused', attempt.work, outcome.reason);
  if (outcome.type === 'suspended' && outcome.isUrgent) hints.isUrgent = true;
  // Only a member that sends `options` knows the field `past`.
  if (outcome.type === 'continued' && outcome.past && attempt.work.options !== undefined) hints.past = outcome.past;
  throw failureOf(outcome, hints);
}

/**
 * Prepares the journal and the input, and executes the function. If this worker still has the run's suspended execution
 * (`resumption`), that continues. Otherwise the function is replayed from the top.
 */
async function outcomeOf(
  handler: DurableHandler,
  given: Plain,
  port: DurablePort<Child>,
  attempt: TestedAttempt,
  journal: AttemptJournal,
): Promise<Outcome> {
  const { work } = attempt;
  const suspended = attempt.suspended ?? (handler.suspended ??= new SuspendedExecutions());
  const { scope, isFirstStart, compensates } = work.durable;
  let resumption = compensates === undefined ? suspended.take(scope) : undefined;
  let input: unknown = given;
  try {
    // Load the journal. A suspended execution can continue only if the journal still has its last records.
    const canResume = !isFirstStart && (await journal.load(resumption?.journalEnd));
    if (!canResume) resumption = undefined;

    // Two kinds of retry are special: one resumes a compensation, and one follows a run that was not durable.
    if (compensates !== undefined) await journal.copyRetriedJournal();
    else if (resumption === undefined && journal.records.length === 0 && continuesPlainRun(work))
      return { type: 'paused', reason: WAS_NOT_DURABLE, seen: journal.seen };

    // Parse the input, and record the schema's output for later replays. A suspended execution already has its input.
    if (handler.schema !== undefined && resumption === undefined) {
      const stable = await stableInput(handler.schema, inputOfWork(work), journal.records);
      await journal.extend(stable.records);
      input = stable.input;
    }
  } catch (error) {
    return outcomeWithoutExecution(error, journal, () => readUnstartedRun(attempt, port.signal));
  }

  const options = executionOptionsOf(handler, attempt);
  const outcome = await (resumption?.resume(port, options) ??
    runDurable(handler.durable, input as never, port, options));
  if (outcome.type === 'suspended' && outcome.resumption !== undefined)
    suspended.keep(scope, { ...outcome.resumption, journalEnd: journal.end });
  if (outcome.type !== 'continued' || handler.schema === undefined) return outcome;
  const reason = await whyAmbiguous(handler.schema, inputOfWork(work), outcome.input);
  return reason === undefined ? outcome : { type: 'paused', reason, seen: journal.seen };
}

/**
 * The outcome of an attempt that could not load its journal or parse its input. If the schema rejects the input of a
 * run that has no records yet, the run fails with that error. It names its signals, because nothing compensates them.
 */
async function outcomeWithoutExecution(
  error: unknown,
  journal: AttemptJournal,
  readRun: () => Promise<UnstartedRun | undefined>,
): Promise<Outcome> {
  if (error instanceof CallRefused) return { type: 'interrupted', error };
  if (error instanceof InputConflict) return { type: 'failed', reason: error.message };
  // The schema has changed since the run started. Failing now would skip the compensations.
  if (journal.records.length > 0)
    return { type: 'paused', reason: `the schema no longer accepts the ${thrownText(error)}`, seen: journal.seen };
  if (!(error instanceof PermanentFailure)) throw error;
  const note = (await readRun())?.note;
  if (!note) throw error;
  return { type: 'failed', reason: error.message, note };
}

function executionOptionsOf(handler: DurableHandler, attempt: TestedAttempt): ExecutionOptions {
  const { host, aroundStep, randomness, tookOldBranch } = attempt;
  return {
    abortGraceMs: host.abortGraceMs,
    stalledMs: host.stalledMs,
    stepDefaults: handler.stepDefaults ?? {},
    aroundStep,
    randomness,
    tookOldBranch,
  };
}

/**
 * Whether a run with an empty journal is the retry of a run that was not durable. The retry of a durable run starts
 * with a prepared journal, which is empty only after it has continued as new.
 */
function continuesPlainRun({ executionId, idempotencyKey, stepsBefore, durable }: DurableAttempt['work']): boolean {
  return idempotencyKey !== undefined && stepsBefore === undefined && durable.scope === stableScope(executionId);
}

/**
 * The engine's port for one attempt. It writes `hints.lastStep` as steps end. It is a class because the engine reads it
 * all the time, and V8 keeps an object literal with getters as a slow dictionary.
 */
class AttemptPort implements DurablePort<Child> {
  readonly runId: string;
  readonly idempotencyKey: string;
  readonly isResumed: boolean;
  readonly isNew: boolean;
  readonly isInSaga: boolean | undefined;
  readonly isFinal: boolean | undefined;
  readonly isClusterOld: boolean;
  readonly leadMs: number;
  readonly dueAt: Date | undefined;
  readonly shard: DurablePort['shard'];
  readonly signal: AbortSignal;
  readonly closing: AbortSignal | undefined;
  readonly log: DurablePort['log'];
  readonly progress: DurablePort['progress'];
  readonly countAttempt: DurablePort['countAttempt'];
  readonly requireInput = requireInput;

  constructor(
    private readonly handler: DurableHandler,
    context: FunctionContext,
    private readonly attempt: TestedAttempt,
    private readonly journal: AttemptJournal,
    hints: Hints,
  ) {
    const { executionId, details, nominalMs, durable, isInSaga, isFinal, options } = attempt.work;
    this.runId = durable.compensates ?? executionId;
    this.idempotencyKey = attempt.keyPrefix ?? durable.scope;
    // No earlier attempt has executed the journal of an unstarted run.
    this.isNew = details?.isUnstarted === true;
    this.isResumed = !this.isNew;
    this.isInSaga = isInSaga;
    this.isFinal = isFinal;
    this.isClusterOld = options === undefined;
    // The time since the assignment may be real, or may only show that this worker's clock is ahead.
    this.leadMs = Math.floor(journal.nowMs() - durable.startedMs);
    this.dueAt = nominalMs === 0 ? undefined : new Date(nominalMs);
    this.shard = context.shard;
    this.signal = context.signal;
    this.closing = context[CLOSING];
    this.log = context.log;
    this.progress = context.progress;
    const isGated = details?.options.some((option) => option === 'limit.breaker' || option === 'limit.retryBudget');
    this.countAttempt = isGated === true ? (outcome) => void (hints.lastStep = outcome) : undefined;
  }

  get fencingToken(): number {
    return this.journal.stepToken ?? this.attempt.work.fencingToken;
  }

  get isContinued(): boolean {
    const [, retried] = this.records;
    return [this.attempt.work.durable.scope, ...(retried?.type === 'retried' ? [retried.scope] : [])].some(
      isLaterScope,
    );
  }

  get records(): DurablePort['records'] {
    return this.journal.records;
  }

  get shortage(): DurablePort['shortage'] {
    return this.journal.shortage;
  }

  get inboxReadMs(): number {
    return this.journal.inboxReadMs;
  }

  nowMs(): number {
    return this.journal.nowMs();
  }

  readInbox(last?: LastRead): Promise<void> {
    return this.journal.readInbox(last);
  }

  subscribe(listener: (message: InboxMessage) => void): void {
    this.journal.subscribe(listener);
  }

  append(append: Append<Child>): Promise<void> {
    return this.journal.append(append);
  }

  prepareChild(request: ChildRequest): Promise<Child> {
    return prepareChild(this.handler, this.attempt.work, request);
  }

  stepFailed(record: Retrying | Ended): void {
    this.handler.stepFailed(eventOf(this.attempt.work, record));
  }

  warn(reason: string): void {
    this.attempt.host.warn('durable-function-misused', this.attempt.work, reason);
  }
}

/** Builds the `stepFailed` event for the record of a failed attempt of a step or compensation. */
function eventOf(work: DurableAttempt['work'], record: Retrying | Ended): Omit<AttemptEvent, 'task'> {
  const { step, kind, attempts = 1 } = record;
  const { value, types } = inputOfWork(work);
  assert(record.error !== undefined, 'a failed attempt has an error');
  const error = restoreError(record.error, step, record.hadNoEffect);
  // The step's own code can throw these errors too, but then they have a stack.
  const aborted = record.error.stack === undefined ? ABORTED_OUTCOMES.get(error.name) : undefined;
  return {
    runId: work.executionId,
    input: decodeValue(value, types),
    step: kind === 'undo' ? `${step}+undo` : step,
    attempt: attempts,
    outcome: aborted ?? 'failed',
    error,
    ...(record.type === 'retrying' && { retryAt: new Date(record.untilMs) }),
  };
}

/**
 * Validates the input of `continueAsNew` inside the function. The member would reject it too, but too late for the run
 * to compensate.
 */
function requireInput(input: StoredValue): void {
  const error = validateInput(definitionOf('next', 'next', input, { kind: 'now' }, {}));
  if (error !== undefined) throw new TypeError(`cannot continue as new: ${error}`);
}

async function prepareChild(
  handler: DurableHandler,
  { executionId, durable, options }: DurableAttempt['work'],
  request: ChildRequest,
): Promise<Child> {
  const { step, retryOf } = request;
  const defined = await handler.defineChild(request, executionId);
  // A plain handler would repeat the earlier child's steps under another key. A durable run pauses on it instead.
  const task = request.wasDurable ? { ...defined, durable: true } : defined;
  // Only a member that sends `options` knows the field `isInSaga`. An older one would reject it.
  const isInSaga = request.isInSaga && options !== undefined;
  const child = { step, task, ...(retryOf !== undefined && { retryOf }), ...(isInSaga && { isInSaga }) };
  const error = validateChild(executionId, durable.orderKey, task);
  if (error !== undefined) throw new TaskRejected(`${task.id}: ${error}`);
  return { ...child, taskId: task.id, runId: childRunId(durable.scope, step, task.id), length: jsonLength(child) };
}

/**
 * Returns a clock that estimates the cluster time. It follows the local wall clock, but starts no earlier than
 * `startedMs` and at most `ASSIGNMENT_LAG_MS` later. `startedMs` alone would lag, and a sleep would then end early.
 */
function clockOf({ startedMs }: DurableWork): () => number {
  const offsetMs = Math.min(Math.max(wallClockMs(), startedMs), startedMs + ASSIGNMENT_LAG_MS) - performance.now();
  return () => offsetMs + performance.now();
}

/**
 * Converts an outcome to the error that tells the worker what to do with the run. An error is the executor's only way
 * to end an attempt without a result.
 */
function failureOf(outcome: Exclude<Outcome, { readonly type: 'returned' }>, hints: Hints): ClassifiedFailure {
  switch (outcome.type) {
    case 'suspended': {
      const { reason, seen, untilMs } = outcome;
      return attemptEnd(reason, {
        kind: 'suspended',
        seen,
        ...hints,
        ...(untilMs !== undefined && { untilMs: Math.ceil(untilMs) }),
      });
    }
    case 'paused':
      return attemptEnd(outcome.reason, { kind: 'paused', seen: outcome.seen });
    case 'continued': {
      const { value: input, types } = outcome.input;
      return attemptEnd('continuing as new', {
        kind: 'continued',
        ...hints,
        input,
        ...(types !== undefined && { inputTypes: types }),
      });
    }
    case 'interrupted': {
      const error = thrownText(outcome.error);
      // A later attempt would be refused too, so the run fails. It cannot record its compensations either.
      if (outcome.error instanceof CallRefused && outcome.error.code === 'invalid')
        return attemptEnd(error, { kind: 'failed', undo: 'UNDO_FAILED' });
      return new ClassifiedFailure({ ok: false, error, mayHaveHappened: true, outcome: 'lost' });
    }
    default: {
      // The run has failed or was cancelled.
      const { type: kind, reason, note = '', undo } = outcome;
      const [line = '', ...stack] = reason.split('\n');
      const summary = undo?.state === 'UNDO_FAILED' ? `${line.slice(0, CAUSE_LENGTH)}; then ${undo.reason}` : line;
      // The note is added last, so that a long message cannot cut it off.
      return attemptEnd(
        formatFailure(summary, stack.join('\n')).replace(/$/m, () => note),
        {
          kind,
          ...(kind === 'failed' && hints),
          ...(undo && { undo: undo.state }),
        },
      );
    }
  }
}

function attemptEnd(error: string, durable: DurableEnd): ClassifiedFailure {
  return new ClassifiedFailure({ ok: false, error: error.toWellFormed(), mayHaveHappened: true, durable });
}
