import { nextTurn } from '../../runtime/node/real-time.js';
import { finishingMs, LIMITS } from '../../scheduler/model/index.js';
import { AcceptedSignals } from './accepted-signals.js';
import { Changes } from './changes.js';
import { Compensations } from './compensations.js';
import type { DurableContext, DurableFunction } from './context.js';
import { Deliveries } from './deliveries.js';
import { rejectionsReported } from './function-owner.js';
import { JournalWriter } from './journal-writer.js';
import { Launcher } from './launcher.js';
import type { Operation } from './operation.js';
import type { Attachment, DurablePort, ExecutionOptions, LastRead, Outcome, PreparedChild } from './port.js';
import { Interruptions } from './races/interruptions.js';
import { drawsReason, lateCallReason, mismatchReason, missingPatchReason, stuckReason, waitReason } from './reasons.js';
import {
  canBeCut,
  labelOf,
  type Ended,
  type JournalRecord,
  type Patch,
  type Retrying,
  type Started,
  type Stopped,
} from '../../service/journal/records.js';
import { ReplayedFunction } from './replayed-function.js';
import { runContextOf } from './run-context.js';
import { Runnable } from './runnable.js';
import { StepWindow } from './step-window.js';
import { finalOutcome, lastReadOf, stopOf, stopRecordsOf, whichToCompensate, type RunStatus } from './stopping.js';
import { Waits, type ReadyWait } from './waits.js';

/** How long a function may await something other than its steps, such as a dynamic import. */
const FOREIGN_WAIT_MS = 30_000;
/** A replay lets the event loop run after this many records, so that the worker can renew its lease. */
const RECORDS_PER_YIELD = 1_000;

/** A run whose next child does not fit in the store tries again after this long, or when another child ends. */
const ROOM_POLL_MS = 10_000;
const WAITS_FOR_ROOM = 'waiting for room in the store for its next child';
const AWAITS_UPGRADE = 'keeping its effects or compensating its signals needs cluster version 15; finish the upgrade';

/** Replays a run's journal through `durable`, and continues until the run ends or has to wait. */
export function runDurable<Input, Child extends PreparedChild>(
  durable: DurableFunction<Input, unknown>,
  input: Input,
  port: DurablePort<Child>,
  options: ExecutionOptions,
): Promise<Outcome> {
  return new Execution({ port, options }).start((run) => durable(input, run));
}

/**
 * One execution of a durable function. Its state changes only when a durable record is applied, and `#apply` does not
 * know whether the record is old or new. That is why a replay reaches the same state as the first execution.
 *
 * A call such as `run.step('charge', …)` becomes an `Operation` (`#requested`). Unless the journal has its outcome, the
 * launcher runs it (`#advance`) and the writer appends a record. Once that record is durable, it is applied (`#apply`),
 * and the function gets the outcome (`#deliver`).
 *
 * A run that fails, is cancelled, or returns with open operations first writes a `stopped` record (`#stopIfNeeded`). It then
 * ends those operations (`windDown`), and runs any compensations (`#compensateOrEnd`). A step that has failed in
 * doubt is compensated earlier, before the function's later calls start.
 *
 * `#run` is the main loop: it applies the durable records, and then calls `#advance`. If only waits are left, the run
 * is *suspended* and frees its slot. A later attempt on this worker can continue it without a replay (`#resume`). If
 * the code does not match the journal, the run is *paused* instead.
 *
 * A promise is *foreign* if it does not come from an operation, such as a timer or a dynamic import. A call that the
 * function makes after awaiting one is *late*.
 */
class Execution {
  readonly #function: ReplayedFunction;
  readonly #writer: JournalWriter;
  readonly #launcher: Launcher;
  readonly #deliveries: Deliveries;
  readonly #interruptions: Interruptions;
  readonly #changes = new Changes();
  readonly #window = new StepWindow(() => !this.#writer.isIdle, this.#changes.notify);
  readonly #waits = new Waits();
  readonly #accepted = new AcceptedSignals(this.#waits);
  readonly #compensations = new Compensations();
  /** The function's calls that have no recorded outcome, by step id. */
  readonly #open = new Map<string, Operation>();
  readonly #runnable: Runnable;
  /**
   * The new `value` and `patch` records. No step starts until they are durable, because the step may depend on them.
   */
  readonly #decisions = new Set<JournalRecord>();
  #stopped: Stopped | undefined;
  /** Whether `windDown` has run, which happens once, after the `stopped` record is applied. */
  #isWoundDown = false;
  #hasWaitedForRejections = false;
  #isReadingInbox = false;
  #lastRead: LastRead | undefined;
  #outcome: Outcome | undefined;
  /** A call that the function made while it was suspended. */
  #lateCall: Operation | undefined;

  /** `attachment` holds the port and the options. The helpers share it, so that `#resume` can replace both for all. */
  constructor(private readonly attachment: Attachment) {
    this.#deliveries = new Deliveries(attachment.port.records);
    this.#compensations.isFinal = attachment.port.isFinal === true;
    this.#interruptions = new Interruptions(attachment, this.#open, this.#waits);
    // A retry keeps the idempotency keys of the run that it continues.
    const keyPrefix = this.#deliveries.retried?.scope ?? attachment.port.idempotencyKey;
    this.#writer = new JournalWriter(attachment, this.#changes.notify, (error) =>
      this.#end({ type: 'interrupted', error }),
    );
    this.#launcher = new Launcher(attachment, this.#writer, this.#changes.notify, keyPrefix);
    this.#launcher.recordsOrigins = this.#deliveries.retried !== undefined;
    this.#runnable = new Runnable({
      attachment,
      compensations: this.#compensations,
      deliveries: this.#deliveries,
      interruptions: this.#interruptions,
      launcher: this.#launcher,
      open: this.#open,
      childrenToStop: () => this.#function.effects.unclaimed.childrenToStop(this.#open),
      waits: this.#waits,
      window: this.#window,
      writer: this.#writer,
      isOver: () => this.#isOver(),
    });
    this.#function = new ReplayedFunction({
      requested: (operation, isLate) => this.#requested(operation, isLate),
      decided: (record) => {
        this.#decisions.add(record);
        this.#writer.add(record);
      },
      changed: this.#changes.notify,
      overdrew: (method) => this.#pause(drawsReason(method, 'more')),
      isBehind: () => this.#deliveries.unmade !== undefined,
      nowMs: () => Math.floor(this.#port.nowMs()),
    });
  }

  async start(durable: (run: DurableContext) => unknown): Promise<Outcome> {
    const firstRunId = this.#deliveries.retried?.runId ?? this.#port.runId;
    const context = runContextOf(firstRunId, this.attachment, this.#function, this.#accepted);
    return this.#run(() => this.#function.start(this.#port, () => durable(context)));
  }

  get #port(): DurablePort {
    return this.attachment.port;
  }

  #resume(port: DurablePort, options: ExecutionOptions): Promise<Outcome> {
    Object.assign(this.attachment, { port, options });
    this.#outcome = undefined;
    this.#waits.clearInbox();
    this.#launcher.gated.clear();
    return this.#run(() => {
      if (this.#lateCall !== undefined) this.#pause(lateCallReason(this.#lateCall));
    });
  }

  /** The main loop of one attempt. `begin` starts the function, unless the attempt continues a suspended execution. */
  async #run(begin: () => Promise<void> | void): Promise<Outcome> {
    const port = this.#port;
    const interrupt = (): void => this.#end({ type: 'interrupted', error: port.signal.reason });
    if (port.signal.aborted) return { type: 'interrupted', error: port.signal.reason };
    port.signal.addEventListener('abort', interrupt);
    port.closing?.addEventListener('abort', this.#changes.notify);
    port.subscribe((message) => {
      this.#waits.receive(message);
      this.#changes.notify();
    });
    this.#function.preview(port.records);
    await begin();
    await this.#deliver();
    await this.#applyAll(port.records);
    if (port.isResumed) this.#runnable.doubtSteps(this.#stopped);
    for (const id of this.#waits.takeObsolete()) this.#writer.discardMessage(id);
    while (this.#outcome === undefined) {
      this.#changes.reset();
      const records = this.#writer.takeDurable();
      if (records.length > 0) await this.#applyAll(records);
      else if (this.#deliveries.retried === undefined || this.#function.isInTurn) await this.#advance();
      // A retry first delivers the outcomes that it has kept.
      else await this.#deliver().then(() => this.#advance());
    }
    port.signal.removeEventListener('abort', interrupt);
    port.closing?.removeEventListener('abort', this.#changes.notify);
    return this.#outcome;
  }

  #isOver(): boolean {
    return this.#outcome !== undefined;
  }

  #end(outcome: Outcome): void {
    this.#outcome ??= outcome;
    this.#window.cancelTimer();
    this.#launcher.abandonAll(outcome.type === 'interrupted' ? 'the worker has lost the run' : 'the run has stopped');
    this.#changes.notify();
  }

  #pause(reason: string): void {
    this.#end({ type: 'paused', reason, seen: this.#waits.seen });
  }

  #requested(operation: Operation, isLate: boolean): void {
    if (this.#stopped !== undefined) return;
    if (this.#outcome?.type === 'suspended') {
      this.#lateCall = operation;
      return this.#port.warn(lateCallReason(operation));
    }
    // The journal would not say whether this call came before or after the outcomes of the open operations.
    if (isLate && this.#open.size > 0) return this.#pause(lateCallReason(operation));
    this.#launcher.requested(operation);
    this.#deliveries.requested(operation);
    // In a retry, the line above may have given the operation a kept outcome. Then it does not run again.
    if (operation.ended !== undefined) return this.#ended(operation);
    this.#open.set(operation.step, operation);
    this.#runnable.add(operation);
  }

  #ended(operation: Operation, isAfterEnd = false): void {
    const isUnwanted = isAfterEnd && !this.#function.effects.isReliedOn(operation);
    this.#compensations.stepEnded(operation, operation.outcome, isUnwanted);
    this.#function.ended(operation);
    this.#accepted.ended(operation);
  }

  /** Whether the function may get another outcome. */
  #isResumable(): boolean {
    return !this.#isOver() && (this.#function.end ?? this.#stopped) === undefined;
  }

  /**
   * Whether the function awaits a foreign promise: no open operation can resume it, except for those that stand
   * still because they have lost a race. Also true during the turn that a late call has opened.
   */
  #awaitsForeignPromise(): boolean {
    return this.#isResumable() && (this.#open.size === this.#waits.abandoned.size || this.#function.isInTurn);
  }

  /** Gives the function the outcomes that are ready, in the order of their positions. */
  async #deliver(): Promise<void> {
    for (let count = 1; this.#isResumable() && !this.#function.isInTurn; count++) {
      this.#checkForSkippedStep();
      const operation = this.#deliveries.take();
      if (operation === undefined) return;
      this.#checkDraws();
      if (this.#isOver()) return;
      await this.#function.deliver(operation);
      if (count % RECORDS_PER_YIELD === 0) await nextTurn();
    }
  }

  /** Call this only when the turn can draw no more values. It still can while the function awaits a foreign promise. */
  #checkDraws(): void {
    const method = this.#function.underdrawn;
    if (method !== undefined) this.#pause(drawsReason(method, 'less'));
  }

  /** Pauses a retry whose function awaits other steps than the one that the earlier runs had next. */
  #checkForSkippedStep(): void {
    const { missing } = this.#deliveries;
    if (missing === undefined) return;
    const awaited = new Set([...this.#deliveries.awaited, ...this.#open.values()]);
    if (awaited.size > 0) this.#mismatch(labelOf({ kind: missing.kind, step: missing.id }), awaited);
  }

  /**
   * Pauses a retry whose function goes on without repeating a call that may have had its effect in an earlier run. The
   * step may have been renamed, and would then run again under a new idempotency key.
   */
  #checkForOwedStep(): void {
    const { owed } = this.#deliveries;
    if (owed === undefined || this.#launcher.isStopping || this.#waits.cancelReason !== undefined) return;
    const { end } = this.#function;
    const goesOn = end === undefined ? !this.#awaitsForeignPromise() : end.type !== 'threw';
    if (goesOn) this.#mismatch(labelOf({ kind: owed.kind, step: owed.id }));
  }

  async #waitForForeignPromise(): Promise<void> {
    if (this.#function.releaseLosers(this.#open)) return;
    this.#changes.reset();
    if (!(await this.#changes.next(FOREIGN_WAIT_MS))) this.#pause(stuckReason(FOREIGN_WAIT_MS));
    await this.#deliver();
  }

  async #applyAll(records: readonly JournalRecord[]): Promise<void> {
    let count = 0;
    for (const record of records) {
      // The function may make the call that this record belongs to only after its foreign promise has settled.
      while (('step' in record || this.#lacksPatch(record)) && this.#awaitsForeignPromise())
        await this.#waitForForeignPromise();
      if (++count % RECORDS_PER_YIELD === 0) await nextTurn();
      if (this.#isOver()) return;
      const turn = this.#apply(record);
      if (turn !== undefined) await turn;
    }
  }

  /** Returns a promise if the record resumes the function. */
  #apply(record: JournalRecord): Promise<void> | undefined {
    this.#function.count(record);
    if ('step' in record) {
      const operation = this.#operationOf(record);
      if (operation !== undefined) return this.#applyTo(operation, record);
      this.#mismatch(labelOf(record));
    } else if (record.type === 'stopped') this.#applyStop(record);
    else if (record.type === 'child-cancelled')
      this.#runnable.childCancelled(record.child, this.#stopped === undefined);
    else if (record.type === 'undo-resumed') this.#compensations.resume();
    else if (this.#lacksPatch(record)) this.#pause(missingPatchReason(record.name));
    else this.#decisions.delete(record);
    return undefined;
  }

  #lacksPatch(record: JournalRecord): record is Patch {
    return record.type === 'patch' && this.#function.lacksPatch(record);
  }

  #operationOf({ step, kind }: Started | Retrying | Ended): Operation | undefined {
    const operation =
      kind === 'undo' ? (this.#compensations.open ?? this.#nextCompensation(step)) : this.#open.get(step);
    return operation?.step === step && operation.kind === kind ? operation : undefined;
  }

  #nextCompensation(recorded?: string): Operation | undefined {
    const compensation = this.#compensations.next(whichToCompensate(this.#stopped, this.#status, recorded), recorded);
    if (compensation !== undefined) this.#runnable.addCompensation(compensation);
    return compensation;
  }

  #mismatch(recorded: string, awaited: Iterable<Operation> = this.#open.values()): void {
    this.#pause(mismatchReason(recorded, awaited, this.#stopped ? undefined : this.#function.end, this.#deliveries));
  }

  /**
   * Applies a record to its operation. After `started` or `retrying`, the operation runs or waits. After `ended`, the
   * function gets the outcome, unless it is that of a compensation.
   */
  #applyTo(operation: Operation, record: Started | Retrying | Ended): Promise<void> | undefined {
    if (record.type === 'started' || this.#stopped === undefined) this.#compensations.callStarted(operation);
    if (record.type === 'started' && this.#launcher.startRecorded(operation, record, this.#decisions.size > 0))
      return undefined;
    this.#runnable.delete(operation);
    this.#waits.remove(operation);
    this.#window.recorded(operation, record);
    operation.apply(record);
    // This execution is not running the step, so the record is from an earlier one. The launcher decides what to do.
    if (record.type === 'started' && operation.runsCode) this.#runnable.add(operation);
    else if (record.type !== 'ended') this.#waits.add(operation, record.untilMs);
    else if (operation.kind !== 'undo') {
      const isAfterEnd = this.#function.end !== undefined;
      // A step that was never awaited must fail the run, and not be compensated as if it had lost a race.
      if (!isAfterEnd || !operation.hasUndo) this.#open.delete(operation.step);
      this.#launcher.recordsOrigins ||= canBeCut(record);
      this.#ended(operation, isAfterEnd);
      this.#deliveries.ended(operation);
      return this.#deliver();
    }
    return undefined;
  }

  #applyStop(record: Stopped): void {
    const { end } = this.#function;
    if (record.cause === 'finished' && (end === undefined || end.type === 'threw'))
      return this.#mismatch('the end of the function');
    this.#stopped = record;
    this.#launcher.isStopping = true;
    if (record.cause === 'finished' && record.owesUndo) this.#compensations.abandon(this.#function.effects.succeeded);
    if (record.keepsEffects) this.#compensations.keepForgotten();
    this.#launcher.stopSteps(record.cause, this.#interruptions.isOverdue);
  }

  /** Does everything that is possible now. Returns a promise of the next change, if the execution must wait for one. */
  #advance(): Promise<unknown> | void {
    if (this.#function.isInTurn) return this.#waitForForeignPromise();
    if (this.#deliveries.retried !== undefined) this.#checkForOwedStep();
    if (!this.#launcher.isStopping && !this.#awaitsForeignPromise()) this.#checkDraws();
    if (this.#isOver()) return;
    if (this.#function.end !== undefined && !this.#hasWaitedForRejections) {
      this.#hasWaitedForRejections = true;
      return rejectionsReported();
    }

    // Stop the run if it must stop. If it goes on, compensate the unwanted effects first (see `Compensations`).
    this.#interruptions.untilMs = undefined;
    if (!this.#launcher.isStopping) this.#stopIfNeeded();
    const owesUndo = !this.#launcher.isStopping && this.#compensations.owesUnwanted && !this.#awaitsForeignPromise();
    // A worker of 0.5.0 would count this compensation as a turn, and draw other values after it.
    if (owesUndo && this.#nextCompensation() !== undefined) this.#launcher.excludeOldWorkers();
    if (this.#stopped !== undefined && !this.#isWoundDown) {
      this.#isWoundDown = true;
      this.#runnable.windDown(this.#stopped);
    }

    // Start the work that is ready. Nothing starts between a cancellation or the decision to stop, and the wind-down.
    if (this.#launcher.isStopping ? this.#isWoundDown : this.#interruptions.untilMs === undefined) {
      const nowMs = this.#port.nowMs();
      if (!this.#isFinishingSteps && !this.#waits.isIdle) this.#endReadyWaits(nowMs);
      this.#runnable.launch(nowMs, this.#decisions.size > 0);
    }
    this.#writer.flush(this.#waits.awaitsChildren);

    // Wait here while anything is in flight. Otherwise suspend the run if it has work or waits left, or else end it.
    const dueMs = this.#isFinishingSteps ? undefined : (this.#interruptions.untilMs ?? this.#waits.nextDueMs);
    if (this.#isReadingInbox) return this.#changes.next(undefined);
    if (!this.#launcher.isIdle || !this.#writer.isIdle || this.#runnable.waitsInMemory())
      return this.#changes.until(dueMs, this.#port);
    if (this.#runnable.hasUnblocked || this.#writer.withholdsChildren) this.#suspendWithWorkLeft(dueMs);
    else if (this.#waits.size > 0) this.#suspend(dueMs, waitReason(this.#waits.operations));
    else if (this.#awaitsForeignPromise()) return this.#waitForForeignPromise();
    else if (!this.#isResumable() || !this.#function.releaseLosers(this.#open)) this.#compensateOrEnd();
  }

  /** Whether the function has ended, and the run is only waiting for steps that are still wanted. */
  get #isFinishingSteps(): boolean {
    return this.#function.end !== undefined && !this.#launcher.isStopping && this.#open.size > 0;
  }

  /** Suspends a run whose work cannot start here, because the store lacks room or the worker is closing. */
  #suspendWithWorkLeft(dueMs: number | undefined): void {
    if (this.#writer.withholdsChildren && !this.#runnable.mustYield())
      this.#suspend(Math.min(dueMs ?? Infinity, this.#port.nowMs() + ROOM_POLL_MS), WAITS_FOR_ROOM);
    else this.#suspend(this.#port.shortage === undefined ? this.#port.nowMs() : 0, 'waiting for another worker');
  }

  get #status(): RunStatus {
    const [waits, open, accepted] = [this.#waits, this.#open, this.#accepted];
    const unread = this.#function.unreadSignal(open, waits);
    return { waits, open, compensations: this.#compensations, deliveries: this.#deliveries, accepted, unread };
  }

  #stopIfNeeded(): void {
    const stop = stopOf(this.#function, this.#status, this.#port.runId);
    if (stop === undefined) return;
    // If the step in flight is the last one, the run succeeds, and so does not refund an order that it has shipped.
    const wouldUndo = stop.cause === 'cancelled' && this.#function.end === undefined && !this.#compensations.isEmpty;
    if (wouldUndo && this.#interruptions.defersCancellation(this.#runnable.operations)) return;
    if (stop.isMistake) this.#port.warn(stop.reason);
    this.#launcher.isStopping = true;
    for (const record of stopRecordsOf(stop, this.#port.nowMs(), this.#function, this.#status))
      this.#writer.add(record);
  }

  /** Ends each wait whose deadline or message has come. For a step between attempts, that starts the next attempt. */
  #endReadyWaits(nowMs: number): void {
    // An earlier outcome may end the function or decide a race, and a signal that it has not taken must stay buffered.
    const holds = (wait: Operation): boolean => !this.#writer.isIdle || this.#interruptions.defersSignal(wait, nowMs);
    const next = (): ReadyWait | undefined =>
      this.#waits.mayLackMessage(nowMs, this.#port.inboxReadMs)
        ? this.#readInbox()
        : this.#waits.takeReady(nowMs, holds);
    // A gated step may retry only when the scheduler resumes the run, because a circuit breaker or retry budget must
    // agree. So if nothing else is running, the step goes back to waiting, and the run is suspended.
    const gated: Operation[] = [];
    for (let ready = next(); ready !== undefined; ready = next()) {
      const { operation } = ready;
      if (!operation.runsCode) this.#launcher.endWait(ready);
      else if (this.#launcher.gated.has(operation) && this.#launcher.isIdle) gated.push(operation);
      else this.#runnable.add(operation);
    }
    for (const operation of gated) this.#waits.add(operation, operation.retryAtMs);
  }

  #readInbox(): undefined {
    if (this.#isReadingInbox) return;
    this.#isReadingInbox = true;
    this.#port.readInbox(this.#lastRead).then(
      () => {
        this.#isReadingInbox = false;
        this.#changes.notify();
      },
      (error: unknown) => this.#end({ type: 'interrupted', error }),
    );
  }

  #suspend(dueMs: number | undefined, reason: string): void {
    const untilMs = dueMs === undefined ? undefined : Math.min(dueMs, this.#port.nowMs() + LIMITS.delayMs);
    const resumption = { recordCount: this.#function.recordCount, resume: this.#resume.bind(this) };
    // A run that has stopped keeps no `resumption`. Its next attempt replays, and so sees what other workers have done
    // since.
    this.#end({
      type: 'suspended',
      untilMs,
      reason,
      seen: this.#waits.seen,
      isUrgent: this.#isWoundDown || this.#waits.racesChildren,
      ...(!this.#isWoundDown && !this.#writer.withholdsChildren && { resumption }),
    });
  }

  #compensateOrEnd(): void {
    const { awaitedCall } = this.#runnable;
    if (awaitedCall !== undefined) return this.#mismatch(labelOf({ kind: awaitedCall.kind, step: awaitedCall.id }));
    const [stopped, status, { isClusterOld }] = [this.#stopped, this.#status, this.#port];
    const mustClose = stopped?.mayBeFinal === true && !this.#compensations.isEmpty && !isClusterOld;
    const preparation = whichToCompensate(stopped, status) === 'all' && this.#accepted.takePreparation(mustClose);
    if (preparation === 'read') return this.#readInbox();
    if (preparation) return isClusterOld ? this.#pause(AWAITS_UPGRADE) : this.#writer.add({ type: 'inbox-closed' });
    if (this.#nextCompensation() !== undefined) return;
    const outcome = finalOutcome(this.#function, stopped, status);
    // The run's owner may compensate it next, and must not overtake a request that is still on its way.
    const quietMs = this.#compensations.cutOffMs + finishingMs(this.attachment.options.abortGraceMs);
    if (this.#port.isInSaga === true && 'reason' in outcome && quietMs > this.#port.nowMs())
      return this.#suspend(quietMs, 'waiting for the request of a step that was cut off');
    const lastRead = this.#lastRead ? undefined : lastReadOf(this.#function, outcome, stopped, status, this.#port);
    const isKept = outcome.type === 'continued' ? outcome.past?.isFinal : lastRead?.leftEffects?.areKept;
    if (isKept && isClusterOld) return this.#pause(AWAITS_UPGRADE);
    if (lastRead === undefined) return this.#end(outcome);
    this.#lastRead = lastRead;
    this.#readInbox();
  }
}
