import { assert } from '../../runtime/assert.js';
import type { NodeEvent, RunningNode } from '../../runtime/node/index.js';
import type { ObservedRecord } from '../../runtime/actor/observation.js';
import { schedulerObservation } from '../../scheduler/observations.js';
import { describeReserveHolders, describeShortage, type Capacity } from './capacity.js';
import { Recoveries, type Recovery } from './recoveries.js';
import { archiveOf, type ArchiveStall } from '../client/node-archive.js';
import type { NodeConfig } from '../config/config.js';
import { describeDiskProblem, type DiskProblem, type DiskProblems } from '../membership/disk-problems.js';
import type { Membership } from '../membership/membership.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { RELEASE } from '../../runtime/node/transport/handshake.js';

export interface NodeStatus {
  readonly node: string;
  readonly incarnation: number;
  /** The cluster version, as known to this node. */
  readonly version: number;
  /** The releases of this node and its connected peers. Null if a peer has not named a valid one. */
  readonly releases: readonly { readonly node: string; readonly release: string | null }[];
  readonly coordinator: string;
  /** If this node is the planner (which starts scheduled runs), its fencing token. Otherwise null. */
  readonly plannerToken: number | null;
  /** The node's role in the coordinator, such as `leader`, or '' if the coordinator has no roles. */
  readonly role: string;
  readonly connectedTo: readonly string[];
  /** The members of the Raft group, as known to this node. Absent without Raft. */
  readonly members?: readonly string[];
  /** The non-voting members. Absent if there are none. */
  readonly learners?: readonly string[];
  /** Reachable nodes that do not count towards a quorum because of a disk problem. Absent if there are none. */
  readonly diskProblems?: readonly DiskProblem[];
  /** Absent while the node's archive works. */
  readonly archiveStall?: ArchiveStall;
  /** The node's automatic recoveries since it started. Absent if there are none. */
  readonly recoveries?: readonly Recovery[];
  /** Why the node cannot serve requests. Absent if it can. */
  readonly outage?: string;
}

/** Derives the node's status from the events that its actors emit. */
export class StatusPart implements NodePart {
  readonly recoveries = new Recoveries();
  #plannerToken: number | null = null;
  #role = '';
  #node: RunningNode | undefined;

  constructor(
    private readonly config: NodeConfig,
    private readonly findOutage: () => string | undefined = () => undefined,
    private readonly membership?: Membership,
    private readonly disks?: DiskProblems,
  ) {}

  observed(record: ObservedRecord): void {
    this.recoveries.observed(record);
    const planning = schedulerObservation(record, 'planner-active', 'planner-inactive');
    if (planning !== undefined) this.#plannerToken = planning.type === 'planner-active' ? planning.token : null;
    const { type } = record.observation;
    if (type.startsWith('raft-became-')) this.#role = type.slice('raft-became-'.length);
  }

  noticed(event: NodeEvent): void {
    this.recoveries.noticed(event);
  }

  started(node: RunningNode): void {
    this.#node = node;
  }

  /** Returns the current status. Call this only after the node has started. */
  status(): NodeStatus {
    const node = this.#node;
    assert(node !== undefined, 'the status is read only after the node has started');
    const { coordinator } = this.config;
    const outage = this.findOutage();
    const archiveStall = archiveOf(node)?.stall;
    const learners = this.membership?.learners ?? [];
    const recoveries = this.recoveries.rows;
    // Ignore the disk problems of nodes that are still running but are no longer members.
    const diskProblems =
      this.disks?.forStatus.filter((peer) => this.membership?.members.includes(peer.node) ?? true) ?? [];
    return {
      node: this.config.node,
      incarnation: node.incarnation,
      version: node.version,
      releases: releasesOf(this.config.node, node),
      coordinator,
      plannerToken: this.#plannerToken,
      role: this.#role,
      connectedTo: Object.keys(node.peers).filter((peer) => node.isConnectedTo(peer)),
      ...(this.membership === undefined ? {} : { members: this.membership.members }),
      ...(learners.length === 0 ? {} : { learners }),
      ...(diskProblems.length === 0 ? {} : { diskProblems }),
      ...(archiveStall && { archiveStall }),
      ...(recoveries.length === 0 ? {} : { recoveries }),
      ...(outage === undefined ? {} : { outage }),
    };
  }
}

function releasesOf(self: string, running: RunningNode): NodeStatus['releases'] {
  return [...new Set([self, ...Object.keys(running.peers)])].sort().flatMap((node) => {
    const release = node === self ? RELEASE : running.releaseOf?.(node);
    return release === undefined ? [] : { node, release };
  });
}

export type ClusterNode = {
  readonly node: string;
  readonly address: string;
  readonly state: 'this node' | 'answers' | 'does not answer' | 'no member';
};

/** All configured nodes, sorted by name. A node outside the Raft group shows as `no member`, even if unreachable. */
export function clusterNodes(
  { node: self, listen, peers }: Pick<NodeConfig, 'node' | 'listen' | 'peers'>,
  connectedTo: readonly string[],
  members?: readonly string[],
): readonly ClusterNode[] {
  return Object.entries({ ...peers, [self]: listen })
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([node, { host, port }]) => {
      const silent = members?.includes(node) === false ? 'no member' : 'does not answer';
      const state = node === self ? 'this node' : connectedTo.includes(node) ? 'answers' : silent;
      return { node, address: `${host}:${port}`, state };
    });
}

/** Describes the problems that this node sees, with fixes. An outage takes priority. Undefined if all is well. */
export function adviceOn(
  nodes: readonly ClusterNode[],
  {
    outage,
    coordinator,
    diskProblems = [],
    archiveStall,
  }: Pick<NodeStatus, 'archiveStall' | 'outage' | 'coordinator' | 'diskProblems'>,
  capacity?: Capacity,
  reserveHolders?: readonly string[],
): string | undefined {
  const silent = nodes.filter(({ state }) => state === 'does not answer').map(({ node }) => node);
  const problems = diskProblems.map((problem) => describeDiskProblem(problem, coordinator));
  if (silent.length > 0) problems.push(describeSilence(silent));
  if (archiveStall !== undefined) {
    const since = new Date(archiveStall.sinceMs).toISOString();
    problems.push(`the archive has been stalled since ${since}, so history may be lost: ${archiveStall.reason}`);
  }
  const shortage = describeShortage(capacity, coordinator);
  if (shortage !== undefined) problems.push(shortage);
  if (reserveHolders !== undefined) problems.push(describeReserveHolders(reserveHolders));
  return outage ?? (problems.length === 0 ? undefined : problems.join('. '));
}

/** Names the unreachable nodes and says what to do. `silent` must not be empty. */
export function describeSilence(silent: readonly string[]): string {
  if (silent.length === 1) return `${silent[0]} does not answer; check that it is running and reachable from this node`;
  const named = `${silent.slice(0, -1).join(', ')} and ${silent.at(-1)}`;
  return `${named} do not answer; check that they are running and reachable from this node`;
}
