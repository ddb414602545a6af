// The places at which a lost connection can leave work half done, or make a caller repeat it. For example, a connection that
// breaks after an INSERT hides that the INSERT took effect, and a retry inserts the row again.
import { isWrite } from '../access/conflicts.js';
import { crashFault, isMessage, resetFault, type Message } from '../ordering/messages.js';
import type { PlannedFault } from '../../faults/plan.js';
import { countUpTo, groupBy } from '../../../runtime/collections/lists.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { foundNothing, isVisible } from './place.js';
import { type Statement, type Timeline } from './timeline.js';
import { nameOf, type Workload } from './workload.js';

interface Loss {
  readonly statement: Statement;
  /** Comes between the work and the statement in the description. */
  readonly what: string;
  readonly tier: number;
  readonly fault: PlannedFault;
}

/**
 * Proposes to lose each request's response, each write or its reply, and each notification. The last ones come first, because
 * later work can repair the damage of earlier ones.
 */
export function lossesOf(timeline: Timeline, workload: Workload): readonly Candidate[] {
  const responses = groupBy(
    timeline.activities.filter(isMessage).filter(({ type }) => type === 'socket:response'),
    ({ connection }) => connection,
  );
  const responsesAfter = ({ connection }: Message, atUs: number, count = Infinity): Message[] => {
    const all = responses.get(connection) ?? [];
    const first = countUpTo(all, (response) => response.atUs, atUs);
    return all.slice(first, first + count);
  };
  const listeners = groupBy(
    timeline.statements.filter(({ touches }) =>
      touches.some(({ kind, mode }) => kind === 'channel' && mode === 'read'),
    ),
    ({ message }) => message.connection,
  );
  const replies = new Set(timeline.statements.map(({ reply }) => reply));
  const losses = [
    ...timeline.requests.flatMap(({ message, statements }): Loss[] => {
      const write = statements.find((one) => isWrite(one) && !workload.isRoutine(one));
      const [response] = responsesAfter(message, message.atUs, 1);
      return write && response ? [resetOf(response, 'losing its response after', write)] : [];
    }),
    ...timeline.statements.filter(isWrite).flatMap((statement) => lossesAtWrite(statement, workload)),
    ...[...listeners.values()].flatMap(([listener]) =>
      responsesAfter(listener.message, listener.endUs)
        .filter((message) => !replies.has(message))
        .map((message) => resetOf(message, 'losing a notification after', listener)),
    ),
  ];
  return losses.reverse().map(({ statement, what, tier, fault }) => {
    // A poller's write that changed nothing is unlikely to matter, and neither is a routine statement. Both rank lower.
    const isIdle = statement.work.kind !== 'request' && isWrite(statement) && foundNothing(statement);
    return {
      kind: 'loss',
      description: `${nameOf(statement)} ${what} ${shortName(statement)}`,
      group: JSON.stringify([what, statement.shape, isIdle, nameOf(statement)]),
      tier: tier + (isIdle || workload.isRoutine(statement) ? TIER.third : 0),
      statement,
      faults: [fault],
    };
  });
}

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
