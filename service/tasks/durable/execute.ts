import type { StandardSchemaV1 } from '@standard-schema/spec';
import { performance, wallClockMs } from '../../../runtime/node/real-time.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  childRunId,
  DURABLE_LIMITS,
  validateChild,
  type DurableEnd,
  type DurableWork,
} from '../../../scheduler/durable/index.js';
import { jsonLength, type TaskDefinition } from '../../../scheduler/model/index.js';
import type { DurableFunction } from '../../durable/context.js';
import type { ChildRequest, DurablePort, ExecutionOptions, Outcome } from '../../durable/port.js';
import { runDurable } from '../../durable/run-durable.js';
import { SuspendedExecutions } from '../../durable/suspended-executions.js';
import { formatFailure } from '../../executors/executor.js';
import { DURABLE, type DurableAttempt, type FunctionContext } from '../../executors/function/function-executor.js';
import { ClassifiedFailure } from '../../executors/function/function-result.js';
import { thrownText } from '../../process/user-code.js';
import { TaskRejected } from '../errors.js';
import { parsingInput } from '../input.js';
import { AttemptJournal, CallRefused, type Child } from './attempt-journal.js';

/** A registered durable function, and the parts of its scheduler that it needs. */
export interface DurableHandler extends Pick<ExecutionOptions, 'stepDefaults'> {
  readonly durable: DurableFunction<never, unknown>;
  readonly schema: StandardSchemaV1 | undefined;
  /** Builds the definition of a child run. Rejects with `TaskRejected`. */
  defineChild(request: ChildRequest, parentId: string): Promise<TaskDefinition>;
  isClosing(): boolean;
  /** Created by the first attempt. */
  suspended?: SuspendedExecutions;
}

/** The longest time that an assignment is assumed to take to reach this process. */
const ASSIGNMENT_LAG_MS = 15_000;
/** Leaves room in the first line of a failure for the error of a compensation. */
const CAUSE_LENGTH = 150;

/** Runs one attempt of a durable function. Unless the function returns, this throws a `ClassifiedFailure`. */
export async function executeDurable(
  handler: DurableHandler,
  input: Plain,
  context: FunctionContext,
): Promise<unknown> {
  const attempt = context[DURABLE];
  // The producer did not know that the function is durable. The worker marks the run, and starts it again.
  if (attempt === undefined) throw attemptEnd('starting', { kind: 'suspended', seen: 0, untilMs: 0 });
  const journal = new AttemptJournal(attempt.host.journal, attempt.work);
  const close = (): void => journal.close();
  context.signal.addEventListener('abort', close);
  if (context.signal.aborted) close();
  const outcome = await outcomeOf(handler, input, context, attempt, journal).finally(close);
  if (outcome.type === 'returned') return outcome.value;
  if (outcome.type === 'paused') attempt.host.warn('run-paused', attempt.work, outcome.reason);
  throw failureOf(outcome);
}

async function outcomeOf(
  handler: DurableHandler,
  given: Plain,
  context: FunctionContext,
  { work, host, aroundStep }: DurableAttempt,
  journal: AttemptJournal,
): Promise<Outcome> {
  const { scope, isFirstStart, compensates } = work.durable;
  const nowMs = clockOf(work.durable);
  const suspended = (handler.suspended ??= new SuspendedExecutions());
  const resumption = compensates === undefined ? suspended.take(scope) : undefined;
  let input: unknown = given;
  try {
    if (!isFirstStart) await journal.load(resumption?.recordCount ?? 0);
    if (compensates !== undefined) await journal.copyRetriedJournal();
  } catch (error) {
    return { type: 'interrupted', error };
  }
  try {
    if (handler.schema !== undefined && resumption === undefined)
      input = await parsingInput(handler.schema, (parsed) => parsed)(given, context);
  } catch (error) {
    if (journal.records.length === 0) throw error;
    // The schema has changed since the run started. Failing now would skip the compensations.
    return { type: 'paused', reason: `the schema no longer accepts the ${thrownText(error)}`, seen: journal.seen };
  }
  const port: DurablePort<Child> = {
    runId: compensates ?? work.executionId,
    idempotencyKey: scope,
    fencingToken: work.fencingToken,
    isResumed: !isFirstStart,
    get records() {
      return journal.records;
    },
    signal: context.signal,
    log: context.log,
    nowMs,
    subscribe: (listener) => journal.subscribe(listener),
    append: (append) => journal.append(append),
    async prepareChild(request) {
      const task = await handler.defineChild(request, work.executionId);
      const child = { step: request.step, task };
      const length = jsonLength(child);
      const error = validateChild(work.executionId, work.durable.orderKey, task) ?? validateChildLength(length);
      if (error !== undefined) throw new TaskRejected(`${task.id}: ${error}`);
      return { ...child, taskId: task.id, runId: childRunId(scope, request.step, task.id), length };
    },
    warn: (reason) => host.warn('durable-function-misused', work, reason),
    isDraining: () => handler.isClosing(),
  };
  const options = { abortGraceMs: host.abortGraceMs, stepDefaults: handler.stepDefaults ?? {}, aroundStep };
  const outcome = await (resumption?.resume(port, options) ??
    runDurable(handler.durable, input as never, port, options));
  if (outcome.type === 'suspended' && outcome.resumption !== undefined) suspended.keep(scope, outcome.resumption);
  return outcome;
}

function validateChildLength(length: number): string | undefined {
  // An append puts brackets around its children.
  const lengthMax = DURABLE_LIMITS.childrenLength - 2;
  if (length <= lengthMax) return undefined;
  return `the child has ${length} characters of JSON, and the limit is ${lengthMax}; pass a reference to the data instead`;
}

/**
 * Estimates the cluster time. `startedMs` is already in the past, and a sleep that starts on a slow clock ends early.
 * So the local clock is used as far as it is plausible.
 */
function clockOf({ startedMs }: DurableWork): () => number {
  const offsetMs = Math.min(Math.max(wallClockMs(), startedMs), startedMs + ASSIGNMENT_LAG_MS) - performance.now();
  return () => offsetMs + performance.now();
}

function failureOf(outcome: Exclude<Outcome, { readonly type: 'returned' }>): ClassifiedFailure {
  switch (outcome.type) {
    case 'suspended': {
      const { reason, seen, untilMs } = outcome;
      return attemptEnd(reason, {
        kind: 'suspended',
        seen,
        ...(untilMs !== undefined && { untilMs: Math.ceil(untilMs) }),
      });
    }
    case 'paused':
      return attemptEnd(outcome.reason, { kind: 'paused', seen: outcome.seen });
    case 'continued': {
      const { value: input, types } = outcome.input;
      return attemptEnd('continuing as new', {
        kind: 'continued',
        input,
        ...(types !== undefined && { inputTypes: types }),
      });
    }
    case 'interrupted': {
      const error = thrownText(outcome.error);
      if (outcome.error instanceof CallRefused && outcome.error.code === 'invalid')
        return attemptEnd(error, { kind: 'failed' });
      return new ClassifiedFailure({ ok: false, error, mayHaveHappened: true, outcome: 'lost' });
    }
    default: {
      const { type: kind, reason, undo } = outcome;
      const [line = '', ...stack] = reason.split('\n');
      const summary = undo?.state === 'UNDO_FAILED' ? `${line.slice(0, CAUSE_LENGTH)}; then ${undo.reason}` : line;
      return attemptEnd(formatFailure(summary, stack.join('\n')), { kind, ...(undo && { undo: undo.state }) });
    }
  }
}

function attemptEnd(error: string, durable: DurableEnd): ClassifiedFailure {
  return new ClassifiedFailure({ ok: false, error: error.toWellFormed(), mayHaveHappened: true, durable });
}
