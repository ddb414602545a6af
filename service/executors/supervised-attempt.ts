import type { Plain } from '../../runtime/schema/data.js';
import { clearTimeout, nextTurn, setTimeout } from '../../runtime/node/real-time.js';
import {
  afterGrace,
  stillRunning,
  type AttemptFailure,
  type AttemptResult,
  type ValueTypes,
  type WorkInput,
} from '../../scheduler/model/index.js';
import { leaveUserCode } from '../process/user-code.js';
import { AttemptTimer, type StallTotal } from './attempt-timer.js';
import { overdueReason, type Executor, type RunningWork } from './executor.js';
import { DEFAULT_ABORT_GRACE_MS } from '../config/defaults.js';
import type { LogStream } from '../run-logs/lines.js';
import type { AttemptLog, LogBuffer } from '../run-logs/log-buffer.js';
import type { AttemptOutput } from './run-logger.js';

export interface ClusterLink {
  sendProgress(work: WorkInput, value: Plain, types?: ValueTypes): void;
  /** Receives the output of the attempts. Without it, the output is discarded. */
  readonly logs?: LogBuffer | undefined;
}

export interface AttemptTiming {
  readonly stalledMs: StallTotal;
  /** How long to wait for aborted work to stop. */
  readonly abortGraceMs: number;
}

const DEFAULT_TIMING: AttemptTiming = Object.freeze({ stalledMs: () => 0, abortGraceMs: DEFAULT_ABORT_GRACE_MS });
const ABORTED: AttemptFailure = Object.freeze({ ok: false, error: 'was cancelled', mayHaveHappened: true });
const PROGRESS_EVERY_MS = 1_000;

/** Supervises one attempt of any executor: its timeouts, its progress, and its release when the node shuts down. */
export class SupervisedAttempt implements AttemptOutput {
  readonly #work: RunningWork;
  readonly #timeout: AttemptTimer;
  readonly #heartbeatTimeout: AttemptTimer | undefined;
  readonly #stalledAtStartMs: number;
  #throttle: NodeJS.Timeout | undefined;
  #progress: Plain | undefined;
  #progressTypes: ValueTypes | undefined;
  #isProgressNew = false;
  #phase: 'running' | 'stopping' | 'leaving' | 'over' = 'running';
  /** In the `stopping` phase, the failure to report once the work has stopped. */
  #failure: AttemptFailure = ABORTED;
  #grace: AttemptTimer | undefined;
  #wasAborted = false;
  #log: AttemptLog | undefined;

  /** Starts the work, and rethrows any error from the executor. Calls `done` once, unless `release` is called first. */
  constructor(
    executor: Executor,
    private readonly input: WorkInput,
    private readonly cluster: ClusterLink,
    private readonly done: (result: AttemptResult) => void,
    private readonly timing = DEFAULT_TIMING,
  ) {
    const { stalledMs } = timing;
    this.#stalledAtStartMs = stalledMs();
    this.#work = executor.run(
      input,
      (result) => this.#workEnded(result),
      (progress, types) => this.#beat(progress, types),
      this,
    );
    this.#timeout = new AttemptTimer(input.timeoutMs, stalledMs, () => this.#expire(overdueReason(input)));
    const { heartbeatMs } = input;
    if (heartbeatMs === undefined || input.durable !== undefined) return;
    this.#heartbeatTimeout = new AttemptTimer(heartbeatMs, stalledMs, () =>
      this.#expire(`sent no heartbeat for ${heartbeatMs} ms`),
    );
  }

  /** Whether the work was stopped by `abort` rather than by a timeout. */
  get wasAborted(): boolean {
    return this.#wasAborted;
  }

  /** Output is also kept after the attempt has ended, because aborted work may still be running. */
  write(stream: LogStream, text: string): void {
    (this.#log ??= this.cluster.logs?.open(this.input))?.write(stream, text);
  }

  /** Signals the work to stop. Calls `done` when the work has stopped or the grace period has expired. */
  abort(): void {
    if (this.#phase !== 'running') return;
    if (this.#timeout.leftMs <= 0) return this.#expire(overdueReason(this.input));
    this.#phase = 'stopping';
    this.#wasAborted = true;
    this.#work.cancel();
    this.#awaitStop();
  }

  /** Cancels all timers and returns the work, which the caller is now responsible for. */
  release(): RunningWork {
    this.#phase = 'over';
    this.#timeout.cancel();
    this.#heartbeatTimeout?.cancel();
    this.#grace?.cancel();
    if (this.#throttle !== undefined) clearTimeout(this.#throttle);
    return this.#work;
  }

  /** At shutdown, cancels the work and reports the attempt as handed over, so that another worker retries the run. */
  async handOver(): Promise<void> {
    if (this.#phase === 'stopping') {
      await this.#work.stopped?.();
      // If the work has just stopped, let its own result be reported first.
      await nextTurn();
      // The process may live on, so the retry waits for the rest of the grace period.
      const graceLeftMs = Math.max(0, Math.ceil(this.#grace?.leftMs ?? 0));
      this.#end(stillRunning(this.#failure, 'when its worker stopped', graceLeftMs));
    }
    if (this.#phase !== 'running') return;
    this.#phase = 'leaving';
    this.#work.cancel();
    await this.#work.stopped?.();
    this.#end(handedOver(this.#work.isUnstarted !== true));
  }

  #workEnded(result: AttemptResult): void {
    // Ignore results after an abort: aborted work may return without an error even though it is incomplete.
    if (this.#phase === 'running') this.#end(result);
    // On a timeout, the executor reports a failure from within `expire()`. Keep it, because it includes the output.
    else if (this.#phase === 'stopping' && this.#grace === undefined && !result.ok) this.#failure = result;
  }

  #end(result: AttemptResult): void {
    if (this.#phase === 'over') return;
    this.release();
    const stalledMs = result.ok ? 0 : Math.floor(this.timing.stalledMs() - this.#stalledAtStartMs);
    if (stalledMs > 0 && !result.ok) result = { ...result, stalledMs };
    const progress = this.#progress;
    if (progress === undefined) return this.done(result);
    const progressTypes = this.#progressTypes;
    this.done({ ...result, progress, ...(progressTypes !== undefined && { progressTypes }) });
  }

  #beat(progress: Plain | undefined, types: ValueTypes | undefined): void {
    if (this.#phase === 'over') return;
    this.#heartbeatTimeout?.postpone();
    if (progress === undefined) return;
    this.#progress = progress;
    this.#progressTypes = types;
    this.#isProgressNew = true;
    this.#throttle ??= leaveUserCode(() => setTimeout(() => this.#sendProgress(), 0));
  }

  #sendProgress(): void {
    this.#throttle = undefined;
    if (!this.#isProgressNew) return;
    this.#throttle = setTimeout(() => this.#sendProgress(), PROGRESS_EVERY_MS);
    this.#isProgressNew = false;
    this.cluster.sendProgress(this.input, this.#progress ?? null, this.#progressTypes);
  }

  #expire(reason: string): void {
    if (this.#phase !== 'running') return;
    this.#phase = 'stopping';
    this.#failure = { ...ABORTED, error: reason };
    this.#work.expire(reason);
    // Flag a missed heartbeat as a timeout. If `timeoutMs` has passed, the worker actor detects that by itself.
    if (this.#timeout.leftMs > 0) this.#failure = { ...this.#failure, outcome: 'timed-out' };
    this.#awaitStop();
  }

  /** Waits for the work to stop. Until then it uses its slot and limits, and no retry or compensation starts. */
  #awaitStop(): void {
    const { abortGraceMs, stalledMs } = this.timing;
    this.#grace = new AttemptTimer(abortGraceMs, stalledMs, () =>
      this.#end(stillRunning(this.#failure, afterGrace(abortGraceMs))),
    );
    void Promise.resolve(this.#work.settled?.() ?? this.#work.stopped?.()).then(() => this.#end(this.#failure));
  }
}

/** The result of an attempt that was interrupted because its node is stopping. */
export function handedOver(mayHaveHappened: boolean): AttemptResult {
  return {
    ok: false,
    error: 'its worker was stopped',
    mayHaveHappened,
    outcome: 'handed-over',
    classes: ['handed-over'],
  };
}
