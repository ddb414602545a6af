import { CLUSTER_VERSION_KEY } from '../../coordinator/index.js';
import type { StateMachine } from '../../raft/index.js';
import { replicatedStore } from '../../replicated-store/index.js';
import type { Store, StoreLimits } from '../../store/index.js';

/** The lease store as a replicated state machine. */
export function replicatedLeaseStore(
  limits: Partial<StoreLimits>,
  maxStateBytes?: number,
  namespace = '',
): StateMachine<Store> {
  return replicatedStore({
    limits,
    maxStateBytes,
    reportsPrevious: true,
    summarized: [namespace + CLUSTER_VERSION_KEY],
  });
}
