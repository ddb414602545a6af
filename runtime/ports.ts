import type { DeadLetter } from './actor/dead-letter.js';
import type { Envelope } from './actor/envelope.js';
import type { ObservedRecord } from './actor/observation.js';
import type { Plain } from './schema/data.js';
import type { TurnGuard } from './actor/turn-guard.js';

/**
 * The interfaces (ports) through which a node does all its I/O. The host, which is the simulator or `runtime/node`,
 * implements these interfaces. Every call returns immediately. Callbacks are always invoked later, never during the
 * call.
 */
export interface NodePorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly network: Network;
  readonly disk: Disk;
  readonly work: WorkPort;
  readonly calendar: Calendar;
  /** Returns an independent random stream for each name. Drawing from one stream does not affect any other. */
  random(streamName: string): Random;
  observe(record: ObservedRecord): void;
  /** Set if a debugger or another tool is tracing this node. See `Context.narrate`. */
  narrate?(record: ObservedRecord): void;
  /**
   * Reports that an actor's handler threw. This is for diagnostics only: the error text must not affect behaviour or a
   * run's fingerprint.
   */
  diagnose?(failure: { readonly actor: string; readonly step: number; readonly error: unknown }): void;
  /** Reports a problem that an actor can continue with. Like `diagnose`, it must not affect behaviour. */
  warn?(warning: { readonly actor: string; readonly warning: string }, isBug: boolean): void;
  /** Reports a message that could not be delivered. `ActorNode.deadLetterCounts` has the totals. */
  deadLetter?(letter: DeadLetter): void;
  /**
   * A fault point is a place where the simulator can force rare behaviour (see `Context.faultPoint`). Returns true if
   * the named point should fire now. Not set in production, where fault points never fire.
   */
  faultPoint?(name: string): boolean;
  /** Detects handlers that bypass these interfaces, for example by reading the system clock. */
  readonly guard?: TurnGuard;
  /** Called when the node cannot continue, such as after a failed sync, a damaged log or a failed root actor. */
  halted(reason: string): void;
}

export interface Clock {
  /** Microseconds since an arbitrary origin. Never decreases. */
  monotonicUs(): number;
  /** Microseconds since the Unix epoch. May jump in either direction. */
  wallUs(): number;
}

/** The token of the timer without delay that a node sets when it yields. The timers of actors have other tokens. */
export const CONTINUE_TOKEN = 0;

/** One-shot timers on the monotonic clock. When a timer expires, the host calls `ActorNode.timerFired(token)`. */
export interface Timers {
  set(token: number, delayUs: number): void;
  cancel(token: number): void;
}

export interface Network {
  /**
   * Delivers a message at most once and in any order, and may drop it silently. The network takes ownership of the
   * envelope, which is already a copy or frozen, so no other code will change it.
   */
  send(envelope: Envelope): void;
}

/** A source of random numbers. It produces only integers, so the sequence is the same on every platform. */
export interface Random {
  /** Returns a uniformly distributed integer from 0 to 2^32 - 1. */
  uint32(): number;
  /**
   * Returns a uniformly distributed integer from `low` to `high`, inclusive. Both must be safe integers, and `high -
   * low` must be less than 2^32.
   */
  between(low: number, high: number): number;
}

/** Why a disk operation failed. `full` means that there is no space left. */
export type DiskErrorCode = 'not-found' | 'io' | 'full';

export class DiskError extends Error {
  constructor(
    readonly code: DiskErrorCode,
    message: string,
  ) {
    super(message);
    this.name = 'DiskError';
  }
}

export type DiskDone<T = undefined> = (error: DiskError | undefined, value: T) => void;

/**
 * A flat directory of files. Only synced data is guaranteed to survive a crash: use `sync` for a file's contents, and
 * `syncDirectory` for creating, renaming and removing files. Operations on one file run in the order in which they were
 * called.
 */
export interface Disk {
  /** Lists the names of all files. */
  list(done: DiskDone<readonly string[]>): void;
  /**
   * Reads a file from the start. Like a POSIX read, it may return fewer bytes than the file has without an error.
   * Compare with `length` to detect that.
   */
  read(file: string, done: DiskDone<Uint8Array>): void;
  /** Called while a large log is recovered. Returns an error message if no more of it fits in memory. Optional. */
  checkMemory?(): string | undefined;
  /** Gets the size of a file in bytes. */
  length(file: string, done: DiskDone<number>): void;
  /** Appends to a file, and creates the file if it does not exist. */
  append(file: string, bytes: Uint8Array, done: DiskDone): void;
  /** Appends several buffers as one write, without concatenating them first. Optional. */
  appendPieces?(file: string, pieces: readonly Uint8Array[], done: DiskDone): void;
  /** Makes everything appended to the file so far durable. */
  sync(file: string, done: DiskDone): void;
  /** Renames a file, atomically replacing `to` if it exists. */
  rename(from: string, to: string, done: DiskDone): void;
  remove(file: string, done: DiskDone): void;
  /** Makes earlier file creations, renames and removals durable. */
  syncDirectory(done: DiskDone): void;
}

/** The outcome of external work, such as a shell command, an HTTP request or a function call. */
export type WorkResult =
  | { readonly ok: true; readonly value: Plain }
  | { readonly ok: false; readonly error: string; readonly mayHaveHappened: boolean };

/**
 * Runs external work that takes time or has side effects, such as a command or an HTTP request. The host must report
 * each result exactly once, unless the work was cancelled.
 */
export interface WorkPort {
  /** Starts an external operation. `kind` and `input` are the arguments of `Context.startWork`. */
  start(workId: number, kind: string, input: Plain): void;
  /** Stops the operation on a best-effort basis. It may already have taken effect. */
  cancel(workId: number): void;
  /**
   * Asks the operation to stop early. Its result is still reported. If the host does not implement this method, the
   * operation runs to completion.
   */
  abort?(workId: number): void;
}

/**
 * Optional rules for a schedule. Together with the cron expression and the time zone, they determine when the schedule
 * fires. Each firing time is called a tick.
 */
export type TickRules = {
  /**
   * The earliest time at which the schedule may fire, in milliseconds since the epoch. `@every` intervals are counted
   * from this time.
   */
  readonly startMs?: number;
  /** The latest time at which the schedule may fire, in milliseconds since the epoch. */
  readonly endMs?: number;
  /**
   * When the clocks go forward, some local times do not exist. `skip` drops the ticks at those times. `before` and
   * `after` fire one tick just before or just after the clock change.
   */
  readonly skippedTimes?: 'skip' | 'before' | 'after';
  /** When the clocks go back, some local times occur twice. This option selects which occurrence fires. */
  readonly repeatedTimes?: 'first' | 'second' | 'both';
  /**
   * Fire only on these days. Each entry is a weekday (`SAT`, `MON-FRI`), a date (`12-25`, `2026-04-03`) or a range
   * (`2026-12-24..2027-01-02`).
   */
  readonly onlyDays?: readonly string[];
  /** Never fire on these days. The format is the same as for `onlyDays`. */
  readonly exceptDays?: readonly string[];
  /** If true, the schedule has no ticks. */
  readonly isDisabled?: boolean;
};

/** Evaluates cron expressions in time zones. The simulator and real nodes use the same implementation. */
export interface Calendar {
  /** The version of the time zone database. It is recorded with every simulation and journal. */
  readonly zoneDataVersion: string;
  /**
   * Returns the first time strictly after `afterWallMs` at which the schedule fires, or undefined if there is none.
   * Times are milliseconds since the epoch.
   */
  nextTick(cron: string, timeZone: string, afterWallMs: number, rules?: TickRules): number | undefined;
  /**
   * Validates the expression, the time zone and the rules. Returns an error message, or undefined if they are valid.
   */
  findFault(cron: string, timeZone: string, rules?: TickRules): string | undefined;
}
