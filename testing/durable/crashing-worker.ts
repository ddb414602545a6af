import { AsyncLocalStorage } from 'node:async_hooks';
import { createHash } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import { sleep } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { childRunId, type JournalCallOf, type JournalReply } from '../../scheduler/durable/index.js';
import type { WorkInput } from '../../scheduler/index.js';
import type { AttemptFailure, TaskDefinition } from '../../scheduler/model/index.js';
import type { Randomness } from '../../tasks/replay/port.js';
import type { SuspendedExecution } from '../../tasks/durable/suspended-executions.js';
import { DURABLE, WORK } from '../../service/executors/function/context-keys.js';
import type {
  DurableAttempt,
  DurableHost,
  FunctionContext,
  TaskFunction,
} from '../../service/executors/function/function-executor.js';
import { ClassifiedFailure } from '../../service/executors/function/function-result.js';
import { JournalLink } from '../../service/executors/function/journal-link.js';
import type { JournalRecord } from '../../service/journal/records.js';
import type { TestedAttempt } from '../../tasks/durable/execute.js';
import { describeWrite } from './describe-write.js';
import type { CrashPoint } from './options.js';

/** How the worker of one trial behaves. */
export interface WorkerPlan {
  readonly crashes?: readonly CrashPoint[];
  /** Decides `run.random` and `run.uuid`. */
  readonly seed?: number;
  /** The virtual time that the next write, or the next start of an attempt, takes. */
  readonly delayMs?: () => number;
  /**
   * The number of workers that take turns at a run. Each keeps the functions that it has suspended in memory, and
   * resumes them without a replay. With the default of 0, every wake-up replays.
   */
  readonly resumingWorkers?: number;
  /** How often a run that fails is retried from its failed step. */
  readonly retries?: number;
}

/** Receives the events of a `CrashingWorker`. The trial implements it. */
export interface WorkerListener {
  /** A child is about to be created. It must have a handler. */
  requireHandler(task: TaskDefinition): void;
  childCreated(runId: string): void;
  /** A run has started an attempt, or is about to write. */
  worked(): void;
  attemptEnded(work: WorkInput, failure: AttemptFailure): void;
  crashed(): void;
  warn(reason: string): void;
}

/** A record, and the run that wrote it. */
export type WrittenRecord = JournalRecord & {
  readonly writer: { readonly id: string; readonly taskId: string; readonly fencingToken: number };
};

/** The signal that is aborted when the worker of the running code crashes. */
const workerOfCode = new AsyncLocalStorage<AbortSignal>();

/**
 * Whether the running code belongs to a worker that has crashed. Its promises still run in this process, but their
 * effects must be ignored.
 */
export function isCodeOfCrashedWorker(): boolean {
  return workerOfCode.getStore()?.aborted === true;
}

/**
 * Simulates worker crashes for the run under test and its descendants. It sits between the production worker and the
 * application's functions, and can crash before or after any journal write. A crash drops the suspended functions and
 * ends the running attempts as `handed-over`, so the scheduler starts them again without a delay.
 */
export class CrashingWorker {
  /** What each write recorded, such as `the outcome of step "charge"`. */
  readonly writes: string[] = [];
  readonly records: WrittenRecord[] = [];
  /**
   * Maps the id of each run under test to a name that is the same in every trial. The id itself can depend on the time.
   */
  readonly names = new Map<string, string>();
  crashCount = 0;
  /** Whether a call of `run.patched` has returned false. */
  tookOldBranch = false;
  /**
   * Aborted and replaced at each crash. An attempt keeps the signal that was current at its start, as `crashSignal`.
   */
  #incarnation = new AbortController();
  /** The suspended functions that the workers hold in memory, by worker number and run name. */
  readonly #resumptions = new Map<string, SuspendedExecution>();
  /**
   * Under a run's name: its attempts so far. Under the name and a method, such as `uuid`: the values that its journal
   * has recorded.
   */
  readonly #counts = new Map<string, number>();

  constructor(
    private readonly plan: WorkerPlan,
    private readonly listener: WorkerListener,
  ) {}

  crash(): void {
    const crashed = this.#incarnation;
    this.#incarnation = new AbortController();
    this.#resumptions.clear();
    this.crashCount++;
    workerOfCode.run(crashed.signal, () => crashed.abort(new Error('the worker has crashed')));
    this.listener.crashed();
  }

  /**
   * Runs one attempt. `find` returns the function of the version that is deployed. A run that is not under test is
   * called directly. Otherwise a crash ends the attempt as `handed-over`, without waiting for the function.
   */
  async call(find: () => TaskFunction, input: Plain, context: FunctionContext): Promise<unknown> {
    if (!this.names.has(context.executionId)) return find()(input, context);
    this.listener.worked();
    if (context[DURABLE] !== undefined) await this.#delay();
    const crashSignal = this.#incarnation.signal;
    const attempt = new AbortController();
    // `done` is the attempt's latest journal write, which must finish before the attempt ends.
    const writing = { done: Promise.resolve() };
    const ended = new AbortController();
    setMaxListeners(0, crashSignal);
    const crashed = new Promise((resolve) => crashSignal.addEventListener('abort', resolve, { signal: ended.signal }));
    // The function's signal aborts at a crash, and when the scheduler aborts the attempt.
    for (const signal of [crashSignal, context.signal]) {
      if (signal.aborted) attempt.abort(signal.reason);
      signal.addEventListener('abort', () => attempt.abort(signal.reason), { signal: ended.signal });
    }
    const durable = context[DURABLE] && this.#instrument(context[DURABLE], crashSignal, writing);
    const own = { ...context, signal: attempt.signal, ...(durable && { [DURABLE]: durable }) };
    const result = workerOfCode.run(crashSignal, async () => find()(input, own));
    // Wait until the function ends or the worker crashes.
    const failure = await Promise.race([
      crashed.then(() => undefined),
      result.then(
        () => undefined,
        (thrown) => ClassifiedFailure.resultIn(thrown),
      ),
    ]);
    ended.abort();
    await writing.done;
    // A child with a plain handler has no journal, so storing its outcome counts as its one write.
    const isWrite = durable === undefined && failure?.durable === undefined && !crashSignal.aborted;
    const writeNumber = isWrite ? this.#beforeWrite(`the outcome of child ${context.taskId}`) : 0;
    if (crashSignal.aborted)
      throw new ClassifiedFailure({
        ok: false,
        error: 'its worker has crashed',
        mayHaveHappened: true,
        outcome: 'handed-over',
      });
    this.#crashAt(`after write ${writeNumber}`);
    if (failure !== undefined) this.listener.attemptEnded(context[WORK]!, failure);
    return result;
  }

  async #delay(): Promise<void> {
    const delayMs = this.plan.delayMs?.() ?? 0;
    if (delayMs > 0) await sleep(delayMs);
  }

  #count(key: string): number {
    const before = this.#counts.get(key) ?? 0;
    this.#counts.set(key, before + 1);
    return before;
  }

  #crashAt(point: CrashPoint): void {
    if (this.plan.crashes?.includes(point) === true) this.crash();
  }

  /** Counts a write, and crashes before it if the plan says so. Returns the number of the write. */
  #beforeWrite(description: string): number {
    this.listener.worked();
    const writeNumber = this.writes.push(description);
    this.#crashAt(`before write ${writeNumber}`);
    return writeNumber;
  }

  /**
   * Wraps a durable attempt, so that its writes go through `#append`, and its keys and random values are the same in
   * every trial.
   */
  #instrument(attempt: DurableAttempt, crashSignal: AbortSignal, writing: { done: Promise<void> }): TestedAttempt {
    const { work, host } = attempt;
    const { resumingWorkers = 0, retries } = this.plan;
    // The scope ends with a number that grows each time the run continues as new.
    const continued = work.durable.scope.slice(work.durable.scope.lastIndexOf('.'));
    const name = this.names.get(work.executionId)! + (continued === '.0' ? '' : continued);
    // The workers get the attempts of a run in rotation. Each can resume only a function that it suspended itself.
    const resumptionKey = `${this.#count(name) % (resumingWorkers || 1)} ${name}`;
    const resumption = this.#resumptions.get(resumptionKey);
    this.#resumptions.delete(resumptionKey);
    const journal = new JournalLink((call) => {
      const { callId, ...request } = call;
      const replied = (reply: JournalReply): void => journal.replied({ ...reply, callId });
      if (request.kind === 'append')
        writing.done = this.#append(attempt, name, request, crashSignal).then((reply) => reply && replied(reply));
      else host.journal.call(work, request, replied);
    });
    const warn: DurableHost['warn'] = (event, _work, reason) =>
      void (event !== 'run-paused' && this.listener.warn(reason));
    return {
      ...attempt,
      host: { ...host, journal, warn },
      // With retries, keep the real prefix of the idempotency keys, because the retry's journal holds that one.
      keyPrefix: retries === undefined ? name : undefined,
      randomness: this.#randomness(name),
      tookOldBranch: () => void (this.tookOldBranch = true),
      suspended: {
        take: () => resumption,
        keep: (_scope, kept) =>
          void (resumingWorkers > 0 && !crashSignal.aborted && this.#resumptions.set(resumptionKey, kept)),
      },
    };
  }

  /**
   * Performs one journal write, with the planned crash before or after it. Returns undefined if the worker has crashed
   * before the write, which is then dropped.
   */
  async #append(
    { work, host }: DurableAttempt,
    name: string,
    append: Omit<JournalCallOf<'append'>, 'callId'>,
    crashSignal: AbortSignal,
  ): Promise<JournalReply | undefined> {
    const { executionId: id, taskId, durable } = work;
    const records = append.records as readonly JournalRecord[];
    await this.#delay();
    const writeNumber = crashSignal.aborted
      ? 0
      : this.#beforeWrite(describeWrite(records) + (id.includes('=child-') ? ` in ${taskId}` : ''));
    if (crashSignal.aborted) return undefined;
    const childIds = (append.children ?? []).map(({ step, task }) => {
      const childId = childRunId(durable.scope, step, task.id);
      this.listener.requireHandler(task);
      this.names.set(childId, childRunId(name, step, task.id));
      return childId;
    });
    const reply = await new Promise<JournalReply>((resolve) => host.journal.call(work, append, resolve));
    if (reply.kind !== 'appended') return reply;
    for (const record of records) {
      this.records.push({ ...record, writer: { id, taskId, fencingToken: work.fencingToken } });
      if (record.type === 'value') this.#count(`${name} ${record.key.split(' ', 1)[0]}`);
    }
    for (const childId of childIds) this.listener.childCreated(childId);
    this.#crashAt(`after write ${writeNumber}`);
    return reply;
  }

  /** Gives every trial of a test the same values, so that their results and effects can be compared. */
  #randomness(name: string): Randomness {
    const next = (method: string): (() => Buffer) => {
      let count = this.#counts.get(`${name} ${method}`) ?? 0;
      return () =>
        createHash('sha256')
          .update(`${this.plan.seed ?? 0} ${name} ${method} ${count++}`)
          .digest();
    };
    const [random, uuid] = [next('random'), next('uuid')];
    return {
      random: () => random().readUInt32BE() / 2 ** 32,
      uuid: () =>
        uuid()
          .toString('hex')
          .replace(/^(.{8})(.{4})(.{3})(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5'),
    };
  }
}
