import type { Plain } from '../../../runtime/schema/data.js';

/** Identifies a client, session or thread. A process has at most one operation in flight. */
export type ProcessName = number | string;

/**
 * One operation of a history: its arguments, its result, and when it was invoked and completed.
 *
 * Times are positions in the history, not clock readings. Operation A precedes operation B if A's `returnedAt` is lower
 * than B's `calledAt`. If neither precedes the other, they are concurrent.
 */
export interface Operation {
  readonly process: ProcessName;
  /** The operation's name, such as `read`, `write`, `cas`, `get`, `append` or `acquire`. */
  readonly f: string;
  /** The key that it operates on, or null if the object has no keys. */
  readonly key: string | null;
  readonly argument: Plain;
  /** The result, or undefined if it is unknown. */
  readonly result: Plain | undefined;
  readonly calledAt: number;
  /** Infinity if the outcome is unknown. The operation may then take effect at any time after its invocation, or never. */
  readonly returnedAt: number;
  /** The clock times of the invocation and the completion in ms, if the history has them. The lease model needs them. */
  readonly calledMs?: number | undefined;
  readonly returnedMs?: number | undefined;
  /** The 1-based line number of the invocation, or 0 if the operation did not come from a file. */
  readonly line: number;
}

/** Returns true if it is unknown whether the operation took effect (Jepsen's `info`). */
export function isOpen(operation: Operation): boolean {
  return operation.returnedAt === Infinity;
}

/** One event of a history: an invocation or a completion. */
export interface HistoryEvent {
  readonly process: ProcessName;
  /** `ok` means that the operation took effect, `fail` that it did not, and `info` that the outcome is unknown. */
  readonly type: 'invoke' | 'ok' | 'fail' | 'info';
  readonly f: string;
  readonly key: string | null;
  /** The argument of an `invoke`, or the result of an `ok`. Undefined if the result is unknown. */
  readonly value: Plain | undefined;
  readonly timeMs?: number | undefined;
  readonly line: number;
}

/** A parsed history file. */
export interface History {
  readonly format: HistoryFormat;
  readonly operations: readonly Operation[];
  /** Operations that definitely did not take effect. They are needed to detect reads of aborted transactions. */
  readonly failed?: readonly Operation[];
  /** The model named in the file's header. */
  readonly model?: string;
  readonly initial?: Plain;
}

export type HistoryFormat = 'json-lines' | 'json-array' | 'jepsen-edn' | 'jepsen-log';

/** Options for parsing a history. */
export interface ReadOptions {
  /** The file name to show in errors. */
  readonly file: string;
  /** Whether nil in an `ok` read is a real value or means that the value is unknown. The default depends on the format. */
  readonly nil?: 'value' | 'unknown';
  /** Set this if each value is a `[key value]` pair, as in jepsen.independent histories. */
  readonly isIndependent?: boolean;
  /** Called about every thousand events. If it returns false, parsing stops with `ReadingStopped`. Default: never stop. */
  readonly goesOn?: () => boolean;
}
