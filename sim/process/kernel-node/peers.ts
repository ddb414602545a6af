import { addressOf, nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import type { Envelope } from '../../../runtime/actor/envelope.js';
import { DEFAULT_LIMITS } from '../../../runtime/node/transport/limits.js';
import type { Endpoint, PeerTable } from '../../../runtime/node/transport/peer-table.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { OperatingSystem } from '../process.js';
import { findRefusal, findWrongAddress, helloOf, type Hello, type Identity } from './handshake.js';

const KEEP_ALIVE = 'keep-alive';
const KEEP_ALIVE_US = DEFAULT_LIMITS.keepAliveMs * 1000;
const SILENCE_US = KEEP_ALIVE_US * DEFAULT_LIMITS.maxSilentKeepAlives;

export function isKeepAlive({ to, message }: Envelope, node: NodeId): boolean {
  return message.type === KEEP_ALIVE && to === addressOf(node, PROCESS_ACTOR);
}

/** The simulated network has no connections. A peer counts as connected while its messages or keep-alives arrive. */
export class Peers {
  /** Set once the process has called `startNode`. */
  table: PeerTable | undefined;
  identity: Identity | undefined;
  /** In the time of the run. */
  readonly #heardUs = new Map<NodeId, number>();
  readonly #sentSinceKeepAlive = new Set<NodeId>();
  /** The addresses that each peer has been sent while it was up. */
  readonly #greeted = new Map<NodeId, readonly Endpoint[]>();
  readonly #checked = new Map<NodeId, Hello>();

  constructor(
    private readonly system: OperatingSystem,
    private readonly wrongAddresses: Set<string>,
  ) {}

  has(peer: NodeId): boolean {
    return this.table?.endpoints.has(peer) === true;
  }

  isConnectedTo(peer: NodeId): boolean {
    return this.has(peer) && this.#nowUs - (this.#heardUs.get(peer) ?? -Infinity) < SILENCE_US;
  }

  noteReceived(sender: NodeId): void {
    this.#heardUs.set(sender, this.#nowUs);
  }

  /** Fails the run if a real node would refuse the sender of this keep-alive, and notes if it could not have sent it. */
  checkHello({ from, message }: Envelope): void {
    const { identity, system } = this;
    const [peer, hello] = [nodeOf(from), message as unknown as Hello];
    if (identity === undefined || plainEqual(hello, this.#checked.get(peer) ?? null)) return;
    this.#checked.set(peer, hello);
    const wrongAddress = findWrongAddress(identity, peer, hello, system.host.nodes);
    if (wrongAddress !== undefined) this.wrongAddresses.add(wrongAddress);
    const refusal = findRefusal(identity, peer, hello);
    if (refusal !== undefined) system.host.fail('process-failed', refusal);
  }

  noteSent(peer: NodeId): void {
    this.#sentSinceKeepAlive.add(peer);
  }

  /** Sends keep-alives to the peers that get no other messages or have a new address, while `isUp` returns true. */
  keepAlive(isUp: () => boolean): void {
    const { identity, table, system } = this;
    if (!isUp() || identity === undefined || table === undefined) return;
    for (const [peer, endpoints] of table.endpoints) {
      const isIdle = !this.#sentSinceKeepAlive.delete(peer);
      if (!system.host.nodes.includes(peer) || (!isIdle && this.#greeted.get(peer) === endpoints)) continue;
      system.host.send(addressOf(peer, PROCESS_ACTOR), { type: KEEP_ALIVE, ...helloOf(identity, endpoints) });
      if (this.isConnectedTo(peer)) this.#greeted.set(peer, endpoints);
    }
    system.host.callActors(KEEP_ALIVE_US, () => this.keepAlive(isUp));
  }

  get #nowUs(): number {
    return this.system.host.timeAfterUs(0);
  }
}
