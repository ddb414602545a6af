import type { LogLine, LogStream } from '../../service/run-logs/lines.js';
import { logPages } from '../../service/run-logs/pages.js';
import type { Clock } from '../clock.js';
import type { Connection } from '../connection.js';
import { TaskRejected } from '../errors.js';
import { requireKnown } from '../task-options.js';

export interface LogOptions {
  /** Keeps yielding new lines until the run has finished. Default false. */
  readonly follow?: boolean;
  /** Reads only the attempt with this number, starting at 1. */
  readonly attempt?: number;
  /** Reads only this step of a workflow. */
  readonly step?: string;
  /** Starts this many lines before the end of the log, 1 to 10,000. */
  readonly tail?: number;
  /** Called once for each member whose logs cannot be read. Lines that only this member has are missing. */
  readonly onGap?: (gap: { readonly member: string }) => void;
}

/** A line of a run's log. */
export interface RunLogLine {
  /** The line without its newline. It may contain control characters. */
  readonly text: string;
  readonly stream: LogStream;
  /** The time on the worker's clock. */
  readonly at: Date;
  readonly attempt: number;
  /** For a workflow, the step that wrote the line. */
  readonly step: string | undefined;
  /** True if the line had no newline yet. The next line of the same stream continues it. */
  readonly isPartial: boolean;
  /** How many lines were dropped just before this one, because the log was too long or a part of it was lost. */
  readonly omittedBefore: number;
}

const TAIL_MAX = 10_000;

/** Implements `Run.logs`. It ends at the next poll once `closed` has aborted. */
export async function* readRunLogs(
  client: () => Connection,
  clock: Clock,
  runId: string,
  options: LogOptions,
  closed: AbortSignal,
): AsyncGenerator<RunLogLine, void> {
  requireKnown(options, { follow: true, attempt: true, step: true, tail: true, onGap: true });
  const { follow, attempt, step, tail, onGap } = options;
  if (onGap !== undefined && typeof onGap !== 'function')
    throw new TaskRejected(`onGap: expected a function, got ${String(onGap)}`);
  requireCount('attempt', attempt, Number.MAX_SAFE_INTEGER);
  requireCount('tail', tail, TAIL_MAX);
  const executionId = step === undefined ? runId : `${runId}+${step}`;
  const query = { executionId, ...(attempt !== undefined && { attempt }), ...(tail !== undefined && { tail }) };
  const wait = (delayMs: number): Promise<void> => new Promise((resolve) => clock.after(delayMs, resolve));
  let isFound = false;
  const reportedMembers = new Set<string>();
  const pages = logPages((next) => client().readLogs(next), query, follow === true ? wait : undefined);
  for await (const { lines, unreachable } of pages) {
    if (closed.aborted) return;
    isFound = true;
    for (const member of unreachable) {
      if (!reportedMembers.has(member)) onGap?.({ member });
      reportedMembers.add(member);
    }
    yield* lines.map(runLogLineOf);
  }
  if (!isFound) throw new TaskRejected(`there is no run ${executionId}, or it has been removed from the history`);
}

function requireCount(option: string, value: number | undefined, max: number): void {
  if (value === undefined || (Number.isInteger(value) && value >= 1 && value <= max)) return;
  throw new TaskRejected(`${option}: expected a whole number from 1 to ${max}, got ${String(value)}`);
}

function runLogLineOf(line: LogLine): RunLogLine {
  const { executionId, text, stream, atMs, attempt, isPartial = false, omittedBefore = 0 } = line;
  const [, step] = /\+(.*)/.exec(executionId) ?? [];
  return { text, stream, at: new Date(atMs), attempt, step, isPartial, omittedBefore };
}
