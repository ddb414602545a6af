import { addressOf, nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import type { NodeOptions } from '../../../runtime/node/node-options.js';
import { DEFAULT_LIMITS } from '../../../runtime/node/transport/limits.js';
import { FIRST_VERSION } from '../../../runtime/node/stored-version.js';
import type { PeerTable } from '../../../runtime/node/transport/peer-table.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { OperatingSystem } from '../process.js';

const KEEP_ALIVE = 'keep-alive';
const KEEP_ALIVE_US = DEFAULT_LIMITS.keepAliveMs * 1000;
const SILENCE_US = KEEP_ALIVE_US * DEFAULT_LIMITS.maxSilentKeepAlives;

/** The options of `startNode` that real nodes compare in their handshake. */
type Identity = Pick<NodeOptions, 'cluster' | 'oldestVersion' | 'newestVersion'>;

export function isKeepAlive({ to, message }: Envelope, node: NodeId): boolean {
  return message.type === KEEP_ALIVE && to === addressOf(node, PROCESS_ACTOR);
}

/** The simulated network has no connections. A peer counts as connected while its messages or keep-alives arrive. */
export class Peers {
  /** Set once the process has called `startNode`. */
  table: PeerTable | undefined;
  identity: Identity = { cluster: '' };
  /** In the time of the run. */
  readonly #heardUs = new Map<NodeId, number>();
  readonly #sentSinceKeepAlive = new Set<NodeId>();

  constructor(private readonly system: OperatingSystem) {}

  has(peer: NodeId): boolean {
    return this.table?.endpoints.has(peer) === true;
  }

  isConnectedTo(peer: NodeId): boolean {
    return this.has(peer) && this.#nowUs - (this.#heardUs.get(peer) ?? -Infinity) < SILENCE_US;
  }

  noteReceived({ from }: Envelope): void {
    this.#heardUs.set(nodeOf(from), this.#nowUs);
  }

  /** Fails the run if a real node would refuse the sender of this keep-alive. A node sends one to each peer at its start. */
  checkIdentity({ from, message }: Envelope): void {
    const { host } = this.system;
    const { cluster, oldestVersion = FIRST_VERSION, newestVersion = oldestVersion } = this.identity;
    const { cluster: theirs = cluster, oldestVersion: needed = FIRST_VERSION } = message as Partial<Identity>;
    const fail = (own: string, other: string, remedy: string): void =>
      host.fail(
        'process-failed',
        `${host.node} ${own} and its peer ${nodeOf(from)} ${other}, so they cannot connect; ${remedy}`,
      );
    if (theirs !== cluster)
      fail(
        `has the cluster ${JSON.stringify(cluster)}`,
        `has ${JSON.stringify(theirs)}`,
        'pass the same name to startNode()',
      );
    else if (needed > newestVersion)
      fail(
        `accepts versions up to ${newestVersion}`,
        `needs at least ${needed}`,
        'let oldestVersion and newestVersion overlap',
      );
  }

  noteSent({ to }: Envelope): void {
    this.#sentSinceKeepAlive.add(nodeOf(to));
  }

  /** Sends keep-alives to the peers that get no other messages, for as long as `isUp` returns true. */
  keepAlive(isUp: () => boolean): void {
    if (!isUp()) return;
    const { host } = this.system;
    const { cluster, oldestVersion } = this.identity;
    const message = { type: KEEP_ALIVE, cluster, ...(oldestVersion !== undefined && { oldestVersion }) };
    for (const peer of this.table?.endpoints.keys() ?? []) {
      if (!this.#sentSinceKeepAlive.delete(peer) && host.nodes.includes(peer))
        host.send(addressOf(peer, PROCESS_ACTOR), message);
    }
    host.callActors(KEEP_ALIVE_US, () => this.keepAlive(isUp));
  }

  get #nowUs(): number {
    return this.system.host.timeAfterUs(0);
  }
}
