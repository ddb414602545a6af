import { isWrite } from '../access/conflicts.js';
import { isWrite as isMessage, resetFault, type Message } from '../faults/ordering/messages.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { isVisible } from './interruptions.js';
import { groupBy, type Statement, type Timeline } from './timeline.js';
import { nameOf, type Workload } from './workload.js';

/** Loses the connection at each write and notification. The last ones come first, because later work can repair the damage. */
export function lossesOf({ statements, activities }: Timeline, workload: Workload): readonly Candidate[] {
  const loss = (statement: Statement, what: string, message: Message, tier: number): Candidate => {
    const isRoutine = workload.isRoutine(statement);
    const isEmpty = statement.work.kind !== 'request' && statement.accesses[0]!.reply?.isEmpty === true;
    return {
      kind: 'loss',
      description: `${nameOf(statement)} losing its connection ${what} ${shortName(statement)}`,
      group: JSON.stringify([what, statement.shape, isEmpty, nameOf(statement)]),
      tier: isRoutine ? TIER.third : tier + Number(isEmpty),
      statement,
      faults: [resetFault('reset', message)],
    };
  };
  const writes = statements.filter(isWrite).flatMap((statement) => {
    const { message, reply } = statement;
    if (!isVisible(statement) || reply === undefined) return [loss(statement, 'before', message, TIER.second)];
    return [loss(statement, 'before', message, TIER.first), loss(statement, 'after', reply, TIER.first)];
  });
  const replies = new Set(statements.map(({ reply }) => reply));
  const listeners = groupBy(
    statements.filter(({ touches }) => touches.some(({ kind, mode }) => kind === 'channel' && mode === 'read')),
    ({ message }) => message.connection,
  );
  const notifications = activities.filter(isMessage).flatMap((message) => {
    const listener = listeners.get(message.connection)?.[0];
    if (listener === undefined || message.type !== 'socket:response' || replies.has(message)) return [];
    return message.atUs > listener.endUs ? [loss(listener, 'at a notification after', message, TIER.first)] : [];
  });
  return [...writes, ...notifications].reverse();
}
