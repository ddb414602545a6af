import type { Plain } from '../../runtime/schema/data.js';

/**
 * The store key that holds the cluster version, as `{ version }`. The cluster version is the version of the data,
 * message and command formats that all nodes support. If the key is absent, the version is 1.
 */
export const CLUSTER_VERSION_KEY = 'cluster/version';

/** Parses the value stored under `CLUSTER_VERSION_KEY`. Returns 1 if it has no numeric `version`. */
export function clusterVersionOf(value: Plain): number {
  const { version } = (value ?? {}) as { readonly version?: unknown };
  return typeof version === 'number' ? version : 1;
}

/**
 * A transaction that starts by putting `{ revision }` under this key gets that revision, if it is higher than the next
 * one. Only Orrery's own store does this, from cluster version 15.
 */
export const FIRST_REVISION_KEY = 'cluster/first-revision';
