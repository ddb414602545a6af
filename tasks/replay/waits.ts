import { assert } from '../../runtime/assert.js';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import type { InboxMessage } from '../../scheduler/durable/index.js';
import type { Operation } from './operation.js';

type MessageOf<Kind> = InboxMessage & { readonly body: { readonly kind: Kind } };
type SignalMessage = MessageOf<'signal'>;
type ChildMessage = MessageOf<'child-ended'>;

/** A wait that can end. Without a message, its time has come. */
export interface ReadyWait {
  readonly operation: Operation;
  readonly message?: SignalMessage | ChildMessage;
}

/**
 * The operations that are waiting: sleeps, `waitFor` calls, children, and steps between two attempts. A wait ends at
 * its deadline, or with a message from the run's inbox, which is a signal or the outcome of a child.
 */
export class Waits {
  /** Set once cancellation has been requested. */
  cancelReason: string | undefined;
  /** The highest sequence of the messages received. */
  seen = 0;
  readonly #due = newDueTimes();
  /** Every waiting operation, and its id in `#due`. */
  readonly #timerIds = new Map<Operation, string>();
  readonly #byTimerId = new Map<string, Operation>();
  readonly #bySignalName = new Map<string, Set<Operation>>();
  readonly #byChildRunId = new Map<string, Operation>();
  readonly #receivedIds = new Set<string>();
  /** The messages that have not been taken, oldest first. */
  readonly #messages = new Set<SignalMessage | ChildMessage>();
  /** The `waitFor` calls that have lost a race. They neither take a signal nor time out until they are awaited again. */
  readonly #abandoned = new Set<Operation>();
  #added = 0;
  /** Whether the last `takeReady` held back a signal that was next, because `takesSignals` was false. */
  holdsSignal = false;

  get operations(): Iterable<Operation> {
    return this.#timerIds.keys();
  }

  get size(): number {
    return this.#timerIds.size;
  }

  get abandonedCount(): number {
    return this.#abandoned.size;
  }

  /** Whether a child could still be open when another wait ends. */
  get racesChildren(): boolean {
    return this.#byChildRunId.size > 0 && this.size > 1;
  }

  get awaitsChildren(): boolean {
    return this.#byChildRunId.size > 0;
  }

  get awaitsMessages(): boolean {
    return this.#byChildRunId.size + this.#bySignalName.size > 0;
  }

  get nextDueMs(): number | undefined {
    return nextDue(this.#due);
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
    if (message.body.kind === 'cancel') this.cancelReason ??= message.body.reason;
    else this.#messages.add(message as SignalMessage | ChildMessage);
  }

  add(operation: Operation, untilMs: number | undefined): void {
    if (operation.kind === 'signal') {
      // When the `waitFor` loses a race or is awaited again, move it into or out of `#abandoned`.
      operation.readers.changed = () => {
        this.remove(operation);
        this.add(operation, untilMs);
      };
      if (operation.readers.isAbandoned) return void this.#abandoned.add(operation);
    }
    // Waits with the same deadline end in the string order of their ids. Padding makes that the order of addition.
    const id = (this.#added++).toString(36).padStart(6, '0');
    this.#timerIds.set(operation, id);
    this.#byTimerId.set(id, operation);
    if (untilMs !== undefined) setDue(this.#due, id, untilMs);
    const { request, started } = operation;
    if (started?.runId !== undefined) this.#byChildRunId.set(started.runId, operation);
    if (request.kind !== 'signal') return;
    this.#bySignalName.set(request.name, (this.#bySignalName.get(request.name) ?? new Set()).add(operation));
  }

  remove(operation: Operation): void {
    operation.readers.changed = undefined;
    this.#abandoned.delete(operation);
    const id = this.#timerIds.get(operation);
    if (id === undefined) return;
    this.#timerIds.delete(operation);
    this.#byTimerId.delete(id);
    forgetDue(this.#due, id);
    const { request, started } = operation;
    if (started?.runId !== undefined) this.#byChildRunId.delete(started.runId);
    if (request.kind !== 'signal') return;
    const waiters = this.#bySignalName.get(request.name);
    assert(waiters !== undefined, 'a waitFor is listed under its name');
    waiters.delete(operation);
    if (waiters.size === 0) this.#bySignalName.delete(request.name);
  }

  /**
   * Removes and returns the wait that became ready first. A worker may resume a run long after both a deadline and a
   * signal, so the order depends on when they happened, and not on when they are noticed. A signal wins a tie.
   */
  takeReady(nowMs: number, takesSignals: boolean): ReadyWait | undefined {
    // With `takesSignals` false, a signal whose turn has come stays buffered, and nothing may overtake it.
    const first = this.#firstAwaitedMessage();
    // A deadline comes first only if it is at least 1 ms before the message.
    const timerId = takeDue(this.#due, Math.min(nowMs, (first?.message.atMs ?? Infinity) - 1));
    this.holdsSignal = timerId === undefined && first?.message.body.kind === 'signal' && !takesSignals;
    if (this.holdsSignal) return undefined;
    const ready = timerId === undefined ? first : this.#dueWait(timerId);
    if (ready === undefined) return undefined;
    if (ready.message !== undefined) this.#messages.delete(ready.message);
    this.remove(ready.operation);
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

  #dueWait(timerId: string): ReadyWait {
    const operation = this.#byTimerId.get(timerId);
    assert(operation !== undefined, 'each timer has an operation');
    return { operation };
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
