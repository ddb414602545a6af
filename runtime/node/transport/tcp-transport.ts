import { randomBytes } from 'node:crypto';
import { createServer as createTcpServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, Server as TlsServer } from 'node:tls';
import { nodeOf, type NodeId } from '../../actor/address.js';
import type { Envelope } from '../../actor/envelope.js';
import type { Network, Random } from '../../ports.js';
import { clearTimeout, performance, setTimeout, sleep } from '../real-time.js';
import { listenError, noTlsError } from '../setup-error.js';
import { PlainCodec } from './codec.js';
import { Counters, type DropReason, type TransportCounters, type TransportEvent } from './events.js';
import { refusal, type Identity, type Introduction, type Refusal } from './handshake.js';
import { IncomingConnection, type AcceptorRules } from './incoming-connection.js';
import { DEFAULT_LIMITS, type TransportLimits } from './limits.js';
import { OutgoingLink, type TransportSetting } from './outgoing-link.js';
import { PeerTable, type Endpoint } from './peer-table.js';
import type { TlsOptions } from './security.js';

export interface TcpTransportOptions {
  readonly identity: Identity;
  readonly listen: Endpoint;
  /** The addresses of the other nodes. Connections from any other node are refused. */
  readonly peers: Readonly<Record<NodeId, Endpoint>>;
  readonly tls?: TlsOptions;
  /** Allows plain TCP on non-loopback addresses. */
  readonly allowPlaintext?: boolean;
  readonly limits?: Partial<TransportLimits>;
  readonly random: Random;
  /**
   * Called with each validated message: it is plain data, comes from the connection's peer, and is addressed to this
   * node.
   */
  received(envelope: Envelope): void;
  event?(event: TransportEvent): void;
}

/** After an upgrade, peers are disconnected unless they reconnect with the new version within this time. */
const RENEWAL_MS = 5000;
/** When the transport closes, it waits at most this long for links that are reconnecting. */
const RECONNECT_MS = 2000;
const POLL_MS = 10;
const TICKET_KEY_BYTES = 48;
/**
 * The transport reports messages to unknown peers, for at most this many peers. Messages to any further unknown peers
 * are dropped silently.
 */
const UNKNOWN_PEERS_NAMED = 64;

/**
 * A node's TCP transport. Each node dials each of its peers and sends on that connection. It receives on the
 * connections that its peers opened. Messages on one connection arrive in order and at most once.
 */
export class TcpTransport implements Network, AcceptorRules {
  readonly peerTable: PeerTable;
  readonly #links = new Map<NodeId, OutgoingLink>();
  /** All accepted sockets, including those whose TLS handshake is in progress. */
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<IncomingConnection>();
  readonly #admitted = new Map<NodeId, { readonly connection: IncomingConnection; readonly incarnation: number }>();
  readonly #newestIncarnation = new Map<NodeId, number>();
  /** The last handshake frame (`hello`) from each peer whose schema version was refused. */
  readonly #outdated = new Map<NodeId, Introduction>();
  readonly #unknownPeers = new Set<NodeId>();
  readonly #counters = new Counters();
  readonly #setting: TransportSetting;
  #server: Server | undefined;
  #isClosed = false;
  #renewal: NodeJS.Timeout | undefined;

  /** Throws if an address requires TLS but TLS is not configured. */
  constructor(private readonly options: TcpTransportOptions) {
    const { peers, tls } = options;
    this.#setting = {
      identity: options.identity,
      limits: { ...DEFAULT_LIMITS, ...options.limits },
      tls,
      codec: new PlainCodec(),
      counters: this.#counters,
      random: options.random,
      event: (event) => options.event?.(event),
    };
    this.peerTable = new PeerTable(options.identity.node, options);
    this.setPeers(peers);
  }

  get peers(): Readonly<Record<NodeId, Endpoint>> {
    return Object.fromEntries([...this.#links].map(([peer, { endpoint }]) => [peer, { ...endpoint }]));
  }

  /**
   * Replaces the configured peers. Connections to peers with an unchanged address stay open. Throws NodeSetupError, and
   * changes nothing, if an address requires TLS but TLS is not configured.
   */
  setPeers(peers: Readonly<Record<NodeId, Endpoint>>): void {
    this.peerTable.configure(peers);
    this.followPeerTable();
  }

  /** Opens and closes links after a change of `peerTable`. */
  followPeerTable(): void {
    if (this.#isClosed) return;
    const wanted = this.peerTable.endpoints;
    for (const [peer, link] of this.#links) {
      const endpoints = wanted.get(peer);
      if (endpoints !== undefined && link.adopt(endpoints)) continue;
      link.close(0);
      this.#links.delete(peer);
    }
    for (const [peer, { connection }] of this.#admitted) if (!this.#accepts(peer)) connection.end(0);
    for (const [peer, endpoints] of wanted) {
      if (this.#links.has(peer)) continue;
      const link = new OutgoingLink(this.#setting, peer, endpoints);
      this.#links.set(peer, link);
      if (this.#server?.listening === true) link.dial();
    }
  }

  #accepts(node: NodeId): boolean {
    return this.peerTable.endpoints.has(node) || this.peerTable.hearsStrangers;
  }

  get counters(): TransportCounters {
    return this.#counters;
  }

  /** The port being listened on. If port 0 was requested, this is the one that the system assigned. */
  get port(): number {
    return (this.#server?.address() as AddressInfo | null)?.port ?? 0;
  }

  releaseOf(peer: NodeId): string | null | undefined {
    return this.isConnectedTo(peer) ? this.#admitted.get(peer)?.connection.peerRelease : undefined;
  }

  isConnectedTo(peer: NodeId): boolean {
    return this.#links.get(peer)?.isConnected ?? false;
  }

  /** Listens and then dials the peers. Rejects if it cannot listen on the address. */
  async open(): Promise<void> {
    const { listen, tls } = this.options;
    const accept = (socket: Socket): void => this.#accept(socket);
    const server =
      tls === undefined
        ? createTcpServer(accept)
        : createTlsServer(
            {
              ...tls,
              requestCert: true,
              rejectUnauthorized: true,
              minVersion: 'TLSv1.3',
              handshakeTimeout: this.#setting.limits.handshakeMs,
            },
            accept,
          );
    server.on('tlsClientError', (error: Error, socket: Socket) => this.#tlsFailed(error, socket));
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
    server.maxConnections = this.#setting.limits.maxIncomingConnections;
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once('error', (error) => reject(listenError(listen, error)));
      server.listen({ host: listen.host, port: listen.port }, resolve);
    });
    for (const link of this.#links.values()) link.dial();
  }

  /** Returns the reason if the message was dropped immediately. */
  send(envelope: Envelope): DropReason | undefined {
    const peer = nodeOf(envelope.to);
    const link = this.#links.get(peer);
    if (link !== undefined) return link.send(envelope);
    this.#counters.dropped['unknown-peer']++;
    if (!this.#unknownPeers.has(peer) && this.#unknownPeers.size < UNKNOWN_PEERS_NAMED) {
      this.#unknownPeers.add(peer);
      this.#setting.event({ type: 'message-dropped', peer, reason: 'unknown-peer', message: envelope.message.type });
    }
    return 'unknown-peer';
  }

  /**
   * Call this after raising the node's schema version. Connections that use an older version are re-established or
   * closed.
   */
  renewOutdated(): void {
    for (const link of this.#links.values()) link.renewOutdated();
    clearTimeout(this.#renewal);
    this.#renewal = setTimeout(() => {
      for (const connection of this.#connections) connection.refuseOutdated();
    }, RENEWAL_MS);
  }

  /** Uses these certificates for new connections. If the CA has changed, every peer must authenticate again. */
  renewTls(tls: TlsOptions): void {
    if (!(this.#server instanceof TlsServer)) throw noTlsError();
    this.#server.setSecureContext({ ...tls, minVersion: 'TLSv1.3' });
    const isTrustChanged = tls.ca !== this.#setting.tls?.ca;
    this.#setting.tls = tls;
    if (!isTrustChanged) return;
    // Invalidate the session tickets, because a peer that resumes a TLS session does not present a certificate.
    this.#server.setTicketKeys(randomBytes(TICKET_KEY_BYTES));
    for (const link of this.#links.values()) link.renew();
    for (const socket of this.#sockets) socket.destroy();
    for (const connection of this.#connections) connection.end(0);
  }

  /** Closes all connections. Queued messages are still sent to peers that accept them within `graceMs`. */
  async close(graceMs = 500): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // Wait for links that are reconnecting, as they do right after a cluster upgrade. Otherwise the final messages in
    // their queues would be lost.
    const untilMs = performance.now() + RECONNECT_MS;
    const isRenewing = (): boolean => [...this.#links.values()].some((link) => link.isRenewing);
    while (graceMs > 0 && isRenewing() && performance.now() < untilMs) await sleep(POLL_MS);
    clearTimeout(this.#renewal);
    for (const link of this.#links.values()) link.close(graceMs);
    for (const connection of this.#connections) connection.end(graceMs);
    const server = this.#server;
    if (server?.listening === true) await new Promise<void>((resolve) => server.close(() => resolve()));
  }

  admit(connection: IncomingConnection, said: Introduction): Refusal | undefined {
    const { node, incarnation } = said;
    if (!this.#accepts(node)) {
      return refusal(
        'unknown-peer',
        `${node} is not among the peers of ${this.options.identity.node}; add it under "peers", or call addMember(id, address) if it joins a stateMachine`,
      );
    }
    const newest = this.#newestIncarnation.get(node) ?? 0;
    if (incarnation < newest) {
      return refusal(
        'stale-incarnation',
        `incarnation ${incarnation} of ${node} is stale; incarnation ${newest} has already connected, so this process is an old one, or its data directory was lost or replaced`,
      );
    }
    this.#outdated.delete(node);
    const earlier = this.#admitted.get(node);
    if (this.#links.has(node)) this.#newestIncarnation.set(node, incarnation);
    // An actor's replies to a stranger are dropped without a report.
    else if (this.#unknownPeers.size < UNKNOWN_PEERS_NAMED) this.#unknownPeers.add(node);
    this.#admitted.set(node, { connection, incarnation });
    earlier?.connection.end(0);
    return undefined;
  }

  /**
   * Returns true if a refused peer may still offer an acceptable schema version. When its version is refused as too
   * old, a peer retries with the next one: 1, then 2, then 3. After its newest version, it starts again from the
   * lowest. So if the offers stop rising and the peer has not restarted, it has no acceptable version.
   */
  isNegotiating(said: Introduction): boolean {
    const last = this.#outdated.get(said.node);
    const isStuck = last?.incarnation === said.incarnation && said.schemaVersion <= last.schemaVersion;
    // `said.node` has not been checked against the list of peers, so a client could grow this map without bound by
    // inventing names.
    if (this.#outdated.size >= this.#links.size + UNKNOWN_PEERS_NAMED) this.#outdated.clear();
    this.#outdated.set(said.node, said);
    return !isStuck;
  }

  received(envelope: Envelope, peer: NodeId): void {
    if (!this.#isClosed && (this.#links.has(peer) || this.peerTable.isHeard(envelope))) this.options.received(envelope);
  }

  closed(connection: IncomingConnection): void {
    this.#connections.delete(connection);
    const { peer } = connection;
    if (peer !== undefined && this.#admitted.get(peer)?.connection === connection) this.#admitted.delete(peer);
  }

  #accept(socket: Socket): void {
    if (this.#isClosed) return void socket.destroy();
    this.#connections.add(new IncomingConnection(this.#setting, socket, this));
  }

  #tlsFailed(error: Error, socket: Socket): void {
    this.#counters.refusedConnections++;
    const remote = `${socket.remoteAddress ?? '?'}:${socket.remotePort ?? 0}`;
    this.#setting.event({
      type: 'connection-refused',
      peer: '',
      remote,
      code: 'unproven-identity',
      reason: `no TLS connection: ${error.message}`,
    });
    socket.destroy();
  }
}
