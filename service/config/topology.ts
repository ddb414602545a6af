import { RUNNER_ACTOR, WORKER_ACTOR } from '../../scheduler/model/index.js';

/** The fields of a node's configuration that give the node its place in the cluster. */
interface Topology {
  readonly node: string;
  readonly cluster: string;
  readonly coordinator: 'raft' | 'lease' | 'etcd' | 'gossip';
  readonly peers: object;
  readonly members?: readonly string[] | undefined;
  readonly stores: readonly string[];
  readonly etcd?: { readonly prefix?: string | undefined } | undefined;
}

/** The file in a Raft member's data directory that records the founding members and the last known members. */
export const MEMBERS_FILE = 'members.json';

export function etcdPrefixOf({ etcd, cluster }: Topology): string {
  return etcd?.prefix ?? `orrery/${cluster}/`;
}

/** Whether this node has a worker that receives runs from the scheduler's dispatcher. */
export function hasRunner(config: Topology): boolean {
  return isMember(config) && config.coordinator !== 'gossip';
}

/** The actor that runs a member's attempts. */
export function workerActorOf({ coordinator }: { readonly coordinator: string }): string {
  return coordinator === 'gossip' ? WORKER_ACTOR : RUNNER_ACTOR;
}

/** Whether the node runs the scheduler. */
export function isMember(config: Topology): boolean {
  return config.coordinator === 'raft' || membersOf(config).includes(config.node);
}

/** The nodes that run the scheduler. For `raft`, the founding members. */
export function membersOf({ node, peers, members, stores }: Topology): readonly string[] {
  if (members !== undefined) return members;
  const all = [...new Set([node, ...Object.keys(peers)])].sort();
  const noStores = all.filter((id) => !stores.includes(id));
  // If every node is listed in `stores`, those nodes also run the scheduler.
  return noStores.length > 0 ? noStores : all;
}

/** For a founder, the peers that are not founders. They would have the data if all founders lost their disks. */
export function witnessesOf(config: Topology): readonly string[] {
  const founders = membersOf(config);
  return founders.includes(config.node) ? Object.keys(config.peers).filter((peer) => !founders.includes(peer)) : [];
}
