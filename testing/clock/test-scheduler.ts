import { withHost } from '../../tasks/embedded/with-host.js';
import { Scheduler } from '../../tasks/scheduler.js';
import { MemoryHost, type StoredData } from './memory-host.js';
import { durationMsOf, LATEST_MS, splitSettings, timeMsOf, type TestSchedulerSettings } from './settings.js';

/** The data for the scheduler that is constructed with these settings. */
const reopened = new WeakMap<TestSchedulerSettings, StoredData>();

/**
 * A `Scheduler` for tests. It runs the production code in memory, on a virtual clock, and opens no folder or port. The
 * clock moves only in `advance`, `advanceTo` and `close`, and while the test waits for `run.result()`.
 *
 * In handlers and event listeners, `Date`, `performance.now` and timers use the virtual clock. The test's own code
 * keeps real time.
 *
 * @example
 * ```ts
 * const scheduler = new TestScheduler({ now: '2030-01-01T00:00Z' });
 * const sent: Date[] = [];
 * const digest = scheduler.handle('digest', () => void sent.push(new Date()));
 * await scheduler.start();
 * await digest.schedule('daily', { cron: '0 9 * * *' }, null);
 *
 * await scheduler.advance('30d');
 * console.log(sent.length); // 30
 * await scheduler.close();
 * ```
 */
export class TestScheduler extends Scheduler {
  readonly #host: MemoryHost;
  readonly #settings: TestSchedulerSettings;
  #starting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #isClosed = false;

  /** @throws TypeError if a setting of the clock is invalid. */
  constructor(settings: TestSchedulerSettings = {}) {
    const { nowMs, seed, limits, scheduler } = splitSettings(settings);
    const explainWait = (runId: string, sinceMs: number): Promise<string> => this.#explainWait(runId, sinceMs);
    const host = new MemoryHost(nowMs, seed, limits, explainWait, reopened.get(settings));
    super(withHost(scheduler, host));
    this.#host = host;
    this.#settings = settings;
  }

  /** The current virtual time. */
  get now(): Date {
    return new Date(this.#host.time.wallMs());
  }

  /**
   * Moves the clock forward by `duration`, in milliseconds or as a string such as `'90s'` or `'30d'`. Everything that
   * becomes due runs at its own time. Resolves when every handler has returned, waits for a later time or is stuck.
   * `advance(0)` runs what is due now. Rejects with TypeError if the duration is invalid, or if a handler calls it.
   */
  async advance(duration: string | number): Promise<void> {
    const durationMs = durationMsOf(duration);
    if (this.#host.handlers.current() !== undefined)
      throw new TypeError(
        'advance: a handler cannot move the clock; let it wait with setTimeout, and advance in the test',
      );
    await this.#starting?.catch(() => undefined);
    if (this.#host.time.wallMs() + durationMs > LATEST_MS)
      throw new RangeError(`advance: ${duration} would move the clock beyond the year 9998; pass a shorter duration`);
    await this.#host.driver.advance(durationMs);
  }

  /**
   * Like `advance`, but moves the clock to a Date, an ISO 8601 string or epoch milliseconds. Rejects with RangeError if
   * that time has passed.
   */
  async advanceTo(time: Date | string | number): Promise<void> {
    const timeMs = timeMsOf('advanceTo', time);
    await this.#starting?.catch(() => undefined);
    const nowMs = this.#host.time.wallMs();
    if (timeMs >= nowMs) return this.advance(timeMs - nowMs);
    throw new RangeError(
      `advanceTo: ${isoOf(timeMs)} is before the current time, ${isoOf(nowMs)}; pass a later time, or set an earlier "now"`,
    );
  }

  /** Starts the scheduler. The first start takes no virtual time. A start after `reopen` takes a fraction of a second. */
  override start(): Promise<void> {
    if (this.#closing !== undefined) return super.start();
    return (this.#starting ??= this.#host
      .start(() => super.start())
      .catch((error: unknown) => {
        this.#starting = undefined;
        this.#host.scope.close();
        throw error;
      }));
  }

  /** Like `Scheduler.close`. The grace period passes in virtual time. Timers that handlers have left never fire. */
  override close(options?: { readonly graceMs?: number }): Promise<void> {
    return (this.#closing ??= this.#host.drive(super.close(options)).finally(() => {
      this.#isClosed = true;
      this.#host.scope.close();
    }));
  }

  /**
   * Returns a new scheduler with this scheduler's data, time and settings, as after a restart of the process. It has no
   * handlers and has not been started. Advance it before `start` to simulate downtime.
   * @param changes Settings to replace.
   * @throws TypeError unless this scheduler has been closed.
   */
  reopen(changes: Omit<TestSchedulerSettings, 'now'> = {}): TestScheduler {
    if (!this.#isClosed) throw new TypeError('reopen: the scheduler is still open; call close() and await it');
    const settings = { ...this.#settings, ...changes, now: this.now };
    reopened.set(settings, this.#host.data);
    return new TestScheduler(settings);
  }

  async #explainWait(runId: string, sinceMs: number): Promise<string> {
    const run = this.run(runId);
    const [state, heldBack] = await Promise.all([run.state(), run.heldBack()]);
    const waited = `result() advanced the clock from ${isoOf(sinceMs)} to ${this.now.toISOString()}`;
    return `${runId} is still ${state} after ${waited}: ${heldBack ?? 'if it only needs more time, call advance() first'}`;
  }
}

function isoOf(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
