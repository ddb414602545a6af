import type { AsyncResource } from 'node:async_hooks';
import { types } from 'node:util';
import type { RanLine } from '../world/host/machine.js';
import type { Check } from './modules/checks.js';
import { describeSite, NO_SITE, shortPath } from './modules/source-places.js';
import type { Process } from './process.js';
import { TimerHistory } from './timing/timer-history.js';
import { LineRecorder } from './tracing/line-recorder.js';
import { describeWait, isPending, PendingAwaits } from './tracing/pending-awaits.js';
import type { TestWork } from './tracing/test-work.js';
import { clearPause, isPauseDue } from './host/thread-control.js';

/** The most promises, ticks and microtasks that one callback may create. */
export const MICROTASKS_MAX = 2_000_000;
/** The most loop iterations in one callback. Only loops in instrumented modules are counted. */
export const ITERATIONS_MAX = 500_000_000;

// A process sees wrappers of these functions, which would take the tracer's changes for the program's.
const { assign, defineProperties } = Object;
const promisePrototype = Object.getOwnPropertyDescriptors(Promise.prototype);

/**
 * Follows one callback of a process at a time. Instrumented code calls it (see `modules/instrument.ts`). It records
 * which of the user's lines ran, and stops endless loops. The limits are counts, so a seed always stops at the same
 * point.
 */
export class CallbackTracer {
  /** The real file of the main module, which may have been named by a link or without its TypeScript extension. */
  mainFile = '';
  /** Only the client of a test has this. */
  testWork: TestWork | undefined;
  private lastSite = NO_SITE;
  private untakenSite = NO_SITE;
  private recorder: LineRecorder | undefined;
  /** Only set in a narrated run. */
  private origins: Process['origins'];
  private readonly awaits = new PendingAwaits();
  /** Whether a line needs more than its site to be stored, because it is recorded or a debugger waits for it. */
  private isWatched = false;
  /** The last promise that the main module produced outside any function, as `main().catch(…)` does. */
  private main: { readonly site: number; readonly promise: unknown } | undefined;
  private hasRunOwnCode = false;
  private microtasks = 0;
  private iterations = 0;

  constructor(
    private readonly process: Process,
    private readonly onEndlessLoop: (what: string) => void,
  ) {}

  start(cause: string, resource: AsyncResource | undefined): void {
    this.testWork?.startCallback(cause, resource);
    const { host, isNarrated } = this.process.system;
    this.untakenSite = NO_SITE;
    this.hasRunOwnCode = false;
    this.microtasks = 0;
    this.iterations = 0;
    if (isNarrated) (this.recorder ??= new LineRecorder()).start(host.step(), resource);
    if (isNarrated) this.origins = this.process.origins;
    this.isWatched = isNarrated || isPauseDue(host.node);
  }

  /** Records the lines of the next turn of one of the process's actors. They belong to no callback. */
  recordActorTurn(): void {
    (this.recorder ??= new LineRecorder()).clear();
    this.origins = undefined;
    this.isWatched = true;
  }

  finish(): void {
    if (this.hasRunOwnCode) this.process.system.device(TimerHistory).noteOwnCode();
    if (this.microtasks < MICROTASKS_MAX) return;
    const { then, constructor } = promisePrototype;
    void defineProperties(Promise.prototype, {
      then,
      constructor: constructor as unknown as PropertyDescriptor,
    });
  }

  /** The user's lines that the callback ran, in order. They are only recorded in a narrated run. */
  lines(): readonly RanLine[] {
    return this.recorder?.lines ?? [];
  }

  /** The user's lines at which an `await` has not finished. */
  waits(): readonly string[] {
    return this.awaits.sites().map(describeWait);
  }

  /**
   * Describes the work that a process leaves behind when it exits by itself. A background loop may rightly wait forever, so
   * only the program's last top-level promise counts as stuck.
   */
  unfinished(): { readonly awaits: readonly string[]; readonly isStuck: boolean } {
    const [awaits, isStuck] = [this.waits(), isPending(this.main?.promise)];
    return { awaits: isStuck && awaits.length === 0 ? [describeWait(this.main!.site)] : awaits, isStuck };
  }

  /** Called with the result of each call that is a statement outside any function, and with the operand of a top-level await. */
  topLevel<T>(site: number, value: T): T {
    if (types.isPromise(value) && describeSite(site).startsWith(`${shortPath(this.mainFile)}:`))
      this.main = { site, promise: value };
    return value;
  }

  /** Called with a promise that nothing awaits, although its callback has an assertion. */
  unawaited<T>(check: Check, repeats: boolean, site: number, promise: T): T {
    this.awaits.suspend(site, promise);
    this.testWork?.suspend(site, promise, check, repeats);
    return promise;
  }

  /** The last of the user's lines that is known to have run. */
  lastPlace(): string {
    return this.lastSite === NO_SITE ? shortPath(this.process.mainFile) : describeSite(this.lastSite);
  }

  /** The last of the user's statements that has started since the previous call, or `NO_SITE`. */
  takeSite(): number {
    const site = this.untakenSite;
    this.untakenSite = NO_SITE;
    return site;
  }

  /** Called before each of the user's statements and functions. Returns true if a debugger should pause there. */
  line(site: number): boolean {
    this.testWork?.callbacks.noteRun(site);
    this.untakenSite = site;
    this.lastSite = site;
    this.hasRunOwnCode = true;
    if (!this.isWatched) return false;
    this.origins?.noteOwnCode();
    this.recording?.run(site);
    return this.takePause();
  }

  /** Called instead of `line` at the start of a function that asserts or throws. */
  checking(site: number): boolean {
    if (this.testWork !== undefined) this.testWork.hasChecked = true;
    return this.line(site);
  }

  /** Called with each value that the user's code assigns. */
  assigned<T>(site: number, value: T): T {
    if (this.isWatched) this.recording?.assign(site, value);
    return value;
  }

  /** Called with the operand of each `await`. A process that has ended never resumes. */
  awaiting(site: number, value: unknown, check?: Check, repeats = false): unknown {
    if (site !== NO_SITE) {
      this.lastSite = site;
      this.origins?.noteOwnCode();
      this.awaits.suspend(site, value);
      this.testWork?.suspend(site, value, check, repeats);
      if (this.isWatched) this.recording?.suspend(site);
    }
    return this.process.isAlive ? value : new Promise(() => undefined);
  }

  /** Called when the user's code resumes after an `await`. `pause` runs a `debugger` statement on that line. */
  resumed<T>(site: number, value: T, pause: () => void): T {
    this.lastSite = site;
    this.hasRunOwnCode = true;
    this.awaits.resume(site);
    this.testWork?.resume(site);
    if (!this.isWatched) return value;
    this.origins?.noteOwnCode();
    this.recording?.resume(site, value);
    if (this.takePause()) pause();
    return value;
  }

  /** Called in each iteration of a loop. */
  iterate(site: number): void {
    if (++this.iterations < ITERATIONS_MAX) return;
    if (site !== NO_SITE) this.lastSite = site;
    this.onEndlessLoop(`one callback ran ${ITERATIONS_MAX} loop iterations`);
    throw new RangeError('endless loop');
  }

  /** Called in each iteration of one of the user's `for await` loops. */
  received(site: number): void {
    this.testWork?.callbacks.noteRun(site);
  }

  /** Called for each new promise, tick or other asynchronous resource. */
  created(resource: object): void {
    this.process.origins?.created(resource);
    this.testWork?.created(resource, this.hasRunOwnCode ? this.lastSite : undefined);
    if (++this.microtasks !== MICROTASKS_MAX) return;
    this.onEndlessLoop(`one callback created ${MICROTASKS_MAX} promises and ticks`);
    // V8 cannot be told to stop running microtasks, so the loop is starved instead. `then` now ignores its callbacks,
    // and without the usual constructor `await` has to call `then`.
    void assign(Promise.prototype, { then: (): object => new Promise(() => undefined), constructor: undefined });
  }

  private get recording(): LineRecorder | undefined {
    return this.recorder?.isFull === false ? this.recorder : undefined;
  }

  private takePause(): boolean {
    const isDue = isPauseDue(this.process.system.host.node);
    if (isDue) clearPause();
    return isDue;
  }
}
