import { createHash } from 'node:crypto';
import type { Random } from '../../runtime/ports.js';
import { DURABLE_LIMITS, untilRetryMs } from '../../scheduler/durable/index.js';
import { finishingMs } from '../../scheduler/model/index.js';
import type { JournalWriter } from './journal-writer.js';
import { wasCutOff, type Operation, type Request, type Work } from './operation.js';
import type { Attachment } from './port.js';
import { outcomeOf, recordError } from '../../service/journal/recorded-values.js';
import { canBeCut, FORMAT_15, labelOf, type Ended, type Started, type Stopped } from '../../service/journal/records.js';
import { StepAttempt, type AttemptEnd } from './step-attempt.js';
import { STOP_MESSAGES } from './stopping.js';
import type { ReadyWait } from './waits.js';

/** The most children that may wait to be written. That is enough to fill the next append while one is in flight. */
const UNWRITTEN_CHILDREN_MAX = DURABLE_LIMITS.appendChanges;

export const OUTCOME_UNKNOWN = {
  name: 'OutcomeUnknown',
  message: 'its worker was lost during an attempt that must not be repeated, so it may have had its effect',
};
const INTERRUPTED = { name: 'AbortError', message: 'its worker has stopped during the attempt' };
const NO_TIME_LEFT = { name: 'TimeoutError', message: 'timed out before it started, because timeoutMs was 0 or less' };

/**
 * Starts operations, and turns their progress into journal records. A step's function is called, and each attempt adds
 * a `retrying` or an `ended` record. A sleep, a `waitFor` or a child gets a `started` record, and `endWait` ends it.
 *
 * A step starts only after its `started` record is durable. If a deploy renames an interrupted step, the next worker
 * then sees a mismatch, and does not run the step again under a new idempotency key.
 */
export class Launcher {
  /** Once this is set, failed steps are not retried, and children are not created. */
  isStopping = false;
  /**
   * Whether records include `after`: the step whose outcome led to the call. Only a retry needs that, to find the
   * calls that depend on a step that runs again. So it is set in a retry, and once a step has failed or owes a
   * compensation.
   */
  recordsOrigins = false;
  /** Set once the function has made a call with an `undo` that is not `'harmless'`. */
  #hasUndo = false;
  #hasChild = false;
  #excludesOldWorkers = false;
  readonly #attempts = new Map<StepAttempt, Operation>();
  /** The steps that wait for their `started` record to be written. */
  readonly #starting = new Map<Operation, Work>();
  /**
   * The steps whose retry must be allowed by a circuit breaker or a retry budget. The scheduler allows it by resuming
   * the run.
   */
  readonly gated = new Set<Operation>();
  #preparingChildren = 0;
  /** Children are created in the order of their calls, however long their schemas take. */
  #lastChild: Promise<void> | undefined;

  constructor(
    private readonly attachment: Attachment,
    private readonly writer: JournalWriter,
    private readonly changed: () => void,
    private readonly keyPrefix: string,
  ) {}

  get isIdle(): boolean {
    return this.#attempts.size === 0 && this.#preparingChildren === 0;
  }

  /** Notes each call of the function, also in a replay. */
  requested({ request }: Operation): void {
    this.#hasUndo ||= request.undo?.isHarmless === false;
    this.#hasChild ||= request.kind === 'call';
  }

  /** Whether a compensation may follow if the run stops. */
  get #isInSaga(): boolean {
    return this.#hasUndo || this.attachment.port.isInSaga === true;
  }

  /** Whether another child may be prepared. Each holds a copy of its input until it is written. */
  get takesChildren(): boolean {
    return (
      !this.writer.withholdsChildren && this.#preparingChildren + this.writer.unwrittenChildren < UNWRITTEN_CHILDREN_MAX
    );
  }

  launch(operation: Operation): void {
    const { request } = operation;
    switch (request.kind) {
      case 'step':
        return this.#launchStep(operation, request);
      case 'undo':
        return this.#launchCompensation(operation, request);
      case 'sleep':
        return this.#recordStart(operation, { untilMs: request.untilMs(this.#nowMs()) });
      case 'signal': {
        const { timeoutMs } = request;
        return this.#recordStart(operation, timeoutMs === undefined ? {} : { untilMs: this.#nowMs() + timeoutMs });
      }
      case 'call':
        this.#lastChild = this.#createChild(operation, request, this.#lastChild);
    }
  }

  #recordStart(operation: Operation, fields: Partial<Started> = {}): void {
    this.writer.add(this.#started(operation, fields));
  }

  #started({ step, kind, origin, hasUndo, isFinal }: Operation, fields: Partial<Started>): Started {
    const { leadMs = 0 } = this.attachment.port;
    const started = {
      type: 'started',
      step,
      kind,
      atMs: this.#nowMs(),
      ...(hasUndo && { hasUndo }),
      ...(isFinal && { isFinal }),
      ...(leadMs > 0 && (hasUndo || kind === 'call') && { leadMs }),
      ...fields,
    } as const;
    return this.recordsOrigins && origin !== undefined ? { ...started, after: origin } : started;
  }

  /**
   * Called when a `started` record is durable. Returns true if that has started a step.
   * @param mustWait A value or patch is not durable yet. The step then starts when it is launched again.
   */
  startRecorded(operation: Operation, record: Started, mustWait: boolean): boolean {
    const work = this.#starting.get(operation);
    if (mustWait) return false;
    this.#starting.delete(operation);
    if (work === undefined || (this.isStopping && operation.kind === 'step')) return false;
    operation.apply(record);
    this.#attempt(operation, work);
    return true;
  }

  /** Makes a worker of 0.5.0 pause the run before the next record. */
  excludeOldWorkers(): void {
    if (!this.#excludesOldWorkers) this.writer.add(FORMAT_15);
    this.#excludesOldWorkers = true;
  }

  /** Records the outcome of a sleep, a `waitFor` or a child. */
  endWait({ operation, message }: ReadyWait): void {
    if (message === undefined) return this.writer.add(this.#ended(operation, {}));
    const { body } = message;
    const outcome = {
      ...outcomeOf(body),
      ...(body.kind === 'signal' && {
        messageId: message.id,
        ...((this.#hasUndo || this.#hasChild) && { sentMs: message.atMs }),
      }),
    };
    this.writer.add(this.#ended(operation, outcome), { consume: message.id });
  }

  /** Records that a step which is not running will not run again. */
  endUnfinished(operation: Operation, message: string): void {
    this.writer.add(this.#ended(operation, { error: { name: 'AbortError', message }, attempts: operation.attempts }));
  }

  /**
   * Stops the running steps. If the run has finished, it waits only for the steps that it must compensate, and abandons
   * the others.
   * @param isOverdue The steps have already had their time to finish.
   */
  stopSteps(cause: Stopped['cause'], isOverdue: boolean): void {
    const message = STOP_MESSAGES[cause];
    for (const [attempt, { kind, hasUndo, isHarmless }] of this.#attempts) {
      if (kind === 'undo') continue;
      if (cause === 'finished' && (!hasUndo || isHarmless)) {
        attempt.abandon(message);
        this.#attempts.delete(attempt);
      } else if (this.#isInSaga && !isOverdue) attempt.abortLater(message);
      else attempt.abort(message);
    }
  }

  abandonAll(message: string): void {
    for (const attempt of this.#attempts.keys()) attempt.abandon(message);
    this.#attempts.clear();
    this.#starting.clear();
  }

  /** Rounds up, so that a wait is never shorter than the function asked for. */
  #nowMs(): number {
    return Math.ceil(this.attachment.port.nowMs());
  }

  /** Builds an `ended` record. A failure says whether any attempt of the step may have had its effect. */
  #ended(operation: Operation, fields: Partial<Ended>): Ended {
    const { step, kind, origin, hasUndo, isHarmless } = operation;
    let ended: Ended = { type: 'ended', step, kind, atMs: this.#nowMs(), ...fields };
    if (ended.error !== undefined) {
      const isInDoubt = ended.mayHaveHappened === true || operation.mayHaveHappened || !operation.hadNoEffect;
      ended =
        isInDoubt || operation.request.isAlwaysOwed
          ? { ...ended, mayHaveHappened: true }
          : { ...ended, hadNoEffect: true };
    }
    if (hasUndo && ended.hadNoEffect !== true) ended = { ...ended, owesUndo: true, ...(isHarmless && { isHarmless }) };
    if (operation.reversesHarmless) ended = { ...ended, hasReversed: true };
    // A retry may fail before it makes this call again.
    if (operation.isFinal && !ended.hadNoEffect && ended.innerEffects?.length !== 0)
      ended = { ...ended, isFinal: true };
    this.recordsOrigins ||= this.isStopping || canBeCut(ended);
    return this.recordsOrigins && origin !== undefined ? { ...ended, after: origin } : ended;
  }

  async #createChild(
    operation: Operation,
    { target, input, options }: Request & { kind: 'call' },
    previous: Promise<void> | undefined,
  ): Promise<void> {
    const { step, earlier } = operation;
    const { retryOf, wasDurable } = earlier?.child ?? {};
    this.#preparingChildren++;
    try {
      // `finally` waits for the previous child, which keeps the records in the order of the calls.
      const child = await this.attachment.port
        .prepareChild({ step, target, input, options, retryOf, wasDurable, isInSaga: this.#isInSaga })
        .finally(() => previous);
      const { runId, taskId } = child;
      if (!this.isStopping) this.writer.add(this.#started(operation, { runId, taskId }), { child });
    } catch (error) {
      if (!this.isStopping) this.writer.add(this.#ended(operation, { error: recordError(error) }));
    }
    this.#preparingChildren--;
    this.changed();
  }

  /**
   * Does one of three things. It writes a `started` record if the step needs one, and `startRecorded` then starts the
   * attempt. Or it starts the attempt now. Or, if an interrupted attempt must not be repeated, it fails the step with
   * `OutcomeUnknown`.
   */
  #launchStep(operation: Operation, work: Work): void {
    if (this.#starting.delete(operation)) return this.#attempt(operation, work);
    const { started, attempts, isBetweenAttempts } = operation;
    const { retry, timeoutMs } = work.policy;
    // With `never: ['handed-over']`, an interrupted attempt is not repeated. So each attempt needs a `started` record.
    const isNeverHandedOver = retry.never?.includes('handed-over') === true;
    // So does each attempt in a saga, whose compensation must wait for an interrupted one.
    const recordsRetries = isNeverHandedOver || (this.#isInSaga && !operation.isHarmless);
    if ((isBetweenAttempts ? recordsRetries : started === undefined) && timeoutMs !== 0) {
      this.#starting.set(operation, work);
      return this.#recordStart(operation);
    }
    operation.isRepeat = operation.isInFlight;
    if (started === undefined || (retry.maxAttempts !== 1 && !isNeverHandedOver)) return this.#attempt(operation, work);
    // An earlier execution has started this attempt.
    const unknown = { error: OUTCOME_UNKNOWN, mayHaveHappened: true } as const;
    this.writer.add(this.#ended(operation, { ...unknown, attempts: attempts + 1, startedMs: started.atMs }));
  }

  /**
   * Each attempt of a compensation has a `started` record, so that the next execution knows if it was interrupted. A
   * worker of 0.5.0 would take that record for a wait.
   */
  #launchCompensation(operation: Operation, work: Work): void {
    const { step, kind, started, attempts, isInFlight } = operation;
    if (this.#starting.delete(operation)) return this.#attempt(operation, work);
    if (isInFlight && started !== undefined) {
      const atMs = this.#nowMs();
      const failure = { error: INTERRUPTED, mayHaveHappened: true, isCutOff: true, attempts: attempts + 1 } as const;
      const times = { atMs, startedMs: started.atMs, untilMs: atMs + this.#finishingMs };
      return this.writer.add({ type: 'retrying', step, kind, ...failure, ...times });
    }
    if (operation.isEmpty || this.attachment.port.isClusterOld === true) return this.#attempt(operation, work);
    this.#starting.set(operation, work);
    this.excludeOldWorkers();
    this.#recordStart(operation);
  }

  get #finishingMs(): number {
    return finishingMs(this.attachment.options.abortGraceMs);
  }

  #attempt(operation: Operation, { call, policy }: Work): void {
    const { port, options } = this.attachment;
    const startedMs = this.#nowMs();
    if (policy.timeoutMs === 0) return this.writer.add(this.#ended(operation, { error: NO_TIME_LEFT }));
    const { step, kind, earlier, attempts } = operation;
    // A step that an earlier run has compensated gets a new key: `PREFIX+charge` becomes `PREFIX+charge+2`. A service
    // would ignore the old key as a duplicate, and the effect would stay undone.
    const round = earlier?.undone === undefined ? '' : `+${earlier.undone + 1}`;
    const idempotencyKey = `${this.keyPrefix}+${encodeURIComponent(step)}${round}${kind === 'undo' ? '+undo' : ''}`;
    const { fencingToken, log, progress } = port;
    const context = { idempotencyKey, fencingToken, log, progress, attempt: attempts + 1 };
    const attempt = new StepAttempt(labelOf(operation), port, options, (end) => {
      this.#attempts.delete(attempt);
      this.#attemptEnded(operation, end, startedMs, policy.retry, idempotencyKey);
      this.changed();
    });
    this.#attempts.set(attempt, operation);
    operation.isInFlight = true;
    const { aroundStep } = options;
    const watched: Work['call'] = aroundStep ? (given) => aroundStep(() => call(given)) : call;
    operation.scope.runInAsyncScope(() => attempt.start(watched, context, policy.timeoutMs));
  }

  #attemptEnded(
    operation: Operation,
    end: AttemptEnd,
    startedMs: number,
    retry: Work['policy']['retry'],
    key: string,
  ): void {
    const attempts = operation.attempts + 1;
    this.#countAttempt(operation, end, retry, key);
    if ('result' in end) return this.writer.add(this.#ended(operation, { startedMs, attempts, ...end.result }));
    // The response to a repeat, such as 409, does not show that the interrupted request has ended.
    const failure = operation.isRepeat ? { ...end.failure, isCutOff: true as const } : end.failure;
    const ended = this.#ended(operation, { startedMs, attempts, ...failure });
    const delayMs = untilRetryMs(retry, attempts, end.advice, jitterOf(`${key} ${attempts}`));
    if (delayMs === undefined || (this.isStopping && operation.kind !== 'undo')) return this.writer.add(ended);
    // A late request of a compensation could reverse later work, so it must arrive before the compensation succeeds.
    const mustWait = operation.kind === 'undo' && wasCutOff(ended);
    const untilMs = ended.atMs + Math.max(delayMs, mustWait ? this.#finishingMs : 0);
    this.writer.add({ ...ended, ...failure, type: 'retrying', startedMs, attempts, untilMs });
  }

  /**
   * Tells a circuit breaker or retry budget of the attempt. A permanent failure says nothing about a service's health.
   */
  #countAttempt(operation: Operation, end: AttemptEnd, retry: Work['policy']['retry'], key: string): void {
    const { countAttempt } = this.attachment.port;
    if (countAttempt === undefined || this.isStopping) return;
    if ('result' in end) return countAttempt('succeeded');
    // A failure is permanent if it would not be retried even with unlimited attempts.
    const isPermanent = untilRetryMs({ ...retry, maxAttempts: Infinity }, 1, end.advice, jitterOf(key)) === undefined;
    if (isPermanent) return;
    countAttempt('failed');
    this.gated.add(operation);
  }
}

/** Jitter only has to differ between runs. Deriving it from the key makes tests repeatable. */
function jitterOf(key: string): Random {
  const uint32 = (): number => createHash('sha256').update(key).digest().readUInt32BE();
  return { uint32, between: (low, high) => low + (uint32() % (high - low + 1)) };
}
