/* Recognises clusters, nodes and workers before 0.5.0, which are refused. This must load without Node's APIs. */
import { OPAQUE_VALUES } from './wire.js';

const GUIDE = 'see docs/operating/upgrading.md';

const VERSION_OF_0_5_0 = 14;

export const OLD_CLUSTER = `the cluster runs a release of Orrery before 0.5.0, or "stayAtVersion" keeps it at the version of one; upgrade the cluster first, and its clients and workers last; ${GUIDE}`;

/** The fields of the response to `hello` that show a cluster's age. Only members after 0.5.0 send `release`. */
export interface ClusterAge {
  readonly version: number;
  readonly release?: string;
}

/** A member that names its release is not old, even while it waits for the others to upgrade the store. */
export function isOldCluster({ version, release }: ClusterAge): boolean {
  return release === undefined && version < VERSION_OF_0_5_0;
}

/** The fields of a status that name the node's release. The oldest nodes send no `releases`. */
interface ReleaseStatus {
  readonly node: string;
  readonly releases?: readonly { readonly node: string; readonly release: string | null }[];
}

/** Returns the reason not to use the node with this status, or undefined if it runs 0.5.0 or later. */
export function refusalOfOldNode({ node, releases = [] }: ReleaseStatus): string | undefined {
  const release = releases.find((member) => member.node === node)?.release;
  if (typeof release === 'string' && !release.startsWith('0.4.')) return undefined;
  return `${node} runs a release of Orrery before 0.5.0; upgrade the cluster first, and until then use the command and library of its release; ${GUIDE}`;
}

/**
 * Returns the reason to refuse a worker's `open` or `resume`, if it comes from an Orrery worker before 0.5.0.
 *
 * Those workers do not name their release, so they are recognised by the exact form of their request. It has no
 * `user-agent` header, does not prefer opaque values, and its offer has the fields `labels`, `queues` and `types` in
 * this order. A request that differs in any of these is served.
 */
export function refusalOfOldWorker(headers: Readonly<Record<string, unknown>>, offer: object): string | undefined {
  const isOld =
    headers['user-agent'] === undefined &&
    !String(headers['prefer']).includes(OPAQUE_VALUES) &&
    Object.keys(offer).join() === 'labels,queues,types';
  return isOld
    ? `workers before Orrery 0.5.0 are not supported; upgrade the worker's "orrery" package (${GUIDE}). If the worker does not use that package, send a "user-agent" header`
    : undefined;
}
