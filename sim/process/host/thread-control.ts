// Lets the tools that drive a thread control its processes. This module must stay light, because all hunts load it.
import { InvalidRun } from '../../world/inputs/invalid-run.js';
import { Globals, onHost, restoreHostGlobals, runningProcess } from '../globals.js';
import type { Process } from '../process.js';
import { canEnableHooks, HAS_INSPECTOR, resetAsyncState, suspendAsyncStackCheck } from './async-state.js';
import { callWithTimeout } from './timeout.js';

interface Tracked {
  /** The last of the user's lines that the process ran. */
  place(): string;
  /** Marks the process as ended. If it was in a callback, runs the promise jobs and ticks that it had queued. */
  stop(): void;
  /** Drops the process in the middle of a callback. */
  abandon(): void;
}

/** Each attempt ends at a queued callback that throws or hangs. */
const STOP_ATTEMPTS_MAX = 100;
const MARGIN_MS = 2000;

interface Deadline {
  readonly leftMs: () => number;
  readonly abortsOnSigint: boolean;
}

interface Abortable extends Deadline {
  /** The number of callbacks of `withOwnTimeout` on the stack. */
  depth: number;
  /** Set when a process is aborted but the run goes on. */
  reason?: 'hang' | 'interrupted';
  /** Set once a process has started. */
  resumeCheck?: () => void;
  /** The last line of the first process that `endIfOverdue` ended. */
  overduePlace?: string;
}

let abortable: Abortable | undefined;
/** Says where an abort has left Node unable to enable async hooks. */
let brokenHooks: string | undefined;
const alive = new Map<Process, Tracked>();
const abandonListeners: (() => void)[] = [];
let compileListener: ((durationMs: number) => void) | undefined;
let nodeToPause: string | undefined;

/** Sets the function that is told about each compiled module, so that a watchdog does not mistake that for a hang. */
export function onCompile(listener: (durationMs: number) => void): void {
  compileListener = listener;
}

export function reportCompile(durationMs: number): void {
  compileListener?.(durationMs);
}

/** Makes an attached debugger pause at the next of the user's lines that this node runs. */
export function pauseAtNextLine(node: string): void {
  nodeToPause = node;
}

export function isPauseDue(node: string): boolean {
  return nodeToPause === node;
}

export function clearPause(): void {
  nodeToPause = undefined;
}

/** Calls a function in which V8 may terminate processes. */
export function withAbortableProcesses<T>(deadline: Deadline, work: () => T): T {
  if (abortable !== undefined) return work();
  abortable = { ...deadline, depth: 0 };
  try {
    return work();
  } finally {
    abortable.resumeCheck?.();
    abortable = undefined;
  }
}

/** The HTTP parser can swallow V8's termination. The run would then continue without a timeout. */
export function endIfOverdue(process: Process): void {
  if (abortable === undefined || (abortable.reason === undefined && abortable.leftMs() > 0)) return;
  abortable.reason ??= 'hang';
  const place = (abortable.overduePlace ??= runningPlace() ?? '');
  const failure = { property: 'process-failed', text: 'the run was aborted', place } as const;
  process.end({ code: 1, signal: null, failure, isFatal: true });
}

export function abortReason(): Abortable['reason'] {
  return abortable?.reason;
}

/** The time to add to a timeout at this depth, so that the innermost timeout expires first. */
export function marginMs(depth: number): number {
  return HAS_INSPECTOR ? 0 : MARGIN_MS / 4 ** depth;
}

/** Whether the callbacks of native code need `withOwnTimeout`, because Node's check of the async stack stays on. */
export function needsOwnTimeouts(): boolean {
  return !HAS_INSPECTOR && abortable !== undefined;
}

/** Wraps a callback so that an abort stops there, and closes the open async scopes before native code sees them. */
export function withOwnTimeout(process: Process, callback: (...args: unknown[]) => unknown): typeof callback {
  return function (this: unknown, ...args) {
    const [state, call] = [abortable, (): unknown => Reflect.apply(callback, this, args)];
    if (state === undefined) return call();
    if (state.reason === undefined && state.leftMs() > 0) {
      try {
        const outcome = callWithTimeout(call, state.leftMs() + marginMs(++state.depth), state.abortsOnSigint);
        if (typeof outcome === 'object') return outcome.ended;
        state.reason = outcome;
      } finally {
        state.depth--;
      }
      restoreHostGlobals();
      resetAsyncState();
      process.local(Globals).swap();
    }
    endIfOverdue(process);
    throw new Error('the run was aborted');
  };
}

/** Without async hooks, a process would lose its async context and could give wrong results. */
export function requireWorkingHooks(): void {
  if (brokenHooks === undefined) return;
  throw new InvalidRun(
    `no more processes can run in this thread, because a run was aborted inside an async hook (${brokenHooks}). ` +
      'Fix that hang or raise the timeout, and start Node again. Orrery recovers by itself if Node has an inspector and runs without the permission model',
  );
}

export function trackProcess(process: Process, tracked: Tracked): void {
  if (abortable !== undefined) abortable.resumeCheck ??= onHost(suspendAsyncStackCheck);
  alive.set(process, tracked);
  process.onDispose(() => alive.delete(process));
}

/** Registers a function that releases what a terminated run has left. */
export function onAbandon(listener: () => void): void {
  abandonListeners.push(listener);
}

/** If a process is running, the last of the user's lines that it ran. */
export function runningPlace(): string | undefined {
  const running = runningProcess();
  return running && alive.get(running)?.place();
}

/**
 * Cleans up after V8 has terminated a run, which skips all `finally` blocks. If a process was running, returns the last
 * of the user's lines that it ran.
 * @param completes Calls a function with a short timeout, and returns whether it returned.
 */
export function abandonProcesses(completes: (work: () => void) => boolean): string | undefined {
  const place = abortable?.overduePlace ?? runningPlace();
  const processes = [...alive.values()];
  if (processes.length === 0 && abortable?.resumeCheck !== undefined) resetAsyncState();
  // Callbacks that stayed in Node's queues would run as the host's code, where they could crash or block the thread.
  for (let attempt = 0, isStopped = false; processes.length > 0; attempt++) {
    restoreHostGlobals();
    resetAsyncState();
    if (isStopped || attempt === STOP_ATTEMPTS_MAX) break;
    isStopped = completes(() => processes.forEach((tracked) => tracked.stop()));
  }
  if (abortable?.resumeCheck !== undefined && !canEnableHooks()) brokenHooks ??= place ?? 'in the simulator';
  for (const listener of abandonListeners) listener();
  for (const tracked of processes) tracked.abandon();
  return place;
}
