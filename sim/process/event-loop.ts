import { AsyncResource } from 'node:async_hooks';
import { forgetDue, newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import { tripGuard } from '../guard/guard.js';
import { IO, TIMER } from '../guard/remedies.js';

/** All keys have the same number of digits, so that they sort like numbers. */
const FIRST_KEY = 1e9;

/** Keeps a process running while it is open and referenced, like one of libuv's handles. */
export class Handle {
  private isOpen = false;
  private isReferenced = true;

  constructor(private readonly loop: { referenced: number }) {}

  get hasRef(): boolean {
    return this.isReferenced;
  }

  setRef(isReferenced: boolean): void {
    this.update(this.isOpen, isReferenced);
  }

  setOpen(isOpen: boolean): void {
    this.update(isOpen, this.isReferenced);
  }

  private update(isOpen: boolean, isReferenced: boolean): void {
    this.loop.referenced += Number(isOpen && isReferenced) - Number(this.isOpen && this.isReferenced);
    this.isOpen = isOpen;
    this.isReferenced = isReferenced;
  }
}

/** A function that the event loop will call. It sees the `AsyncLocalStorage` values of the code that created it. */
export class Callback extends Handle {
  readonly resource = new AsyncResource('SimulatedCallback');
  /** Identifies the callback in the event loop while it is scheduled. */
  key: string | undefined;
  /** The phase of Node's event loop in which the callback runs. */
  phase: 'timers' | 'poll' | 'close' = 'poll';
  /** Whether Node gets the result from a single request to its thread pool. */
  isPoolResult = false;
  /** The delay with which it was last scheduled, and how often it has been scheduled. */
  delayUs = 0;
  scheduleCount = 0;

  /** @param cause Says why the function is called, such as `setTimeout(100)`. It is shown in explanations. */
  constructor(
    loop: CallbackQueue,
    readonly cause: string,
    readonly run: () => void,
  ) {
    super(loop);
  }
}

/** Orders callbacks by their due times. It only queues them. Its owner takes and runs them. */
export class CallbackQueue {
  /** The number of handles that keep the process running. */
  referenced = 0;
  protected readonly scheduled = new Map<string, Callback>();
  protected readonly dueTimesUs = newDueTimes();
  private sequence = FIRST_KEY;

  constructor(protected readonly nowUs: () => number) {}

  /** When the next callback is due, or Infinity. */
  get nextDueUs(): number {
    return nextDue(this.dueTimesUs) ?? Infinity;
  }

  /** Calls a function after a delay. Until then it keeps the process running, unless it is unreferenced. */
  after(delayUs: number, cause: string, run: () => void, phase: Callback['phase'] = 'poll'): Callback {
    const callback = new Callback(this, cause, run);
    callback.phase = phase;
    this.reschedule(callback, delayUs);
    return callback;
  }

  /** Schedules a callback again, whether or not it has run. */
  reschedule(callback: Callback, delayUs: number): void {
    // The delay is at least 1 µs, so that a chain of callbacks cannot stop the clock.
    setDue(this.dueTimesUs, this.add(callback), this.nowUs() + Math.max(1, Math.round(delayUs)));
  }

  cancel(callback: Callback): void {
    if (callback.key === undefined) return;
    forgetDue(this.dueTimesUs, callback.key);
    this.scheduled.delete(callback.key);
    callback.key = undefined;
    callback.setOpen(false);
  }

  openHandle(): Handle {
    const handle = new Handle(this);
    handle.setOpen(true);
    return handle;
  }

  take(): Callback | undefined {
    const key = takeDue(this.dueTimesUs, this.nowUs());
    const callback = key === undefined ? undefined : this.scheduled.get(key);
    if (callback !== undefined) this.cancel(callback);
    return callback;
  }

  protected add(callback: Callback): string {
    tripGuard(callback.cause, callback.phase === 'timers' ? TIMER : IO);
    this.cancel(callback);
    // Callbacks with the same due time are ordered by key.
    const key = String(this.sequence++);
    callback.key = key;
    callback.setOpen(true);
    this.scheduled.set(key, callback);
    return key;
  }
}

/** The event loop of a process or a thread. `PhasedLoop` implements it. */
export interface EventLoop extends CallbackQueue {
  /** Whether the callback of a socket can run right now. Otherwise it must be scheduled. */
  readonly isPolling: boolean;
  /** Whether the loop waits for more than a future timer. */
  readonly isWorking: boolean;
  /** When the loop last handled I/O, or ran late. */
  readonly lastDelayUs: number;
  /** The last timer that fired, among those that keep the process running. */
  readonly lastTimer: { readonly firedUs: number; readonly delayUs: number } | undefined;
  /** The timers that have not fired yet. */
  timers(): readonly ScheduledTimer[];
  /** Calls a function in the next check phase, as `setImmediate` does. */
  immediately(cause: string, run: () => void): Callback;
  startSocketCallback(): void;
  /** Called when a callback and its microtasks have run. */
  finishCallback(cause: string): void;
}

export type ScheduledTimer = readonly [timer: Callback, dueUs: number];
