import { childRunId, type InboxMessage } from '../../scheduler/durable/index.js';
import { storedValue } from '../../scheduler/model/index.js';
import type { DurableFunction } from '../../service/durable/context.js';
import type {
  Append,
  ChildRequest,
  DurablePort,
  ExecutionOptions,
  Outcome,
  PreparedChild,
  Resumption,
} from '../../service/durable/port.js';
import { runDurable } from '../../service/durable/run-durable.js';
import { resultOfReturnValue } from '../../service/executors/function/function-result.js';
import { AttemptLogger } from '../../service/executors/run-logger.js';
import { inCleanContextOn } from '../../service/process/async-context.js';
import { decodeValue } from '../../service/values/decode.js';
import type { StoredValue } from '../../scheduler/model/index.js';
import type { VirtualTime, VirtualTimer } from '../../runtime/node/real-time.js';
import { MemoryRun, type RunEnd, type Submission } from './memory-run.js';

/** A function that the worker can execute. */
export interface Definition extends Pick<ExecutionOptions, 'stepDefaults'> {
  readonly durable: DurableFunction<unknown, unknown>;
  /** Set for a plain task, which runs as a function with one step. */
  readonly isTask?: true;
  /** Validates and encodes an input. */
  store(input: unknown): Promise<StoredValue>;
  /** Applies the schema to a stored input. */
  parse(input: unknown): unknown;
}

/** What a trial decides and observes. */
export interface WorkerHooks extends Pick<ExecutionOptions, 'neverSuspends'> {
  readonly seed: number;
  /** This many workers take turns, and each resumes the executions that it has suspended. With 0, every wake-up replays. */
  readonly resumingWorkers: number;
  /** Throws if there is no such task. */
  definitionOf(taskId: string): Definition;
  /** The virtual time that the next write, or the next resumption, takes. */
  delayMs(): number;
  /** Called before and after each journal write. Returns true to crash the worker there. */
  crashesAt(side: 'before' | 'after', run: MemoryRun, append: Append): boolean;
  /** `lost` is aborted when the worker that runs this attempt has crashed. */
  aroundStep(attempt: () => unknown, lost: AbortSignal): unknown;
  warn(reason: string): void;
  /** A run has ended or paused. */
  settled(run: MemoryRun): void;
  failed(error: unknown): void;
}

type Child = Submission & PreparedChild;

interface Execution {
  readonly controller: AbortController;
  listener?: (message: InboxMessage) => void;
}

const ABORT_GRACE_MS = 30_000;

/** Runs durable functions with the production engine, on journals in memory. It can crash at any write. */
export class MemoryWorker {
  readonly runs = new Map<string, MemoryRun>();
  readonly #executions = new Map<MemoryRun, Execution>();
  readonly #wakeUps = new Map<MemoryRun, VirtualTimer>();
  /** By worker and scope. */
  readonly #resumptions = new Map<string, Resumption>();
  #fencingToken = 0;
  #isClosed = false;

  constructor(
    private readonly clock: VirtualTime,
    private readonly hooks: WorkerHooks,
  ) {}

  submit(submission: Submission, parent?: MemoryRun['parent']): MemoryRun {
    const run = new MemoryRun(submission, parent);
    this.runs.set(run.id, run);
    this.#wake(run, 0);
    return run;
  }

  send(run: MemoryRun, body: InboxMessage['body']): void {
    if (run.end !== undefined) return;
    const message = run.receive(body, this.clock.wallMs());
    this.#executions.get(run)?.listener?.(message);
    if (run.wait?.type === 'suspended') this.#wake(run, 0);
  }

  close(): void {
    this.#isClosed = true;
    this.#crash();
  }

  #crash(): void {
    for (const [run, { controller }] of this.#executions) {
      controller.abort(new Error('the worker has crashed'));
      this.#wake(run, 0);
    }
    this.#executions.clear();
    this.#resumptions.clear();
  }

  #wake(run: MemoryRun, inMs: number): void {
    if (inMs <= 0) run.wait = undefined;
    this.#wakeUps.get(run)?.cancel();
    const execute = (): void => {
      if (!this.#isClosed)
        inCleanContextOn(this.clock, () => this.#execute(run)).catch((error) => this.hooks.failed(error));
    };
    this.#wakeUps.set(run, this.clock.setTimeout(execute, Math.max(0, inMs) + this.hooks.delayMs()));
  }

  async #execute(run: MemoryRun): Promise<void> {
    const { hooks } = this;
    const execution: Execution = { controller: new AbortController() };
    const { signal } = execution.controller;
    run.wait = undefined;
    this.#executions.set(run, execution);
    const definition = hooks.definitionOf(run.taskId);
    const input = await definition.parse(decodeValue(run.input.value, run.input.types));
    const key = `${run.executions % (hooks.resumingWorkers || 1)} ${run.scope}`;
    const resumption = hooks.resumingWorkers > 0 ? this.#resumptions.get(key) : undefined;
    this.#resumptions.delete(key);
    const port = { ...this.#portOf(run, execution), records: run.records.slice(resumption?.recordCount) };
    const options: ExecutionOptions = {
      abortGraceMs: ABORT_GRACE_MS,
      stepDefaults: definition.stepDefaults ?? {},
      neverSuspends: hooks.neverSuspends ?? false,
      randomness: run.randomness(hooks.seed),
      aroundStep: (attempt) => hooks.aroundStep(attempt, signal),
    };
    const outcome = await (resumption?.resume(port, options) ?? runDurable(definition.durable, input, port, options));
    if (signal.aborted) return;
    if (outcome.type === 'suspended' && outcome.resumption) this.#resumptions.set(key, outcome.resumption);
    this.#executions.delete(run);
    this.#report(run, outcome);
  }

  #portOf(run: MemoryRun, execution: Execution): Omit<DurablePort<Child>, 'records'> {
    const { signal } = execution.controller;
    return {
      runId: run.id,
      idempotencyKey: run.scope,
      fencingToken: ++this.#fencingToken,
      isResumed: run.executions++ > 0,
      signal,
      log: new AttemptLogger(undefined),
      nowMs: () => this.clock.wallMs(),
      subscribe(listener) {
        execution.listener = listener;
        run.inbox.forEach((message) => listener(message));
      },
      append: async (append) => {
        await new Promise<void>((resolve) => this.clock.setTimeout(resolve, this.hooks.delayMs()));
        if (!signal.aborted) this.#write(run, append);
        signal.throwIfAborted();
      },
      prepareChild: (request) => this.#prepareChild(run, request),
      warn: (reason) => this.hooks.warn(reason),
    };
  }

  async #prepareChild(parent: MemoryRun, { step, target, input }: ChildRequest): Promise<Child> {
    const taskId = target.name;
    try {
      this.hooks.definitionOf(taskId);
    } catch (error) {
      // A missing handler is a mistake in the test, so the function must not be able to catch it.
      this.hooks.failed(error);
    }
    return {
      runId: childRunId(parent.scope, step, taskId),
      taskId,
      length: 0,
      input: await this.hooks.definitionOf(taskId).store(input),
    };
  }

  #write(run: MemoryRun, append: Append<Child>): void {
    if (this.hooks.crashesAt('before', run, append)) return this.#crash();
    run.records.push(...structuredClone(append.records));
    for (const id of append.consume) run.inbox.delete(id);
    for (const child of append.children) {
      const started = append.records.find((record) => record.type === 'started' && record.runId === child.runId);
      this.submit(child, { run, step: (started as { readonly step: string }).step });
    }
    for (const { step, taskId } of append.cancel) {
      this.send(this.runs.get(childRunId(run.scope, step, taskId))!, {
        kind: 'cancel',
        reason: 'cancelled by its parent',
      });
    }
    if (this.hooks.crashesAt('after', run, append)) this.#crash();
  }

  #report(run: MemoryRun, outcome: Outcome): void {
    switch (outcome.type) {
      case 'suspended':
        run.wait = outcome;
        if ([...run.inbox.values()].some(({ sequence }) => sequence > outcome.seen)) this.#wake(run, 0);
        else if (outcome.untilMs !== undefined) this.#wake(run, outcome.untilMs - this.clock.wallMs());
        return;
      case 'paused':
        run.wait = outcome;
        return this.hooks.settled(run);
      case 'continued':
        run.continueAsNew(outcome.input);
        return this.#wake(run, 0);
      case 'returned': {
        const result = resultOfReturnValue(outcome.value);
        if (!result.ok) return this.#end(run, { type: 'failed', reason: result.error });
        return this.#end(run, { type: 'succeeded', result: storedValue(result.value, result.types) });
      }
      case 'interrupted':
        return this.hooks.failed(outcome.error);
      default:
        return this.#end(run, outcome);
    }
  }

  #end(run: MemoryRun, end: RunEnd): void {
    run.end = end;
    if (run.parent !== undefined) {
      const outcome =
        end.type === 'succeeded'
          ? ({ state: 'SUCCEEDED', error: '', ...end.result } as const)
          : ({
              state: end.type === 'failed' ? 'FAILED' : 'CANCELLED',
              error: end.reason.split('\n', 1)[0]!,
              value: null,
              mayHaveHappened:
                this.hooks.definitionOf(run.taskId).isTask === true &&
                run.records.some((record) => 'mayHaveHappened' in record),
            } as const);
      this.send(run.parent.run, { kind: 'child-ended', executionId: run.id, step: run.parent.step, ...outcome });
    }
    this.hooks.settled(run);
  }
}
