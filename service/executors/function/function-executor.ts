import { AsyncResource } from 'node:async_hooks';
import { durableType, functionType } from '../../../scheduler/model/index.js';
import { pathToFileURL } from 'node:url';
import type { Plain } from '../../../runtime/schema/data.js';
import { NodeSetupError } from '../../../runtime/node/setup-error.js';
import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import {
  droppedSignals,
  findNotKept,
  isLaterScope,
  requireKept,
  unreadSignalsNote,
  whyNotKept,
  type StoredValue,
  type AttemptResult,
  type Shard,
  type StepEnd,
  type WorkInput,
} from '../../../scheduler/model/index.js';
import type { DurableEnd, DurableWork, InboxMessage } from '../../../scheduler/durable/index.js';
import { runUserCode, thrownText, type CodeOwner } from '../../process/user-code.js';
import { CLOSING, DURABLE, HANDLER, STRIPPED, WORK } from './context-keys.js';
import { ClassifiedFailure, failure, resultOfError, resultOfReturnValue, withinShortLimit } from './function-result.js';
import type { JournalLink } from './journal-link.js';
import { withSignal } from './lazy-signal.js';
import type { StallTotal } from '../attempt-timer.js';
import { encodeProgress, type Beat, type ProgressContext } from '../progress.js';
import { rejectWork, type Executor, type RunningWork } from '../executor.js';
import { AttemptLogger, type AttemptOutput, type RunLogger } from '../run-logger.js';
import { decodeValue } from '../../values/decode.js';

export interface DurableAttempt {
  readonly work: WorkInput & { readonly durable: DurableWork };
  readonly host: DurableHost;
  /** Wraps each attempt of a step. A virtual clock uses it to wait for the steps that are running. */
  aroundStep?: (attempt: () => unknown) => unknown;
  /** Set when the function has stopped. See `AttemptResult`. */
  hasCompensated?: boolean;
}

/** The worker operations that durable functions depend on. */
export interface DurableHost {
  readonly journal: JournalLink;
  readonly abortGraceMs: number;
  readonly stalledMs?: StallTotal;
  warn(event: 'run-paused' | 'durable-function-misused', work: WorkInput, reason: string): void;
}

/** The context passed to a task function as its second argument. */
export interface FunctionContext extends ProgressContext {
  readonly taskId: string;
  readonly executionId: string;
  /** A key that is the same for all attempts of a run. */
  readonly idempotencyKey: string;
  readonly attempt: number;
  /** Pass this token with every side effect, so that the target system can reject requests with a lower token. */
  readonly fencingToken: number;
  readonly nominalMs: number;
  readonly sinkUrl: string;
  /**
   * In a workflow, the state and result of each of this step's dependencies, by step id. If a result was not kept,
   * `notKept` says why, and reading `result` throws.
   */
  readonly steps: Readonly<Record<string, StepEnd & { readonly notKept?: string }>>;
  /** In a `forEach` step, the list element to process. */
  readonly element?: Plain;
  /** For a sharded task, the zero-based shard index and the number of shards. */
  readonly shard?: Shard | undefined;
  /** The node's Lamport clock. An external system with its own Lamport clock can advance it past this value. */
  readonly clock: number;
  /** Aborted when the attempt times out, is cancelled, or no longer belongs to this worker. */
  readonly signal: AbortSignal;
  /** Writes to the log of the run. */
  readonly log: RunLogger;
  /** @internal */
  readonly [DURABLE]?: DurableAttempt;
  /** @internal */
  readonly [WORK]?: WorkInput;
  /** @internal */
  [CLOSING]?: AbortSignal;
  /** @internal */
  [HANDLER]?: unknown;
  /** @internal */
  [STRIPPED]?: StoredValue | undefined;
}

/**
 * A function that a task can run. Its input and result keep types such as Date, and undefined becomes null. If the
 * result cannot be stored, for example because it is larger than an input may be, it is replaced by `{ notKept:
 * reason }`.
 */
export type TaskFunction = (input: Plain, context: FunctionContext) => unknown;

/** The functions that run a durable function. */
export const durableFunctions: WeakSet<TaskFunction> = new WeakSet();

/** The task types with which a worker offers these functions. */
export function typesOfFunctions(functions: ReadonlyMap<string, TaskFunction>): string[] {
  return [...functions].flatMap(([name, work]) =>
    durableFunctions.has(work) ? [functionType(name), durableType(name)] : functionType(name),
  );
}

/**
 * Wraps a plain handler, which would start a durable run from the top with other idempotency keys. The run pauses. If it
 * was cancelled before any function started it, it ends instead, and names its signals.
 */
export function pausingDurableRuns(name: string, work: TaskFunction): TaskFunction {
  return (input, context) => {
    const attempt = context[DURABLE];
    return attempt === undefined ? work(input, context) : declineDurableRun(name, attempt, context.signal);
  };
}

async function declineDurableRun(name: string, attempt: DurableAttempt, signal: AbortSignal): Promise<never> {
  const end = (error: string, durable: DurableEnd): ClassifiedFailure =>
    new ClassifiedFailure({ ok: false, error, mayHaveHappened: false, durable });
  const unstarted = await readUnstartedRun(attempt, signal);
  if (unstarted?.cancelReason !== undefined) throw end(unstarted.cancelReason + unstarted.note, { kind: 'cancelled' });
  const error = `the run is durable, but "${name}" is a plain handler in this worker; deploy the durable function, or cancel the run${unstarted === undefined ? ' with force' : ''}`;
  attempt.host.warn('run-paused', attempt.work, error);
  // A message that has arrived cannot help, so it does not wake the run.
  throw end(error, { kind: 'paused', seen: Number.MAX_SAFE_INTEGER - 1 });
}

/** What the inbox holds for a durable run that no function has started. */
export interface UnstartedRun {
  /** Undefined unless the run was cancelled. */
  readonly cancelReason: string | undefined;
  /** Names the signals that are lost if the run ends now. It is empty if there are none. */
  readonly note: string;
}

/**
 * Call this before ending a durable run without its function. If a message arrives afterwards, that end is not stored,
 * and the run starts again. Resolves with undefined if the run has started, or the attempt has lost it.
 */
export async function readUnstartedRun(
  attempt: DurableAttempt,
  signal: AbortSignal,
): Promise<UnstartedRun | undefined> {
  const { work, host } = attempt;
  const { durable, options } = work;
  if (durable.compensates !== undefined || isLaterScope(durable.scope)) return undefined;
  const journal = await host.journal.ask(work, { kind: 'read' }, signal);
  if (journal?.kind !== 'records' || journal.records.length > 0) return undefined;
  const messages: InboxMessage[] = [];
  // Only a member that sends `options` knows the field `isLast`. An older one would reject it.
  const read = { kind: 'inbox', wait: false, ...(options !== undefined && { isLast: true }) } as const;
  for (let hasMore = true; hasMore;) {
    const page = await host.journal.ask(work, { ...read, after: messages.at(-1)?.sequence ?? 0 }, signal);
    if (page?.kind !== 'messages') return undefined;
    messages.push(...page.messages);
    ({ hasMore } = page);
  }
  const cancellation = messages.find(({ body }) => body.kind === 'cancel');
  return {
    cancelReason: cancellation?.body.kind === 'cancel' ? cancellation.body.reason : undefined,
    note: unreadSignalsNote(droppedSignals(messages, cancellation?.sequence ?? 0)),
  };
}

/** An aborted function gets this long to return. Then its thread is terminated, or the node's shutdown continues. */
export const FUNCTION_GRACE_MS = 1_000;

/** The node operations that the function executor depends on. */
export interface FunctionHost {
  /**
   * How the cluster takes results: `short` on gossip, and otherwise `opaque`. A remote worker always uses `opaque`,
   * and its member converts the result.
   */
  resultForm?(): 'opaque' | 'short' | undefined;
  resultNotKept(work: WorkInput, reason: string): void;
  readonly durable?: DurableHost;
}

/**
 * Runs functions in this process. A function that blocks the event loop blocks the whole node. A function that ignores
 * its abort signal keeps running, and this process does not call it again for that run until it has returned. An uncaught error from
 * one of the function's timers, listeners or unawaited promises fails the attempt.
 */
export class FunctionExecutor implements Executor {
  /** The cancelled calls that have not returned, by run id. The cluster cannot wait for one that has lost its lease. */
  readonly #abandoned = new Map<string, Promise<void>>();

  constructor(
    private readonly functions: ReadonlyMap<string, TaskFunction>,
    private readonly sinkUrl: string,
    private readonly lamport: () => number,
    private readonly host: FunctionHost = { resultNotKept: () => undefined },
  ) {}

  run(input: WorkInput, done: (result: AttemptResult) => void, beat: Beat, output?: AttemptOutput): RunningWork {
    const { executor } = input;
    const name = executor.kind === 'function' ? executor.name : '';
    const given = executor.kind === 'function' ? (decodeValue(executor.input, executor.inputTypes) as Plain) : null;
    const found = this.functions.get(name);
    if (found === undefined) {
      const known = [...this.functions.keys()].sort().join(', ') || 'none';
      const error = `no function ${JSON.stringify(name)} is registered on this node (it has: ${known})`;
      return rejectWork(error, done);
    }
    let context: FunctionContext | undefined;
    const ended = (whole: AttemptResult): void => {
      // Only a member that sends `options` knows the field `isCutOff`.
      const { isCutOff: _isCutOff, ...readable } = whole;
      const result = input.options === undefined ? readable : whole;
      const strippedInput = result.snoozeMs === undefined ? context?.[STRIPPED] : undefined;
      const stripped = strippedInput === undefined ? result : { ...result, strippedInput };
      const hasCompensated = context?.[DURABLE]?.hasCompensated === true && input.options !== undefined;
      if (result.amendment?.pause !== undefined) this.host.durable?.warn('run-paused', input, result.amendment.pause);
      done(this.#warnIfNotKept(input, hasCompensated ? { ...stripped, hasCompensated } : stripped));
    };
    const attempt = new FunctionAttempt(name, input, this.#encode, ended, this.#abandon);
    const call = (): unknown => found(given, (context = withSignal(this.#contextOf(input, beat, output), attempt)));
    const earlier = this.#abandoned.get(input.executionId);
    attempt.call(earlier === undefined ? call : () => earlier.then(() => (attempt.signal.aborted ? null : call())));
    return attempt;
  }

  readonly #abandon = (runId: string, returned: Promise<void>): void => {
    const forgotten: Promise<void> = returned.then(() => {
      if (this.#abandoned.get(runId) === forgotten) this.#abandoned.delete(runId);
    });
    this.#abandoned.set(runId, forgotten);
  };

  readonly #encode = (returned: unknown): AttemptResult => {
    const form = this.host.resultForm?.();
    const result = resultOfReturnValue(returned, form === 'opaque');
    return form === 'short' ? withinShortLimit(result) : result;
  };

  #warnIfNotKept(input: WorkInput, result: AttemptResult): AttemptResult {
    const reason = result.ok ? whyNotKept(result.value) : undefined;
    if (reason !== undefined) this.host.resultNotKept(input, reason);
    return result;
  }

  #reportProgress(given: unknown, beat: Beat): void {
    const { value, types } = encodeProgress(given);
    beat(value, types);
  }

  #contextOf(input: WorkInput, beat: Beat, output: AttemptOutput | undefined): Omit<FunctionContext, 'signal'> {
    const { taskId, executionId, attempt, fencingToken, nominalMs } = input;
    return {
      taskId,
      executionId,
      idempotencyKey: input.idempotencyKey ?? executionId,
      attempt,
      fencingToken,
      nominalMs,
      sinkUrl: this.sinkUrl,
      steps: decodedSteps(input),
      clock: this.lamport(),
      progress: (value) => this.#reportProgress(value, beat),
      heartbeat: () => beat(),
      log: new AttemptLogger(output),
      checkpoint:
        input.checkpoint === undefined ? undefined : (decodeValue(input.checkpoint, input.checkpointTypes) as Plain),
      [WORK]: input,
      ...(input.element !== undefined && { element: decodeValue(input.element, input.elementTypes) as Plain }),
      ...(input.shard !== undefined && { shard: { ...input.shard } }),
      ...(input.durable !== undefined && { [DURABLE]: { work: input, host: this.host.durable } as DurableAttempt }),
    };
  }
}

function decodedSteps({ stepsBefore }: WorkInput): FunctionContext['steps'] {
  if (stepsBefore === undefined) return {};
  return Object.fromEntries(
    Object.entries(stepsBefore).map(([id, { result, resultTypes, ...end }]) => {
      const decoded = decodeValue(result, resultTypes) as Plain;
      const notKept = findNotKept(decoded);
      if (notKept === undefined) return [id, { ...end, result: decoded }];
      // The getter is not enumerable, so a step that only logs the outcomes still runs.
      const get = (): Plain => requireKept(id, decoded);
      return [id, Object.defineProperty({ ...end, notKept }, 'result', { get }) as StepEnd & { notKept: string }];
    }),
  );
}

/** One call of a function. The call ends when the function returns, throws, or causes an uncaught error. */
class FunctionAttempt implements CodeOwner, RunningWork {
  isUnstarted = false;
  /**
   * Created lazily, because most functions never read their signal. Abort listeners run in `context`, the async context
   * in which the function first read it.
   */
  #abort: { readonly controller: AbortController; readonly context: AsyncResource } | undefined;
  #returned: Promise<void> | undefined;
  #isOver = false;
  #abortReason: string | undefined;

  constructor(
    private readonly functionName: string,
    private readonly input: WorkInput,
    private readonly encode: (returned: unknown) => AttemptResult,
    private readonly done: (result: AttemptResult) => void,
    private readonly abandoned: (runId: string, returned: Promise<void>) => void,
  ) {}

  get name(): string {
    const { taskId, executionId, attempt } = this.input;
    return `function ${this.functionName}, task ${taskId}, execution ${executionId}, attempt ${attempt}`;
  }

  get signal(): AbortSignal {
    if (this.#abort !== undefined) return this.#abort.controller.signal;
    const controller = new AbortController();
    this.#abort = { controller, context: new AsyncResource('orrery') };
    if (this.#abortReason !== undefined) controller.abort(new Error(this.#abortReason));
    return controller.signal;
  }

  call(task: () => unknown): void {
    const failed = (error: unknown): void => this.#end(resultOfError(error));
    try {
      const returned = Promise.resolve(runUserCode(this, task));
      this.#returned = returned.then((value) => this.#end(this.encode(value)), failed);
    } catch (error) {
      this.#returned = Promise.reject(error).catch(failed);
    }
  }

  async settled(): Promise<void> {
    await this.#returned;
  }

  async stopped(): Promise<void> {
    let grace: NodeJS.Timeout | undefined;
    await Promise.race([this.#returned, new Promise((resolve) => (grace = setTimeout(resolve, FUNCTION_GRACE_MS)))]);
    clearTimeout(grace);
  }

  failed(reason: string): boolean {
    if (this.#isOver) return false;
    this.#end(failure(`ended by an uncaught error: ${reason}`));
    this.#abortSignal('the attempt failed');
    return true;
  }

  expire(reason: string): void {
    this.#end(failure(reason));
    this.#abortSignal(`the attempt ${reason}`);
  }

  cancel(): void {
    this.#isOver = true;
    // The calls of a durable run are its steps, which its journal keeps track of.
    if (this.input.durable === undefined) this.abandoned(this.input.executionId, this.settled());
    this.#abortSignal('the attempt was aborted');
  }

  kill(): void {
    this.cancel();
  }

  /** Aborts the signal. Its listeners run as user code, so their errors are attributed to this attempt. */
  #abortSignal(reason: string): void {
    this.#abortReason = reason;
    const abort = this.#abort;
    abort?.context.runInAsyncScope(() => runUserCode(this, () => abort.controller.abort(new Error(reason))));
  }

  #end(result: AttemptResult): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.done(result);
  }
}

/** Returns a module's exported functions by name. Rejects if the module cannot be loaded or exports no functions. */
export async function loadFunctions(file: string): Promise<ReadonlyMap<string, TaskFunction>> {
  let module: Record<string, unknown>;
  const owner: CodeOwner = { name: `module ${file}`, failed: () => false };
  try {
    module = (await runUserCode(owner, () => import(pathToFileURL(file).href))) as Record<string, unknown>;
  } catch (error) {
    throw new NodeSetupError(`cannot load functions from ${file}: ${thrownText(error)}`);
  }
  const functions = Object.entries(module).filter(
    (entry): entry is [string, TaskFunction] => typeof entry[1] === 'function',
  );
  if (functions.length === 0)
    throw new NodeSetupError(
      `${file} exports no functions; add a named export for each function that tasks should run`,
    );
  return new Map(functions);
}
