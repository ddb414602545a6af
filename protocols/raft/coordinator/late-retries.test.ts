import { expect, it } from 'vitest';
import { actor } from '../../../runtime/actor/actor.js';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import { messages } from '../../../runtime/schema/schema.js';
import { UNKNOWN_POSITION } from '../../coordinator/index.js';
import { raftCoordinator } from './coordinator.js';

it('a member whose replica is still empty proposes each transaction with its position', () => {
  const raft = actor(
    { ...messages('raft', { subscribe: {}, propose: {} }), check: () => undefined },
    { init: () => [], on: { subscribe() {}, propose: (_, positions, { after }) => void positions.push(after) } },
  );
  const driven = new HandDrivenNode(
    raftCoordinator
      .memberActors('n1', { members: ['n1', 'n2', 'n3'], stores: [] }, null)
      .map((spec) =>
        spec.name === 'raft'
          ? { ...spec, definition: raft }
          : { ...spec, params: { ...spec.params, isDeployed: true } },
      ),
  );
  for (const requestId of ['n2-1-5', 'n1-1-50'])
    driven.tell('n1/coordinator', { type: 'txn', requestId, compare: [], then: [], else: [] }, { correlation: 1 });
  expect(driven.node.stateOf('raft')).toEqual([UNKNOWN_POSITION, 0]);
});
