import type { Plain } from '../../runtime/schema/data.js';

/**
 * The store key that holds the cluster version, as `{ version }`. The cluster version is the version of the data,
 * message and command formats that all nodes support. If the key is absent, the version is 1.
 */
export const CLUSTER_VERSION_KEY = 'cluster/version';

/**
 * The first cluster version in which all nodes understand the compact ("packed") encoding of transactions, snapshots
 * and records.
 */
export const PACKING_VERSION = 7;

/** The first cluster version in which a lease store may set `isFull` in its responses. */
export const FULLNESS_VERSION = 8;

/** The first cluster version in which a store's responses include its `usage`. */
export const USAGE_VERSION = 13;

/** The first cluster version in which a packed transaction may keep long strings outside its JSON. */
export const RAW_STRINGS_VERSION = 13;

/** Parses the value stored under `CLUSTER_VERSION_KEY`. Returns 1 if it has no numeric `version`. */
export function clusterVersionOf(value: Plain): number {
  const { version } = (value ?? {}) as { readonly version?: unknown };
  return typeof version === 'number' ? version : 1;
}
