// Proposes the trials that need two holds, because the first piece of work must wait until a later one has reached a statement.
// For example, two `INSERT … WHERE NOT EXISTS` both insert only if they run in the same instant.
//
// Each function below proposes candidates for one such pattern, or none if the `Place` does not fit. They use two tools.
// `barrier` releases several statements together. `place.handOver(held, later)` stops this work at `held` until the rival
// sends `later`, and then stops the rival while this work finishes. A statement `isShared` if the rivals use the same Redis
// connection, so that holding it would stop them too.
import { isWrite, readsWriteOf } from '../access/conflicts.js';
import type { PlannedFault } from '../../faults/plan.js';
import { lastOf } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { isVisible, messageWithout, type Place } from './place.js';
import type { Statement } from './timeline.js';

export function meetingsAt(place: Place): readonly Candidate[] {
  if (!place.isConflict || place.rivals.requests.length > 1) return nestedSessions(place);
  return [...nestedSessions(place), ...simultaneousWrites(place), ...betweenCommands(place), ...insideLaterWork(place)];
}

/** Holds each statement until the last one has arrived, and releases them in the same instant. */
function barrier(place: Place, statements: readonly Statement[]): readonly PlannedFault[] {
  const messages = statements.map((statement, n) => messageWithout(statements.slice(0, n), statement));
  // The holds end half a round trip after the last statement was sent, so that it has arrived too.
  const lingerMs = Math.ceil(place.workload.options.settleMs / 2);
  const params = { until: lastOf(messages).at, lingerMs };
  return messages
    .flatMap((message) => place.hold(message, params))
    .map((hold, n) => ({ ...hold, name: `hold-${n + 1}` }));
}

/**
 * Runs two writes in the same instant. A statement outside a transaction reads before it commits, so another one that starts in
 * between sees the old rows.
 */
function simultaneousWrites(place: Place): readonly Candidate[] {
  const { statement, rivals, workload } = place;
  if (workload.options.pipelined.has(statement.database) || !isWrite(statement) || !isVisible(statement)) return [];
  const other = rivals.last.find((one) => one.work.id !== statement.work.id && readsWriteOf(statement, one));
  if (other === undefined) return [];
  const faults = barrier(place, [statement, other]);
  return [place.candidate('sending {statement} at the same time as {rivals}', TIER.first, faults)];
}

/**
 * Whether the request's next statement takes a second connection from the pool, while a transaction or a lock keeps the first
 * one in use.
 */
function isBeforeSecondSession(statement: Statement): boolean {
  const { chain, index, accesses, database, message } = statement;
  const next = chain[index + 1];
  if (next?.database !== database || next.message.connection === message.connection) return false;
  return !isVisible(statement) || lastOf(accesses).touches.some(({ kind }) => kind === 'lock');
}

/** A pool runs dry if every request takes one connection before any takes its second. */
function nestedSessions(place: Place): readonly Candidate[] {
  const { statement, rivals } = place;
  if (rivals.kind !== 'requests' || !isBeforeSecondSession(statement)) return [];
  const others = rivals.requests.flatMap(({ statements }) => statements.find(isBeforeSecondSession) ?? []);
  if (others.length < rivals.requests.length) return [];
  const faults = barrier(place, [statement, ...others]);
  return [place.candidate('keeping a connection at {statement} together with {rivals}', TIER.first, faults)];
}

/**
 * Puts the statement between two Redis commands of a rival, such as its GET and its SET. On a shared connection, that happens
 * only if the statement is sent while the GET is in flight.
 */
function betweenCommands(place: Place): readonly Candidate[] {
  const { statement, rivals, earlier } = place;
  if (!place.isShared(statement) || earlier.length === 0) return [];
  // A plain interruption of the rival already covers a request's first command.
  if (statement.work.kind === 'request' && !earlier.some((one) => place.isShared(one))) return [];
  const sharesConnection = (one: Statement | undefined): boolean =>
    one?.message.connection === statement.message.connection;
  // The shapes of the rival's commands that come just before a conflicting one (the GET before the SET). Look in all
  // observed runs, because the rival may send the SET only when it goes first.
  const firstShapes = rivals.added
    .filter((second) => second.database === statement.database && place.conflictsWithRest(second))
    .map(({ chain, index }) => chain[index - 1]?.shape);
  return rivals.last
    .filter((one) => sharesConnection(one) && one.work.id !== statement.work.id && firstShapes.includes(one.shape))
    .map((rivalCommand) => {
      // Hold a reply to this work until the rival has sent its GET. Redis replies in order, so a hold on the shared
      // connection also blocks the rival's earlier commands. If it has any, prefer a reply on another connection.
      const isRivalsFirst = !rivalCommand.chain.slice(0, rivalCommand.index).some(sharesConnection);
      const held = earlier.findLast((own) => isRivalsFirst || !sharesConnection(own)) ?? lastOf(earlier);
      const how = 'sending {statement} between two commands of {rivals}';
      return place.candidate(how, TIER.first, place.handOver(held, rivalCommand), rivalCommand.shape);
    });
}

/**
 * Puts the statement between two conflicting statements of work that starts later, such as the next round of a poller. No
 * order of turns gives that, so the statement waits until the later work is halfway through.
 */
function insideLaterWork(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const [request] = rivals.requests;
  // Requests of one batch wait for their turns together, so another order of turns already covers this case.
  if (request !== undefined && statement.work.kind === 'request' && request.batch === statement.request?.batch)
    return [];
  if (workload.isRoutine(statement) || rivals.last[0]?.work.id === statement.work.id) return [];
  // What this work has sent since it last sent this shape: the current round, if it is a loop.
  const round = earlier.slice(earlier.findLastIndex(({ shape }) => shape === statement.shape) + 1);
  // Only the first conflict of a round is moved, and the rest of the round follows it.
  if (round.some((one) => !workload.isRoutine(one) && place.conflictsWithRivals(one))) return [];
  const held = place.isShared(statement) ? (round.at(-1) ?? statement) : statement;
  const rivalConflicts = rivals.last.filter((one) => !workload.isRoutine(one) && place.conflictsWithRest(one));
  return rivalConflicts.slice(1).map((next) => {
    // On a shared connection, a hold of the next command would also stop the statement, so the one before it is held.
    const isInTheWay = place.isShared(statement) && next.message.connection === statement.message.connection;
    const faults = place.handOver(held, isInTheWay ? (next.chain[next.index - 1] ?? next) : next);
    return place.candidate('sending {statement} in the middle of {rivals}', TIER.second, faults, next.shape);
  });
}
