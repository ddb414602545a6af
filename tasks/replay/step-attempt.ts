import { clearTimeout, performance, setTimeout } from '../../runtime/node/real-time.js';
import { finishingMs, PERMANENT_FAILURE, type RetryAdvice } from '../../scheduler/model/index.js';
import { withSignal } from '../../service/executors/function/lazy-signal.js';
import { resultOfSnooze } from '../../service/executors/function/snooze.js';
import { adviceOfError, deniesEffect, mayLeaveRequest } from '../../service/executors/retry-advice.js';
import { runUserCode, thrownText, type CodeOwner } from '../../service/process/user-code.js';
import type { RunningStepContext } from './context.js';
import type { DurablePort, ExecutionOptions } from './port.js';
import { recordError, recordValue } from '../../service/journal/recorded-values.js';
import type { Failure, RecordedError, RecordedValue } from '../../service/journal/records.js';

export type AttemptEnd =
  | { readonly result: RecordedValue }
  | { readonly failure: Failure; readonly advice: RetryAdvice };

/** Why an attempt is aborted. */
type AbortReason = RecordedError & { readonly name: 'TimeoutError' | 'AbortError' };

const SNOOZED: AttemptEnd = {
  failure: {
    error: { name: 'TypeError', message: 'a step cannot snooze; throw RetryLater, or call run.sleep() between steps' },
    mayHaveHappened: true,
  },
  advice: { classes: [PERMANENT_FAILURE] },
};

/** One call of a step's function. An aborted attempt ends when the function returns, or after the grace period. */
export class StepAttempt implements CodeOwner {
  /** Created lazily, because most steps never read their signal. */
  #controller: AbortController | undefined;
  #abortReason: AbortReason | undefined;
  #timer: NodeJS.Timeout | undefined;
  #abortTimer: NodeJS.Timeout | undefined;
  #isOver = false;

  constructor(
    /** Such as `step "charge"`. */
    readonly label: string,
    private readonly port: Pick<DurablePort, 'runId'>,
    private readonly timing: Pick<ExecutionOptions, 'abortGraceMs' | 'stalledMs'>,
    private readonly done: (end: AttemptEnd) => void,
  ) {}

  get name(): string {
    return `${this.label} of run ${this.port.runId}`;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    this.#abortSignalIfNeeded();
    return this.#controller.signal;
  }

  start(
    call: (context: RunningStepContext) => unknown,
    context: Omit<RunningStepContext, 'signal'>,
    timeoutMs: number,
  ): void {
    const timeOut = (): void => this.#abort({ name: 'TimeoutError', message: `timed out after ${timeoutMs} ms` });
    this.#setTimer(timeOut, timeoutMs);
    new Promise((resolve) => resolve(runUserCode(this, () => call(withSignal(context, this))))).then(
      (value) => this.#returned(value),
      (error: unknown) => this.#threw(error),
    );
  }

  abort(message: string): void {
    this.#abort({ name: 'AbortError', message });
  }

  /**
   * Aborts the attempt only after it has had time to finish, so that none of its requests is in flight when a
   * compensation starts.
   */
  abortLater(message: string): void {
    this.#abortTimer ??= setTimeout(() => this.abort(message), finishingMs(this.timing.abortGraceMs));
  }

  /** Aborts the attempt without waiting for it, or reporting its end. */
  abandon(message: string): void {
    this.abort(message);
    this.#release();
  }

  /** Called for an uncaught error in the step's code. Returns whether that has ended the attempt. */
  failed(reason: string): boolean {
    if (this.#isOver) return false;
    this.abort(`ended by an uncaught error: ${reason}`);
    this.#threw(undefined);
    return true;
  }

  #abort(reason: AbortReason): void {
    if (this.#isOver || this.#abortReason !== undefined) return;
    this.#abortReason = reason;
    const message = `${reason.message}; it ignored the abort signal and was still running ${this.timing.abortGraceMs} ms later, so it may still be running and is not retried`;
    const failure = { error: { ...reason, message }, mayHaveHappened: true, isStillRunning: true } as const;
    clearTimeout(this.#timer);
    // If the function ignores the signal, the failure is permanent, because a retry would run at the same time as it.
    this.#setTimer(() => this.#end({ failure, advice: { classes: [PERMANENT_FAILURE] } }), this.timing.abortGraceMs);
    runUserCode(this, () => this.#abortSignalIfNeeded());
  }

  /**
   * Calls `fire` after `delayMs`, not counting time in which the process was stalled. `stalledMs()` is a running total.
   */
  #setTimer(fire: () => void, delayMs: number): void {
    const { stalledMs = () => 0 } = this.timing;
    const startedMs = performance.now();
    const stalledBeforeMs = stalledMs();
    this.#timer = setTimeout(() => {
      const stallMs = stalledMs() - stalledBeforeMs;
      const leftMs = startedMs + delayMs + stallMs - performance.now();
      if (stallMs > 0 && leftMs > 0) this.#setTimer(fire, Math.ceil(leftMs));
      else fire();
    }, delayMs);
  }

  #abortSignalIfNeeded(): void {
    if (this.#abortReason === undefined) return;
    this.#controller?.abort(Object.assign(new Error(this.#abortReason.message), { name: this.#abortReason.name }));
  }

  #returned(value: unknown): void {
    // A result that comes after a cancellation is kept, because the compensation needs it.
    if (this.#abortReason?.name === 'TimeoutError') return this.#threw(undefined);
    try {
      this.#end({ result: recordValue(value) });
    } catch (error) {
      // The step has done its work, so it must not run again.
      const unstorable = { name: 'TypeError', message: thrownText(error) };
      const failure = { error: unstorable, mayHaveHappened: true, hasSucceeded: true } as const;
      this.#end({ failure, advice: { classes: [PERMANENT_FAILURE] } });
    }
  }

  /** Ends the attempt as a failure. After an abort, the reason for the abort is the error, and `thrown` is ignored. */
  #threw(thrown: unknown): void {
    const reason = this.#abortReason;
    if (reason !== undefined)
      this.#end({ failure: { error: reason, mayHaveHappened: true, isCutOff: true }, advice: {} });
    else if (resultOfSnooze(thrown) !== undefined) this.#end(SNOOZED);
    else {
      const failure = {
        error: recordError(thrown),
        ...(!deniesEffect(thrown) && { mayHaveHappened: true as const }),
        ...(mayLeaveRequest(thrown) && { isCutOff: true as const }),
      };
      this.#end({ failure, advice: adviceOfError(thrown) });
    }
  }

  #end(end: AttemptEnd): void {
    if (this.#isOver) return;
    this.#release();
    this.done(end);
  }

  #release(): void {
    this.#isOver = true;
    clearTimeout(this.#timer);
    clearTimeout(this.#abortTimer);
  }
}
