import { expect, test } from 'vitest';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { journalClient } from './journal-client.js';

test.each([
  ['the same member', { reason: 'over-quota' }, 'n2/raft'],
  ['the next member', {}, 'n3/raft'],
])('the client tries %s after a rejection with %o', (_, rejection, next) => {
  const params = { members: ['n2', 'n3'], timeoutMs: 1_500, sessionIdleEntries: 0 };
  const node = new HandDrivenNode([{ name: 'client', definition: journalClient, params }]);
  node.tell('n1/client', { type: 'append', id: 'a', member: 0 });
  const failure = { type: 'propose-failed', requestId: 'a', error: 'unavailable', detail: '', ...rejection };
  node.tell('n1/client', failure, { from: 'n2/raft', correlation: -node.sent[0].correlation });
  node.advance(200_000);
  expect(node.sent.map(({ to }) => to)).toEqual(['n2/raft', next]);
});
