import { AsyncResource } from 'node:async_hooks';
import hostProcess from 'node:process';
import { fileURLToPath } from 'node:url';
import { inspect, types } from 'node:util';
import type { Observation } from '../../runtime/actor/observation.js';
import { findNotPlain, type Plain } from '../../runtime/schema/data.js';
import { tripGuard } from '../guard/guard.js';
import { CLOCK } from '../guard/remedies.js';
import { createBuiltin, globalReplacements, prepareThread } from './builtin-table.js';
import { SIGNALS } from './builtins/os.js';
import { ProcessObject } from './builtins/process-object.js';
import type { EventLoop } from './event-loop.js';
import { Globals, runningProcess } from './globals.js';
import { Locale } from './isolation/locale.js';
import { SharedObjects } from './isolation/shared-objects.js';
import { StackTraces } from './stacks/stack-traces.js';
import type { ClientWorkload, ProcessParams } from './messages.js';
import { drainMicrotasks, requireWorkingDrain } from './microtasks.js';
import { ModuleLoader } from './loader/loader.js';
import { packageFolderOf } from './modules/packages.js';
import { userPlaceIn } from './modules/source-places.js';
import { ProcessObstacles } from './obstacles/obstacles.js';
import type { Ending, OperatingSystem, Process, Thread } from './process.js';
import { isRealResource, ResourceWatch } from './resource-watch.js';
import { groupOf, type ThreadGroup } from './threads/thread-group.js';
import { CallbackTracer } from './tracer.js';
import { ConnectionPools } from './tracing/connection-pools.js';
import { LeftoverWork } from './tracing/leftover-work.js';
import { originsFor } from './tracing/load-origins.js';
import { narrateUnheardError, packageLinesIn } from './stacks/package-lines.js';
import { endIfOverdue, trackProcess } from './host/thread-control.js';
import { Network } from './net/network.js';
import { TestWork } from './tracing/test-work.js';
import { keepWarm } from './warm-code.js';

/** Unwinds the stack of a process that has ended. */
class ProcessEnded extends Error {}

const FIRST_PID = 100;
const UNSETTLED_AWAIT_CODE = 13;
/** After this many clock readings in one callback, each further reading takes a microsecond. */
const FREE_CLOCK_READINGS = 10_000;
const IGNORED_SIGNALS = new Set(['SIGCHLD', 'SIGCONT', 'SIGPIPE', 'SIGURG', 'SIGUSR1', 'SIGWINCH']);

const resourceWatch = new ResourceWatch((type, resource) =>
  (runningProcess() as SimulatedProcess | undefined)?.created(type, resource),
);

/** One start of a Node.js program, or one of its worker threads: its modules, globals and event loop. */
export class SimulatedProcess implements Process {
  readonly mainFile: string;
  readonly pid: number;
  readonly loop: EventLoop;
  readonly threads: ThreadGroup;
  readonly pools: ConnectionPools | undefined;
  readonly origins: Process['origins'];
  isAlive = true;
  cwd: string;
  private readonly startUs: number;
  private readonly locals = new Map<unknown, unknown>();
  private readonly globals = this.local(Globals);
  private readonly shared = this.local(SharedObjects);
  readonly tracer = new CallbackTracer(this, (what) => this.stopEndlessLoop(what));
  readonly obstacles: ProcessObstacles = new ProcessObstacles(this, {
    currentPlace: () => this.currentPlace(),
    stop: () => this.stopAtObstacle(),
  });
  readonly modules: ModuleLoader = new ModuleLoader(this, this.tracer, this.obstacles);
  /** Only the client of `simulateServers` has this. */
  readonly leftover: LeftoverWork | undefined;
  private readonly workload: ClientWorkload | undefined;
  private readonly builtins = new Map<string, unknown>();
  private readonly releases: (() => void)[] = [];
  private ending: Ending | undefined;
  private isInCallback = false;
  private narrateForActor: ((record: Observation) => void) | undefined;
  private isLentToSloppyCode = false;
  private callbackCount = 0;
  private clockReadings = 0;

  constructor(
    readonly system: OperatingSystem,
    readonly params: ProcessParams,
    startCount: number,
    private readonly onEnded: (ending: Ending) => void,
    readonly thread: Thread | undefined = undefined,
  ) {
    prepareThread();
    this.mainFile = params.module.startsWith('file:') ? fileURLToPath(params.module) : params.module;
    this.cwd = params.project ?? packageFolderOf(this.mainFile);
    this.pid = FIRST_PID + startCount;
    this.loop = system.newLoop();
    this.threads = groupOf(this);
    this.startUs = thread === undefined ? system.nowUs : this.main.startUs;
    const { globals } = this;
    globals.replace([
      ...globalReplacements(this),
      [globalThis, 'globalThis', globals.object],
      [globalThis, 'global', globals.object],
      [hostProcess, 'emit', (event: string, ...args: unknown[]) => this.hostEvent(event, args)],
    ]);
    globals.object[Symbol.for('orrery.observe')] = (observation: Observation) => this.observe(observation);
    if ('ORRERY_TEST' in params.env) {
      globals.object[Symbol.for('orrery.workload')] = this.workload = {
        count: system.host.workload.length,
        received: [],
      };
      globals.object[Symbol.for('orrery.leftover')] = this.leftover = new LeftoverWork(
        this,
        (this.tracer.testWork = new TestWork()),
        () => this.tracer.lastPlace(),
        () => system.device(Network).idleDatabaseConnections(),
      );
    }
    resourceWatch.acquire();
    this.onDispose(() => resourceWatch.release());
    this.origins = originsFor(this, () => this.tracer.takeSite());
    this.pools = system.host.omitsOwners ? new ConnectionPools() : undefined;
    keepWarm(this);
    trackProcess(this, {
      place: () => this.tracer.lastPlace(),
      stop: () => this.stop(),
      abandon: () => this.abandon(),
    });
  }

  start(): void {
    this.run('start', () => {
      this.local(Locale).apply(this.params.env['TZ']);
      this.modules.runMain(this.mainFile);
    });
  }

  createThread(params: ProcessParams, thread: Thread, onEnded: (ending: Ending) => void): Process {
    return new SimulatedProcess(this.system, params, this.pid - FIRST_PID, onEnded, thread);
  }

  run(cause: string, callback: () => void, resource?: AsyncResource): void {
    if (!this.isAlive) return;
    const { main, thread, threads } = this;
    if (!threads.isBlocked) requireWorkingDrain();
    this.callbackCount++;
    this.obstacles.startCallback();
    this.clockReadings = 0;
    this.tracer.start(cause, resource);
    this.globals.enter();
    this.isInCallback = true;
    try {
      this.call(callback, resource);
      endIfOverdue(this);
      this.leftover?.afterCallback();
      if (this.loop.referenced === 0 && !threads.isMainBlocked) this.exitIfIdle();
    } finally {
      this.tracer.finish();
      this.globals.leave();
      this.isInCallback = false;
      this.shared.takeChanges();
    }
    const shownCause = thread === undefined ? cause : `${cause} in worker thread ${thread.id}`;
    if (this.system.isNarrated)
      this.system.narrate({ type: 'process-callback', cause: shownCause, lines: this.tracer.lines() });
    if (main.ending === undefined) return this.loop.finishCallback(cause);
    // A blocked thread must first unwind its stack.
    if (threads.isBlocked) return;
    main.dispose();
    main.onEnded(main.ending);
  }

  get isLent(): boolean {
    return this.narrateForActor !== undefined;
  }

  lendGlobals(narrate: (record: Observation) => void): void {
    this.narrateForActor = narrate;
    this.tracer.start('actor', undefined);
    // Looking for new globals takes a tenth of a service's run, and only sloppy code can assign an undeclared variable.
    this.isLentToSloppyCode = this.modules.commonJs.hasModules;
    if (this.isLentToSloppyCode) this.globals.enter();
    else this.globals.swap();
  }

  reclaimGlobals(): void {
    this.narrateForActor = undefined;
    if (this.isLentToSloppyCode) this.globals.leave();
    else this.globals.swap();
    this.shared.takeChanges();
  }

  attempt(callback: () => void): void {
    if (!this.isAlive) return;
    try {
      callback();
    } catch (error) {
      this.uncaught(error, 'uncaughtException');
    }
  }

  receiveSignal(name: string): void {
    this.run(name, () => this.handleSignal(name));
  }

  receiveMessage(value: Plain): void {
    this.workload?.received.push(value);
    this.run('message', () => this.object.emit('message', value));
  }

  signal(name: string): void {
    if (this.thread !== undefined) return this.main.signal(name);
    if (this.isHandled(name)) this.loop.after(0, name, () => this.handleSignal(name)).setRef(false);
    else this.handleSignal(name);
    if (!this.isAlive) throw new ProcessEnded();
  }

  uptimeUs(): number {
    this.readClock();
    return this.system.nowUs - this.startUs;
  }

  wallUs(): number {
    this.readClock();
    return this.system.wallUs;
  }

  local<T>(type: new (process: Process) => T): T {
    if (!this.locals.has(type)) this.locals.set(type, new type(this));
    return this.locals.get(type) as T;
  }

  builtin<T>(name: string): T {
    if (!this.builtins.has(name)) this.builtins.set(name, createBuiltin(name, this));
    return this.builtins.get(name) as T;
  }

  hasLoaded(builtin: string): boolean {
    return this.builtins.has(builtin);
  }

  createRequire(file: string): NodeJS.Require {
    return this.modules.commonJs.createRequire(file);
  }

  print(stream: 'stdout' | 'stderr', text: string): void {
    if (this.obstacles.hasUse) return;
    if (this.narrateForActor !== undefined) return this.narrateForActor({ type: 'process-output', stream, text });
    if (this.isAlive && this.thread !== undefined) return this.thread.print(stream, text);
    if (!this.isAlive || !this.system.isNarrated) return;
    const shown = this.local(StackTraces).forReport(text);
    const packageLines = packageLinesIn(shown);
    this.system.narrate({
      type: 'process-output',
      stream,
      text: shown,
      ...(packageLines.length > 0 && { packageLines }),
    });
  }

  exit(code: number): never {
    this.obstacles.exiting();
    this.exitWith(code, `the process exited with code ${code} at ${this.currentPlace()}`);
    throw new ProcessEnded();
  }

  refuse(what: string, remedy: string, blamesCaller = true): never {
    this.obstacles.meet({ what, remedy, blamesCaller });
    return this.stopAtObstacle();
  }

  onDispose(release: () => void): void {
    this.releases.push(release);
  }

  end(ending: Ending): void {
    if (ending.failure?.property !== 'process-unsupported') this.failIfObstructed();
    if (this.ending !== undefined) return;
    this.ending = ending;
    this.isAlive = false;
    if (this.thread !== undefined) this.onEnded(ending);
    // No callback is running that would report the ending.
    if (this.isLent) {
      const { property = 'process-failed', text = "an actor's handler ended the process" } = ending.failure ?? {};
      this.system.host.fail(property, text);
    }
  }

  dispose(): void {
    this.isAlive = false;
    for (const release of this.releases.splice(0)) release();
  }

  /** The user's lines at which an `await` has not finished. After a test has returned, its unfinished work. */
  waits(): readonly string[] {
    return this.leftover?.hasReturned === true ? this.leftover.unfinished() : this.tracer.waits();
  }

  /** Called from an async hook, which must not throw. */
  created(resourceType: string, resource: object): void {
    this.tracer.created(resource);
    if (!this.isAlive || !isRealResource(resourceType)) return;
    this.obstacles.addUse(
      resourceType,
      `a call at ${this.currentPlace()} started a real asynchronous operation (${resourceType}), which cannot be simulated; replace that call in the simulation${this.obstacles.callerRemedy()}`,
    );
    this.failIfObstructed();
  }

  private get main(): SimulatedProcess {
    return this.threads.main as SimulatedProcess;
  }

  private get object(): ProcessObject {
    return this.local(ProcessObject);
  }

  private stop(): void {
    this.isAlive = false;
    if (!this.isInCallback) return;
    this.globals.swap();
    drainMicrotasks();
    this.globals.leave();
    this.shared.takeChanges();
  }

  private abandon(): void {
    this.tracer.finish();
    this.dispose();
  }

  private call(callback: () => void, resource = new AsyncResource('SimulatedCallback')): void {
    resource.runInAsyncScope(this.attempt, this, callback);
    if (this.thread === undefined) drainMicrotasks();
    else this.thread.drain();
    this.failIfObstructed();
  }

  private exitIfIdle(): void {
    const { object } = this;
    if (!this.isAlive || object.listenerCount('message') > 0) return;
    this.call(() => object.emit('beforeExit', object.exitCode ?? 0));
    if (!this.isAlive || this.loop.referenced > 0) return;
    const isStuck = this.modules.isMainPending && object.exitCode === undefined;
    if (isStuck) object.exitCode = UNSETTLED_AWAIT_CODE;
    this.attempt(() => object.emitExit());
    const code = Number(object.exitCode ?? 0);
    if (code === 0) return this.end({ code, signal: null, ...this.tracer.unfinished() });
    const why = isStuck ? `: the await at ${this.tracer.lastPlace()} can never finish` : '';
    this.exitWith(code, `the process exited with code ${code}${why}`);
  }

  /** Receives the events that Node emits on the real `process` while this process runs. */
  private hostEvent(event: string, args: readonly unknown[]): boolean {
    const owner = (this.threads.ownerOf(args[1]) ?? this) as SimulatedProcess;
    if (owner !== this) return Boolean(owner.loop.immediately(event, () => owner.hostEvent(event, args)));
    const { object } = this;
    this.attempt(() => {
      if (event === 'uncaughtException') throw args[0];
      if (event === 'unhandledRejection') this.obstacles.unhandled(args[0]);
      if (event === 'uncaughtExceptionMonitor' || object.emit(event, ...args)) return;
      if (event === 'unhandledRejection') this.uncaught(args[0], event);
    });
    return true;
  }

  private uncaught(error: unknown, origin: 'uncaughtException' | 'unhandledRejection'): void {
    this.obstacles.unhandled(error);
    this.failIfObstructed();
    if (!this.isAlive) return;
    const { object } = this;
    try {
      if (object.emitUncaught(error, origin)) return;
      object.exitCode = 1;
      object.emitExit();
    } catch (second) {
      if (!(second instanceof ProcessEnded)) error = second;
    }
    if (this.thread !== undefined) return this.end({ code: 1, signal: null, error });
    const details = this.local(StackTraces).forReport(inspect(error));
    narrateUnheardError(this, error);
    this.print('stderr', `${details}\n`);
    // A message such as "fetch failed" means little without its cause.
    const cause = types.isNativeError(error) && error.cause !== undefined ? ` (${summaryOf(error.cause)})` : '';
    const summary = summaryOf(error) + cause;
    const place = userPlaceIn(details) ?? this.tracer.lastPlace();
    const uncaught = origin === 'uncaughtException' ? 'uncaught exception' : 'unhandled rejection';
    const kind = (error as Error | undefined)?.name === 'AssertionError' ? 'failed assertion' : uncaught;
    this.exitWith(1, `${kind} at ${place}: ${summary.replaceAll(/\s*\n\s*/g, ' ')}\n${details}`, place, error);
  }

  private isHandled(signal: string): boolean {
    return signal !== 'SIGKILL' && this.object.listenerCount(signal) > 0;
  }

  private handleSignal(name: string): void {
    const number = SIGNALS[name];
    if (number === undefined) this.failRun('process-unsupported', `unknown signal ${name}; use a name such as SIGTERM`);
    else if (this.isHandled(name)) this.object.emit(name, name, number);
    else if (!IGNORED_SIGNALS.has(name)) this.end({ code: null, signal: name });
  }

  private observe(observation: Observation): void {
    tripGuard('observe()', 'use context.observe()');
    if (!this.isAlive || this.obstacles.hasUse) return;
    const fields = Object.entries(observation ?? {}).filter(([, value]) => value !== undefined);
    const defined = Object.fromEntries(fields) as Observation;
    const problem =
      typeof defined.type === 'string' ? findNotPlain(defined, 'observation') : 'observation.type: expected a string';
    if (problem === undefined) return this.system.observe(defined);
    // Throwing would let an error handler of the program hide the mistake.
    this.failRun('process-failed', `observe() at ${this.currentPlace()} needs plain data: ${problem}`);
  }

  private readClock(): void {
    tripGuard('reading the clock', CLOCK);
    if (++this.clockReadings > FREE_CLOCK_READINGS && this.isAlive) this.system.block(1);
  }

  private stopEndlessLoop(what: string): void {
    const place = this.tracer.lastPlace();
    this.failRun('process-endless-loop', `endless loop at ${place}: ${what} without returning to the event loop`);
  }

  private exitWith(code: number, text: string, place = this.tracer.lastPlace(), error?: unknown): void {
    if (code === 0) return this.end({ code, signal: null });
    // Restarting a program that cannot even start would make a run pass without running it.
    const isFatal = this.callbackCount === 1;
    text = this.obstacles.suspectOf(error) + text;
    this.end({ code, signal: null, failure: { property: 'process-failed', text, place }, isFatal });
  }

  private failIfObstructed(): void {
    this.obstacles.checkUnseenErrors();
    if (this.isAlive && this.obstacles.hasUse) this.failRun('process-unsupported', this.obstacles.report());
  }

  private stopAtObstacle(): never {
    this.failIfObstructed();
    throw new ProcessEnded();
  }

  private failRun(property: string, text: string): void {
    const ending = {
      code: 1,
      signal: null,
      failure: { property, text, place: this.tracer.lastPlace() },
      isFatal: true,
    };
    if (this.isAlive) this.main.end(ending);
    this.end(ending);
  }

  /** The user's file and line that led to the current call. */
  private currentPlace(): string {
    return userPlaceIn(this.local(StackTraces).current()) ?? this.tracer.lastPlace();
  }
}

function summaryOf(error: unknown): string {
  return types.isNativeError(error) ? `${error.name}: ${error.message}` : inspect(error, { breakLength: Infinity });
}
