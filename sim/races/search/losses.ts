// Proposes lost connections that can leave work half done, or make a caller repeat it. For example, a connection that breaks
// after an INSERT hides that the INSERT took effect, and a retry inserts the row again.
import { isWrite } from '../access/conflicts.js';
import { crashFault, isMessage, resetFault, type Message } from '../ordering/messages.js';
import type { PlannedFault } from '../../faults/plan.js';
import { countUpTo, groupBy, uniqueBy } from '../../../runtime/collections/lists.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { foundNothing, isVisible } from './place.js';
import type { ClientRequest, Statement, Timeline } from './timeline.js';
import { nameOf, type Workload } from './workload.js';

/** What the servers and databases sent, by connection. */
type Responses = ReadonlyMap<string, readonly Message[]>;

interface Loss {
  readonly statement: Statement;
  /** The middle of the description, such as `losing its connection before`. */
  readonly what: string;
  readonly tier: number;
  readonly fault: PlannedFault;
}

/** A loss that is unlikely to matter drops by this many tiers. */
const UNLIKELY_PENALTY = 2;

/** Returns the candidates with the latest first, because later work can repair the damage of an earlier loss. */
export function lossesOf(timeline: Timeline, workload: Workload): readonly Candidate[] {
  const sent = timeline.activities.filter(isMessage).filter(({ type }) => type === 'socket:response');
  const responses = groupBy(sent, ({ connection }) => connection);
  const losses = [
    ...timeline.requests.flatMap((request) => lostResponse(request, responses, workload)),
    ...timeline.statements.filter(isWrite).flatMap((statement) => lossesAtWrite(statement, workload)),
    ...lostNotifications(timeline.statements, responses),
  ];
  return losses.reverse().map(({ statement, what, tier, fault }) => {
    // A poller's write that changed nothing is unlikely to matter, and neither is a routine statement. Both rank lower.
    const isIdle = statement.work.kind !== 'request' && isWrite(statement) && foundNothing(statement);
    return {
      kind: 'loss',
      description: `${nameOf(statement)} ${what} ${shortName(statement)}`,
      group: JSON.stringify([what, statement.shape, isIdle, nameOf(statement)]),
      tier: isIdle || workload.isRoutine(statement) ? tier + UNLIKELY_PENALTY : tier,
      statement,
      faults: [fault],
    };
  });
}

/** If a request writes, loses its response, so that the client may send the request again. */
function lostResponse({ message, statements }: ClientRequest, responses: Responses, workload: Workload): Loss[] {
  const write = statements.find((one) => isWrite(one) && !workload.isRoutine(one));
  const all = responses.get(message.connection) ?? [];
  const response = all[countUpTo(all, ({ atUs }) => atUs, message.atUs)];
  return write && response ? [resetOf(response, 'losing its response after', write)] : [];
}

/** On a connection that listens to a channel, a message that is no statement's reply is a notification. */
function lostNotifications(statements: readonly Statement[], responses: Responses): Loss[] {
  const replies = new Set(statements.map(({ reply }) => reply));
  const listens = statements.filter(({ touches }) =>
    touches.some(({ kind, mode }) => kind === 'channel' && mode === 'read'),
  );
  return uniqueBy(listens, ({ message }) => message.connection).flatMap((listen) =>
    (responses.get(listen.message.connection) ?? [])
      .filter((message) => message.atUs > listen.endUs && !replies.has(message))
      .map((message) => resetOf(message, 'losing a notification after', listen)),
  );
}

/** Breaks the connection before a write. If the write takes effect immediately, also breaks it or crashes at the reply. */
function lossesAtWrite(statement: Statement, workload: Workload): Loss[] {
  const { message, reply } = statement;
  const before = resetOf(message, 'losing its connection before', statement);
  if (!isVisible(statement) || reply === undefined) return [{ ...before, tier: TIER.second }];
  const after = resetOf(reply, 'losing its connection after', statement);
  if (!workload.options.crashable.has(reply.peer) || workload.isRoutine(statement)) return [before, after];
  // An error handler can repair what a lost connection leaves behind. After a crash, none runs.
  return [{ ...after, what: 'crashing after', fault: crashFault(reply, reply.peer) }, before, after];
}

function resetOf(message: Message, what: string, statement: Statement): Loss {
  return { statement, what, tier: TIER.first, fault: resetFault('reset', message) };
}
