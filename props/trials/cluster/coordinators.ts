export const COMPARED_COORDINATORS = Object.freeze(['raft', 'lease', 'etcd', 'gossip'] as const);
export type ComparedCoordinator = (typeof COMPARED_COORDINATORS)[number];
