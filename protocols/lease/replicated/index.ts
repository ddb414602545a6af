/**
 * The lease store on several nodes, replicated by Raft.
 *
 * @module orrery/lease-replicated
 */
export { replicatedLeaseCoordinator } from './coordinator.js';
export { replicatedLeaseStore } from './machine.js';
export type { ReplicaObservation } from '../../../runtime/observations/replicated-lease.js';
export { replicatedLeaseServer } from './server.js';
export { replicaDefaults, type ReplicaOptions, type ReplicaServer } from './state.js';
export type { LessorObservation, LessorOptions } from '../../replicated-store/index.js';
