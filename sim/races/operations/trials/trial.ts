// A trial is one way to run up to three operations, such as "hold the UPDATE of `pay` while `refund` runs". `TrialRun` is its result.
import type { Access, DatabaseSession } from '../../access/access.js';
import type { Message, Write } from '../../ordering/messages.js';
import type { Outcome } from '../outcome/collector.js';
import type { FileChange } from './file-watch.js';
import type { SessionValues } from './session-reader.js';

/** The shapes of the statements that idle servers send. */
export type Polls = ReadonlySet<string>;

/** A message from a server, named so that it can be found again on any replica and in any trial. */
export interface Place {
  /** As in `db (UPDATE carts)`. */
  readonly subject: string;
  /** Which message with this subject it is, counted from 1 since the start of the operation. */
  readonly occurrence: number;
  /** If set, the place is the reply to that message. */
  readonly isReply?: boolean;
  /** If set, the message is a system call of an asynchronous file operation. */
  readonly isFileCall?: boolean;
}

/**
 * The message at `place` is held while the second operation runs. The hold ends when that operation sends the message at
 * `meeting`, or `settleMs` after it has returned, and after `limitMs` at the latest.
 *
 * Without a second operation, the place is a reply. It is held until its caller gives up, for at most `limitMs`.
 */
export interface Hold {
  readonly kind: 'hold';
  readonly place: Place;
  readonly limitMs: number;
  readonly settleMs: number;
  readonly meeting?: Place;
  /** The trial counts only if the caller gives up. See `TrialRun.wasOnlyPaused`. */
  readonly needsTimeout?: boolean;
  /** Makes this a deep order (`deep-orders.ts`), in which `limitMs` applies to each turn. */
  readonly deep?: {
    /** Whether the third operation runs while the first is held. Otherwise it runs after the first has finished. */
    readonly isNested: boolean;
    /** Where the second operation is held. After its own hold, the first one sends `skips` messages with the same subject. */
    readonly second?: { readonly place: Place; readonly skips: number };
    /** Where the first operation is held again, counted from the end of its first hold. The third runs there. */
    readonly again?: Place;
  };
}

/** What happens to the first operation of a trial. */
export type Interruption = Hold | { readonly kind: 'reset' | 'crash'; readonly place: Place };

/** One run of some operations, from the data that `setup` left. They run one after the other, unless stated otherwise. */
export interface Trial {
  readonly operations: readonly string[];
  /** Whether the second operation goes to another replica. */
  readonly isAcross?: boolean;
  /** Whether all operations go to the second replica. */
  readonly isOnSecondReplica?: boolean;
  readonly startsTogether?: boolean;
  /** How long to wait before the first operation and between the two, to avoid a periodic job. */
  readonly timing?: { readonly delayMs: number; readonly pauseMs: number };
  readonly interruption?: Interruption;
  /** The trial starts later, runs more slowly and gets other random values, so that its noise differs from an ordinary trial's. */
  readonly isVaried?: boolean;
  /** Starts a varied trial without the usual delay, so that periodic jobs run at the same points as in the original. */
  readonly isOnTime?: boolean;
  /** The trial waits the whole `healMs` for background work, even if that work has been faster before. */
  readonly waitsFully?: boolean;
  /** The trial ends after the usual time of its background work, even on a fresh boot, so that short-lived keys still exist. */
  readonly isBrief?: boolean;
  /** An operation that runs once the outcome has been taken, to show what it reads. */
  readonly later?: string;
  /** The trial lasts at least this long. */
  readonly leastMs?: number;
}

/** What the servers sent from the start of one operation to the start of the next. */
export interface Span {
  readonly startMs: number;
  /** When the operation returned. */
  readonly endMs: number;
  readonly messages: readonly (Message & { readonly place: Place })[];
}

/** What a trial has changed on the servers themselves. */
export interface ServerChanges {
  /** Such as `api/counter`. */
  readonly changedActors: readonly string[];
  /** Whether a process has sent a message to any actor. */
  readonly hasAskedActors: boolean;
  readonly fileChanges: readonly FileChange[];
  /** Whether it has done more to any file than append output. That includes a temporary file, which leaves no change. */
  readonly hasWrittenData: boolean;
}

export interface TrialRun extends Outcome, Partial<ServerChanges> {
  readonly trial: Trial;
  /** When the trial started, on the clock of its boot. */
  readonly startMs: number;
  readonly endMs: number;
  readonly spans: readonly Span[];
  /** The trial's statements. On a recorded boot, they usually stay in the run's own log for the report, and this list is empty. */
  readonly accesses: readonly Access[];
  /** The statements since the previous trial that may have changed a session, such as those of `setup`. */
  readonly earlierAccesses?: readonly Access[];
  readonly sessions?: readonly DatabaseSession[];
  /** Unset on a recorded boot. */
  readonly sessionValues?: SessionValues;
  /** The servers that have more of their pools' connections in use than before the trial, even `healMs` after it. */
  readonly serversWithUnreleased?: readonly string[];
  /** The statements of the trial's `later` operation. */
  readonly laterAccesses?: readonly Access[];
  /** The message that was interrupted, if the trial reached it. */
  readonly interrupted: Write | undefined;
  /** The second message that a deep order has held. */
  readonly secondHeld?: Write | undefined;
  /** Set if two operations returned while the first was held. Its later messages start at this index of the last span. */
  readonly resumedAt?: number | undefined;
  /** Whether the third operation started after both others had returned. It must then come last in a serial order too. */
  readonly wasThirdLast?: boolean;
  /**
   * Set if the operation waited out a hold that `needsTimeout`. Its outcome is not compared, because a pause alone changes
   * durations and the rounds of periodic jobs.
   */
  readonly wasOnlyPaused?: boolean;
  /** Set if a process failed, or an operation never returned. */
  readonly failure: string | undefined;
}

export function isSerial({ interruption, startsTogether }: Trial): boolean {
  return interruption === undefined && startsTogether !== true;
}

export function variedTrial(trial: Trial): Trial {
  return { ...trial, isVaried: true, waitsFully: true };
}

export function statusesOf({ results }: Outcome): string {
  return results.map(({ status, isRefused }) => status ?? isRefused).join();
}

/** Whether the operations run concurrently. */
export function isRace({ operations, interruption, startsTogether }: Trial): boolean {
  return operations.length > 1 && (interruption?.kind === 'hold' || startsTogether === true);
}

export function isDeep({ interruption }: Trial): boolean {
  return interruption?.kind === 'hold' && interruption.deep !== undefined;
}

/** For example `the reply from db (UPDATE carts)`. */
export function describePlace({ subject, isReply, isFileCall }: Place): string {
  return `the ${isFileCall ? 'call on' : isReply ? 'reply from' : 'message to'} ${subject}`;
}

export function hasFailed({ failure }: TrialRun): boolean {
  return failure !== undefined;
}
