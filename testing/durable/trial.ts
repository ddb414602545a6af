import { ignoreFakeTimers } from '../../runtime/node/real-time.js';
import type { WorkInput } from '../../scheduler/index.js';
import {
  stepRetryId,
  LIMITS,
  reasonOf,
  waitOf,
  type AttemptFailure,
  type RunRecord,
  type TaskDefinition,
} from '../../scheduler/model/index.js';
import { FunctionOwner } from '../../tasks/replay/function-owner.js';
import { readWholeInbox } from '../../service/client/replies.js';
import { readSteps } from '../../service/journal/read-steps.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import { Snooze } from '../../service/executors/function/snooze.js';
import { ownerOfRunningCode } from '../../service/process/user-code.js';
import { storedInput } from '../../tasks/input.js';
import type { Run } from '../../tasks/runs.js';
import { decodedResult } from '../../service/values/decode.js';
import { LATEST_MS, timeMsOf } from '../clock/settings.js';
import {
  CrashingWorker,
  isCodeOfCrashedWorker,
  type WorkerListener,
  type WorkerPlan,
  type WrittenRecord,
} from './crashing-worker.js';
import type { DefineDurable, DurableTest, Effect, TrialOutcome } from './options.js';
import { TrialNode, type Deployment } from './trial-node.js';

/** How one trial differs from the others. */
export interface TrialPlan<Input> extends WorkerPlan {
  /** The code that runs after the first crash. */
  readonly next?: DefineDurable<Input, unknown>;
  /** Shifts the time that steps and handlers read after a crash. The durable function's own time is always shifted. */
  readonly skewsSteps?: boolean;
}

/** The record of one trial: one run of the durable function under test, with its children. */
export interface Trial<Result = unknown> extends Pick<CrashingWorker, 'writes' | 'records' | 'tookOldBranch'> {
  readonly outcome: TrialOutcome<Result>;
  /** Set if the trial fails regardless of the test's `check`, for example because the run pauses or never ends. */
  readonly problem: string | undefined;
  /** The first mistake in the function that the engine has reported. */
  readonly warning: string | undefined;
  /** Whether a step or a handler has read the time. */
  readonly readsTime: boolean;
  readonly startMs: number;
}

/**
 * These limits end a trial of a function that never ends. The first counts attempts and writes, and the second the
 * moves of the clock in one `PERIOD_MS`.
 */
const WORK_MAX = 100_000;
const TIMERS_MAX = 200_000;
/** A run that waits for a time wakes up at least once in this period. */
const PERIOD_MS = LIMITS.delayMs + 1;
/**
 * How far each crash shifts the time that the application reads. Code that reads the time must not get the same value
 * after a crash. The scheduler's clock is not shifted, so signals and timeouts keep their order. The shift for a
 * durable function changes every field from the month to the millisecond.
 */
const SKEW_MS = { function: 32 * 86_400_000 + 3_661_001, step: 1_001 };

/** Runs the test once, on a new node and with new fakes. */
export async function runTrial<Input, Result>(
  define: DefineDurable<Input, Result>,
  test: DurableTest<Input, Result>,
  plan: TrialPlan<Input> = {},
): Promise<Trial<Result>> {
  ignoreFakeTimers();
  const runner = new TrialRunner(test as DurableTest<unknown, unknown>, plan as TrialPlan<never>);
  try {
    return (await runner.run(define as DefineDurable<never, unknown>)) as Trial<Result>;
  } finally {
    await runner.close();
  }
}

/** Runs one trial: it deploys the code, submits the run and its signals, advances the clock and reads the outcome. */
class TrialRunner implements WorkerListener {
  readonly #startMs: number;
  readonly #node: TrialNode;
  readonly #worker: CrashingWorker;
  readonly #effects: string[] = [];
  /** The idempotency keys that `effect` has seen. */
  readonly #keys = new Set<string>();
  /** The ids of the signals that the run has accepted. */
  readonly #accepted = new Set<string>();
  /** The version that takes over at the first crash. */
  #next: Deployment | undefined;
  /** The run under test, or its latest retry. */
  #runId = '';
  /**
   * Attempts wait for this promise. It resolves when the run's id is known, and the signals and the cancellation that
   * are due immediately have been sent.
   */
  #ready: Promise<unknown> | undefined;
  #openRuns = 0;
  #workLeft = WORK_MAX;
  /** The latest time at which a wait ends or the test sends a message. */
  #busyUntilMs = 0;
  #readsTime = false;
  #problem: string | undefined;
  #warning: string | undefined;
  #finish!: () => void;
  #fail!: (error: unknown) => void;
  /** Resolves when all runs have ended, one has paused, or the trial was stopped. Rejects if the test is invalid. */
  readonly #finished = new Promise<void>((resolve, reject) => ([this.#finish, this.#fail] = [resolve, reject]));

  constructor(
    private readonly test: DurableTest<unknown, unknown>,
    private readonly plan: TrialPlan<never>,
  ) {
    this.#finished.catch(() => undefined);
    this.#startMs = timeMsOf('now', test.now ?? '2026-01-01T00:00Z');
    this.#worker = new CrashingWorker(plan, this);
    this.#node = new TrialNode(this.#startMs, (name) => async (input, context) => {
      await this.#ready;
      return this.#worker.call(() => this.#functionOf(name), input, context);
    });
    this.#node.host.scope.skewMs = () => this.#skewMs();
  }

  async run(define: DefineDurable<never, unknown>): Promise<Trial> {
    const node = this.#node;
    const first = await node.deploy(define, this.#effect);
    this.#next = this.plan.next && (await node.deploy(this.plan.next, this.#effect));
    if (this.#next?.owner.functions.has(first.main.name) === false)
      throw new TypeError(
        `the new code has no function "${first.main.name}", so its unfinished runs would wait forever; keep that name registered`,
      );
    await node.host.driver.advance(0);
    await (this.#ready = this.#submit(first));
    const hasEnded = await this.#advance();
    const outcome = await this.#readOutcome();
    if (!hasEnded && this.test.durationMs === undefined)
      this.#problem ??= `the run does not end: it is ${outcome.reason}; send the signal that it needs, or set durationMs`;
    const [writes, records] = [[...this.#worker.writes], [...this.#worker.records]];
    return {
      outcome,
      writes,
      records,
      tookOldBranch: this.#worker.tookOldBranch,
      problem: this.#problem,
      warning: this.#warning,
      readsTime: this.#readsTime,
      startMs: this.#startMs,
    };
  }

  close(): Promise<void> {
    this.#stop();
    return this.#node.close();
  }

  requireHandler({ executor }: TaskDefinition): void {
    if (executor.kind === 'function') this.#functionOf(executor.name);
  }

  childCreated(runId: string): void {
    this.#waitFor(this.#node.ended(runId));
  }

  /**
   * Ends the trial after `WORK_MAX` calls, because a loop can write or continue as new forever without moving the
   * clock.
   */
  worked(): void {
    if (this.#workLeft-- !== 0) return;
    this.#problem ??= `the run has not ended after ${WORK_MAX} writes and executions; let it sleep, and set a short durationMs`;
    this.#stop();
  }

  attemptEnded({ taskId }: WorkInput, { durable, error }: AttemptFailure): void {
    if (durable?.kind === 'suspended') this.#busyUntilMs = Math.max(this.#busyUntilMs, durable.untilMs ?? 0);
    if (durable?.kind !== 'paused') return;
    this.#problem ??= `the run of ${taskId} pauses: ${error}`;
    this.#finish();
  }

  crashed(): void {
    if (this.#next !== undefined) this.#node.current = this.#next.owner;
  }

  warn(reason: string): void {
    this.#warning ??= reason;
  }

  readonly #effect: Effect = (description, key) => {
    if (isCodeOfCrashedWorker() || (key !== undefined && this.#keys.has(key))) return false;
    if (key !== undefined) this.#keys.add(key);
    this.#effects.push(description);
    return true;
  };

  /** Ends the running attempts, and postpones all further ones. */
  #stop(): void {
    this.#ready = Promise.reject(new Snooze({ ms: LIMITS.delayMs }));
    this.#ready.catch(() => undefined);
    this.#worker.crash();
    this.#finish();
  }

  /** How far to shift the time for the running code. It also notes that a step or a handler has read the time. */
  #skewMs(): number {
    const { crashCount } = this.#worker;
    if (ownerOfRunningCode() instanceof FunctionOwner) return crashCount * SKEW_MS.function;
    if (this.#node.host.handlers.current() === undefined) return 0;
    this.#readsTime = true;
    return this.plan.skewsSteps === true ? crashCount * SKEW_MS.step : 0;
  }

  /**
   * Returns the current version's function. If there is none, it fails the trial instead of throwing, because the
   * durable function could catch an error.
   */
  #functionOf(name: string): TaskFunction {
    const work = this.#node.current!.functions.get(name);
    if (work !== undefined) return work;
    this.#fail(
      new TypeError(`the task "${name}" has no handler in this test; register one with handle() or durable()`),
    );
    return () => undefined;
  }

  /** Counts a run as open until `ended` resolves. The trial finishes with the last open run. */
  #waitFor(ended: Promise<unknown>): void {
    this.#openRuns++;
    ended.then(() => void (--this.#openRuns === 0 && this.#finish()), this.#fail);
  }

  /** Submits the run. Sends the test's signals and its cancellation now if they are due, and otherwise sets timers. */
  async #submit(first: Deployment): Promise<void> {
    const { input, signals = [], cancelAtMs } = this.test;
    const { ask, host } = this.#node;
    const run = await this.#node.submit(first, input);
    this.#waitFor(this.#follow(run, this.plan.retries ?? 0));
    const at = async (atMs: number, send: () => Promise<unknown>): Promise<unknown> => {
      this.#busyUntilMs = Math.max(this.#busyUntilMs, this.#startMs + atMs);
      const inMs = this.#startMs + atMs - host.time.wallMs();
      return inMs <= 0 ? send() : host.time.setTimeout(() => void send().catch(this.#fail), inMs);
    };
    for (const [index, { name, payload, atMs = 0 }] of signals.entries()) {
      const signal = { id: signalIdOf(index), name, ...storedInput(payload, `signals[${index}].payload`) };
      await at(atMs, async () => {
        const answer = await ask({ type: 'signal', executionId: run.id, signal });
        if (answer.type === 'rejected') throw new TypeError(`signals[${index}]: ${answer.reason}`);
        if (answer.type === 'signalled') this.#accepted.add(signal.id);
      });
    }
    if (cancelAtMs !== undefined) await at(cancelAtMs, () => ask({ type: 'cancel', executionId: this.#runId }));
  }

  /** Waits for the end of the run. While it fails and retries are left, retries it from its failed step. */
  async #follow(run: Run<unknown>, retries: number): Promise<void> {
    this.#runId = run.id;
    this.#worker.names.set(run.id, run.id);
    const ended = await this.#node.ended(run.id);
    if (retries === 0 || ended.state !== 'FAILED') return;
    this.#worker.names.set(stepRetryId(ended), stepRetryId(ended));
    await this.#follow(await run.retry({ fromFailedStep: true }), retries - 1);
  }

  /**
   * Advances the clock until all runs have ended. Returns false if one is still open at the end of the test's duration,
   * or waits for something that never comes.
   */
  async #advance(): Promise<boolean> {
    const { driver, time } = this.#node.host;
    const endMs = Math.min(this.#startMs + (this.test.durationMs ?? Infinity), LATEST_MS);
    for (;;) {
      const fromMs = time.wallMs();
      if (await driver.advanceUntil(this.#finished, Math.min(endMs - fromMs, PERIOD_MS), TIMERS_MAX)) break;
      // Less than a period has passed if the trial reached its end or `TIMERS_MAX`. After a whole period, continue only
      // if a wait or a message of the test was due in it, or is due later.
      if (time.wallMs() < fromMs + PERIOD_MS || this.#busyUntilMs < fromMs) return false;
    }
    await this.#finished;
    await driver.advance(0);
    return true;
  }

  async #readOutcome(): Promise<TrialOutcome> {
    const { ask } = this.#node;
    const executionId = this.#runId;
    const effects = [...this.#effects];
    const { execution: run } = (await ask({ type: 'show', executionId })) as { readonly execution: RunRecord };
    const read = await readSteps(ask, executionId);
    // A signal was delivered if the run accepted it, and it is no longer in the run's inbox.
    const unread = this.#accepted.size > 0 ? await readWholeInbox(ask, executionId) : [];
    const isDelivered = (signalId: string): boolean =>
      this.#accepted.has(signalId) && !unread.some(({ id }) => id.endsWith(signalId));
    return {
      state: run.state === 'RUNNING' ? 'PENDING' : run.state,
      result: run.state === 'SUCCEEDED' ? decodedResult(run) : undefined,
      reason: whyUnsuccessful(run, this.#worker.records),
      undo: run.undo?.state as TrialOutcome['undo'],
      effects,
      steps: typeof read === 'string' ? [] : read.steps,
      signals: (this.test.signals ?? []).map((signal, index) => ({
        ...signal,
        atMs: signal.atMs ?? 0,
        isDelivered: isDelivered(signalIdOf(index)),
      })),
    };
  }
}

function signalIdOf(index: number): string {
  return `signal-${index}`;
}

function whyUnsuccessful(run: RunRecord, records: readonly WrittenRecord[]): string | undefined {
  if (run.state === 'SUCCEEDED') return undefined;
  if (run.state === 'CANCELLED') return 'cancelled by the test';
  if (run.state !== 'FAILED') return waitOf(run)?.reason ?? 'running';
  // After compensating, the run's reason may also hold a compensation's error. The `stopped` record has only the cause.
  const stopped = records.findLast(({ type, writer }) => type === 'stopped' && writer.id === run.executionId);
  return run.undo && stopped?.type === 'stopped' ? stopped.reason.split('\n', 1)[0] : reasonOf(run.history.at(-1)!);
}
