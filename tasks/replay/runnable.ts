import { finishingMs, LIMITS } from '../../scheduler/model/index.js';
import { isWork, type Earlier, type Stopped } from '../../service/journal/records.js';
import type { Compensations } from './compensations.js';
import type { Deliveries } from './deliveries.js';
import type { JournalWriter } from './journal-writer.js';
import type { Launcher } from './launcher.js';
import type { Operation } from './operation.js';
import type { Attachment } from './port.js';
import type { Interruptions } from './races/interruptions.js';
import { mustWaitForLosers } from './races/unclaimed-work.js';
import type { StepWindow } from './step-window.js';
import { STOP_MESSAGES } from './stopping.js';
import type { Waits } from './waits.js';

/** A run keeps its slot during a backoff of at most this length, because resuming it would cost more. */
const SHORT_BACKOFF_MS = 1_000;

/** The parts of the execution that decide whether an operation may start. */
interface Parts {
  readonly attachment: Attachment;
  readonly compensations: Compensations;
  readonly deliveries: Deliveries;
  readonly interruptions: Interruptions;
  readonly launcher: Launcher;
  readonly waits: Waits;
  readonly window: StepWindow;
  readonly writer: JournalWriter;
  readonly open: ReadonlyMap<string, Operation>;
  /** See `UnclaimedWork`. */
  childrenToStop(): readonly Operation[];
  isOver(): boolean;
}

/** The open operations that have to be started, or started again. It passes each to the launcher once it may start. */
export class Runnable {
  readonly #operations = new Set<Operation>();
  /** The step ids of the children that have been cancelled. */
  readonly #cancelled = new Set<string>();
  /** Whether a child that has lost a race must end before more work starts. */
  #awaitsLosers = false;
  /** If true, every operation is a child. */
  #hasOnlyChildren = true;

  constructor(private readonly parts: Parts) {}

  get operations(): ReadonlySet<Operation> {
    return this.#operations;
  }

  delete(operation: Operation): void {
    this.#operations.delete(operation);
  }

  add(operation: Operation): void {
    this.#operations.add(operation);
    this.#hasOnlyChildren &&= operation.kind === 'call';
  }

  get hasUnblocked(): boolean {
    return this.#operations.values().some((one) => !this.#isBlocked(one));
  }

  #isBlocked(operation: Operation): boolean {
    return operation.isHeld || this.#mustWait(operation);
  }

  #mustWait(operation: Operation): boolean {
    if (this.parts.compensations.blocks(operation)) return true;
    return (this.#awaitsLosers || this.#mayBeRenamed(operation)) && mustWaitForLosers(operation);
  }

  /** Whether a retry's call may be an earlier one under a new name. If it is concurrent instead, that call will come. */
  #mayBeRenamed({ earlier }: Operation): boolean {
    return earlier === undefined && this.parts.deliveries.unmade !== undefined;
  }

  /** The earlier call that the remaining work is waiting for, if any. */
  get awaitedCall(): Earlier | undefined {
    const { unmade } = this.parts.deliveries;
    return unmade && this.#operations.values().some(mustWaitForLosers) ? unmade : undefined;
  }

  /**
   * Marks the steps that an earlier execution may have started before it lost its worker. No step starts after a stop.
   * So if that has ruled out a point of no return, the compensation may have begun, and must go on.
   */
  doubtSteps(stopped: Stopped | undefined): void {
    this.#awaitsLosers = this.parts.childrenToStop().length > 0;
    const mayBeFinal = stopped === undefined || stopped.mayBeFinal === true;
    for (const one of this.#operations)
      one.mayHaveHappened = one.kind === 'step' && !this.#mustWait(one) && (mayBeFinal || !one.isFinal);
  }

  /** Applies a `child-cancelled` record. */
  childCancelled(step: string, isLoser: boolean): void {
    this.#cancelled.add(step);
    const child = this.parts.open.get(step);
    if (isLoser && child !== undefined) child.isCancelledLoser = true;
  }

  #cancel({ step, started }: Operation): void {
    if (started?.taskId === undefined || this.#cancelled.has(step)) return;
    this.#cancelled.add(step);
    this.parts.writer.add({ type: 'child-cancelled', child: step }, { cancel: { step, taskId: started.taskId } });
  }

  addCompensation(compensation: Operation): void {
    // The request of an attempt that was cut off may still be on its way, and the compensation must not overtake it.
    const dueMs = (compensation.cutOffMs ?? -Infinity) + finishingMs(this.parts.attachment.options.abortGraceMs);
    if (dueMs <= this.parts.attachment.port.nowMs()) this.add(compensation);
    else this.parts.waits.add(compensation, (compensation.retryAtMs = dueMs));
  }

  /** Cancels the children, and gives up the waits and the steps that are not running. */
  windDown({ cause }: Stopped): void {
    // The oldest children are running. Cancelling them first would free their slots for the others.
    for (const operation of [
      ...this.#operations,
      ...[...this.parts.waits.operations].reverse(),
      ...this.parts.waits.abandoned,
    ]) {
      const { kind, started, request, attempts } = operation;
      if (kind === 'undo') continue;
      this.#cancel(operation);
      // A child compensates its own steps, and must have done so before this run compensates its own or ends.
      if (started?.taskId !== undefined) continue;
      this.#operations.delete(operation);
      this.parts.waits.remove(operation);
      const needsRecord = attempts > 0 || operation.mayHaveHappened || operation.isFinal;
      if (kind === 'step' && (needsRecord || (started ?? request.undo) !== undefined))
        this.parts.launcher.endUnfinished(operation, STOP_MESSAGES[cause]);
    }
  }

  /**
   * Whether to sit out a step's backoff without suspending the run. A short backoff costs less than a resumption. The
   * run also stays for a long one if a compensation needs a result that did not fit in the store, and exists only here.
   */
  waitsInMemory(): boolean {
    const { attachment, compensations, launcher, waits } = this.parts;
    if (launcher.gated.size > 0) return false;
    const limitMs = attachment.port.nowMs() + (compensations.holdsOmittedResults ? LIMITS.delayMs : SHORT_BACKOFF_MS);
    if ((waits.nextDueMs ?? Infinity) > limitMs || attachment.port.closing?.aborted === true) return false;
    return [...waits.operations].some(({ retryAtMs = Infinity }) => retryAtMs <= limitMs);
  }

  /** Whether the run must start no more steps and give up its slot: the worker is closing, or the store lacks room. */
  mustYield(): boolean {
    return (
      this.parts.attachment.port.closing?.aborted === true || this.parts.attachment.port.shortage?.mustYield === true
    );
  }

  /** @param awaitsDecisions A new `value` or `patch` record is not durable yet. */
  launch(nowMs: number, awaitsDecisions: boolean): void {
    if (this.#operations.size === 0) return;
    const losers = this.parts.launcher.isStopping ? [] : this.parts.childrenToStop();
    this.#awaitsLosers = losers.length > 0;
    for (const child of losers.toReversed()) this.#cancel(child);
    const holdsSteps = awaitsDecisions || this.mustYield();
    const isOutrun = this.parts.interruptions.outrun(nowMs);
    for (const operation of this.#operations) {
      // Thousands of children may be waiting, and each append takes only a few.
      if (operation.kind === 'call' && !this.parts.launcher.takesChildren) {
        if (this.#hasOnlyChildren) return;
        continue;
      }
      if (this.parts.isOver() || (holdsSteps && operation.runsCode) || this.#isBlocked(operation)) continue;
      // A signal that is held back may end the function or decide a race. But it may be waiting for an interrupted step.
      if (this.parts.waits.holdsSignal && operation.runsCode && !operation.isInFlight) continue;
      if (isWork(operation) && isOutrun(operation)) continue;
      if (operation.isBetweenAttempts && this.#holdsRetry(operation)) continue;
      if (
        operation.kind === 'step' &&
        !this.parts.window.admit(operation, this.parts.attachment.port.shortage === undefined)
      )
        continue;
      this.#operations.delete(operation);
      this.parts.launcher.launch(operation);
    }
    this.#hasOnlyChildren = this.#operations.values().every(({ kind }) => kind === 'call');
  }

  /** A step that has lost a race goes back to waiting. Any other is held while an outcome may still decide its race. */
  #holdsRetry(step: Operation): boolean {
    if (!step.canBeSetAside || !step.readers.isAbandoned) return this.parts.waits.isEnding;
    this.#operations.delete(step);
    this.parts.waits.add(step, step.retryAtMs);
    return true;
  }
}
