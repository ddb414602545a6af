// The orders that need two holds, because the first piece of work must wait until a later one has reached a statement.
import { conflicts, isWrite } from '../access/conflicts.js';
import { countKey, holdFault, type HoldParams, type Message } from '../faults/ordering/messages.js';
import type { PlannedFault } from '../faults/plan.js';
import { TIER, type Candidate } from './candidate.js';
import { isVisible, type Place } from './interruptions.js';
import type { Statement } from './timeline.js';
import { roundOf } from './workload.js';

export function meetingsAt(place: Place): readonly Candidate[] {
  if (!place.isConflict || place.rivals.requests.length > 1) return nestedSessions(place);
  return [...nestedSessions(place), ...simultaneousWrites(place), ...betweenCommands(place), ...insideLaterWork(place)];
}

/** A later statement's message in a run where these statements are held, so that their successors are not sent before it. */
function messageWithout(held: readonly Statement[], { message }: Statement): Message {
  const unsent = held
    .flatMap(({ chain, index }) => chain.slice(index + 1))
    .filter((one) => one.message.atUs < message.atUs && countKey(one.message.at) === countKey(message.at));
  return { ...message, at: { ...message.at, occurrence: message.at.occurrence - unsent.length } };
}

/** Holds each statement until the last one has arrived, and releases them in the same instant. */
function barrier(place: Place, statements: readonly Statement[]): readonly PlannedFault[] {
  const messages = statements.map((statement, n) => messageWithout(statements.slice(0, n), statement));
  const lingerMs = Math.ceil(place.workload.options.settleMs / 2);
  const params = { ...place.rivals.params, until: messages.at(-1)!.at, lingerMs };
  return messages.flatMap((message) => place.hold(message, params)).map((hold, n) => ({ ...hold, name: `hold-${n + 1}` }));
}

/** Holds `held` until `later` is sent, and then holds `later`. */
function handOver(place: Place, held: Statement, later: Statement, params: HoldParams): readonly PlannedFault[] {
  const { settleMs, holdMaxMs } = place.workload.options;
  const message = messageWithout([held], later);
  const restMs = (roundOf(place.statement).at(-1)!.endUs - held.message.atUs) / 1000;
  return [
    ...place.hold(held.message, { ...place.rivals.params, until: message.at }),
    holdFault('hold-2', message, Math.ceil(Math.min(holdMaxMs, 1.5 * restMs + 4 * settleMs)), params),
  ];
}

/** A statement outside a transaction reads before it commits. Another one sees the old rows if it starts in between. */
function simultaneousWrites(place: Place): readonly Candidate[] {
  const { statement, rivals, workload } = place;
  if (workload.options.pipelined.has(statement.database) || !isWrite(statement) || !isVisible(statement)) return [];
  const reads = { ...statement, touches: statement.touches.filter(({ mode, kind }) => mode === 'read' || kind === 'anything') };
  const other = rivals.last.find((one) => one.work.id !== statement.work.id && isWrite(one) && conflicts(reads, one));
  if (other === undefined) return [];
  const tier = workload.isRoutine(statement) ? TIER.second : TIER.first;
  return [place.candidate('sending % at the same time as', tier, barrier(place, [statement, other]))];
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
  return [place.candidate('keeping a connection at % together with', TIER.first, barrier(place, [statement, ...others]))];
}

/** On a shared connection, a command gets between two others only if it is sent while the first one is in flight. */
function betweenCommands(place: Place): readonly Candidate[] {
  const { statement, rivals, earlier } = place;
  // A plain interruption of the rival already covers the first command.
  if (!place.isShared(statement) || !earlier.some((one) => place.isShared(one))) return [];
  const isOnIt = (one: Statement | undefined): boolean => one?.message.connection === statement.message.connection;
  return rivals.last
    .filter((one) => isOnIt(one) && isOnIt(one.chain[one.index + 1]) && one.work.id !== statement.work.id)
    .filter((one) => conflicts(statement, one) && place.conflictsWithRest(one.chain[one.index + 1]!))
    .map((one) => {
      const faults = handOver(place, earlier.at(-1)!, one, { quietMs: rivals.params.quietMs });
      return place.candidate('sending % between two commands of', TIER.first, faults, one.shape);
    });
}

/** No order of turns lets work interrupt something that starts later, such as the next round of a poller. */
function insideLaterWork(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const [request] = rivals.requests;
  if (request !== undefined && statement.work.kind === 'request' && request.batch === statement.request?.batch) return [];
  if (workload.isRoutine(statement) || rivals.last[0]?.work.id === statement.work.id) return [];
  const round = earlier.slice(earlier.findLastIndex(({ shape }) => shape === statement.shape) + 1);
  if (round.some((one) => !workload.isRoutine(one) && place.conflictsWithRivals(one))) return [];
  const held = place.isShared(statement) ? (round.at(-1) ?? statement) : statement;
  const inside = rivals.last.filter((one) => !workload.isRoutine(one) && place.conflictsWithRest(one));
  return inside.slice(1).map((one) => {
    const isBehind = place.isShared(statement) && one.message.connection === statement.message.connection;
    const later = isBehind ? (one.chain[one.index - 1] ?? one) : one;
    const faults = handOver(place, held, later, { quietMs: rivals.params.quietMs });
    return place.candidate('sending % in the middle of', TIER.second, faults, one.shape);
  });
}
