import { expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import { messages } from '../../runtime/schema/schema.js';
import { requestIdAfter, UNKNOWN_POSITION } from './messages.js';
import { mayHaveApplied, noSentTransactions, recordAttempt, recordRefusal } from './sent-transactions.js';

/** Runs the test in a turn, so that it gets the runtime's own `uniqueId`. */
function inTurn(test) {
  const results = [];
  const start = (context) => {
    const table = noSentTransactions();
    const attempt = (id, position) => recordAttempt(context, table, id, position);
    results.push(test({ table, attempt, newId: () => context.uniqueId() }));
  };
  const definition = actor(messages('test', {}), { init: () => null, start, on: {} });
  void new HandDrivenNode([{ name: 'a', definition, params: null }]);
  return results[0];
}

it('a retry keeps the first position while any attempt may have taken effect', () => {
  const positions = inTurn(({ table, attempt }) => {
    const [first, second] = [attempt('a', 1), attempt('a', 2)];
    recordRefusal(table, 'a');
    const third = attempt('a', 3);
    for (let n = 0; n < 2; n++) recordRefusal(table, 'a');
    return [first, second, third, attempt('a', 4), attempt(requestIdAfter(1, 'a'), 5)];
  });
  expect(positions).toEqual([1, 1, 1, 4, undefined]);
});

it('an id of uniqueId() is recognised after its record is dropped, and any id for 10,000 others', () => {
  const found = inTurn(({ table, attempt, newId }) => {
    const fill = (count) => Array.from({ length: count }, () => attempt(newId(), 2));
    const unique = newId();
    for (const id of [unique, 'chosen']) attempt(id, 1);
    fill(10_000);
    const chosen = attempt('chosen', 3);
    const fresh = new Set(fill(30_000));
    const dropped = attempt(unique, 4);
    recordRefusal(table, unique);
    const isBounded = table.recent.size + table.older.size <= 20_000;
    return { chosen, fresh: [...fresh], dropped, isInDoubt: mayHaveApplied(table, unique), isBounded };
  });
  expect(found).toEqual({ chosen: 1, fresh: [2], dropped: UNKNOWN_POSITION, isInDoubt: true, isBounded: true });
});
