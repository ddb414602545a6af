import { expect, test } from 'vitest';
import { etcdCoordinator } from '../etcd/index.js';
import { gossipCoordinator } from '../gossip/index.js';
import { leaseCoordinator } from '../lease/index.js';
import { raftCoordinator } from '../raft/coordinator/coordinator.js';
import { COORDINATOR_ACTOR } from './index.js';

// A restarted actor would have lost its sessions, its watches and the transactions that it has sent.
test.each(Object.entries({ raftCoordinator, leaseCoordinator, etcdCoordinator, gossipCoordinator }))(
  'a failure of the actor of %s halts its node',
  (_name, coordinator) => {
    const specs = coordinator.memberActors('n1', { members: ['n1'], stores: ['n1'] }, null);
    expect(specs.find(({ name }) => name === COORDINATOR_ACTOR)?.supervision?.strategy).toBe('escalate');
  },
);
