// The places at which a lost connection can leave work half done, or make a caller repeat it.
import { isWrite } from '../access/conflicts.js';
import { isMessage, resetFault, type Message } from '../ordering/messages.js';
import type { PlannedFault } from '../../faults/plan.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { foundNothing, isVisible } from './place.js';
import { countUpTo, groupBy, type Statement, type Timeline } from './timeline.js';
import { nameOf, type Workload } from './workload.js';

type Loss = readonly [statement: Statement, what: string, tier: number, fault: PlannedFault];

const DOWN_MS = 100;

/** The last ones come first, because later work can repair the damage of earlier ones. */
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
      return write && response ? [[write, 'losing its response after', TIER.first, resetFault('reset', response)]] : [];
    }),
    ...timeline.statements.filter(isWrite).flatMap((statement) => lossesAtWrite(statement, workload)),
    ...[...listeners.values()].flatMap(([listener]) =>
      responsesAfter(listener!.message, listener!.endUs)
        .filter((message) => !replies.has(message))
        .map((message): Loss => [listener!, 'losing a notification after', TIER.first, resetFault('reset', message)]),
    ),
  ];
  return losses.reverse().map(([statement, what, tier, fault]) => {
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
  const before = (tier: number): Loss => [
    statement,
    'losing its connection before',
    tier,
    resetFault('reset', message),
  ];
  if (!isVisible(statement) || reply === undefined) return [before(TIER.second)];
  const reset = resetFault('reset', reply);
  const losses: Loss[] = [before(TIER.first), [statement, 'losing its connection after', TIER.first, reset]];
  if (!workload.options.crashable.has(reply.peer) || workload.isRoutine(statement)) return losses;
  // An error handler can repair what a lost connection leaves behind. After a crash, none runs.
  const crash = { ...reset, name: 'crash', fault: 'crash', forMs: DOWN_MS, params: { loss: 'process' } };
  return [[statement, 'crashing after', TIER.first, crash], ...losses];
}
