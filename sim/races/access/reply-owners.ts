// Finds out who asked for each statement of a connection. The code that writes to the socket is a poor guide, because a
// driver sends queued statements from other callers' callbacks.
//
// The rule: a driver settles its callers' promises in the order of the replies. If one read holds the replies to GET and
// SET, and the driver then settles a promise of request A and one of request B, then A sent GET and B sent SET.
// Promises, reads and writes get their ids from one counter, so a lower id is earlier.
import { itemAt } from '../../../runtime/collections/lists.js';
import type { Call, Transfer } from './call.js';
import { UNTRACKED_REPLY, type SettledRecord } from './records.js';
import type { Exchange } from './wire/exchange.js';

type Answered = Call & { readonly exchange: Required<Pick<Exchange, 'reply'>> };

/** A driver may act on a reply before it has read the final line break. */
const EARLY_BYTES = 3;
/**
 * A driver may check a failed statement before it reports the error (see `reportedCalls`). At most this many exchanges come in
 * between.
 */
const RETRY_DISTANCE = 100;
/**
 * A PostgreSQL driver keeps some replies to itself, so a read can have fewer promises than replies. Lower ranks get a
 * promise first: a result almost always has a caller, and the driver's own routine request rarely does.
 */
const RANK = Object.freeze({ result: 0, error: 1, unfinished: 2, routine: 3 });

/** Corrects the `origin` of each call, and fills in its `replyIds`. `reads` are the client's reads of the server's bytes. */
export function assignReplies(calls: readonly Call[], reads: readonly Transfer[], isRedis: boolean): void {
  const answered = calls.filter((call): call is Answered => call.exchange.reply !== undefined);
  /** The calls that have been paired with a promise. */
  const assigned = new Set<Call>();
  // The replies from `fromIndex` up to `untilIndex` have bytes in the current read.
  let fromIndex = 0;
  let untilIndex = 0;
  let readStart = 0;
  for (const { id: readId = UNTRACKED_REPLY, end: readEnd, settled } of reads) {
    while (endsBy(answered[fromIndex], readStart)) fromIndex++;
    while (startsBefore(answered[untilIndex], readEnd)) untilIndex++;
    readStart = readEnd;
    const inRead = answered.slice(fromIndex, untilIndex);
    const completed = inRead.filter(({ exchange }) => exchange.reply.end - EARLY_BYTES <= readEnd);
    // Code that this read wakes continues the last reply in it. A read without a reply is a notification.
    (completed.at(-1) ?? inRead[0])?.replyIds.push(readId);
    if (settled.length === 0) continue;

    // Pair the promises that this read settled with the calls whose results the driver can have reported in it.
    const recent = answered.slice(Math.max(0, untilIndex - RETRY_DISTANCE), untilIndex);
    const unreported = recent.filter((call) => call.exchange.reply.errorCode && !assigned.has(call));
    const reported = reportedCalls(completed, unreported);
    const waiting = [...reported].filter((call) => !assigned.has(call));
    const rank = (call: Answered): number =>
      isRedis || !completed.includes(call) ? RANK.result : rankOf(call, readEnd);
    for (const call of assignPromises(waiting, settled, rank)) assigned.add(call);
  }
}

function endsBy(call: Answered | undefined, offset: number): boolean {
  const lastEnd = call?.exchange.reply.lastEnd;
  return lastEnd !== undefined && lastEnd <= offset;
}

function startsBefore(call: Answered | undefined, offset: number): boolean {
  return call !== undefined && call.exchange.reply.start < offset;
}

function rankOf({ exchange: { isRoutine, reply } }: Answered, readEnd: number): number {
  if (isRoutine) return RANK.routine;
  if ((reply.lastEnd ?? reply.end) > readEnd) return RANK.unfinished;
  return reply.errorCode === undefined ? RANK.result : RANK.error;
}

/** Pairs calls with the promises of one read, in order. Returns the calls that got one. */
function assignPromises(waiting: Answered[], settled: SettledRecord[], rank: (call: Answered) => number): Call[] {
  // A caller creates its promise before its statement is written.
  const lastWriteId = waiting.reduce((latest, { write }) => Math.max(latest, write.id ?? 0), 0);
  const promiseIds = [...new Set(settled.map(({ promise }) => promise))].filter((id) => id < lastWriteId);
  const chosen = new Set(waiting.toSorted((a, b) => rank(a) - rank(b)).slice(0, promiseIds.length));
  const calls = waiting.filter((call) => chosen.has(call));
  // If there are more promises than calls, keep the oldest. The others belong to later callers, to which a pool has
  // just passed the connection.
  const lastPromiseId = promiseIds.sort((a, b) => a - b)[calls.length - 1] ?? 0;
  const records = settled.filter(({ promise }) => promise <= lastPromiseId);
  for (const [index, call] of calls.entries()) {
    const { id, origin } = itemAt(records, index);
    call.replyIds.push(id);
    // An exact write already has its caller's origin.
    if (!call.write.isExact) call.origin = origin;
  }
  return calls;
}

/**
 * Returns the calls whose results a driver reports when these replies are complete. Usually they are the same calls. But
 * postgres.js prepares a failed statement again before it reports the error, so that reply stands for the failed call.
 */
function reportedCalls(completed: readonly Answered[], unreportedErrors: readonly Answered[]): ReadonlySet<Answered> {
  const errors = new Set(unreportedErrors);
  const reported = new Set<Answered>();
  for (const call of completed) {
    const failed = errors.values().find((error) => preparesAgain(call, error));
    if (failed !== undefined) errors.delete(failed);
    reported.add(failed ?? call);
  }
  return reported;
}

function preparesAgain({ exchange: { command, isRoutine }, offset }: Call, failed: Call): boolean {
  if (!isRoutine || command === undefined || failed.exchange.command === undefined) return false;
  return failed.offset < offset && command.shape.endsWith(failed.exchange.command.shape);
}
