import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Plain } from '../runtime/schema/data.js';
import { DECLARED_MAX } from '../scheduler/requests/index.js';
import {
  handlerOptionsType,
  hasOptionsOf,
  isChildRunId,
  isUndoId,
  jsonLength,
  missingOptions,
  missingOrder,
  namespaceOf,
  OF_KEY,
  OF_OTHER_WORK,
  optionsOf,
  validateLimitCount,
  withPlaceholders,
  WORKFLOW_SUFFIX,
  type HandlerOptions,
  type Shard,
  type WorkInput,
} from '../scheduler/model/index.js';
import { declareHandlers } from '../service/client/replies.js';
import { HANDLER, STRIPPED, WORK } from '../service/executors/function/context-keys.js';
import type { FunctionContext, TaskFunction } from '../service/executors/function/function-executor.js';
import { withSignal } from '../service/executors/function/lazy-signal.js';
import type { ProgressContext } from '../service/executors/progress.js';
import type { RunLogger } from '../service/executors/run-logger.js';
import { amending, ClassifiedFailure } from '../service/executors/function/function-result.js';
import { thrownText } from '../service/process/user-code.js';
import { PermanentFailure } from './errors.js';
import {
  copyOf,
  inputIdOf,
  inputOfWork,
  invalidInput,
  isRepeatable,
  parseInput,
  parserOf,
  settledInput,
  strippedInput,
  VARIES,
  VARIES_BETWEEN_STEPS,
  withRecordedDefaults,
} from './input.js';
import type { SubmittingClient } from './requests.js';
import { definitionOf, type TaskOptions } from './task-options.js';

/*
 * A handler's types, and the wrappers that `Scheduler` puts around a handler to apply its options and its schema.
 *
 * The wrappers learn about the run from `context[WORK]`:
 * - `options` holds the run's own options. It is absent if the member cannot amend a run (see `applyingOptions`).
 * - `stepsBefore` is set only for a step of a workflow, and `failure` only for an `onFailure` notification.
 * - `nominalMs` is the due time of a scheduled run, and otherwise 0.
 *
 * They set `context[STRIPPED]` to the input with a placeholder for each field that the schema strips.
 */

/** Tells a handler about its attempt. `Checkpoint` is the type of the values that the handler passes to `progress`. */
export interface TaskContext<Checkpoint = Plain> extends ProgressContext<Checkpoint> {
  /**
   * Aborted when the attempt times out, is cancelled, or loses its lease. The handler should then stop. A handler that
   * ignores the signal keeps its slot and its limit until it returns, for at most `abortGraceMs`.
   */
  readonly signal: AbortSignal;
  /** The same for every attempt of a run. Pass it to services that accept an idempotency key. */
  readonly idempotencyKey: string;
  /**
   * Increases with every attempt. A resource that stores the highest token it has seen, and rejects lower ones, is safe
   * from stale attempts. See `orrery/guards`.
   */
  readonly fencingToken: number;
  /** The attempt number, starting at 1. With `prefetch`, earlier attempts may never have started. */
  readonly attempt: number;
  /** For a run started by a schedule, the time when it was due. Otherwise undefined. */
  readonly dueAt: Date | undefined;
  /** For a sharded task: this shard's index, starting at 0, and the number of shards. */
  readonly shard?: Shard | undefined;
}

/**
 * The second argument of a handler. `log` is not part of `TaskContext`, so a test can build a `TaskContext` without a
 * logger.
 */
export interface HandlerContext<Checkpoint = Plain> extends TaskContext<Checkpoint> {
  /** Writes to the log of the run. */
  readonly log: RunLogger;
}

/**
 * The function that does a task's work. Its return value is stored as the result. If it throws, the attempt fails and
 * is retried according to `retry`. See `Stored` for which inputs and results can be stored.
 *
 * A handler must be idempotent. If the process dies before the result is stored, the handler is called again with the
 * same input.
 */
export type Handler<Input, Result, Checkpoint = Plain> = (
  input: Input,
  context: TaskContext<Checkpoint>,
) => Result | Promise<Result>;

/** A `Handler` that may also use `log`. */
export type LoggingHandler<Input, Result, Checkpoint = Plain> = (
  input: Input,
  context: HandlerContext<Checkpoint>,
) => Result | Promise<Result>;

/** Checks at run time what TypeScript checks at compile time, for applications written in JavaScript. */
export function requireHandler(name: string, handler: unknown): void {
  if (typeof handler !== 'function') throw new TypeError(`"${name}" needs a function as its handler`);
}

/** Adapts a handler to the function executor, which calls it for each attempt. */
export function taskFunctionOf(handler: LoggingHandler<never, unknown, never>): TaskFunction {
  return (input, context) => handler(input as never, taskContextOf(context, handler) as HandlerContext<never>);
}

/**
 * Builds a handler's context from the executor's. It also records `handler` there, so that `inThread` can tell whether
 * it is the task's own handler or was called by one.
 */
export function taskContextOf(context: FunctionContext, handler: unknown): HandlerContext {
  context[HANDLER] = handler;
  const { idempotencyKey, fencingToken, attempt, nominalMs } = context;
  const fields = {
    idempotencyKey,
    fencingToken,
    attempt,
    progress: context.progress,
    heartbeat: context.heartbeat,
    checkpoint: context.checkpoint,
    log: context.log,
    dueAt: nominalMs === 0 ? undefined : new Date(nominalMs),
    shard: context.shard,
  };
  return withSignal(fields, context);
}

/** The handler options that a workflow step can have. All others apply only to a whole run. */
const OF_STEP: readonly string[] = ['retry', 'timeoutMs', 'heartbeatMs', 'leaseMs', 'limit'];

/** Converts options to the form that the cluster stores. Throws `TaskRejected`. */
function handlerOptionsOf(name: string, options: TaskOptions): HandlerOptions {
  // A definition has the dedupe options only if it has a key, so this passes a placeholder.
  return optionsOf(definitionOf(name, name, { value: null }, { kind: 'now' }, options, 'any'));
}

/**
 * Wraps a handler, so that its options also apply to runs that were submitted without them. Such a run is *amended*:
 * instead of calling the handler, the wrapper asks the cluster to add the options and to start the run again. That
 * costs no attempt. If an option cannot be added, the run fails.
 */
export function applyingOptions(name: string, options: TaskOptions, work: TaskFunction): TaskFunction {
  if (Object.keys(options).length === 0) return work;
  let declared: HandlerOptions | undefined;
  return (input, context) => {
    const run = context[WORK];
    if (run?.options === undefined) return work(input, context);
    // Leave a durable run alone once it has started. A refused amendment would fail it without its compensations.
    if (run.durable?.isFirstStart === false) return work(input, context);
    declared ??= validOptionsOf(name, options);
    if (hasOptionsOf(run.options, declared)) return work(input, context);
    const missing = missingIn(run, declared);
    if (Object.keys(missing).length > 0) throw amending({ options: missing });
    return work(input, context);
  };
}

function validOptionsOf(name: string, options: TaskOptions): HandlerOptions {
  try {
    return handlerOptionsOf(name, options);
  } catch (error) {
    throw new PermanentFailure(`not started, because an option of its handler is invalid: ${thrownText(error)}`);
  }
}

/**
 * Returns the handler's options (`all`) that the run lacks and should get. Throws if the run would have too many
 * limits.
 */
function missingIn(work: WorkInput, all: HandlerOptions): HandlerOptions {
  const { taskId, options = {}, details, stepsBefore, failure, nominalMs } = work;
  const namesOnRun = details?.options ?? [];
  const omitted = [
    // A worker is not sent the values of `onFailure` and `rollout`, so only their names show that the run has them.
    ...OF_OTHER_WORK.filter((option) => namesOnRun.includes(option)),
    // A notification that fails must not start another one.
    ...(failure === undefined ? [] : ['onFailure']),
    ...(stepsBefore === undefined ? [] : Object.keys(all).filter((option) => !OF_STEP.includes(option))),
    // Dedupe and debounce options come too late, because the run already exists.
    ...OF_KEY,
  ];
  const run = { ...options, id: taskId, hasKey: namesOnRun.includes('key') };
  const error = validateLimitCount(run, all, namespaceOf(taskId));
  if (error !== undefined) throw new PermanentFailure(`not started: ${error}`);
  const missing = missingOptions(run, optionsOf(all, [...omitted, 'orderKey']), namespaceOf(taskId));
  // Ask for a missing order key or debounce period. A step needs neither, because its workflow may have them, unless
  // that workflow is scheduled.
  const order = stepsBefore === undefined || nominalMs !== 0 ? missingOrder(options, all) : undefined;
  return order === undefined ? missing : { ...missing, [order]: all[order] };
}

/** Tells the cluster the options of this process's handlers, so that it adds them to the runs of any producer. */
export class HandlerDeclarations {
  /** The declarations that are still to be sent, in their stored form. */
  readonly #unsent: { readonly name: string; readonly options: HandlerOptions; readonly isPlain?: boolean }[] = [];
  /** The options that each handler was registered with, by its name. */
  readonly #given = new Map<string, TaskOptions>();
  readonly #workflows = new Set<string>();
  /** A workflow's graph is read only when it is sent, because its steps are added one by one. */
  readonly #unsentWorkflows = new Map<string, () => readonly string[]>();
  /** The latest call of `send`. Each call waits for the one before it. */
  #sent = Promise.resolve();

  get longestLeaseMs(): number {
    return Math.max(
      0,
      ...[...this.#given.values()].map(({ leaseMs = 0 }) => (Number.isInteger(leaseMs) ? leaseMs : 0)),
    );
  }

  optionsOf(name: string): TaskOptions | undefined {
    return this.#given.get(name);
  }

  /** Whether this process has a workflow with this name, and no handler. */
  isWorkflow(name: string): boolean {
    return this.#workflows.has(name) && !this.#given.has(name);
  }

  addWorkflow(name: string, graphIds: () => readonly string[]): void {
    if (this.#given.has(name)) return;
    this.#workflows.add(name);
    this.#unsentWorkflows.set(name, graphIds);
  }

  add(name: string, options: TaskOptions, isDurable: boolean): void {
    this.#given.set(name, options);
    this.#unsentWorkflows.delete(name);
    try {
      this.#unsent.push({
        name,
        options: optionsOf(handlerOptionsOf(name, options), OF_OTHER_WORK),
        isPlain: !isDurable,
      });
    } catch {
      // An option is invalid, so nothing is declared. The task's submissions and runs report the error.
    }
  }

  /**
   * Sends the new declarations, and never rejects. If the cluster refuses them, as it does for a producer's token,
   * workers amend the runs instead.
   */
  send(client: SubmittingClient, closing: AbortSignal): Promise<void> {
    return (this.#sent = this.#sent.then(() => this.#sendAll(client, closing)).catch(() => undefined));
  }

  async #sendAll(client: SubmittingClient, closing: AbortSignal): Promise<void> {
    for (const [name, graphIds] of this.#unsentWorkflows) {
      this.#unsentWorkflows.delete(name);
      this.#unsent.push({ name: name + WORKFLOW_SUFFIX, options: { attributes: { graphIds: graphIds().join(' ') } } });
    }
    while (this.#unsent.length > 0) {
      const handlers = this.#unsent.splice(0, DECLARED_MAX).filter(({ options }) => isWellFormed(options));
      await declareHandlers(client, handlers, () => closing.aborted);
    }
  }
}

function isWellFormed(options: HandlerOptions): boolean {
  return handlerOptionsType.check(options, 'options') === undefined;
}

/** A step's record must keep its room for the input and for the results of earlier steps. */
const DEFAULTS_LENGTH = 65_536;

/** Wraps a function so that it receives the schema's output. `name` is that of the schema's task or workflow. */
export function parsingInput(
  name: string,
  schema: StandardSchemaV1 | undefined,
  work: TaskFunction,
  wasAccepted = false,
): TaskFunction {
  if (schema === undefined) return work;
  return async (input, context) => {
    const run = context[WORK];
    const parse = (): ReturnType<typeof parseInput> => parseInput(schema, copyOf(input), inputOfWork(run));
    const inputId = (): string => inputIdOf(name, input, context.executionId);
    const recorded = run?.defaults?.find((drawn) => drawn.inputId === inputId());
    const reason = recorded === undefined ? whyNoDefaultMayBeDrawn(run) : undefined;
    if (reason !== undefined && !(await isRepeatable(parse))) throw new PermanentFailure(reason);
    const isAmendable = run?.options !== undefined;
    // A step shares its workflow's input, and the input of a failure notification is not stored.
    const hasOwnInput = isAmendable && (run.stepsBefore ?? run.failure) === undefined;
    const parsed = await (hasOwnInput ? pinnedOutput(schema, run, context) : parse());
    if (parsed.issues !== undefined) {
      const invalid = invalidInput(parsed.issues);
      // A deploy has changed the schema of a workflow. Failing would strand the run, because its compensations need the input too.
      const isPaused = wasAccepted && isAmendable && run.stepsBefore !== undefined;
      throw isPaused ? amending({ pause: `the schema no longer accepts the ${invalid.message}` }) : invalid;
    }
    if (hasOwnInput) return work(parsed.value as never, context);
    // Store the defaults beside the input before the first call, so that every attempt gets the same ones.
    const { output, drawn } = withRecordedDefaults(input, parsed.value, recorded);
    if (isAmendable && drawn && jsonLength(drawn) <= DEFAULTS_LENGTH)
      throw amending({ defaults: { ...drawn, inputId: inputId() } });
    return work(output as never, context);
  };
}

/**
 * Steps that start concurrently cannot agree on a random default, and that of a retried child is stored with the
 * earlier run. A compensation may draw one, because refusing it would leave the effect of its step in place.
 */
function whyNoDefaultMayBeDrawn(run: WorkInput | undefined): string | undefined {
  if (run?.stepsBefore !== undefined) return isUndoId(run.executionId) ? undefined : VARIES_BETWEEN_STEPS;
  if (run?.idempotencyKey === undefined || !isChildRunId(run.idempotencyKey)) return undefined;
  return 'schema: has a random default, which would differ from the one in the earlier run of this child; check the effects of that run, and name its call in repeat';
}

/**
 * Parses a run's input, and makes sure that every attempt gets the same output. If the stored input lacks the schema's
 * defaults, because the producer had no schema, the run is first amended to include them.
 *
 * If a transform draws random values, no stored input can fix the output. It is too late to reject the submission, so
 * the handler runs only while its idempotency key is unused (`isKeyNew`). A later attempt fails the run.
 */
async function pinnedOutput(
  schema: StandardSchemaV1,
  run: WorkInput,
  context: FunctionContext,
): Promise<StandardSchemaV1.Result<unknown>> {
  const stored = inputOfWork(run);
  // A run with `idempotencyKey` has taken over the key of the run that it retries.
  const isKeyNew = context.attempt === 1 && run.idempotencyKey === undefined;
  const minimal = await settledInput(parserOf(schema), stored, 'drop');
  if (minimal.issues !== undefined) return minimal;
  // The usual case: the stored input already gives a fixed output, and has nothing to strip.
  if (minimal.pinned === stored) return { value: minimal.output };
  // The fields that this schema strips stay until the run ends, because a later attempt may have a newer schema.
  const settled = await settledInput(parserOf(schema), stored, 'keep');
  if (settled.issues !== undefined) return settled;
  const { pinned, output } = settled;
  if (pinned === undefined && !isKeyNew) throw new PermanentFailure(VARIES);
  if (pinned !== undefined && pinned !== stored) throw amending({ input: pinned });
  context[STRIPPED] = minimal.pinned && withPlaceholders(minimal.pinned, stored);
  return { value: output };
}

/** Wraps a durable function or a step, so that its finished run does not keep the fields that the schema strips. */
export function strippingInput(schema: StandardSchemaV1 | undefined, work: TaskFunction): TaskFunction {
  if (schema === undefined) return work;
  return async (input, context) => {
    let isUnfinished = false;
    try {
      return await work(input, context);
    } catch (error) {
      // A durable run that is suspended or paused has not finished, so it keeps its whole input. Only those two
      // kinds of `DurableEnd` have the field `seen`.
      isUnfinished = 'seen' in (ClassifiedFailure.resultIn(error)?.durable ?? {});
      throw error;
    } finally {
      const run = context[WORK];
      if (!isUnfinished && run?.options !== undefined)
        context[STRIPPED] = await strippedInput(schema, inputOfWork(run));
    }
  };
}

/** Like `parsingInput`, for a handler. A handler can also be a step of a workflow, whose input is not amended. */
export function withHandlerSchema(
  name: string,
  schema: StandardSchemaV1 | undefined,
  work: TaskFunction,
): TaskFunction {
  if (schema === undefined) return work;
  const parsing = parsingInput(name, schema, work);
  const asStep = strippingInput(schema, parsing);
  return (input, context) => (context[WORK]?.stepsBefore === undefined ? parsing : asStep)(input, context);
}
