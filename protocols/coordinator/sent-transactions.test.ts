import { expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import { messages } from '../../runtime/schema/schema.js';
import { requestIdAfter, UNKNOWN_POSITION } from './messages.js';
import {
  mayHaveApplied,
  noSentTransactions,
  recordAttempt,
  recordRefusal,
  validateRequestId,
} from './sent-transactions.js';

const problemWith = (requestId) =>
  validateRequestId({ node: 'n1' }, ['n2'], noSentTransactions(), { requestId, compare: [], then: [], else: [] });

/** Runs the test in a turn of node n1, so that it gets the runtime's own `uniqueId`. */
function inTurn(test) {
  const results = [];
  const start = (context) => {
    const table = noSentTransactions();
    const attempt = (id, position) => recordAttempt(context, table, id, position);
    const isInDoubt = (id) => mayHaveApplied(context, table, id);
    results.push(test({ table, attempt, isInDoubt, newId: () => context.uniqueId() }));
  };
  const definition = actor(messages('test', {}), { init: () => null, start, on: {} });
  void new HandDrivenNode([{ name: 'a', definition, params: null }]);
  return results[0];
}

it('a retry keeps the first position while any attempt may have taken effect', () => {
  const positions = inTurn(({ table, attempt, newId }) => {
    const id = newId();
    const [first, second] = [attempt(id, 1), attempt(id, 2)];
    recordRefusal(table, id);
    const third = attempt(id, 3);
    for (let n = 0; n < 2; n++) recordRefusal(table, id);
    return [first, second, third, attempt(id, 4), attempt(requestIdAfter(1, id), 5)];
  });
  expect(positions).toEqual([1, 1, 1, 4, undefined]);
});

it.each(['', '#1'])('an id of uniqueId() with the suffix "%s" is recognised after its record is dropped', (suffix) => {
  const found = inTurn(({ table, attempt, isInDoubt, newId }) => {
    const [client, id] = [newId(), newId() + suffix];
    attempt(id, 1);
    const fresh = new Set(Array.from({ length: 30_000 }, () => attempt(newId(), 2)));
    fresh.add(attempt(`${client}#1`, 2));
    const dropped = attempt(id, 4);
    recordRefusal(table, id);
    const isBounded = table.recent.size + table.older.size <= 20_000;
    return { fresh: [...fresh], dropped, isInDoubt: isInDoubt(id), isBounded };
  });
  expect(found).toEqual({ fresh: [2], dropped: UNKNOWN_POSITION, isInDoubt: true, isBounded: true });
});

it.each(['n2-1-1', 'n1-2-1', 'n1-1.abc-1', 'n2-1-1#1'])('%s is of another incarnation, so it may be old', (id) => {
  expect(problemWith(id)).toBeUndefined();
  expect(inTurn(({ attempt, isInDoubt }) => [isInDoubt(id), attempt(id, 5)])).toEqual([true, UNKNOWN_POSITION]);
});

it.each(['', 'order-7', 'order-2024-17', 'order-n1-1-7', 'client#7', 'n1-1-7x'])(
  'the chosen id "%s" is refused',
  (id) => {
    expect(problemWith(id)).toContain('context.uniqueId()');
  },
);

it('a new store client for each request does not fill the memory', () => {
  const found = inTurn(({ table, attempt, newId }) => {
    const ids = Array.from({ length: 40_000 }, () => `${newId()}#1`);
    for (const id of ids) attempt(id, 1);
    return {
      stems: table.droppedNumberMax.size,
      first: attempt(ids[0], 2),
      fresh: [newId(), `${newId()}#1`].map((id) => attempt(id, 2)),
    };
  });
  expect(found).toEqual({ stems: 10_000, first: UNKNOWN_POSITION, fresh: [2, 2] });
});
