import type { StateMachine } from '../../raft/index.js';
import { replicatedStore } from '../../replicated-store/index.js';
import type { Store, StoreLimits } from '../../store/index.js';

/** The lease store as a replicated state machine. */
export function replicatedLeaseStore(limits: Partial<StoreLimits>, maxStateBytes?: number): StateMachine<Store> {
  return replicatedStore({ limits, maxStateBytes, reportsPrevious: true });
}
