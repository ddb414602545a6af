import {
  forgetDue,
  newDueTimes,
  nextDue,
  setDue,
  takeDue,
  type DueTimes,
} from '../../../runtime/collections/timer-heap.js';
import { Callback, CallbackQueue, type EventLoop, type ScheduledTimer } from '../event-loop.js';
import { FileSystem } from '../fs/file-system.js';
import type { OperatingSystem } from '../process.js';
import { Durations } from '../durations.js';
import { TimerHistory } from './timer-history.js';

const NEXT_PHASE = {
  start: 'timers',
  timers: 'waiting',
  waiting: 'poll',
  poll: 'check',
  check: 'close',
  close: 'timers',
} as const;

/**
 * Orders callbacks by the phases of Node's event loop: timers, I/O, immediates and close callbacks. Each phase runs only the
 * callbacks that were due when it started, however long they take. `addPoolResults` is the one exception.
 */
export class PhasedLoop extends CallbackQueue implements EventLoop {
  lastDelayUs = -Infinity;
  lastTimer: EventLoop['lastTimer'];
  private phase: keyof typeof NEXT_PHASE = 'start';
  /** The rest of the current phase, last first. */
  private batch: string[] = [];
  private readonly timersUs = newDueTimes();
  private immediates: string[] = [];
  private closing: string[] = [];
  private isInSocketCallback = false;
  /**
   * Node collects the thread pool's results once per poll phase. After any callback that is not a socket's, it may
   * already have done so.
   */
  private mayHaveCollectedPool = false;
  private readonly durations: Durations;
  private readonly history: TimerHistory;

  constructor(private readonly system: OperatingSystem) {
    super(() => system.nowUs);
    this.durations = system.device(Durations);
    this.history = system.device(TimerHistory);
  }

  override get nextDueUs(): number {
    if (this.hasQueuedWork) return this.nowUs();
    return Math.min(nextDue(this.dueTimesUs) ?? Infinity, nextDue(this.timersUs) ?? Infinity);
  }

  get isPolling(): boolean {
    return !this.system.isBusy && !this.hasQueuedWork;
  }

  get isWorking(): boolean {
    return this.dueTimesUs.timesMs.size > 0 || this.nextDueUs <= this.nowUs();
  }

  timers(): readonly ScheduledTimer[] {
    return [...this.timersUs.timesMs].map(([key, dueUs]) => [this.scheduled.get(key)!, dueUs]);
  }

  override reschedule(callback: Callback, delayUs: number): void {
    if (callback.phase === 'poll') return super.reschedule(callback, delayUs);
    if (callback.phase === 'close') return void this.closing.push(this.add(callback));
    callback.delayUs = Math.round(delayUs);
    if (++callback.scheduleCount === 1) {
      const extraUs = this.durations.extraUsBeforeTimer();
      // The file system undoes the callback's later writes if the node crashes during this time.
      if (extraUs > 0) this.system.device(FileSystem).block(extraUs);
      this.history.set(callback);
    }
    setDue(this.timersUs, this.add(callback), this.nowUs() + callback.delayUs);
  }

  override cancel(callback: Callback): void {
    if (callback.key !== undefined) forgetDue(this.timersUs, callback.key);
    super.cancel(callback);
  }

  immediately(cause: string, run: () => void): Callback {
    const callback = new Callback(this, cause, run);
    this.immediates.push(this.add(callback));
    return callback;
  }

  startSocketCallback(): void {
    this.isInSocketCallback = true;
  }

  finishCallback(cause: string): void {
    this.durations.afterCallback(cause);
    if (this.system.isBusy || this.phase === 'poll' || this.phase === 'waiting') this.lastDelayUs = this.nowUs();
    // Only I/O enters a loop that is waiting.
    if (this.phase === 'waiting') this.phase = 'poll';
    if (this.isInSocketCallback && this.phase === 'poll' && this.system.isBusy) this.addPoolResults();
    this.mayHaveCollectedPool ||= !this.isInSocketCallback;
    this.isInSocketCallback = false;
    this.skipEmptyPhases();
  }

  override take(): Callback | undefined {
    this.skipEmptyPhases();
    if (this.phase === 'waiting') {
      this.enterNextPhase();
      this.skipEmptyPhases();
    }
    const callback = this.scheduled.get(this.batch.pop() ?? '');
    if (callback === undefined) return undefined;
    this.cancel(callback);
    if (callback.phase !== 'timers') return callback;
    this.history.fire(callback);
    if (callback.hasRef) this.lastTimer = { firedUs: this.nowUs(), delayUs: callback.delayUs };
    return callback;
  }

  private get hasQueuedWork(): boolean {
    return this.batch.length + this.immediates.length + this.closing.length > 0;
  }

  /** Stops before the poll phase, because data can still arrive while the process is busy. */
  private skipEmptyPhases(): void {
    while (this.phase !== 'waiting') {
      if (this.batch.length === 0) this.enterNextPhase();
      else if (this.scheduled.has(this.batch.at(-1)!)) return;
      else this.batch.pop();
    }
  }

  private enterNextPhase(): void {
    const phase = (this.phase = NEXT_PHASE[this.phase]);
    this.mayHaveCollectedPool = false;
    if (phase === 'timers' && (nextDue(this.timersUs) ?? Infinity) < this.nowUs()) this.lastDelayUs = this.nowUs();
    if (phase === 'timers') this.batch = this.byDelay(this.takeAllDue(this.timersUs));
    else if (phase === 'poll') this.batch = this.takeAllDue(this.dueTimesUs);
    else if (phase === 'check') [this.batch, this.immediates] = [this.immediates, this.batch];
    else if (phase === 'close') [this.batch, this.closing] = [this.closing, this.batch];
    // libuv runs the close callbacks of an iteration in reverse order.
    if (phase !== 'close') this.batch.reverse();
  }

  /**
   * If the thread pool has woken the loop together with a socket, Node may handle the socket first. It then also collects
   * the work that has finished during the socket's callback.
   */
  private addPoolResults(): void {
    if (this.mayHaveCollectedPool || !this.durations.wakesForPool()) return;
    const results: string[] = [];
    const others: [key: string, dueUs: number][] = [];
    for (
      let dueUs = nextDue(this.dueTimesUs);
      dueUs !== undefined && dueUs <= this.nowUs();
      dueUs = nextDue(this.dueTimesUs)
    ) {
      const key = takeDue(this.dueTimesUs, dueUs)!;
      if (this.scheduled.get(key)!.isPoolResult) results.push(key);
      else others.push([key, dueUs]);
    }
    for (const [key, dueUs] of others) setDue(this.dueTimesUs, key, dueUs);
    const last = Math.max(
      0,
      this.batch.findIndex((key) => this.scheduled.get(key)?.isPoolResult),
    );
    this.batch = [...this.batch.slice(0, last), ...results.reverse(), ...this.batch.slice(last)];
  }

  private takeAllDue(times: DueTimes): string[] {
    const keys = [];
    for (let key = takeDue(times, this.nowUs()); key !== undefined; key = takeDue(times, this.nowUs())) keys.push(key);
    return keys;
  }

  /** Node keeps a list of timers for each delay, and runs all due timers of one list before it looks at the next. */
  private byDelay(keys: string[]): string[] {
    if (keys.length < 3) return keys;
    const lists = new Map<number, string[]>();
    for (const key of keys) {
      const { delayUs } = this.scheduled.get(key)!;
      if (lists.get(delayUs)?.push(key) === undefined) lists.set(delayUs, [key]);
    }
    return [...lists.values()].flat();
  }
}
