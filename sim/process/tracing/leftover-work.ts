import { types } from 'node:util';
import type { AssertingCallback, PendingTimer } from '../../world/host/machine.js';
import type { Callback } from '../event-loop.js';
import { instrumentedSource } from '../isolation/reflection.js';
import { ASSERTS, FIRST_SITE } from '../modules/instrument.js';
import { describeSite, userPlaceIn } from '../modules/source-places.js';
import type { Process, WorkTracker } from '../process.js';
import { callingPackageLines } from '../stacks/package-lines.js';
import { StackTraces } from '../stacks/stack-traces.js';
import { describeWait, isPending, isRejected } from './pending-awaits.js';
import { TestRequests } from './test-requests.js';
import type { TestWork } from './test-work.js';

/** The run waits for an unawaited check while it advances, but it may never end. */
const ADVANCES_MAX = 20_000;
const AWAITED_MAX_US = 3_600_000_000;
/** The callbacks after the last such advance. */
const CALLBACKS_MAX = 50_000;
/** The limits that apply when only periodic work is left. */
const PERIODIC_CALLBACKS_MAX = { checking: 5_000, other: 200 };
/** The limits for other work while no check is pending. It may be a poller that was not recognised, as in a package. */
const OTHER_CALLBACKS_MAX = { checking: 5_000, other: 1_000 };
/** The timers of these packages only manage connections. Any other package's timer may lead to an assertion. */
const POOL_PACKAGE = /node_modules\/(pg-pool|postgres|mysql2|mariadb|tarn|sequelize-pool|generic-pool)\//;
const CONNECTION_ERROR = /^(ECONN|EPIPE|ETIMEDOUT|E(HOST|NET)UNREACH|UND_ERR_(SOCKET|\w+_TIMEOUT))/;

/**
 * Keeps the client of `simulateServers` running after its function has returned, so that unawaited assertions run. Work
 * that does not end gets a warning, but an idle database pool does not.
 */
export class LeftoverWork implements WorkTracker {
  hasReturned = false;
  /** The run must not end before this time, because an unawaited check may advance then. */
  awaitedUs = -Infinity;
  /** The first error of each line whose work threw without failing the seed. The line fails the hunt unless it is accepted. */
  private readonly errors = new Map<string, string>();
  private exit: (() => void) | undefined;
  private returnedUs = Infinity;
  private startUs = 0;
  private hasExpected: (() => boolean) | undefined;
  /** Whether the client's function returned without waiting for anything, and left no work behind. */
  private wasIdle = false;
  private callbacks = 0;
  /** How many of the callbacks were immediates, which cost little. */
  private immediates = 0;
  private advances = 0;
  /** Whether a check outside periodic work has been pending ever since the function returned. */
  private hasUnawaitedCheck = true;
  private isCutOff = false;
  private readonly poolTimers = new WeakSet<Callback>();
  /** The timers whose handlers assert, with the places that set them. A late one may be the next round of a poller. */
  private assertingTimers: { readonly timer: Callback; readonly place: string; readonly isLate: boolean }[] = [];
  /** The instrumented handlers of the timers that may still be set. */
  private readonly timerSources = new Map<Callback, string>();
  private pruneAt = 0;
  private readonly requests = new TestRequests();
  /** The places of the requests that had no response when the function returned. */
  private unawaitedRequests = new Set<string>();

  constructor(
    private readonly process: Process,
    private readonly work: TestWork,
    private readonly lastPlace: () => string,
    private readonly idleDatabaseConnections: () => number,
  ) {}

  get isRunning(): boolean {
    return this.exit !== undefined;
  }

  /**
   * Called just before the client's function.
   * @param hasExpected Set if that function contains `expect()`. Returns whether any has run.
   */
  start(hasExpected?: () => boolean): void {
    this.hasExpected = hasExpected;
    this.startUs = this.process.system.nowUs;
    this.work.callbacks.startClient();
  }

  noteTimer(timer: Callback, handler: () => void): void {
    const source = instrumentedSource(handler);
    if (this.timerSources.size > this.pruneAt) this.pruneTimers();
    // A bound function has no source. It is only kept if no package has set the timer.
    if (source.includes(FIRST_SITE) || (source.includes('[native code]') && callingPackageLines().length === 0))
      this.timerSources.set(timer, source);
    if (source.includes(ASSERTS)) {
      if (!this.work.isPeriodic)
        this.assertingTimers.push({ timer, place: this.lastPlace(), isLate: this.hasReturned });
    } else if (timer.phase === 'timers' && POOL_PACKAGE.test(callingPackageLines()[0]?.place ?? ''))
      this.poolTimers.add(timer);
  }

  noteRequest(request: object): void {
    if (this.work.isPeriodic) return;
    const place = this.work.isInTimeout ? undefined : this.lastPlace();
    this.requests.add({ request, place });
    if (this.hasReturned && place !== undefined) this.unawaitedRequests.add(place);
  }

  /** Calls `exit` when the work has used up its limits. */
  finish(exit: () => void): void {
    const { loop, system } = this.process;
    this.hasReturned = true;
    this.unawaitedRequests = new Set(this.requests.unansweredPlaces());
    this.wasIdle = loop.referenced === 0 && system.nowUs === this.startUs;
    if (loop.referenced === 0) return exit();
    this.exit = exit;
    this.returnedUs = system.nowUs;
    this.work.hasChecked = false;
    // The client has finished as far as properties and faults are concerned, even if the run ends before its poller.
    system.observe({ type: 'process-exited', code: 0, signal: null, hasLeftoverWork: true });
  }

  afterCallback(): void {
    const { work, exit } = this;
    work.prune(exit !== undefined);
    if (exit === undefined) return;
    if (!this.process.isAlive) {
      this.isCutOff = this.process.loop.referenced > 0 && !this.hasOnlyIdlePools();
      return;
    }
    const unawaited = work.waits.filter(({ check, isPeriodic }) => check !== undefined && !isPeriodic);
    this.hasUnawaitedCheck &&= unawaited.length > 0;
    if (!this.hasUnawaitedCheck) this.awaitedUs = -Infinity;
    else if (work.hasAdvanced) this.advance();
    work.hasAdvanced = false;
    const isEndless = ++this.callbacks > CALLBACKS_MAX || this.advances > ADVANCES_MAX;
    if (work.isInImmediate) this.immediates++;
    if (!isEndless && (unawaited.length > 0 || !this.hasRunEnough())) return;
    this.isCutOff = !this.hasOnlyIdlePools();
    const assertion = unawaited.find(({ check }) => check === 'assertion');
    if (assertion === undefined) return this.process.attempt(exit);
    const place = describeSite(assertion.site);
    const limit = this.advances > ADVANCES_MAX ? `${ADVANCES_MAX} awaits` : `${CALLBACKS_MAX} callbacks`;
    const text = `the client has returned, but its assertion after ${place} is still pending ${limit} later; await that work or stop it`;
    this.process.end({ code: 1, signal: null, failure: { property: 'process-failed', text, place } });
  }

  /** The run does not wait for later rounds of a timer unless they may check something. `unfinished` warns instead. */
  adjustTimer(timer: PendingTimer, { delayUs }: Callback, dueUs: number): PendingTimer {
    if (!this.isRunning) return timer;
    const isRoutine = dueUs - delayUs > this.returnedUs && (this.mayCheck ? timer.isRoutine : timer.hasFired);
    return { ...timer, period: undefined, isNew: false, isRoutine };
  }

  /** The places of the work that has not run to its end. */
  unfinished(): readonly string[] {
    const asserting = this.work.callbacks.asserting();
    const checks = this.work.waits.filter(
      ({ check, site, promise }) => (check !== undefined || asserting.has(site)) && isPending(promise),
    );
    const places = [...new Set(checks.map(({ site }) => describeWait(site)))];
    if (places.length === 0 && (this.isCutOff || (this.process.isAlive && !this.hasOnlyIdlePools())))
      places.push(`${this.lastPlace()} (a timer or connection was left open; close it before the client returns)`);
    if (places.length === 0)
      for (const place of new Set(this.unfiredAssertions().map((each) => each.place)))
        places.push(`${place} (a timer with an assertion never fired; await it or clear it)`);
    for (const place of this.unawaitedRequests)
      places.push(`${place} (the client returned before this request had a response; await it or abort it)`);
    return places;
  }

  assertingCallbacks(): readonly AssertingCallback[] {
    this.pruneTimers();
    if (!this.hasReturned) return [];
    const { work, hasExpected, wasIdle } = this;
    const client = hasExpected === undefined ? [] : [{ place: 'expect()', hasRun: !wasIdle || hasExpected() }];
    return [...work.callbacks.list([...new Set(this.timerSources.values())]), ...work.assertingAwaits(), ...client];
  }

  /**
   * Returns whether an error fails the seed, and otherwise keeps it for `unawaitedErrors`.
   * @param isHandled Whether the test has a process-wide handler for the error.
   * @param promise The promise that was rejected, if the error is a rejection.
   */
  reportError(error: unknown, isHandled: boolean, promise?: object): boolean {
    if (!(error instanceof Error || types.isNativeError(error))) return !isHandled;
    if (error.name === 'AssertionError' || 'expected' in error || 'matcherResult' in error) return true;
    if (isHandled) return false;
    if (this.hasSkippedCheck(error) || this.isThrownByUser(error)) return true;
    // The line that ran last may belong to other work, and differ from seed to seed.
    const site = this.work.startOf(promise);
    const place = site === undefined ? this.lastPlace() : describeSite(site);
    if (!this.errors.has(place)) this.errors.set(place, `${place} (ended by ${String(error).split('\n')[0]})`);
    return false;
  }

  unawaitedErrors(): readonly string[] {
    return [...this.errors.values()];
  }

  private get mayCheck(): boolean {
    return this.work.hasChecked || this.work.waits.some(({ check, isPeriodic }) => check !== undefined || !isPeriodic);
  }

  private hasRunEnough(): boolean {
    const kind = this.mayCheck ? 'checking' : 'other';
    if (this.callbacks > PERIODIC_CALLBACKS_MAX[kind] && this.hasOnlyPeriodicWork()) return true;
    if (this.callbacks - this.immediates <= OTHER_CALLBACKS_MAX[kind]) return false;
    return !this.unfiredAssertions().some(({ timer, isLate }) => timer.hasRef && !isLate);
  }

  private pruneTimers(): void {
    for (const timer of this.timerSources.keys()) if (timer.key === undefined) this.timerSources.delete(timer);
    this.pruneAt = 256 + 2 * this.timerSources.size;
  }

  private unfiredAssertions(): typeof this.assertingTimers {
    this.assertingTimers = this.assertingTimers.filter(
      ({ timer }) => timer.key !== undefined && timer.scheduleCount <= 1,
    );
    return this.assertingTimers;
  }

  /** A heartbeat must not use up the callbacks of an `await`, a request or a timeout that will end by itself. */
  private hasOnlyPeriodicWork(): boolean {
    const { work } = this;
    if (!work.hasRepeated || work.waits.some(({ isPeriodic }) => !isPeriodic) || this.requests.hasInFlight())
      return false;
    return this.process.loop
      .timers()
      .every(([timer]) => !timer.hasRef || this.poolTimers.has(timer) || work.belongsToPeriodicWork(timer.resource));
  }

  /** Whether only idle database connections and the timers of their pools keep the client running. */
  private hasOnlyIdlePools(): boolean {
    if (this.work.waits.some(({ promise }) => isPending(promise))) return false;
    const connections = this.idleDatabaseConnections();
    const timers = this.process.loop.timers().filter(([timer]) => timer.hasRef && this.poolTimers.has(timer));
    return connections > 0 && connections + timers.length === this.process.loop.referenced;
  }

  private advance(): void {
    const { system } = this.process;
    this.advances++;
    this.callbacks = this.immediates = 0;
    const nextUs = this.process.loop
      .timers()
      .reduce((firstUs, [{ hasRef }, dueUs]) => (hasRef ? Math.min(firstUs, dueUs) : firstUs), Infinity);
    const lastUs = this.returnedUs + AWAITED_MAX_US;
    this.awaitedUs = nextUs <= lastUs ? nextUs : Math.min(system.nowUs, lastUs);
  }

  /** A heartbeat's `throw` statement is not a check of the test, which has ended. */
  private hasSkippedCheck(error: Error): boolean {
    const ended = this.work.waits.filter(({ promise }) => isRejected(promise));
    const isExcused = isDisconnect(error) || isDisconnect(error.cause);
    const isHeartbeat = isExcused && ended.some(({ isPeriodic }) => isPeriodic);
    return (
      error.name !== 'AbortError' &&
      ended.some(({ check }) => check === 'assertion' || (check === 'guard' && !isHeartbeat))
    );
  }

  /** In periodic work, the user's code must have created the error. A package may only be saying that it was closed. */
  private isThrownByUser(error: Error): boolean {
    // The simulator's own frames are hidden, so its errors seem to come from their caller.
    if (isDisconnect(error) || error.name === 'AbortError') return false;
    const stack = this.process.local(StackTraces).forReport(String(error.stack));
    const frames = stack.match(/^\s+at (?!async ).*:\d+\)?$/gm) ?? [];
    const isStrict = !this.work.isPeriodic && !isDisconnect(error.cause);
    return (isStrict ? frames : frames.slice(0, 1)).some((frame) => userPlaceIn(frame) !== undefined);
  }
}

function isDisconnect(error: unknown): boolean {
  return CONNECTION_ERROR.test(String((error as NodeJS.ErrnoException | undefined)?.code));
}
