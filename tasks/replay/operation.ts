import { AsyncResource } from 'node:async_hooks';
import { assert } from '../../runtime/assert.js';
import { reportsNoResponse, type StoredValue } from '../../scheduler/model/index.js';
import type { AttemptPolicy } from './arguments.js';
import type { RunningStepContext } from './context.js';
import type { ChildRequest } from './port.js';
import type { Past } from './races/causes.js';
import { Readers, uncounted, watch } from './races/readers.js';
import { restoreError, restoreValue } from '../../service/journal/recorded-values.js';
import {
  isWork,
  type Earlier,
  type Ended,
  type Retrying,
  type Started,
  type StepKind,
} from '../../service/journal/records.js';
import { StepFailed } from '../../service/journal/step-failed.js';

export type FunctionEnd =
  | { readonly type: 'returned'; readonly value: unknown }
  | { readonly type: 'continued'; readonly input: StoredValue }
  | { readonly type: 'threw'; readonly error: unknown };

/** The code of a step or a compensation. */
export interface Work {
  readonly call: (context: RunningStepContext) => unknown;
  readonly policy: AttemptPolicy;
}

export interface Undo {
  readonly call: (result: unknown, context: RunningStepContext) => unknown;
  readonly policy: AttemptPolicy;
  readonly isHarmless: boolean;
}

export interface Reversal {
  readonly undo?: Undo | undefined;
  /** It has `undo: 'impossible'`, and so is a point of no return. */
  readonly isFinal?: true;
  /** It is compensated even if it never ran, because its `undo` reverses signals. */
  readonly isAlwaysOwed?: true;
}

/** The arguments of one call of `step`, `sleep`, `waitFor` or `call`, or of a compensation. */
export type Request = Reversal &
  (
    | ({ readonly kind: 'step' | 'undo' } & Work)
    | { readonly kind: 'sleep'; readonly untilMs: (nowMs: number) => number }
    | { readonly kind: 'signal'; readonly name: string; readonly timeoutMs: number | undefined }
    | ({ readonly kind: 'call' } & Omit<ChildRequest, 'step' | 'retryOf' | 'wasDurable' | 'isInSaga'>)
  );

/** Whether the attempt has ended without a response, so that its request may still be on its way. */
export function wasCutOff({ kind, error, mayHaveHappened, isCutOff }: Retrying | Ended): boolean {
  // A child says so itself, because a durable one has already waited.
  const lacksResponse = isCutOff ?? (kind !== 'call' && reportsNoResponse(`${error?.name}: ${error?.message}`));
  return mayHaveHappened === true && lacksResponse;
}

/** One call of `step`, `sleep`, `waitFor` or `call`, or one compensation, and what the journal says about it so far. */
export class Operation {
  readonly kind: StepKind;
  readonly promise: Promise<unknown>;
  /** Tracks whether any code awaits `promise`. */
  readonly readers: Readers = new Readers(this);
  /** The number of the function's turn that made the call. */
  calledInTurn = 0;
  /** If a loser of a race has made the call: the readers of the call whose outcome had resumed that loser. */
  loser: Readers | undefined;
  /** Set if it may start although it has lost, because nothing else can resume the function. */
  isReleased = false;
  /** The call whose outcome has led to this one. It is kept only once a race has left work behind. */
  cause: Operation | undefined;
  /** The calls that the code which made this call had waited for. */
  past: Past;
  /** The latest call with an `undo` in the chain of outcomes that has led to this call. */
  previousEffect: Operation | undefined;
  /** The latest step or child without an `undo` in that chain that may have had its effect. */
  previousIrreversible: Operation | undefined;
  /** Its compensation, once that is due. */
  compensation: Operation | undefined;
  /** Whether it is the compensation of a harmless call, and so sends no request. */
  isEmpty = false;
  /** Whether it is the real compensation of a call that the journal has as harmless, because a deploy has changed that. */
  reversesHarmless = false;
  /** Whether its latest attempt has started, here or in an earlier execution, and has no recorded end. */
  isInFlight = false;
  /** Whether the running attempt repeats one that was in flight when its worker stopped. */
  isRepeat = false;
  /** When an attempt last timed out, or was given up after its worker had stopped. Its request may still arrive. */
  cutOffMs: number | undefined;
  /** Whether it is a child that was cancelled because it had lost a race, while the function went on. */
  isCancelledLoser = false;
  /** Whether the function has got the outcome. */
  isDelivered = false;
  /** Whether it had already lost a race by then. */
  hadLost = false;
  /** The start of its latest attempt. */
  started: Started | undefined;
  /** The earliest cluster time at which its first attempt may have started. */
  firstStartedMs: number | undefined;
  ended: Ended | undefined;
  /** In a retry from a failed step: the earlier runs' record of this call. */
  earlier: Earlier | undefined;
  /** The id of the step whose outcome the function had just got when it made this call. A compensation has none. */
  origin: string | undefined;
  /** The error that the function was given. */
  error: StepFailed | undefined;
  /** The number of failed attempts. */
  attempts = 0;
  /** Whether an attempt may have had its effect although it did not succeed. */
  mayHaveHappened = false;
  /** Whether the failed attempts so far, also those of earlier runs, have certainly had no effect. */
  hadNoEffect = true;
  /** Whether an aborted attempt did not return within the grace period. */
  isStillRunning = false;
  /** When the latest failed attempt is retried. Undefined once the start of the next one is recorded. */
  retryAtMs: number | undefined;
  #position: number | undefined;
  #resolve: (value: unknown) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;

  constructor(
    /** The step id: the call's name, which is numbered if the function uses it again. */
    readonly step: string,
    readonly request: Request,
    /** The async context in which the function made the call. Its step and its compensation run in that context. */
    readonly scope = new AsyncResource('orrery'),
  ) {
    this.kind = request.kind;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    watch(this.promise, this.readers);
  }

  /** Like `ended`, for an operation that must have ended. */
  get outcome(): Ended {
    assert(this.ended !== undefined, 'the operation has ended');
    return this.ended;
  }

  get hasPosition(): boolean {
    return this.#position !== undefined;
  }

  /**
   * The place of its outcome among all outcomes, from 1. It is known before the outcome is delivered, which happens in
   * turn `position + 1`, because turn 1 starts the function.
   */
  get position(): number {
    assert(this.#position !== undefined, 'the operation has a turn');
    return this.#position;
  }

  set position(position: number) {
    this.#position = position;
  }

  /** Turn 1 starts the function, so turn 2 delivers the first outcome. */
  get deliveredInTurn(): number {
    return this.position + 1;
  }

  get signalName(): string | undefined {
    return this.request.kind === 'signal' ? this.request.name : undefined;
  }

  /** Whether the call has an `undo`, or had one before a deploy. */
  get hasUndo(): boolean {
    return (this.request.undo ?? this.started?.hasUndo ?? this.ended?.owesUndo) !== undefined;
  }

  /** Whether the call has `undo: 'impossible'`, or had that before a deploy. */
  get isFinal(): boolean {
    return (this.request.isFinal ?? this.started?.isFinal) === true;
  }

  /** `undo: 'harmless'` declares that the effect needs no compensation, and relies on no other. */
  get isHarmless(): boolean {
    return this.request.undo?.isHarmless === true;
  }

  /**
   * Whether it is a step or child without an `undo` whose `Promise.all` has rejected. Unlike the loser of a race, such
   * work was wanted, so the run must not drop it, unless it follows an effect that is compensated.
   */
  get isStillWanted(): boolean {
    const readers = this.loser?.isAbandoned === true ? this.loser : this.readers;
    if (!isWork(this) || this.hasUndo || !readers.isAbandoned || readers.isInFinishedRace) return false;
    return this.previousEffect?.readers.isLost !== true || this.previousEffect.isHarmless;
  }

  /** Whether a step or child may have had its effect so far. */
  get mayHaveEffect(): boolean {
    if (this.ended !== undefined) return this.ended.hadNoEffect !== true;
    return this.started !== undefined || this.earlier?.isOwed === true;
  }

  /** Whether it is a child that has had no effect, or has compensated all that it did. */
  get hasLeftNothing(): boolean {
    const { innerEffects, hasInnerUndo, keepsEffects } = this.ended ?? {};
    // A child that continues an earlier one may have been stopped before it got as far.
    const mayHaveMore = this.earlier?.isOwed === true;
    return innerEffects?.length === 0 && !hasInnerUndo && !keepsEffects && !mayHaveMore;
  }

  /** Whether it may have passed a point of no return, or is a child that has kept its effects. */
  get forbidsRollback(): boolean {
    const { ended, earlier } = this;
    if (ended?.keepsEffects ?? ended?.isFinal) return true;
    // In a retry, only the new child can say what has become of the effects of the earlier one.
    const hasChildReported = ended !== undefined && (ended.error === undefined || ended.innerEffects !== undefined);
    if (earlier?.keepsEffects && !hasChildReported) return true;
    const isInDoubt = ended === undefined && this.mayHaveHappened;
    return this.isFinal && (this.mayHaveEffect || isInDoubt) && !this.hasLeftNothing;
  }

  /**
   * Whether it has failed, but may have left a declared effect that nothing will compensate: it is a point of no return,
   * or a child that could not reach an `undo`. A function that went on might do that work again.
   */
  get hasFailedWithEffect(): boolean {
    if (this.ended?.error === undefined) return false;
    return this.isFinal ? this.forbidsRollback : this.ended.hasInnerUndo === true && !this.hasUndo;
  }

  /** Whether it is a step or child that waits for its first start, and is no loser. */
  get isAboutToStart(): boolean {
    return isWork(this) && this.started === undefined && this.attempts === 0 && !this.isHeld;
  }

  /** Whether it is a step or child without an `undo` that may have had its effect. Steps that 0.5.0 has run do not count. */
  get isIrreversible(): boolean {
    if (!isWork(this) || this.hasUndo || !this.mayHaveEffect || this.hasLeftNothing) return false;
    return this.started !== undefined || this.isKept || this.earlier?.isOwed === true;
  }

  get runsCode(): boolean {
    return this.kind === 'step' || this.kind === 'undo';
  }

  /**
   * Whether it stands still while it is the loser of a race: a `waitFor`, or a step between two attempts. A step with a
   * position from an earlier run must end, because later outcomes wait for it.
   */
  get canBeSetAside(): boolean {
    return this.kind === 'signal' || (this.isBetweenAttempts && !this.hasPosition);
  }

  /**
   * Whether it must not start yet, because it has lost a race or a loser has made the call. A call that an
   * earlier run has made is never held, because later outcomes may wait for it.
   */
  get isHeld(): boolean {
    const { loser, readers } = this;
    const hasLost = loser?.isAbandoned === true || (readers.isAbandoned && isWork(this) && readers.isInFinishedRace);
    return hasLost && !this.isReleased && (this.started ?? this.earlier) === undefined && this.attempts === 0;
  }

  get isBetweenAttempts(): boolean {
    return this.kind === 'step' && this.retryAtMs !== undefined;
  }

  /** Whether the outcome comes from an earlier run. */
  get isKept(): boolean {
    return this.ended !== undefined && this.ended === this.earlier?.outcome;
  }

  /** Notes the call whose outcome the function had just got when it made this one. */
  follow(origin: Operation | undefined): void {
    this.origin = origin?.step ?? '';
    if (origin === undefined) return;
    this.previousEffect = origin.hasUndo ? origin : origin.previousEffect;
    // If that outcome has rejected a `Promise.all`, this call comes from the code after it.
    if (origin.hadLost || !origin.readers.isLost)
      this.previousIrreversible = origin.isIrreversible ? origin : origin.previousIrreversible;
  }

  /** Whether this call, or one in the chain of outcomes that has led to it, was made in that turn. */
  followsTurn(turn: number): boolean {
    let { calledInTurn, cause }: Operation = this;
    while (calledInTurn > turn && cause !== undefined) ({ calledInTurn, cause } = cause);
    return calledInTurn === turn;
  }

  /** Updates the operation from one of its journal records. */
  apply(record: Started | Retrying | Ended): void {
    if (record.type !== 'started' && record.mayHaveHappened && !this.isHarmless) {
      const wasInterrupted =
        this.isInFlight && (record.startedMs === undefined || record.error?.name === 'OutcomeUnknown');
      if (wasInterrupted || wasCutOff(record)) this.cutOffMs = record.atMs;
    }
    // The request of the run that this one retries may have been cut off.
    if (this.earlier?.isOwed === true && !this.isHarmless) this.cutOffMs ??= record.atMs;
    this.isRepeat = false;
    this.isInFlight = record.type === 'started' && this.runsCode;
    if (record.type === 'started') {
      this.started = record;
      this.firstStartedMs ??= record.atMs - (record.leadMs ?? 0);
      this.retryAtMs = undefined;
      return;
    }
    if (record.type === 'ended') this.ended = record;
    else this.retryAtMs = record.untilMs;
    this.attempts = record.attempts ?? 0;
    this.mayHaveHappened ||= record.mayHaveHappened === true;
    this.hadNoEffect = record.hadNoEffect === true;
    this.isStillRunning ||= record.isStillRunning === true;
  }

  /** Passes the recorded outcome to the function. */
  deliver(ended: Ended): void {
    this.isDelivered = true;
    this.hadLost = this.readers.isAbandoned;
    if (ended.error === undefined) return this.#resolve(restoreValue(ended));
    // The function may await this promise later, or never. An unhandled rejection would end the process.
    void uncounted(() => this.promise.catch(() => undefined));
    this.error = restoreError(ended.error, this.step, ended.hadNoEffect);
    this.#reject(this.error);
  }
}
