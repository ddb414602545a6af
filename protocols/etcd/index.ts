export { DEFAULT_ETCD_PREFIX, etcdCoordinator } from './coordinator.js';
export { addresseeOf, ETCD_CHANGES_ACTOR } from './routing.js';
export type { Changes } from './state.js';
