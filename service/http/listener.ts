import type { EventEmitter } from 'node:events';
import type { AddressInfo, Server, Socket } from 'node:net';
import type { Server as SecureServer } from 'node:tls';
import { NodeSetupError } from '../../runtime/node/index.js';
import type { CertificateFiles } from '../certificates/certificate-files.js';
import type { NodeConfig } from '../config/config.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Gate } from './access/gate.js';

/** Remote producers and workers have a separate limit, which applies once their first request has been authorized. */
export const MAX_CONNECTIONS = 500;
/** The timeout for receiving a complete handshake or request. */
export const REQUEST_MS = 10_000;

/** A server's address, access control and certificate. */
export type Site = {
  readonly host: string;
  readonly port: number;
  readonly gate: Gate;
  readonly log: Log;
  readonly certificates?: CertificateFiles | undefined;
};

type Connection = { readonly socket: Socket; isAdmitted: boolean; requests: number };

/** The remote address and port, which are the same for the TCP socket and the TLS socket on top of it. */
export function peerOf({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress}:${remotePort}`;
}

/**
 * Manages a listening port, its connections and its certificate. At the connection limit, it closes one connection. It
 * picks the oldest that has sent no authorized request, so unauthenticated clients cannot lock others out. If there is
 * none, it picks the oldest idle connection.
 */
export class Listener implements NodePart {
  readonly reloadedFields = ['http.tls.cert', 'http.tls.key'];
  /** By the client's address and port, oldest first. */
  readonly #connections = new Map<string, Connection>();
  readonly #remoteConnections = new Map<string, Connection>();

  /** `server` must be a TLS server if `site` has certificates. */
  constructor(
    private readonly protocol: 'http' | 'grpc',
    private readonly server: Server,
    private readonly site: Site,
  ) {
    server.on('connection', (socket) => this.#accept(socket));
  }

  /** Marks a client's connection as authorized, and protects it from eviction until the response closes. */
  keep(peer: string, response: EventEmitter, isRemote = false): void {
    const connection = this.#remoteConnections.get(peer) ?? this.#connections.get(peer);
    if (connection === undefined) return;
    connection.isAdmitted = true;
    connection.requests++;
    response.once('close', () => connection.requests--);
    if (!isRemote || !this.#connections.delete(peer)) return;
    this.#remoteConnections.set(peer, connection);
    if (this.#remoteConnections.size > this.site.gate.maxRemoteRequests) evictOne(this.#remoteConnections, peer);
  }

  /** Rejects with a NodeSetupError if it cannot listen on the address. */
  async started(): Promise<void> {
    const { protocol, server } = this;
    const { host, port, log, certificates } = this.site;
    await new Promise<void>((resolve, reject) => {
      // Keep this handler, so that a later failed accept (say, for lack of file descriptors) does not crash the node.
      server.on('error', ({ message }) =>
        reject(new NodeSetupError(`${protocol}: cannot listen on ${host}:${port}: ${message}; choose another address`)),
      );
      server.listen(port, host, resolve);
    });
    // Open connections keep the certificate that they started with.
    certificates?.follow((certificate) => (server as SecureServer).setSecureContext(certificate));
    const scheme = certificates === undefined ? 'http' : 'https';
    log('info', `${protocol}-listens`, { scheme, address: `${host}:${(server.address() as AddressInfo).port}` });
  }

  checkReload({ http }: NodeConfig): void {
    const { certificates } = this.site;
    if (http?.tls !== undefined && certificates?.follows(http.tls) === false) certificates.read(http.tls);
  }

  reload({ http }: NodeConfig): void {
    this.site.certificates?.check(http?.tls);
  }

  async close(): Promise<void> {
    this.site.certificates?.close();
    const closed = new Promise((resolve) => this.server.close(resolve));
    for (const { socket } of [...this.#connections.values(), ...this.#remoteConnections.values()]) socket.destroy();
    await closed;
  }

  #accept(socket: Socket): void {
    const peer = peerOf(socket);
    const accepted = { socket, isAdmitted: false, requests: 0 };
    // An earlier socket with this key is dead: it was reset before it was accepted, or its port has been reused.
    for (const pool of [this.#connections, this.#remoteConnections]) {
      pool.get(peer)?.socket.destroy();
      pool.delete(peer);
    }
    this.#connections.set(peer, accepted);
    socket.once('close', () => {
      for (const pool of [this.#connections, this.#remoteConnections])
        if (pool.get(peer) === accepted) pool.delete(peer);
    });
    if (this.#connections.size > MAX_CONNECTIONS) evictOne(this.#connections, peer);
  }
}

/** Closes an idle connection. If there is none, closes the connection that has just been added. */
function evictOne(pool: Map<string, Connection>, added: string): void {
  const idle = [...pool].filter(([peer, { requests }]) => peer !== added && requests === 0);
  const [oldest = added] = idle.find(([, { isAdmitted }]) => !isAdmitted) ?? idle[0] ?? [];
  pool.get(oldest)?.socket.destroy();
  pool.delete(oldest);
}
