/**
 * The store of `protocols/store` replicated by Raft, and the lease manager (lessor, as in etcd) that renews and expires
 * its leases.
 */
export { lessorConfirmed, lessorFailed, lessorProposed } from './raft-responses.js';
export { applyNotice, applySummary } from './applying.js';
export { propose, query, raftAddress } from './raft-requests.js';
export { keepAlive, type KeepAliveReplies } from './keep-alive.js';
export { newLessor, type Lessor, type LessorOptions, type LessorContinuation } from './lessor.js';
export { replicatedStore, type QueryAnswer, type StoreNotice, type StoreSummary } from './machine.js';
export type { LessorObservation } from '../../runtime/observations/replicated-lease.js';
export { processDueLeases, handleStatus, pinLease, unpinLease } from './lease-clock.js';
export { lessorTimerFields, onLessorTimers } from './timers.js';
