import { expect, it } from 'vitest';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { UNKNOWN_POSITION } from '../../coordinator/index.js';
import { raftCoordinator } from './coordinator.js';

it('a member whose replica is still empty sends the leader the position of each transaction', () => {
  const actors = raftCoordinator
    .memberActors('n1', { members: ['n1', 'n2', 'n3'], stores: [] }, null)
    .map((spec) => (spec.name === 'raft' ? spec : { ...spec, params: { ...spec.params, isDeployed: true } }));
  const node = new HandDrivenNode(actors);
  const heartbeat = { type: 'append-entries', term: 1, prevIndex: 20_000, prevTerm: 1, entries: [], commit: 20_000 };
  node.tell('n1/raft', { ...heartbeat, round: 1 }, { from: 'n2/raft' });
  for (const requestId of ['n2-1-5', 'n1-1-50'])
    node.tell('n1/coordinator', { type: 'txn', requestId, compare: [], then: [], else: [] }, { correlation: 1 });
  node.storage.sync();
  const proposals = node.sent.filter(({ message }) => message.type === 'propose');
  expect(proposals.map(({ message }) => message.after)).toEqual([UNKNOWN_POSITION, 0]);
});
