import type { Coordinator } from '../../coordinator/index.js';
import { gossipCoordinator } from '../../gossip/index.js';
import { leaseCoordinator } from '../../lease/index.js';
import { replicatedLeaseCoordinator } from '../../lease/replicated/index.js';
import { raftCoordinator } from '../../raft/coordinator/coordinator.js';
import type { Plain } from '../../../runtime/schema/data.js';

export interface Backend {
  readonly name: string;
  readonly coordinator: Coordinator;
  /** How many of the nodes also hold the store. */
  readonly stores: number;
  readonly options: Plain;
}

export const BACKENDS: readonly Backend[] = [
  { name: 'raft', coordinator: raftCoordinator, stores: 0, options: null },
  { name: 'lease', coordinator: leaseCoordinator, stores: 1, options: null },
  { name: 'replicated lease', coordinator: replicatedLeaseCoordinator, stores: 3, options: null },
  { name: 'gossip', coordinator: gossipCoordinator, stores: 0, options: { stabilisationMs: 200 } },
];
