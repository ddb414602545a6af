import { required } from '../../runtime/assert.js';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import type { InboxMessage } from '../../scheduler/durable/index.js';
import { droppedSignals } from '../../scheduler/model/index.js';
import type { Operation } from './operation.js';

type MessageOf<Kind> = InboxMessage & { readonly body: { readonly kind: Kind } };
export type SignalMessage = MessageOf<'signal'>;
type ChildMessage = MessageOf<'child-ended'>;

/** A wait that can end. Without a message, its time has come. */
export interface ReadyWait {
  readonly operation: Operation;
  readonly message?: SignalMessage | ChildMessage;
}

/**
 * The operations that are waiting: sleeps, `waitFor` calls, children, and steps between two attempts. A wait ends at
 * its deadline, or with a message from the run's inbox, which is a signal or the outcome of a child.
 *
 * Waits end in the order in which their deadlines and messages happened, not in the order in which a worker notices
 * them. For example, a `waitFor` times out at 10:00, and a worker resumes the run only at 11:00. A signal from 9:59
 * still ends the wait. A signal from 10:01 does not, and stays in the inbox for the next `waitFor`.
 */
export class Waits {
  /** Set once cancellation has been requested. */
  cancelReason: string | undefined;
  /** How far the inbox has been read: the highest `sequence` of the messages received. */
  seen = 0;
  /** Whether the last `takeReady` stopped at a signal that it was not allowed to take. */
  holdsSignal = false;
  readonly #due = newDueTimes();
  /** Every waiting operation, and its timer id. The id is in `#due` if the operation has a deadline. */
  readonly #timerIds = new Map<Operation, string>();
  readonly #byTimerId = new Map<string, Operation>();
  readonly #bySignalName = new Map<string, Set<Operation>>();
  readonly #byChildRunId = new Map<string, Operation>();
  readonly #receivedIds = new Set<string>();
  /** The messages that have not been taken, oldest first. */
  readonly #messages = new Set<SignalMessage | ChildMessage>();
  /** The losers of races. Until it is awaited again, a `waitFor` cannot end, and a step starts no further attempt. */
  readonly #abandoned = new Set<Operation>();
  /** The sleeps, `waitFor` calls and children that `takeReady` has returned, until their outcomes are applied. */
  readonly #ending = new Set<Operation>();
  #cancelSequence = 0;
  #nextTimerNumber = 0;

  get operations(): Iterable<Operation> {
    return this.#timerIds.keys();
  }

  get size(): number {
    return this.#timerIds.size;
  }

  /** Whether `takeReady` has nothing to do. */
  get isIdle(): boolean {
    return this.size === 0 && !this.holdsSignal;
  }

  get abandoned(): ReadonlySet<Operation> {
    return this.#abandoned;
  }

  /** Whether the function is about to get the outcome of a wait. */
  get isEnding(): boolean {
    return this.#ending.size > 0;
  }

  /** Whether a child could still be open when another wait ends. */
  get racesChildren(): boolean {
    return this.#byChildRunId.size > 0 && this.size > 1;
  }

  get awaitsChildren(): boolean {
    return this.#byChildRunId.size > 0;
  }

  get nextDueMs(): number | undefined {
    return nextDue(this.#due);
  }

  /** The signals that no wait has taken, oldest first. */
  get signals(): IteratorObject<SignalMessage> {
    return this.#messages.values().filter((message): message is SignalMessage => message.body.kind === 'signal');
  }

  get isInboxEmpty(): boolean {
    return this.#messages.size === 0 && this.cancelReason === undefined;
  }

  /** The names of the signals that are lost if the run ends now. */
  get dropped(): string[] {
    return droppedSignals(this.#messages, this.#cancelSequence);
  }

  /** The signals with this name that are lost if the run ends now. */
  droppedOf(name: string): SignalMessage[] {
    return this.signals.filter((one) => droppedSignals([one], this.#cancelSequence).includes(name)).toArray();
  }

  /** Whether a deadline has passed, but a message that came before it may not have reached this worker yet. */
  mayLackMessage(nowMs: number, inboxReadMs: number): boolean {
    const { nextDueMs = Infinity } = this;
    return this.#byChildRunId.size + this.#bySignalName.size > 0 && nextDueMs <= nowMs && nextDueMs > inboxReadMs;
  }

  /** Whether a sleep or a `waitFor` can end now, or is ending. It need not have started. */
  isDue(operation: Operation, nowMs: number): boolean {
    const { request, started } = operation;
    if (request.kind === 'sleep') return (started?.untilMs ?? request.untilMs(nowMs)) <= nowMs;
    if (request.kind !== 'signal') return false;
    const untilMs = started?.untilMs ?? nowMs + (request.timeoutMs ?? Infinity);
    if (untilMs <= nowMs || this.#ending.has(operation)) return true;
    return this.#messages.values().some(({ body }) => body.kind === 'signal' && body.name === request.name);
  }

  /** Forgets the messages, because another worker may have consumed them. */
  clearInbox(): void {
    this.seen = 0;
    this.#receivedIds.clear();
    this.#messages.clear();
  }

  receive(message: InboxMessage): void {
    if (this.#receivedIds.has(message.id)) return;
    this.#receivedIds.add(message.id);
    this.seen = Math.max(this.seen, message.sequence);
    if (message.body.kind !== 'cancel') return void this.#messages.add(message as SignalMessage | ChildMessage);
    this.cancelReason ??= message.body.reason;
    this.#cancelSequence = message.sequence;
  }

  add(operation: Operation, untilMs: number | undefined): void {
    const { canBeSetAside, readers } = operation;
    if (!canBeSetAside) return this.#startWaiting(operation, untilMs);
    // It moves into `#abandoned` when it loses a `Promise.race`, and out again if the function awaits it later.
    readers.changed = () => {
      this.remove(operation);
      this.add(operation, untilMs);
    };
    if (readers.isAbandoned) this.#abandoned.add(operation);
    else this.#startWaiting(operation, untilMs);
  }

  remove(operation: Operation): void {
    operation.readers.changed = undefined;
    this.#abandoned.delete(operation);
    this.#ending.delete(operation);
    const id = this.#timerIds.get(operation);
    if (id === undefined) return;
    this.#timerIds.delete(operation);
    this.#byTimerId.delete(id);
    forgetDue(this.#due, id);
    const { request, started } = operation;
    if (started?.runId !== undefined) this.#byChildRunId.delete(started.runId);
    if (request.kind !== 'signal') return;
    const waiters = required(this.#bySignalName.get(request.name), 'the list of waiters for a signal');
    waiters.delete(operation);
    if (waiters.size === 0) this.#bySignalName.delete(request.name);
  }

  /**
   * Removes and returns the wait that became ready first.
   * @param holds If a signal is next and this is true for its wait, it stays in the inbox, and no later wait overtakes it.
   */
  takeReady(nowMs: number, holds: (wait: Operation) => boolean): ReadyWait | undefined {
    const byMessage = this.#firstAwaitedMessage();
    // A message wins a tie, so a deadline comes first only if it is at least 1 ms earlier.
    const dueByMs = byMessage === undefined ? nowMs : Math.min(nowMs, byMessage.message.atMs - 1);
    const ready = this.#takeDue(dueByMs) ?? byMessage;
    this.holdsSignal = ready?.message?.body.kind === 'signal' && holds(ready.operation);
    if (ready === undefined || this.holdsSignal) return undefined;
    if (ready.message !== undefined) this.#messages.delete(ready.message);
    this.remove(ready.operation);
    if (!ready.operation.runsCode) this.#ending.add(ready.operation);
    return ready;
  }

  /**
   * Removes the outcomes of children that no call waits for, and returns their message ids. The run started those
   * children before a `continueAsNew`.
   */
  takeObsolete(): string[] {
    const obsolete = [...this.#messages].filter((one) => one.body.kind !== 'signal' && !this.#waiterOf(one));
    for (const message of obsolete) this.#messages.delete(message);
    return obsolete.map(({ id }) => id);
  }

  #startWaiting(operation: Operation, untilMs: number | undefined): void {
    // Waits with the same deadline end in the string order of their ids. Padding makes that the order of addition.
    const id = (this.#nextTimerNumber++).toString(36).padStart(6, '0');
    this.#timerIds.set(operation, id);
    this.#byTimerId.set(id, operation);
    if (untilMs !== undefined) setDue(this.#due, id, untilMs);
    const { request, started } = operation;
    if (started?.runId !== undefined) this.#byChildRunId.set(started.runId, operation);
    if (request.kind === 'signal') getOrInsert(this.#bySignalName, request.name, () => new Set()).add(operation);
  }

  #takeDue(byMs: number): ReadyWait | undefined {
    const id = takeDue(this.#due, byMs);
    return id === undefined ? undefined : { operation: required(this.#byTimerId.get(id), 'the operation of a timer') };
  }

  #firstAwaitedMessage(): Required<ReadyWait> | undefined {
    if (this.#timerIds.size === 0) return undefined;
    for (const message of this.#messages) {
      const operation = this.#waiterOf(message);
      if (operation !== undefined) return { operation, message };
    }
    return undefined;
  }

  #waiterOf({ body }: SignalMessage | ChildMessage): Operation | undefined {
    if (body.kind === 'child-ended') return this.#byChildRunId.get(body.executionId);
    const [oldest] = this.#bySignalName.get(body.name) ?? [];
    return oldest;
  }
}
