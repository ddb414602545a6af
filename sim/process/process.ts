// The interfaces on which the simulated Node.js APIs are built.
import type { AsyncResource } from 'node:async_hooks';
import type { AnyAddress } from '../../runtime/actor/address.js';
import type { Observation } from '../../runtime/actor/observation.js';
import type { Random } from '../../runtime/ports.js';
import type { Message } from '../../runtime/schema/data.js';
import type { Attribution } from '../races/access/records.js';
import type { CrashKind } from '../disk/index.js';
import type { Activity, Sender } from '../faults/aiming/activity.js';
import type { MachineHost, RanLine } from '../world/host/machine.js';
import type { Callback, CallbackQueue, EventLoop } from './event-loop.js';
import type { ProcessParams } from './messages.js';

/** A part of the operating system, such as the file system. It lasts for the whole run. */
export interface Device {
  /** Called at the end of each turn, and before the process blocks. */
  flush?(): void;
  /** Called when the process has exited or was killed by a signal. The node is still up. */
  processEnded?(): void;
  /** Called when the node goes down. The process is gone, and `processEnded` is not called. */
  crash?(kind: CrashKind): void;
  wipeDisk?(): void;
}

export interface OperatingSystem {
  readonly host: MachineHost;
  /** The main thread of the node's process. Undefined while none is running. */
  readonly process: Process | undefined;
  /** The system's own callbacks. They outlive the process, but a crash of the node drops them. */
  readonly loop: CallbackQueue;
  /** The monotonic clock. It restarts with the node. */
  readonly nowUs: number;
  readonly wallUs: number;
  /** Whether the run wants all records of `narrate`. Use it only to skip building a record, because it must not change the run. */
  readonly isNarrated: boolean;
  /** Whether the process is blocked, so that nothing can enter it. */
  readonly isBusy: boolean;
  /** Whether the blocked process has written to a socket at a time that the node's clock has not reached. */
  readonly hasDelayedOutput: boolean;
  /** See `Machine.probes`. */
  readonly probes: Set<string>;
  /** Whether the node's first process may still be on its way to listening. */
  isStartingUp(hasConnections: boolean): boolean;
  /** Creates the event loop of a process or a thread. */
  newLoop(): EventLoop;
  /** Returns this node's instance of a device, which is created on first use. */
  device<T extends Device>(type: new (system: OperatingSystem) => T): T;
  /** Returns the node's random stream for this purpose. */
  random(purpose: string): Random;
  /** Blocks the process for this long, as a synchronous system call does. Its later outputs are delayed accordingly. */
  block(durationUs: number): void;
  /** These four need a running turn. */
  send(to: AnyAddress, message: Message): void;
  observe(observation: Observation): void;
  /** Reports something at which a fault can be aimed. */
  report(activity: Activity): void;
  /** Records a detail of the current step for explanations. */
  narrate(record: Observation): void;
  /** Calls `emit` immediately or, if the process has blocked in this turn, once the node's clock has caught up. */
  whenUnblocked(emit: () => void): void;
}

export interface Ending {
  readonly code: number | null;
  readonly signal: string | null;
  /** What to report, unless the scenario restarts the process. */
  readonly failure?: { readonly property: string; readonly text: string; readonly place: string };
  /** Whether the failure must be reported even if the scenario restarts the process. */
  readonly isFatal?: boolean;
  /** If the process ran out of work: the user's awaits that had not finished. */
  readonly awaits?: readonly string[];
  /** Whether one of them belongs to the program's `main()`. */
  readonly isStuck?: boolean;
  /** The uncaught error that ended a worker thread. */
  readonly error?: unknown;
}

export interface Modules {
  /** Whether a module of a package other than Orrery has been loaded. */
  readonly hasPackages: boolean;
  /** The files that have been loaded, in order. */
  readonly files: readonly string[];
  readonly commonJs: { readonly Module: object; readonly main: object | undefined; readonly mainFile: string };
  /** Evaluates the source, or else the file. */
  runMain(file: string, source?: string): void;
  /** Returns the exports of a native addon. */
  loadAddon(file: string): object;
  /** Makes the process behave as if it had a TypeScript loader such as tsx. */
  registerTypeScript(): void;
}

/** Something that cannot be simulated. `Process.refuse` describes the first three fields. */
export interface Obstacle {
  readonly what: string;
  readonly remedy: string;
  readonly blamesCaller?: boolean;
  /** Whether the call only asks for information, so that it may also be a probe after its package has loaded. */
  readonly isHarmless?: boolean;
}

/** The obstacles that one process has met. */
export interface Obstacles {
  /** Whether the module that is being evaluated belongs to a package, and is not the main module. */
  readonly isLoadingPackage: boolean;
  readonly isPackageCalling: boolean;
  /** The errors of probes that the program must look at before the callback ends. */
  readonly unseenErrors: Set<Error>;
  /** Like `Process.refuse`. While modules load, it returns a placeholder, so that the run can find further obstacles. */
  meet(obstacle: Obstacle): object;
  /** Records a probe, and returns the error to pass to the package. */
  probe(obstacle: Obstacle): Error;
}

/** What sets a worker thread apart from the main thread. */
export interface Thread {
  readonly id: number;
  readonly main: Process;
  /** Whether the thread's promise callbacks can run while another thread is blocked (see `PromiseQueue`). */
  readonly hasOwnPromiseQueue: boolean;
  readonly nextTick: (callback: () => void) => void;
  readonly print: (stream: 'stdout' | 'stderr', text: string) => void;
  /** Runs the thread's ticks and promise callbacks. */
  drain(): void;
}

/** One start of a program, or one of its worker threads. */
export interface Process {
  readonly system: OperatingSystem;
  readonly params: ProcessParams;
  /** The absolute path of the main module. */
  readonly mainFile: string;
  readonly pid: number;
  readonly loop: EventLoop;
  /** False once the process has ended. Its code may still be on the stack, but must have no effect. */
  readonly isAlive: boolean;
  cwd: string;
  readonly modules: Modules;
  readonly obstacles: Obstacles;
  /** Set if the run records its accesses to databases. */
  readonly origins: OriginTracker | undefined;
  /** Only the trials of `operations` have this. */
  readonly pools: PoolTracker | undefined;
  /** Only the client of `simulateServers` has this. */
  readonly leftover: WorkTracker | undefined;
  /** Undefined in the main thread. */
  readonly thread: Thread | undefined;
  /** The time since the process started. Each call counts as a little work, so that a busy wait ends. */
  uptimeUs(): number;
  /** The wall clock. Each call counts as a little work. */
  wallUs(): number;
  /** Returns the process's instance of a class, which is created on first use. */
  local<T>(type: new (process: Process) => T): T;
  /** Returns the process's version of a built-in module. The name has no `node:` prefix. */
  builtin<T = Record<string, unknown>>(name: string): T;
  hasLoaded(builtin: string): boolean;
  /** Returns the `require` function of a module at this path. */
  createRequire(file: string): NodeJS.Require;
  /**
   * Enters the process from outside, for example with data from a socket: calls the function and then all microtasks.
   * The function sees the `AsyncLocalStorage` values of `resource`. It must not be called from inside the process.
   */
  run(cause: string, callback: () => void, resource?: AsyncResource): void;
  /**
   * Installs the process's globals without starting a callback, for actors whose handlers the process has defined.
   * @param narrate Records what the handlers print.
   */
  lendGlobals(narrate: (record: Observation) => void): void;
  /** Ends `lendGlobals`, and restores the host's globals. */
  reclaimGlobals(): void;
  readonly tracer: { recordActorTurn(): void; lines(): readonly RanLine[] };
  /** Whether `lendGlobals` is in effect. */
  readonly isLent: boolean;
  /** Calls a function, and treats an error that it throws as an uncaught exception. */
  attempt(callback: () => void): void;
  /** Writes to standard output or standard error. */
  print(stream: 'stdout' | 'stderr', text: string): void;
  /** Ends the process immediately, without an `exit` event, and throws to unwind its stack. */
  exit(code: number): never;
  /** Delivers a signal in a later callback. */
  signal(name: string): void;
  /**
   * Fails the run because the program used something that cannot be simulated, and throws. The report gives the user's
   * file and line. A package that is loading and catches errors only gets an error.
   * @param what The API as the user wrote it, such as `child_process.spawn()`.
   * @param blamesCaller Whether the calling package is the cause, and not the configuration. Default true.
   */
  refuse(what: string, remedy: string, blamesCaller?: boolean): never;
  /** Registers a function that releases something outside the process's heap. It is called however the process ends. */
  onDispose(release: () => void): void;
  /** Creates a worker thread. Call it from outside the process. `onEnded` must arrange the call of `dispose`. */
  createThread(params: ProcessParams, thread: Thread, onEnded: (ending: Ending) => void): Process;
  /** Ends the process or thread, unless it has ended. */
  end(ending: Ending): void;
  /** Drops the process or thread without running any of its code. */
  dispose(): void;
}

/** Follows the work that the client of a test starts. See `tracing/leftover-work.ts`. */
export interface WorkTracker {
  noteTimer(timer: Callback, handler: () => void): void;
  /** @param request A request of `node:http`, or the result of `fetch`. */
  noteRequest(request: object): void;
}

/** Finds a process's connection pools. See `tracing/connection-pools.ts`. */
export interface PoolTracker {
  loaded(file: string, module: { readonly exports: unknown }): void;
  countInUse(): number;
}

/** Knows on whose behalf the code of a process runs. See `tracing/origins.ts`. */
export interface OriginTracker {
  noteOwnCode(): void;
  created(resource: object): void;
  loaded(file: string, module: { readonly exports: unknown }): void;
  idOf(resource?: object): number;
  ofWrite(): Attribution;
  ofCall(): { readonly forRequest?: number };
  sender(): Sender | undefined;
  enterReply(connection: string): Attribution;
  enterRequest(handle: object, connection: string): void;
  enterHttp(channel: object, label?: string, connection?: string): void;
  enterJob(label: string): void;
  endStream(channel: object): void;
  endHttp(handle: object): void;
  leave(): void;
}
