import { nextTick } from '../../runtime/node/real-time.js';
import { DURABLE_LIMITS, isChildRunId, type UnreadSignal } from '../../scheduler/durable/index.js';
import { jsonLength, type StoredValue } from '../../scheduler/model/index.js';
import { isError } from '../../service/process/error-secrets.js';
import { runUserCode } from '../../service/process/user-code.js';
import { FunctionOwner } from './function-owner.js';
import { LostWork } from './lost-work.js';
import { Operation, type Request, type FunctionEnd } from './operation.js';
import type { DurablePort } from './port.js';
import { AbandonedEffects } from './races/abandoned-effects.js';
import { StaleSignals } from './races/stale-signals.js';
import type { Readers } from './races/readers.js';
import { pastOf } from './races/causes.js';
import { followToDeadEnd } from './races/dead-ends.js';
import { Races, turnEnded, turnOpened } from './races/races.js';
import {
  hasHarmlessResult,
  isFailure,
  isFormatMark,
  isLongJournal,
  isWork,
  stepIdOf,
  type JournalRecord,
  type Patch,
  type Stopped,
} from '../../service/journal/records.js';
import type { ContextHost } from './run-context.js';
import { StoredDraws } from './stored-draws.js';
import type { Waits } from './waits.js';

/** Receives the function's calls and its end. `Execution` in `run-durable.ts` provides it. */
interface FunctionListener {
  /** `isLate` means that the function was resumed by something other than a recorded outcome. */
  requested(operation: Operation, isLate: boolean): void;
  /** The record must be durable before another step starts, because the step may depend on it. */
  decided(record: JournalRecord): void;
  /** The function has ended, or has made its calls after a late resumption. */
  changed(): void;
  /** The function has called `uuid` or `random` more often in this turn than the journal allows. */
  overdrew(method: string): void;
  /** Whether an earlier run has got further, so that it may have passed a patch with the old code. */
  isBehind(): boolean;
  nowMs(): number;
}

/**
 * Runs the user's function in turns. A turn delivers one recorded outcome, and lasts until no promise callback is left.
 * So the function's state depends only on the order of the outcomes, however many async chains it has.
 *
 * For example, in `await run.step('a', a); await run.step('b', b)`, turn 1 starts the function, which requests `a`.
 * Turn 2 delivers the outcome of `a`, and the function requests `b`.
 *
 * An outcome's *position* is its place among the outcomes: `a` has position 1. The journal refers to outcomes by their
 * positions, also in its fields named `turn`. Only the keys of its `value` records contain the number of a turn.
 *
 * The class also tracks what the function does with each failure. If the run fails, its `stopped` record lists the
 * failures that the function had handled, so that a retry does not repeat those steps.
 */
export class ReplayedFunction implements ContextHost {
  end: FunctionEnd | undefined;
  isInTurn = false;
  shouldContinueAsNew = false;
  readonly #races = new Races();
  readonly #lostWork = new LostWork(this.#races);
  readonly #staleSignals = new StaleSignals();
  readonly effects: AbandonedEffects = new AbandonedEffects(this.#races);
  /** Whether the function has got a signal, or the outcome of a child, which may have read one. */
  mayHaveReadSignal = false;
  /** Whether it has got a random value or the result of a harmless step, which a service may take as a key. */
  hasValues = false;
  #callsInTurn: Operation[] = [];
  /** The number of calls whose outcome the function has not got yet. */
  #openCount = 0;
  /** The current turn. The start of the function is turn 1. */
  #turnNumber = 0;
  /**
   * Whether no earlier execution can have had the current turn. This is stricter than `!isReplaying`. If the journal
   * ends with the outcome of `a`, the turn that delivers it is no longer a replay. But it is not new either: an earlier
   * execution may have had that turn, and crashed before it wrote another record.
   */
  #isTurnNew = false;
  #isChild = false;
  /** Identifies the function's async context, and collects its unhandled rejections. */
  #owner: FunctionOwner | undefined;
  /** The failures and timeouts that have been delivered, in order. */
  readonly #failures: Operation[] = [];
  /** How many of `#failures` the function had got when it last requested an operation. */
  #failuresBeforeLastCall = 0;
  /** The delivered failures whose promise no code has awaited yet. */
  readonly #unread = new Set<Operation>();
  /**
   * The failures that were awaited only after their delivery, in their stored form. `turn` is the position of the
   * failure, and `readIn` the position of the outcome on whose delivery the function awaited it.
   */
  readonly #readLater: { turn: number; readIn: number }[] = [];
  /** The call whose outcome has started this turn. */
  #origin: Operation | undefined;
  /** The readers of that step, if it had lost a race. */
  #loser: Readers | undefined;
  /** How often this turn has called `now`, `random` and `uuid`. */
  readonly #valuesInTurn = new Map<string, number>();
  /** The time of the latest outcome. */
  #nowMs: number | undefined;
  /** The number of records that have been applied, and their length as JSON. */
  #recordCount = 0;
  #journalLength = 0;
  /**
   * The count and length of the steps' `started` records. They do not count towards the limits, because a stored
   * journal may lack them.
   */
  readonly #starts = { count: 0, length: 0 };
  /** How often the function has used each step name. */
  readonly #nameCounts = new Map<string, number>();
  /** The recorded results of `now`, `random` and `uuid`. */
  readonly #values = new Map<string, number | string>();
  readonly #storedDraws = new StoredDraws();
  /** The earliest time in the stored records. */
  #firstStoredMs = Infinity;
  readonly #storedPatches = new Set<string>();
  /** The results of the function's calls of `patched` and `deprecatePatch`. */
  readonly #patches = new Map<string, boolean>();
  /** The length of the journal when the attempt started, not counting values and patches at its end. */
  #storedRecords = 0;

  constructor(private readonly listener: FunctionListener) {}

  get recordCount(): number {
    return this.#recordCount;
  }

  /**
   * Reads the values and patches of the stored records before those are applied. A value's record can come later than
   * the turn that uses it.
   */
  preview(stored: readonly JournalRecord[]): void {
    const lastProgress = stored.findLastIndex(({ type }) => type !== 'value' && type !== 'patch');
    this.#storedRecords = this.#recordCount + lastProgress + 1;
    this.#storedDraws.read(stored);
    for (const record of stored) {
      const timed = record.type === 'earlier' ? record.outcome : record;
      if (timed !== undefined && 'atMs' in timed) this.#firstStoredMs = Math.min(this.#firstStoredMs, timed.atMs);
      if (record.type === 'value') this.#values.set(record.key, record.value);
      else if (record.type === 'patch') this.#storedPatches.add(record.name);
    }
  }

  /** Whether stored records remain to be applied. An earlier execution has then finished the current turn. */
  get isReplaying(): boolean {
    return this.#recordCount < this.#storedRecords;
  }

  /** Says which limit the journal has exceeded, if any. */
  get exceededLimit(): string | undefined {
    const { records, journalLength } = DURABLE_LIMITS;
    if (this.#recordCount - this.#starts.count > records) return `${records} records`;
    return this.#journalLength - this.#starts.length > journalLength
      ? `${journalLength} characters of JSON`
      : undefined;
  }

  /** Must be called for each record, in the order of the journal. */
  count(record: JournalRecord): void {
    this.#recordCount++;
    const length = jsonLength(record);
    this.#journalLength += length;
    if (record.type !== 'started' || record.kind !== 'step') return;
    this.#starts.count++;
    this.#starts.length += length;
  }

  /**
   * Returns why the run must fail whatever the function wants, if it must. For example, it has returned without awaiting
   * a step. That is only a suspicion, so the run keeps its effects: they may be a good order.
   */
  mistake(open: ReadonlyMap<string, Operation>): Pick<Stopped, 'reason' | 'keepsEffects'> | undefined {
    const suspicion =
      this.#lostWork.unsafeFailure?.reason ?? (this.end?.type === 'threw' ? undefined : this.#suspicion(open));
    if (suspicion !== undefined) return { reason: suspicion, keepsEffects: true };
    if (this.end?.type === 'threw') return undefined;
    // A loser's effect is certainly unwanted. A rollback is then right, unless it would refund a shipment.
    const reason = this.end
      ? this.effects.whyUnsafe(open, this.#isChild || this.end.type === 'continued')
      : this.effects.whyNotToGoOn(open, this.#failures);
    if (reason === undefined) return undefined;
    return this.effects.hasIrreversible(open) ? { reason, keepsEffects: true } : { reason };
  }

  #suspicion(open: ReadonlyMap<string, Operation>): string | undefined {
    const lost = this.#lostWork;
    const { reason } = this.#staleSignals;
    if (this.end === undefined) return reason ?? lost.whileRunning(open) ?? this.effects.unclaimed.whyNotToGoOn(open);
    const unhandled = [...(this.#owner?.unhandled.values() ?? [])];
    return reason ?? lost.atEnd(open, unhandled) ?? this.effects.whyUndecided(open, lost.excusedSignals);
  }

  /** Whether the function has thrown because the result of work without an `undo` could not be stored. */
  get hasThrownForSuccess(): boolean {
    const handled = new Set(this.handledPositions);
    return this.#failures.some(
      ({ outcome, hasUndo, position }) => outcome.hasSucceeded && !hasUndo && !handled.has(position),
    );
  }

  /** Finds a signal that a function which has ended should have seen. It may still be in the inbox of `waits`. */
  unreadSignal(open: ReadonlyMap<string, Operation>, waits: Waits): UnreadSignal | undefined {
    if (this.end === undefined) return undefined;
    // A run that continues as new keeps its inbox.
    const buffered = this.end.type === 'returned' ? this.#lostWork.bufferedSignal(waits.signals, open) : undefined;
    return buffered ?? this.lostSignals[0];
  }

  get lostSignals(): UnreadSignal[] {
    return this.#lostWork.lostSignals();
  }

  /** The names of the signals that the function has read, but was stopped before it could act on. */
  interruptedSignals(open: ReadonlyMap<string, Operation>): string[] {
    const waits = [...this.#lostWork.waitsWithoutWork, this.effects.unansweredSignal(open)];
    return waits.flatMap((wait) => wait?.signalName ?? []);
  }

  ended(operation: Operation): void {
    this.effects.ended(operation);
    this.#lostWork.ended(operation);
    // The function's end has stopped this child, so its outcome is never delivered.
    if (this.end !== undefined && operation.outcome.hasReversed) this.#staleSignals.delivered(operation);
  }

  /** Returns why the run must not succeed on a signal that it has read, or pass the buffered `signals` to a new journal. */
  whyStale(signals: Waits['signals']): string | undefined {
    if (this.#staleSignals.reason !== undefined || this.end?.type !== 'continued') return this.#staleSignals.reason;
    const { optionalSignals } = this.#lostWork;
    return this.#staleSignals.whyNotToPassOn(signals.filter(({ body }) => !optionalSignals.has(body.name)));
  }

  allowUnread(name: string): void {
    this.#lostWork.optionalSignals.add(name);
  }

  /**
   * Lets the losers of races go on. Call this when nothing else can resume the function: it must be waiting for a loser
   * in a way that the engine cannot see. Returns false if no loser had stopped.
   */
  releaseLosers(open: ReadonlyMap<string, Operation>): boolean {
    if (this.end !== undefined || this.isInTurn) return false;
    const held = [...open.values()].filter(({ isHeld }) => isHeld);
    for (const operation of held) [operation.loser, operation.isReleased] = [undefined, true];
    return this.#races.releaseLosers() || held.length > 0;
  }

  /**
   * The positions of the failures that the function has handled, or undefined if nothing has failed. A failure is
   * handled if the function has awaited it, has requested another operation since it came, and has not thrown it. For
   * example, the function catches the failure of `charge`, and calls the step `sendInvoice` instead.
   */
  get handledPositions(): number[] | undefined {
    if (this.#failures.length === 0) return undefined;
    const thrown = withCauses(this.end?.type === 'threw' ? this.end.error : undefined);
    const unsafe = this.#lostWork.unsafeFailure?.call;
    // The function has done without a child that lost a race, but it wanted one whose `Promise.all` rejected.
    const isPassed = (one: Operation, index: number): boolean =>
      one.isCancelledLoser ? one.readers.lostRaces.length > 0 : index < this.#failuresBeforeLastCall;
    const passed = this.#failures.filter(
      (one, index) => isPassed(one, index) && !this.#unread.has(one) && one !== unsafe && !one.hasFailedWithEffect,
    );
    return passed.filter(({ error }) => error === undefined || !thrown.has(error)).map(({ position }) => position);
  }

  /** The failures that no code was awaiting when they came. `readIn` is absent if they are still not awaited. */
  get awaitedLater(): NonNullable<Stopped['awaitedLater']> {
    return [...this.#readLater, ...[...this.#unread].map(({ position }) => ({ turn: position }))];
  }

  /** The position of the outcome on whose delivery a race first rejected, or left unfinished work behind. */
  get rejectedIn(): number | undefined {
    const { gaveUpTurn } = this.#races;
    return gaveUpTurn === Infinity ? undefined : positionDeliveredIn(gaveUpTurn);
  }

  /** Whether `error` comes from a step that has failed in this run, and not in the run that it retries. */
  isNewFailure(error: unknown): boolean {
    const thrown = withCauses(error);
    return this.#failures.some((one) => !one.isKept && one.error !== undefined && thrown.has(one.error));
  }

  /** Runs turn 1. */
  start({ runId, isResumed, isNew = !isResumed, isContinued }: DurablePort, call: () => unknown): Promise<void> {
    const owner = new FunctionOwner(`the durable function of run ${runId}`, this.#races);
    this.#owner = owner;
    this.#isChild = isChildRunId(runId);
    this.effects.hasPast = isContinued === true;
    this.#isTurnNew = isNew && this.#storedRecords === 0;
    return this.#runTurn(1, () => {
      let result: unknown;
      new Promise((resolve) => resolve((result = runUserCode(owner, call)))).then(
        (value) => this.#finish({ type: 'returned', value }, pastOf(result, this.#races.causes)),
        (error: unknown) => this.#finish({ type: 'threw', error }),
      );
    });
  }

  /** Runs the turn that gives the function this operation's outcome. */
  deliver(operation: Operation): Promise<void> {
    const { earlier, outcome: ended } = operation;
    // In a retry, a turn of the earlier run is repeated. The function must see the same `shouldContinueAsNew` as then.
    const isRepeated = earlier?.turn !== undefined;
    this.#nowMs = Math.max(this.#nowMs ?? 0, ended.atMs);
    this.shouldContinueAsNew = isRepeated
      ? earlier.isLong === true
      : isLongJournal(this.#recordCount, this.#journalLength);
    this.#isTurnNew = !isRepeated && this.#recordCount > this.#storedRecords;
    this.#origin = operation;
    this.mayHaveReadSignal ||= ended.kind === 'call' || (ended.kind === 'signal' && ended.value !== undefined);
    this.hasValues ||= hasHarmlessResult(ended);
    if (isWork(operation)) this.#races.openWorkCount--;
    if (isFailure(ended)) this.#failures.push(operation);
    this.#loser = operation.readers.isAbandoned ? operation.readers : undefined;
    this.#races.asyncEntrants.turnStarted(operation);
    // Code that awaits a signal can be a listener only if other code is waiting too.
    const mayBeListener = --this.#openCount > 0 && ended.messageId !== undefined && operation.readers.isAwaitedAlone;
    const deadEnd = mayBeListener ? followToDeadEnd(operation.readers, this.#owner) : undefined;
    const delivered = (): void => {
      this.#loser = undefined;
      const isIgnored = deadEnd?.();
      const hasReacted = this.#callsInTurn.length > 0 || this.end?.type === 'continued';
      this.#lostWork.delivered(operation, hasReacted, this.end === undefined ? isIgnored : undefined);
      if (ended.messageId !== undefined) this.#lostWork.answered(operation, this.#callsInTurn);
      this.#staleSignals.delivered(operation);
      this.effects.delivered(operation);
      if (ended.error !== undefined && !operation.readers.isRead) this.#unread.add(operation);
    };
    return this.#runTurn(operation.deliveredInTurn, () => operation.deliver(ended), delivered, operation);
  }

  /**
   * Creates the operation for a call of the function, and returns its promise. A call outside any turn is *late*: the
   * function has awaited something other than an operation, such as a timer.
   */
  request(name: string, request: Request): Promise<unknown> {
    const count = (this.#nameCounts.get(name) ?? 0) + 1;
    this.#nameCounts.set(name, count);
    const operation = new Operation(stepIdOf(name, count), request);
    operation.follow(this.#origin);
    if (this.#races.mayHaveOutrunWork) operation.cause = this.#origin;
    operation.calledInTurn = this.#turnNumber;
    operation.loser = this.#loser;
    operation.readers.listener = this.#races.asyncEntrants;
    this.#callsInTurn.push(operation);
    operation.past = this.#races.causes.current;
    this.#openCount++;
    if (isWork(operation)) this.#races.openWorkCount++;
    this.#failuresBeforeLastCall = this.#failures.length;
    const isLate = !this.isInTurn;
    if (isLate) this.#openTurn(() => this.listener.changed());
    if (this.end === undefined) this.listener.requested(operation, isLate);
    return operation.promise;
  }

  nowMs(): number {
    // A call that a deploy has added must not get a time after the stored outcomes, or it would raise their times too.
    return (this.#nowMs ??= this.recorded('now', () => Math.min(this.listener.nowMs(), this.#firstStoredMs)));
  }

  /** The method that the journal has more values of than this turn has drawn. A thrown error may end a turn early. */
  get underdrawn(): string | undefined {
    return this.end?.type === 'threw' ? undefined : this.#storedDraws.leftOver(this.#turnNumber, this.#valuesInTurn);
  }

  /**
   * Returns the stored result of a call of `now`, `random` or `uuid`, or makes and records one. The second `uuid` of
   * turn 3 has the key `uuid 3.2`. The key includes the turn, so a call that a deploy adds does not shift the values of
   * later turns.
   */
  recorded<Value extends number | string>(method: string, make: () => Value): Value {
    const count = (this.#valuesInTurn.get(method) ?? 0) + 1;
    this.#valuesInTurn.set(method, count);
    this.hasValues ||= method !== 'now';
    const key = `${method} ${this.#turnNumber}.${count}`;
    const stored = this.#values.get(key);
    if (stored !== undefined) return stored as Value;
    const value = make();
    if (this.#storedDraws.isFinal(method, this.#turnNumber)) this.listener.overdrew(method);
    else this.listener.decided({ type: 'value', key, value });
    return value;
  }

  /** A run takes the new branch if its journal has the patch, or if no old code can have reached this call. */
  patched(name: string, isDeprecated: boolean): boolean {
    const known = this.#patches.get(name);
    if (known !== undefined) return known;
    const isStored = this.#storedPatches.has(name);
    // `patched` needs a new turn, because an older release that had this turn may have started a step without a record.
    // `deprecatePatch` has no old branch, so it only needs the replay to be over.
    const isPatched = isStored || (isDeprecated ? !this.isReplaying : this.#isTurnNew && !this.listener.isBehind());
    this.#patches.set(name, isPatched);
    if (isPatched && !isStored) this.listener.decided({ type: 'patch', name, ...(isDeprecated && { isDeprecated }) });
    return isPatched;
  }

  /** Whether the function has passed this patch without a call, so that it may be on the old branch. */
  lacksPatch(patch: Patch): boolean {
    return patch.isDeprecated !== true && !this.#patches.has(patch.name) && !isFormatMark(patch);
  }

  continueAsNew(input: StoredValue): void {
    this.#finish({ type: 'continued', input });
  }

  #finish(end: FunctionEnd, past = this.#races.causes.current): void {
    if (this.end === undefined) this.effects.unknown.end = past;
    this.end ??= end;
    this.listener.changed();
  }

  /** Runs one turn: `resume` lets the function go on, and `ended` is called once it waits again. */
  #runTurn(number: number, resume: () => void, ended?: () => void, delivered?: Operation): Promise<void> {
    this.#turnNumber = number;
    this.#callsInTurn = [];
    this.#races.turnNumber = number;
    this.#races.causes.turnStarted(this.#owner, delivered);
    this.#races.delivered = delivered?.readers;
    this.#races.settledLoser = this.#races.settledBranch = undefined;
    this.#races.isTurnOfWait = delivered !== undefined && !isWork(delivered);
    if (this.#valuesInTurn.size > 0) this.#valuesInTurn.clear();
    return new Promise((resolve) => {
      this.#openTurn(() => resolve(ended?.()), delivered);
      resume();
    });
  }

  /** Moves the failures that this turn has awaited from `#unread` to `#readLater`. */
  #noteReads(): void {
    for (const failure of this.#unread)
      if (failure.readers.isRead && this.#unread.delete(failure))
        this.#readLater.push({ turn: failure.position, readIn: positionDeliveredIn(this.#turnNumber) });
  }

  #openTurn(ended: () => void, delivered?: Operation): void {
    this.isInTurn = true;
    turnOpened();
    const endTurn = (): void => {
      turnEnded();
      this.isInTurn = false;
      // A loser cannot end the function, or go on after its own end. So other code has awaited this outcome.
      const hasResumedOther = this.end !== undefined || (this.#races.settledLoser && this.#callsInTurn.length > 0);
      if (hasResumedOther && delivered?.hadLost) delivered.readers.reclaim();
      this.#races.causes.turnEnded(this.#owner);
      this.#races.asyncEntrants.turnEnded(delivered && this.#races.entrantResumedBy(delivered.readers));
      if (this.#unread.size > 0) this.#noteReads();
      ended();
    };
    // A tick that is queued by a microtask runs after all other microtasks. Node's `queueMicrotask` is slower.
    void Promise.resolve().then(() => nextTick(endTurn));
  }
}

/** The inverse of `Operation.deliveredInTurn`. It is 0 for the start of the function. */
function positionDeliveredIn(turn: number): number {
  return turn - 1;
}

/** The error, its causes, and the errors of an AggregateError, at any depth. It calls no getter. */
function withCauses(error: unknown): ReadonlySet<unknown> {
  const found = new Set([error]);
  for (const one of found) {
    if (!isError(one)) continue;
    const inner = ['cause', 'errors'].flatMap((name): unknown => Object.getOwnPropertyDescriptor(one, name)?.value);
    for (const cause of inner) found.add(cause);
  }
  return found;
}
