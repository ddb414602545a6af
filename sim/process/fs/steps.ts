// Each function of `node:fs` is written once, as a generator that yields its system calls. This file runs such a
// generator synchronously, with a callback, or as a promise.
import { types } from 'node:util';
import type { Process } from '../process.js';
import { Durations } from '../durations.js';
import { callingPackageLines } from '../stacks/package-lines.js';
import { Errno, systemError } from '../host/file-errors.js';
import { FileHolds, shownPath } from './file-holds.js';
import { FileSystem, type Sync } from './file-system.js';

const LATENCIES_US = {
  /** The call needs only the system's memory, so disk faults do not delay it. */
  memory: [10, 100],
  read: [20, 200],
  write: [20, 200],
  directory: [20, 500],
  sync: [100, 2000],
} as const;

/** These functions send one request to Node's thread pool. Others may send several, even if they take one step here. */
const SINGLE_REQUESTS = /^(?:[lf]?stat|access|open|close|read|write|rename|unlink|link|symlink|readlink)$/;
const RESULT_LENGTH_MAX = 80;
const STALL_POLL_US = { first: 1000, max: 100_000 };
/** A callback cannot see a fault end, so faults delay its synchronous calls by at most this long in total. */
const BLOCKING_FAULT_US_MAX = 2_000_000;

export type StepKind = keyof typeof LATENCIES_US;

interface Step {
  readonly kind: StepKind;
  readonly syscall: string;
  readonly paths: readonly string[];
  /** A step of the kind `sync` returns a `Sync`. */
  readonly effect: () => unknown;
}

export type Steps<T = void> = Generator<Step, T, unknown>;

type Outcome = { readonly error: unknown } | { readonly value: unknown };

/** Makes one system call. The name and the paths appear in its error. */
export function* call<T>(kind: StepKind, syscall: string, paths: readonly string[], effect: () => T): Steps<T> {
  return (yield { kind, syscall, paths, effect }) as T;
}

/** Calls a function of the program. An asynchronous operation waits if the function returns a promise. */
export function* waitFor(effect: () => unknown): Steps<unknown> {
  return yield { kind: 'memory', syscall: '', paths: [], effect };
}

/** Runs a system call, and converts its failure to Node's error. */
export function callNow<T>(syscall: string, paths: readonly string[], effect: () => T): T {
  try {
    return effect();
  } catch (error) {
    throw error instanceof Errno ? systemError(error.code, syscall, ...paths) : error;
  }
}

export function runSync<T>(process: Process, steps: Steps<T>): T {
  if (!process.isAlive) throw new Error('the process has ended');
  const files = process.system.device(FileSystem);
  files.reportLosses();
  let next = steps.next();
  while (next.done !== true) {
    const step = next.value;
    const delayUs = Math.min(faultDelayUs(process, step), BLOCKING_FAULT_US_MAX - files.faultDelayUs);
    files.faultDelayUs += delayUs;
    // A crash can only come between two synchronous changes if they take time.
    const extraUs = changesFiles(step) ? slownessUs(process, step) : 0;
    if (delayUs + extraUs > 0) files.block(delayUs + extraUs);
    const outcome = attempt(step);
    if ('value' in outcome && types.isPromise(outcome.value)) {
      next = steps.throw(promiseInSyncCall());
      continue;
    }
    if (step.kind === 'sync' && 'value' in outcome)
      files.block(latencyUs(process, step), (outcome.value as Sync).finish);
    next = resume(steps, outcome);
  }
  return next.value;
}

/** Only the `filter` of `cpSync` can return a promise. It would count as true, so every file would be copied. */
function promiseInSyncCall(): Error {
  const error = new TypeError('Expected a boolean from the "filter" function, but got a promise');
  return Object.assign(error, { code: 'ERR_INVALID_RETURN_VALUE' });
}

/** Throws if the arguments are invalid. `cause` names the function in explanations. */
export function runAsync<T>(
  process: Process,
  cause: string,
  steps: Steps<T>,
  resolve: (value: T) => void,
  reject: (error: unknown) => void,
): void {
  const first = steps.next();
  const narrateEnd = narrateCall(process, cause, first.done === true ? [] : first.value.paths);
  const gate = first.done === true ? undefined : FileHolds.gateFor(process, cause, first.value.paths);
  const advance = (outcome: Outcome): void => {
    let next: IteratorResult<Step, T>;
    try {
      next = resume(steps, outcome);
    } catch (error) {
      narrateEnd?.({ error });
      return reject(error);
    }
    if (next.done !== true) return take(next.value);
    narrateEnd?.({ value: next.value });
    resolve(next.value);
  };
  const take = (step: Step): void => {
    // A hold before a later read would look the same as one before or after the whole operation.
    const canBeHeld = step === first.value || changesFiles(step) || step.syscall === 'close';
    if (gate !== undefined && canBeHeld) gate(step.syscall, () => start(process, cause, step, advance));
    else start(process, cause, step, advance);
  };
  process.system.device(FileSystem).reportLosses();
  if (first.done === true) process.loop.after(0, cause, () => resolve(first.value));
  else take(first.value);
}

function changesFiles({ kind }: Step): boolean {
  return kind === 'write' || kind === 'directory';
}

/**
 * Narrates an asynchronous call that a package makes, and returns the function that narrates its result. The user's own
 * lines already show their calls and results.
 */
function narrateCall(
  { system }: Process,
  cause: string,
  paths: readonly string[],
): ((outcome: Outcome) => void) | undefined {
  const packageLines = system.isNarrated && paths.length > 0 ? callingPackageLines() : [];
  if (packageLines.length === 0) return undefined;
  const call = { call: cause, paths: paths.map(shownPath) };
  const startStep = system.host.step();
  system.narrate({ type: 'package-call', ...call, packageLines });
  return (outcome) => system.narrate({ type: 'package-result', ...call, startStep, result: describeOutcome(outcome) });
}

function describeOutcome(outcome: Outcome): string {
  if ('error' in outcome)
    return `fails with ${(outcome.error as NodeJS.ErrnoException | undefined)?.code ?? 'an error'}`;
  const { value } = outcome;
  if (typeof value === 'string') return `returns ${JSON.stringify(value.slice(0, RESULT_LENGTH_MAX))}`;
  return types.isUint8Array(value) ? `returns ${value.length} bytes` : 'succeeds';
}

export function runPromise<T>(process: Process, cause: string, steps: Steps<T>): Promise<T> {
  return new Promise((resolve, reject) => runAsync(process, cause, steps, resolve, reject));
}

function start(process: Process, cause: string, step: Step, done: (outcome: Outcome) => void): void {
  if (!process.isAlive) return;
  const isStalled = (): boolean => faultDelayUs(process, step) === Infinity;
  // A thread of Node's pool makes the call at any time before the callback, so the seed picks the earliest or the
  // latest moment. A sync always starts early, so that it does not cover writes that were made after it.
  const isEarly = step.kind === 'sync' || (process.system.random('files').between(0, 1) === 0 && !isStalled());
  const early = isEarly ? attempt(step) : undefined;
  const complete = (pollUs: number): void => {
    if (isStalled())
      return void process.loop.after(pollUs, cause, () => complete(Math.min(2 * pollUs, STALL_POLL_US.max)));
    const outcome = early ?? attempt(step);
    if (step.kind === 'sync' && 'value' in outcome) (outcome.value as Sync).finish();
    if (!('value' in outcome && types.isPromise(outcome.value))) return done(outcome);
    outcome.value.then(
      (value) => done({ value }),
      (error: unknown) => done({ error }),
    );
  };
  const delayUs =
    latencyUs(process, step) + slownessUs(process, step) + (isStalled() ? 0 : faultDelayUs(process, step));
  process.loop.after(delayUs, cause, () => complete(STALL_POLL_US.first)).isPoolResult =
    SINGLE_REQUESTS.test(step.syscall) && cause.endsWith(`.${step.syscall}`);
}

function attempt({ syscall, paths, effect }: Step): Outcome {
  try {
    return { value: callNow(syscall, paths, effect) };
  } catch (error) {
    return { error };
  }
}

function resume<T>(steps: Steps<T>, outcome: Outcome): IteratorResult<Step, T> {
  return 'error' in outcome ? steps.throw(outcome.error) : steps.next(outcome.value);
}

function latencyUs({ system }: Process, { kind }: Step): number {
  const [min, max] = LATENCIES_US[kind];
  return system.random('files').between(min, max);
}

function slownessUs({ system }: Process, { syscall }: Step): number {
  return syscall === '' ? 0 : system.device(Durations).extraUs('files', `${syscall}()`);
}

/** Returns Infinity while the disk is stalled. */
function faultDelayUs({ system }: Process, { kind }: Step): number {
  if (kind === 'memory') return 0;
  const { stalled, extraLatencyUs = 0 } = system.host.diskFaults();
  return stalled === true ? Infinity : extraLatencyUs;
}
