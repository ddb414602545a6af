/**
 * A single-node key-value store with leases and watches, its client (the member actor), and the coordinator built on
 * them.
 *
 * @module orrery/lease
 */
export { leaseAnswers, leaseRequests, type LeaseAnswer, type LeaseRequest } from './client-messages.js';
export { leaseCoordinator, type LeaseCoordinatorOptions } from './coordinator.js';
export { LEASE_FAULT_POINTS } from './fault-points.js';
export { leaseMember } from './member/member.js';
export { defaultMemberOptions, type MemberOptions } from './member/options.js';
export { LEASE_STORE_ACTOR, storeAnswers, storeRequests, type StoreAnswer, type StoreRequest } from './messages.js';
export type {
  LeaseObservation,
  MemberObservation,
  ObservedEvent,
  StoreObservation,
} from '../../runtime/observations/lease.js';
export { leaseStore } from './server/server.js';
export { defaultServerOptions, type LeaseServerOptions, type WatchOptions } from './server/state.js';
export { defaultStoreLimits, type StoreLimits } from '../store/index.js';
