import { HistoryError } from './history-error.js';
import type { HistoryEvent, Operation, ProcessName } from './operation.js';

/** Thrown when the caller stops parsing early. The partial history must not be checked. */
export class ReadingStopped extends Error {
  constructor(file: string, line: number) {
    super(`${file}: reading was stopped at line ${line}`);
    this.name = 'ReadingStopped';
  }
}

const ASK_EVERY_EVENTS = 1024;

/** The maximum number of operations in a history. The checker could not finish a larger history. */
export const OPERATIONS_MAX = 1_000_000;
const TOO_MANY = `the history has more than ${OPERATIONS_MAX} operations; split it into smaller files`;

interface Invocation {
  readonly event: HistoryEvent;
  /** The event's number in the history. It serves as the logical time for `calledAt` and `returnedAt`. */
  readonly position: number;
}

type Completion = Pick<HistoryEvent, 'key' | 'value' | 'timeMs'>;

/** Operations grouped by outcome. Each list is in invocation order. */
export interface PairedEvents {
  /** Operations that took effect or may have. */
  readonly operations: readonly Operation[];
  /** Operations that definitely did not take effect. */
  readonly failed: readonly Operation[];
}

/** Like `pairOutcomes`, but returns only the operations that took effect or may have. */
export function pairEvents(events: Iterable<HistoryEvent>, file: string): readonly Operation[] {
  return pairOutcomes(events, file).operations;
}

/**
 * Pairs invocations with completions to form operations. Failed operations are returned separately. An operation's
 * outcome is unknown if it ends with `info` or is still in flight at the end of the history. Events of the `nemesis`
 * process are ignored.
 * @param goesOn Called about every thousand events. Return false to stop.
 * @throws HistoryError if a process has two operations in flight, or a completion does not match its invocation.
 * @throws ReadingStopped if `goesOn` returns false.
 */
export function pairOutcomes(
  events: Iterable<HistoryEvent>,
  file: string,
  goesOn: () => boolean = () => true,
): PairedEvents {
  const inFlight = new Map<ProcessName, Invocation>();
  const operations: Operation[] = [];
  const failed: Operation[] = [];
  let position = 0;
  for (const event of events) {
    position++;
    if (position % ASK_EVERY_EVENTS === 0 && !goesOn()) throw new ReadingStopped(file, event.line);
    if (event.process === 'nemesis') continue;
    const invoked = inFlight.get(event.process);
    if (event.type === 'invoke') {
      if (invoked !== undefined) throw new HistoryError(file, event.line, invokedTwice(event, invoked.event));
      inFlight.set(event.process, { event, position });
      continue;
    }
    // A process may log an info event without a preceding invocation.
    if (invoked === undefined && event.type === 'info') continue;
    if (invoked === undefined) throw badCompletion(file, event, ' without invoking it; expected an invoke event first');
    requireMatch(file, event, invoked.event);
    inFlight.delete(event.process);
    if (event.type === 'ok') operations.push(completed(invoked, event, position));
    if (event.type === 'info') operations.push(open(invoked));
    if (event.type === 'fail') failed.push(completed(invoked, event, position));
    if (operations.length + failed.length > OPERATIONS_MAX) throw new HistoryError(file, event.line, TOO_MANY);
  }
  for (const invoked of inFlight.values()) operations.push(open(invoked));
  const byCall = (left: Operation, right: Operation): number => left.calledAt - right.calledAt;
  return { operations: operations.sort(byCall), failed: failed.sort(byCall) };
}

function completed({ event, position }: Invocation, completion: Completion, returnedAt: number): Operation {
  return {
    process: event.process,
    f: event.f,
    key: event.key ?? completion.key,
    argument: event.value ?? null,
    result: completion.value,
    calledAt: position,
    returnedAt,
    calledMs: event.timeMs,
    returnedMs: completion.timeMs,
    line: event.line,
  };
}

function open(invoked: Invocation): Operation {
  return completed(invoked, { key: null, value: undefined }, Infinity);
}

function invokedTwice({ process, f }: HistoryEvent, invoked: HistoryEvent): string {
  const problem = `process ${process} invokes ${f} while its ${invoked.f} from line ${invoked.line} is still in flight`;
  return `${problem}; complete that with ok, fail or info first, or use another process`;
}

/** A completion must have the name of its invocation, and the same key if both have one. */
function requireMatch(file: string, event: HistoryEvent, { f, key, line }: HistoryEvent): void {
  if (f !== event.f) throw badCompletion(file, event, `, but invoked ${f} at line ${line}`);
  if (key === null || event.key === null || key === event.key) return;
  const keys = ` on key ${JSON.stringify(event.key)}, but invoked it on key ${JSON.stringify(key)}`;
  throw badCompletion(file, event, `${keys} at line ${line}`);
}

function badCompletion(file: string, { process, type, f, line }: HistoryEvent, problem: string): HistoryError {
  return new HistoryError(file, line, `process ${process} completes ${f} (${type})${problem}`);
}
