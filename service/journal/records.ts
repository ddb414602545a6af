import type { Plain } from '../../runtime/schema/data.js';
import { DURABLE_LIMITS, type InboxMessage } from '../../scheduler/durable/index.js';
import { jsonLength } from '../../scheduler/model/index.js';

/** `signal` is a `waitFor`, and `undo` is the compensation of the step or call with the same id. */
export type StepKind = 'step' | 'sleep' | 'signal' | 'call' | 'undo';

/** A value as the codec stores it. Both fields are absent for `undefined`. */
export type RecordedValue = { readonly value?: Plain; readonly types?: Plain };

/** An error. `value` and `types` hold its other fields. */
export type RecordedError = RecordedValue & {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
};

type OfStep = { readonly step: string; readonly kind: StepKind; readonly atMs: number };

/** What is known about a failed attempt and the attempts before it. */
export type Failure = {
  readonly error: RecordedError;
  /** The step may have had its effect, so it is compensated. */
  readonly mayHaveHappened?: true;
  /** The step never started, or every attempt threw `PermanentFailure`. A stored failure may have neither mark. */
  readonly hadNoEffect?: true;
  /** An attempt of the step or child was cut off, so its request may still arrive. */
  readonly isCutOff?: true;
  /** An aborted attempt did not return within the grace period. */
  readonly isStillRunning?: true;
  /** The work is done, and only its result could not be stored. */
  readonly hasSucceeded?: true;
};

/** A step, a wait or a child has started. A stored journal may lack this record for a step. */
export type Started = OfStep & {
  readonly type: 'started';
  readonly untilMs?: number;
  readonly taskId?: string;
  readonly runId?: string;
  /** The step or child was called with an `undo`. A stored record may not say. */
  readonly hasUndo?: true;
  /** It was called with `undo: 'impossible'`. */
  readonly isFinal?: true;
  /** How far `atMs` may be ahead of the cluster time. It is recorded if the call may be compensated. */
  readonly leadMs?: number;
  /** As `Ended.after`, because the call may never end. */
  readonly after?: string;
};

/** An attempt has failed, and the next one is due at `untilMs`. */
export type Retrying = OfStep &
  Failure & {
    readonly type: 'retrying';
    readonly startedMs: number;
    readonly attempts: number;
    readonly untilMs: number;
  };

/** The outcome of a step or wait. The function receives outcomes in the order of these records. */
export type Ended = OfStep &
  RecordedValue &
  Partial<Failure> & {
    readonly type: 'ended';
    readonly startedMs?: number;
    readonly attempts?: number;
    /**
     * The id of the step whose outcome the function had just got when it made this call. Empty at the start of the
     * function. Only a retry needs this, so it is recorded only from the first outcome that can be a cut.
     */
    readonly after?: string;
    /** The id of the inbox message that a `waitFor` has taken. A stored record may lack it. */
    readonly messageId?: string;
    /** When that signal was sent. It is recorded once the function has called a child, or a step with an `undo`. */
    readonly sentMs?: number;
    /** The step must be compensated if the run does not succeed. */
    readonly owesUndo?: true;
    /** Its `undo` is `'harmless'`. */
    readonly isHarmless?: true;
    /** The child has succeeded, and has steps with an `undo`, which it no longer compensates. */
    readonly hasInnerUndo?: true;
    /** The labels of the child's `LeftEffects`. Absent if they are not known. */
    readonly innerEffects?: readonly string[];
    /** See `LeftEffects`. In a compensation: its call is recorded as harmless, but has got a real `undo` since. */
    readonly hasReversed?: true;
    /** The child has ended before it started. */
    readonly wasQueued?: true;
    /** The child has failed without compensating. */
    readonly keepsEffects?: true;
    /** It is a point of no return that may have had its effect, or a child that has succeeded past one. */
    readonly isFinal?: true;
    /** The child has succeeded after it compensated a step. */
    readonly hasCompensated?: true;
    /** The child's own compensation has failed. */
    readonly isUndoFailed?: true;
    /** The step has succeeded, but the store had no room for its result. */
    readonly isResultOmitted?: true;
  };

/** The function is not resumed after this record. Only the outcomes of aborted steps and compensations can follow. */
export type Stopped = {
  readonly type: 'stopped';
  readonly atMs: number;
  readonly cause: 'finished' | 'failed' | 'cancelled';
  readonly reason: string;
  /** The turns of the failures and timeouts that the function has dealt with. A retry does not repeat those steps. */
  readonly handled?: readonly number[];
  /** The failures that no code awaited when they came: their turns, and the turns that first read them, if any. */
  readonly awaitedLater?: readonly { readonly turn: number; readonly readIn?: number }[];
  /** The first turn in which a `Promise.race` or `Promise.all` rejected, or left unfinished work behind. */
  readonly rejectedIn?: number;
  /**
   * For a cancellation: whether a step had to be compensated. A stored record may not say. For a function that has
   * finished: its losers' steps that have succeeded are compensated.
   */
  readonly owesUndo?: boolean;
  /** The run fails without compensating, because only its code can say which effects are wanted. */
  readonly keepsEffects?: true;
  /** The run may be past a point of no return. Its open steps and children decide whether it is compensated, so it still accepts signals. */
  readonly mayBeFinal?: true;
  /** In a retry, the turns that the function has got, in that order. */
  readonly order?: readonly number[];
};

/** The run retries another one from its failed step. `Earlier` records follow. */
export type Retried = {
  readonly type: 'retried';
  /** The id of the first run, and the prefix of its idempotency keys. */
  readonly runId: string;
  readonly scope: string;
  /** The number of outcomes that the earlier runs have recorded. */
  readonly turns: number;
  /** The steps that the operator has named, and `keepOthers` if it was passed. */
  readonly repeat?: readonly string[];
  /** Only in stored journals. The `hadNoEffect` of its `Earlier` records may be outdated. */
  readonly isChecked?: true;
};

/** What a retry knows about a step of the earlier runs. */
export type Earlier = {
  readonly type: 'earlier';
  readonly id: string;
  readonly kind: StepKind;
  /** The position of the step's outcome among all outcomes, from 1. */
  readonly turn?: number;
  /** Absent if the step has to run again. */
  readonly outcome?: Ended;
  /** How often the step has been given a new idempotency key. */
  readonly undone?: number;
  /** Nothing has happened under its current key. So a failure in `outcome` is owed no compensation. */
  readonly hadNoEffect?: true;
  /** The call runs again, and may have had its effect. So the function must make it again, under the same name. */
  readonly isOwed?: true;
  /** The call runs again. It has passed a point of no return, or its earlier child has failed without compensating. */
  readonly keepsEffects?: true;
  /** The call has kept its key after the cut, and precedes the failure or has an `undo`. It must be made again. */
  readonly isExpected?: true;
  /** As `Ended.after`, for a call from before the cut. */
  readonly after?: string;
  /** The call has kept its key although it came after the cut. */
  readonly late?: Plain;
  /** The value of `shouldContinueAsNew` in this turn. */
  readonly isLong?: true;
  /** The step's latest child, and the run whose idempotency keys the next child uses. */
  readonly child?: {
    readonly runId: string;
    readonly taskId: string;
    readonly retryOf?: string;
    readonly wasDurable?: true;
    /** The steps inside that child which an operator has named. They still count as undone if the next child never starts. */
    readonly repeat?: readonly string[];
  };
};

/** The run takes the new branch of a patch. Only code that knows the patch may continue, unless it is deprecated. */
export type Patch = { readonly type: 'patch'; readonly name: string; readonly isDeprecated?: true };

/**
 * Workers ignore a type of record that they do not know, but pause at an unknown patch. So a format mark precedes
 * the records that must not be ignored. No function can have a patch with a control character in its name.
 * Release 0.5.0 knows this mark, so it stops only earlier workers.
 */
export const NEWER_FORMAT: Patch = Object.freeze({ type: 'patch', name: 'needs a newer release of Orrery\n' });
/** The mark that stops a worker of 0.5.0 too. */
export const FORMAT_15: Patch = Object.freeze({ type: 'patch', name: 'needs release 0.6.0 of Orrery\n' });

export function isFormatMark({ name }: Patch): boolean {
  return name === NEWER_FORMAT.name || name === FORMAT_15.name;
}

/** Whether the journal is long enough that the function should call `continueAsNew`. */
export function isLongJournal(records: number, length: number): boolean {
  return records >= 10_000 || length >= 4_000_000;
}

/** Whether a step or child has failed, or a `waitFor` has timed out. */
export function isFailure({ kind, error, value }: Ended): boolean {
  return error !== undefined || (kind === 'signal' && value === undefined);
}

/** Whether a call is a step or a child, and not a wait or a compensation. */
export function isWork({ kind }: { readonly kind: StepKind }): boolean {
  return kind === 'step' || kind === 'call';
}

/** Whether a retry may have to go back to this outcome. */
export function canBeCut(ended: Ended): boolean {
  return ended.owesUndo === true || isFailure(ended);
}

/** One entry of a run's journal. */
export type JournalRecord =
  | Started
  | Retrying
  | Ended
  | Stopped
  | { readonly type: 'child-cancelled'; readonly child: string }
  /** The run rejects signals from here on, because it is about to compensate those that it has accepted. */
  | { readonly type: 'inbox-closed' }
  | { readonly type: 'value'; readonly key: string; readonly value: number | string }
  | Patch
  | Retried
  | Earlier
  /** The run `runId` has copied this journal from a run whose compensation failed, and continues to compensate. */
  | { readonly type: 'undo-resumed'; readonly runId: string };

/**
 * A signal that a finished run has not read. Only the archive has these, after the records of the journal. A signal
 * that did not fit has no payload.
 */
export type Unread = { readonly type: 'unread'; readonly message: InboxMessage; readonly isOmitted?: true };

/** A timestamp distinguishes a record from one that is written at the same index after a restore. */
export function hasTimestamp(record: Plain): boolean {
  return typeof record === 'object' && record !== null && 'atMs' in record;
}

/** The id of the `count`th step with this name, such as `poll` or `poll#2`. A `#` in the name is doubled. */
export function stepIdOf(name: string, count: number): string {
  const escaped = name.replaceAll('#', '##');
  return count === 1 ? escaped : `${escaped}#${count}`;
}

/** The name in a step's id. */
export function nameInStepId(id: string): string {
  return id.replaceAll(/##|#\d+$/g, (part) => (part === '##' ? '#' : ''));
}

/** The name of the step that `run.undoSignal` makes. */
export function signalsStepOf(signalName: string): string {
  return `signals:${signalName}`;
}

const KIND_NAMES: Readonly<Record<StepKind, string>> = {
  step: 'step',
  sleep: 'sleep',
  signal: 'waitFor',
  call: 'call',
  undo: 'the compensation of',
};

/** Names a step in a message, as in `sleep "cool-off"`. */
export function labelOf({ kind, step }: { readonly kind: StepKind; readonly step: string }): string {
  const prefix = signalsStepOf('');
  if (kind === 'step' && step.startsWith(prefix)) return `undoSignal ${JSON.stringify(step.slice(prefix.length))}`;
  return `${KIND_NAMES[kind]} ${JSON.stringify(step)}`;
}

/** Splits records into lists that each fit into one append. */
export function inAppends(records: readonly JournalRecord[]): JournalRecord[][] {
  const appends: JournalRecord[][] = [];
  let lengthLeft = 0;
  for (const record of records) {
    const length = jsonLength(record) + 1;
    if (length > lengthLeft) {
      appends.push([]);
      lengthLeft = DURABLE_LIMITS.appendLength - 1;
    }
    appends.at(-1)!.push(record);
    lengthLeft -= length;
  }
  return appends;
}

/** A service may take such a result as its key, like a random value. */
export function hasHarmlessResult(outcome: Ended | undefined): boolean {
  return outcome?.isHarmless === true && (outcome.value ?? null) !== null;
}
