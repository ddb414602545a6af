import type { DeployedHost } from '../../actor/actor.js';
import { actorPathOf, type NodeId } from '../../actor/address.js';
import type { Envelope } from '../../actor/envelope.js';
import type { ObservedRecord } from '../../actor/observation.js';
import type { AddressesObservation, LearnedAddress, StrangersObservation } from '../../observations/addresses.js';
import { NodeSetupError } from '../setup-error.js';
import { DEFAULT_LIMITS, type TransportLimits } from './limits.js';
import { findInsecurity, type TlsOptions } from './security.js';

/** A host name or IP address, and a port. */
export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

type Peers = Readonly<Record<NodeId, Endpoint>>;

type Warning = { readonly type: 'actor-warning'; readonly actor: string; readonly warning: string };

/** What a `RunningNode` with a network offers to Orrery's own clients. */
export interface WithPeerTable {
  readonly peerTable: Pick<PeerTable, 'findInsecurity' | 'isLearned'>;
}

interface OwnSettings {
  readonly listen: Endpoint;
  readonly tls?: TlsOptions | undefined;
  readonly allowPlaintext?: boolean | undefined;
}

interface HostSettings extends OwnSettings {
  readonly node: NodeId;
  readonly peers: Peers;
  readonly limits?: Partial<TransportLimits> | undefined;
}

/** What the options of `startNode` say about the nodes that can reach this one. */
export function deployedHostOf({ node, listen, peers, limits }: HostSettings): DeployedHost {
  return {
    node,
    peers: Object.keys(peers).filter((peer) => peer !== node),
    hasFixedPort: listen.port !== 0,
    redialMs: limits?.maxBackoffMs ?? DEFAULT_LIMITS.maxBackoffMs,
  };
}

export function isSameEndpoint(one: Endpoint, other: Endpoint | undefined): boolean {
  return one.host === other?.host && one.port === other.port;
}

/**
 * A node's peers: those that the application has configured, and those whose addresses its actors have learned. Either
 * address of a peer may be the outdated one, so the table keeps both, and the handshake shows which one is right.
 */
export class PeerTable {
  #configured: ReadonlyMap<NodeId, Endpoint> = new Map();
  readonly #learnedByActor = new Map<string, readonly LearnedAddress[]>();
  /** The paths of the actors that hear nodes outside this table. */
  readonly #listeners = new Set<string>();
  #endpoints: ReadonlyMap<NodeId, readonly Endpoint[]> = new Map();

  constructor(
    private readonly node: NodeId,
    private readonly own: OwnSettings,
  ) {}

  /** The addresses of each peer, in the order in which to try them. */
  get endpoints(): ReadonlyMap<NodeId, readonly Endpoint[]> {
    return this.#endpoints;
  }

  /** Throws NodeSetupError, and changes nothing, if an address requires TLS but TLS is not configured. */
  configure(peers: Peers): void {
    const insecurity = [this.own.listen, ...Object.values(peers)].map((one) => this.findInsecurity(one)).find(Boolean);
    if (insecurity !== undefined) throw new NodeSetupError(insecurity);
    this.#configured = new Map(Object.entries(peers).map(([peer, { host, port }]) => [peer, { host, port }]));
    this.#combine();
  }

  findInsecurity({ host }: Endpoint): string | undefined {
    return findInsecurity([host], this.own.tls, this.own.allowPlaintext ?? false);
  }

  /** Whether the node is a peer only because an actor has learned its address. */
  isLearned(peer: NodeId): boolean {
    return this.#endpoints.has(peer) && !this.#configured.has(peer);
  }

  get hearsStrangers(): boolean {
    return this.#listeners.size > 0;
  }

  /** Whether a message is delivered although its sender is not a peer. */
  isHeard({ from, to }: Envelope): boolean {
    return this.#listeners.has(actorPathOf(to)) && actorPathOf(from) === actorPathOf(to);
  }

  /** Follows an `AddressesObservation` or a `StrangersObservation`. Returns false for any other observation. */
  learn({ actor, observation }: ObservedRecord, report: (event: Warning) => void): boolean {
    if (observation.type === ('orrery-strangers' satisfies StrangersObservation['type'])) {
      this.#listeners[(observation as StrangersObservation).isHeard ? 'add' : 'delete'](actor);
      return true;
    }
    if (observation.type !== ('orrery-peer-addresses' satisfies AddressesObservation['type'])) return false;
    const usable = (observation as AddressesObservation).addresses.filter((address) => {
      const insecurity = this.findInsecurity(address);
      if (insecurity === undefined) return true;
      report({ type: 'actor-warning', actor, warning: `the address of ${address.node} is ignored: ${insecurity}` });
      return false;
    });
    this.#learnedByActor.set(actor, usable);
    this.#combine();
    return true;
  }

  #combine(): void {
    const learned = [...this.#learnedByActor.values()].flat();
    const ordered = [
      ...learned.filter(({ isHint }) => !isHint),
      ...[...this.#configured].map(([node, endpoint]) => ({ node, ...endpoint })),
      ...learned.filter(({ node, isHint }) => isHint && !this.#configured.has(node)),
    ];
    const endpoints = new Map<NodeId, readonly Endpoint[]>();
    for (const { node, host, port } of ordered) {
      const known = endpoints.get(node) ?? [];
      if (node !== this.node && !known.some((other) => isSameEndpoint({ host, port }, other)))
        endpoints.set(node, [...known, { host, port }]);
    }
    this.#endpoints = endpoints;
  }
}
