// The orders that need two holds, because the first piece of work must wait until a later one has reached a statement.
import { isWrite, readsWriteOf } from '../access/conflicts.js';
import type { PlannedFault } from '../../faults/plan.js';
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
  const lingerMs = Math.ceil(place.workload.options.settleMs / 2);
  const params = { until: messages.at(-1)!.at, lingerMs };
  return messages
    .flatMap((message) => place.hold(message, params))
    .map((hold, n) => ({ ...hold, name: `hold-${n + 1}` }));
}

/** A statement outside a transaction reads before it commits. Another one sees the old rows if it starts in between. */
function simultaneousWrites(place: Place): readonly Candidate[] {
  const { statement, rivals, workload } = place;
  if (workload.options.pipelined.has(statement.database) || !isWrite(statement) || !isVisible(statement)) return [];
  const other = rivals.last.find((one) => one.work.id !== statement.work.id && readsWriteOf(statement, one));
  if (other === undefined) return [];
  return [place.candidate('sending % at the same time as &', TIER.first, barrier(place, [statement, other]))];
}

/** The statement after which a request asks the pool for a second connection, although it needs its first one again. */
function isBeforeSecondSession({ chain, index, accesses, database, message }: Statement): boolean {
  const next = chain[index + 1];
  if (next?.database !== database || next.message.connection === message.connection) return false;
  const { id, transaction, touches } = accesses.at(-1)!;
  return (transaction !== undefined && transaction.last !== id) || touches.some(({ kind }) => kind === 'lock');
}

/** A pool runs dry if every request takes one connection before any takes its second. */
function nestedSessions(place: Place): readonly Candidate[] {
  const { statement, rivals } = place;
  if (rivals.params.requests === undefined || !isBeforeSecondSession(statement)) return [];
  const others = rivals.requests.flatMap(({ statements }) => statements.find(isBeforeSecondSession) ?? []);
  if (others.length < rivals.requests.length) return [];
  return [
    place.candidate('keeping a connection at % together with &', TIER.first, barrier(place, [statement, ...others])),
  ];
}

/** On a shared connection, a command gets between two others only if it is sent while the first one is in flight. */
function betweenCommands(place: Place): readonly Candidate[] {
  const { statement, rivals, earlier } = place;
  if (!place.isShared(statement) || earlier.length === 0) return [];
  // A plain interruption of the rival already covers a request's first command.
  if (statement.work.kind === 'request' && !earlier.some((one) => place.isShared(one))) return [];
  const isOnIt = (one: Statement | undefined): boolean => one?.message.connection === statement.message.connection;
  // The rival may send the second command only in a run where it goes first.
  const firstShapes = rivals.added
    .filter((second) => second.database === statement.database && place.conflictsWithRest(second))
    .map(({ chain, index }) => chain[index - 1]?.shape);
  return rivals.last
    .filter((one) => isOnIt(one) && one.work.id !== statement.work.id && firstShapes.includes(one.shape))
    .map((one) => {
      // A hold on the connection would stop the rival at an earlier command. From further back, the two go on in step.
      const isFirst = !one.chain.slice(0, one.index).some(isOnIt);
      const faults = place.handOver(earlier.findLast((own) => isFirst || !isOnIt(own)) ?? earlier.at(-1)!, one);
      return place.candidate('sending % between two commands of &', TIER.first, faults, one.shape);
    });
}

/** No order of turns lets work interrupt something that starts later, such as the next round of a poller. */
function insideLaterWork(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const [request] = rivals.requests;
  if (request !== undefined && statement.work.kind === 'request' && request.batch === statement.request?.batch)
    return [];
  if (workload.isRoutine(statement) || rivals.last[0]?.work.id === statement.work.id) return [];
  const round = earlier.slice(earlier.findLastIndex(({ shape }) => shape === statement.shape) + 1);
  if (round.some((one) => !workload.isRoutine(one) && place.conflictsWithRivals(one))) return [];
  const held = place.isShared(statement) ? (round.at(-1) ?? statement) : statement;
  const inside = rivals.last.filter((one) => !workload.isRoutine(one) && place.conflictsWithRest(one));
  return inside.slice(1).map((one) => {
    const isBehind = place.isShared(statement) && one.message.connection === statement.message.connection;
    const later = isBehind ? (one.chain[one.index - 1] ?? one) : one;
    const faults = place.handOver(held, later);
    return place.candidate('sending % in the middle of &', TIER.second, faults, one.shape);
  });
}
