export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];
export const LOG_STREAMS = ['stdout', 'stderr', ...LOG_LEVELS] as const;
/** The source of a line: a command's `stdout` or `stderr`, or the level of a handler's logger. */
export type LogStream = (typeof LOG_STREAMS)[number];

/** Lengths are in characters. Each line also counts `lineOverhead` for its time and stream. */
export const LOG_LIMITS = Object.freeze({
  lineOverhead: 32,
  /** A longer line is split into partial lines. */
  lineLength: 8_192,
  /** The chunks that a worker sends together. */
  batchLength: 250_000,
  /** The lines of one page, and their total length. */
  pageLines: 10_000,
  pageLength: 250_000,
  cursorLength: 12_000,
});

export type WrittenLine = {
  readonly atMs: number;
  readonly stream: LogStream;
  readonly text: string;
  /** Set if the line has no newline yet. The next line of the same stream continues it. */
  readonly isPartial?: true;
};

/** Consecutive lines of one attempt. An attempt numbers its lines from 0, so dropped lines leave a gap. */
export type LogChunk = {
  readonly executionId: string;
  readonly attempt: number;
  readonly fencingToken: number;
  readonly firstLine: number;
  readonly lines: readonly WrittenLine[];
};

export type LogLine = WrittenLine & {
  /** The run, or the step of a workflow, that wrote the line. */
  readonly executionId: string;
  readonly attempt: number;
  /** The number of lines that were dropped just before this one. */
  readonly omittedBefore?: number;
};

export type LogQuery = {
  readonly executionId: string;
  /** The `next` of an earlier page. */
  readonly after?: string | undefined;
  readonly attempt?: number | undefined;
  readonly limit?: number | undefined;
  /** Skips all but this many lines. */
  readonly tail?: number | undefined;
};

export type LogPage = {
  readonly lines: readonly LogLine[];
  /** The cursor for the lines after this page, including lines that have not been written yet. */
  readonly next: string;
  readonly hasMore: boolean;
  /** Whether the run had finished before the page was read. */
  readonly isFinished: boolean;
  /** The members whose logs could not be read. Lines may be missing if there are any. */
  readonly unreachable: readonly string[];
};

export function lengthOfLine({ text }: WrittenLine): number {
  return text.length + LOG_LIMITS.lineOverhead;
}

export function lengthOfChunk({ executionId, lines }: LogChunk): number {
  return lines.reduce((sum, line) => sum + lengthOfLine(line), executionId.length);
}
