import { addressOf, type NodeId } from '../../../runtime/actor/address.js';
import { resetFor, type TcpSegment } from '../../network/tcp-segments.js';
import type { CrashKind } from '../../disk/index.js';
import type { Call } from '../../faults/aiming/activity.js';
import type { ConnectionFault } from '../../faults/world-control.js';
import { effectEnvelope } from '../../world/host/simulated-work.js';
import type { LocalhostAttempt } from '../../world/host/machine.js';
import type { Callback } from '../event-loop.js';
import { PROCESS_ACTOR } from '../../process-nodes.js';
import type { Device, OperatingSystem, Process } from '../process.js';
import { Connection, type Syn } from './connection.js';
import { ANY_V4, ANY_V6, isLoopback, isV6 } from '../addresses.js';
import { localhostAttempt } from './localhost-attempts.js';
import { systemError } from './node-internals.js';

/** The operating system's side of a socket. It outlives its process until the written bytes have been delivered. */
export interface Endpoint {
  readonly connection: Connection;
  readonly peer: NodeId;
  /** The process's side of the socket. */
  owner: EndpointOwner | undefined;
  /** The call that opened the connection, until a request has been sent on it. */
  call?: Call | undefined;
  /** Whether the connection still has to be handed to a listener. */
  awaitsAccept: boolean;
  timer: Callback | undefined;
  timerDueUs: number;
}

export interface EndpointOwner {
  /** Absent on a database node. */
  readonly process?: Process;
  /** Whether the socket keeps its process running, although its last write has had a reply. */
  readonly isIdle?: boolean;
  /** Called from outside the process when a segment has arrived. It may enter the process. */
  runEvents(): void;
  /** Called when the connection has changed at a time when the process cannot be entered. */
  scheduleEvents(): void;
}

/** A Unix socket has its path as `address`, and the port 0. */
export interface Binding {
  readonly address: string;
  readonly port: number;
  readonly isV6Only: boolean;
}

export interface Listener extends Binding {
  readonly process?: Process;
  /** Called from outside the process. */
  accept(endpoint: Endpoint): void;
}

const EPHEMERAL_PORTS = { first: 32_768, count: 28_232 };
const LOOPBACK_DELAY_US = 20;
const START_UP_POLL_US = 10_000;
/** How long a SYN can wait for a starting server. */
const HANDSHAKE_MAX_US = 10_000_000;
/** `fetch` waits 10 s for a handshake and 300 s for a response, so during a longer start the handshake completes first. */
const BACKLOG = { fromUs: 8_000_000, untilUs: 240_000_000, pollUs: 100_000 };
/** An HTTP client takes a few callbacks to get from its caller to a socket. */
const CALL_US = 3_000;
const ATTEMPTS_MAX = 20;

/** The TCP stack of a node. */
export class Network implements Device {
  readonly listeners = new Set<Listener>();
  /** Ports that are taken but accept no connections, like that of `startNode`. */
  readonly reserved = new Set<Binding>();
  /** By port. */
  readonly localhostAttempts = new Map<number, LocalhostAttempt>();
  /** When an established connection last waited for the server to listen. */
  backlogUs = -Infinity;
  private readonly endpoints = new Map<number, Endpoint>();
  /** The clients that have a server socket here, so that a repeated SYN does not create a second one. */
  private readonly clients = new Set<string>();
  private readonly changed = new Set<Endpoint>();
  private lastId = 0;
  private calls = 0;
  private portsTaken = 0;
  private hasServed = false;
  /** The last connection from another node that found no listener. */
  private unserved: { readonly client: NodeId; readonly port: number } | undefined;

  constructor(private readonly system: OperatingSystem) {}

  /** Returns an ephemeral port on which nothing listens. Throws `EADDRINUSE` if there is none. */
  freePort(): number {
    const used = new Set([...this.listeners].map(({ port }) => port));
    for (let tries = 0; tries < EPHEMERAL_PORTS.count; tries++) {
      const port = EPHEMERAL_PORTS.first + (this.portsTaken++ % EPHEMERAL_PORTS.count);
      if (!used.has(port)) return port;
    }
    throw systemError('EADDRINUSE', 'bind');
  }

  idleDatabaseConnections(): number {
    const { host } = this.system;
    return [...this.endpoints.values()].filter(({ owner, peer }) => owner?.isIdle && host.databaseAt(peer)).length;
  }

  /** Returns false if the address is in use. */
  reserve(binding: Binding): boolean {
    if (this.isTaken(binding)) return false;
    this.reserved.add(binding);
    return true;
  }

  private isTaken(binding: Binding): boolean {
    const overlaps = (other: Binding): boolean =>
      serves(other, binding.address, binding.port) || serves(binding, other.address, other.port);
    return [...this.listeners, ...this.reserved].some(overlaps);
  }

  listen(listener: Listener): boolean {
    if (this.isTaken(listener)) return false;
    this.listeners.add(listener);
    this.localhostAttempts.delete(listener.port);
    return true;
  }

  connect(peer: NodeId, addresses: Omit<Syn, 'type' | 'source'>): Endpoint {
    const id = ++this.lastId;
    return this.add(peer, new Connection(id, 'client', { type: 'tcp-syn', source: id, ...addresses }));
  }

  /** Describes a call that the process is making now. */
  newCall({ loop }: Process): Call {
    const { host, nowUs } = this.system;
    const timer = loop.lastTimer;
    const sleptUs = timer !== undefined && nowUs - timer.firedUs < CALL_US ? timer.delayUs + nowUs - timer.firedUs : 0;
    return { number: ++this.calls, atUs: host.timeAfterUs(0), sleptUs };
  }

  /** Call this after using a connection. Its segments leave at the end of the turn, so that writes share them. */
  touch(endpoint: Endpoint): void {
    this.changed.add(endpoint);
  }

  close(endpoint: Endpoint): void {
    const { connection } = endpoint;
    endpoint.owner = undefined;
    if (!connection.isEstablished && !this.isLocal(endpoint)) return this.forget(endpoint);
    connection.close();
    this.touch(endpoint);
  }

  receive(from: NodeId, segment: TcpSegment): void {
    if (segment.type === 'tcp-syn') return this.receiveSyn(from, segment);
    const endpoint = this.endpoints.get(segment.target);
    const reset = endpoint === undefined ? resetFor(segment) : endpoint.connection.receive(segment, this.system.nowUs);
    if (reset !== undefined) return this.send(from, [reset]);
    if (endpoint === undefined) return;
    this.touch(endpoint);
    if (endpoint.awaitsAccept && endpoint.connection.isEstablished) this.accept(endpoint);
    endpoint.owner?.runEvents();
  }

  /** Resets the connections to these nodes, as a firewall that has lost its state does. It needs no turn. */
  resetConnections(peers: readonly NodeId[]): void {
    const { host } = this.system;
    for (const { connection, peer } of this.endpoints.values()) {
      if (peer === host.node || !peers.includes(peer) || !connection.isEstablished) continue;
      host.send(addressOf(host.node, PROCESS_ACTOR), connection.resetByPeer());
    }
  }

  /** It needs no turn. The node sends itself a segment, and the socket's owner notices the change in that turn. */
  control(fault: ConnectionFault): void {
    const { host } = this.system;
    const { connection } =
      [...this.endpoints.values()].findLast((end) => labelOf(host.node, end) === fault.connection) ?? {};
    if (connection === undefined) return;
    const self = addressOf(host.node, PROCESS_ACTOR);
    // `host.send` would add the latency of a link.
    const deliver = (segment: TcpSegment): void =>
      host.callActors(0, (actors) => actors.receive(effectEnvelope(host.node, 0, host.step(), self, segment)));
    if (fault.kind === 'reset') return deliver(connection.resetByPeer());
    const { readableBytes } = connection;
    connection.readLimit = fault.offset;
    if (connection.readableBytes > readableBytes) deliver(connection.emptySegment());
  }

  flush(): void {
    for (const endpoint of this.changed) {
      const { connection } = endpoint;
      this.changed.delete(endpoint);
      this.send(endpoint.peer, connection.poll(this.system.nowUs));
      if (!connection.isFinished) this.setTimer(endpoint);
      else {
        this.forget(endpoint);
        endpoint.owner?.scheduleEvents();
      }
    }
  }

  processEnded(): void {
    this.listeners.clear();
    this.reserved.clear();
    for (const endpoint of this.endpoints.values()) this.close(endpoint);
  }

  threadEnded(thread: Process): void {
    for (const listener of this.listeners) if (listener.process === thread) this.listeners.delete(listener);
    for (const endpoint of this.endpoints.values()) if (endpoint.owner?.process === thread) this.close(endpoint);
  }

  crash(kind: CrashKind): void {
    const { host, nowUs } = this.system;
    for (const { connection, peer } of this.endpoints.values()) {
      if (kind === 'power' || peer === host.node) continue;
      // A blocked process has run ahead of the clock, and the crash comes before its last writes.
      const segments = this.system.hasDelayedOutput ? [connection.resetSegment()] : connection.closeForGood(nowUs);
      for (const segment of segments) host.send(addressOf(peer, PROCESS_ACTOR), segment);
    }
    for (const collection of [this.listeners, this.reserved, this.endpoints, this.clients, this.changed])
      collection.clear();
    if (kind === 'power') this.portsTaken = 0;
  }

  noteRefusal({ connection }: Endpoint, process: Process): void {
    const { address, port } = connection.syn;
    if (!isLoopback(address) || this.localhostAttempts.size === ATTEMPTS_MAX) return;
    if ([...this.listeners].some((listener) => listener.port === port)) return;
    const { env } = process.builtin<NodeJS.Process>('process');
    this.localhostAttempts.set(port, localhostAttempt(this.system.host.node, port, env));
  }

  /** See `ConnectionProblems.unserved`. */
  whyUnserved(): string | undefined {
    if (this.hasServed || this.unserved === undefined) return undefined;
    const [{ node }, { client, port }] = [this.system.host, this.unserved];
    const onPort = [...this.listeners].find((listener) => listener.port === port);
    if (onPort !== undefined && isLoopback(onPort.address))
      return `${node} listens only on ${onPort.address}, which ${client} cannot reach; make it listen on 0.0.0.0`;
    const wrongPort = this.wrongPort();
    if (wrongPort !== undefined) return wrongPort;
    const missing = [...this.localhostAttempts.keys()];
    if (missing.length > 0)
      return `${node} was not listening on port ${port}, and its start-up could not connect to localhost:${missing.join(' or localhost:')}; add that server to the test, and use its name as the host`;
    if (this.backlogUs + BACKLOG.pollUs >= BACKLOG.untilUs)
      return `${node} was not listening on port ${port} after ${BACKLOG.untilUs / 1e6} s, the longest that a connection waits; check what its start-up waits for`;
    return `${node} was still starting, and not listening on port ${port} when ${client} connected; retry the first request, or shorten the start-up`;
  }

  wrongPort(): string | undefined {
    const { unserved } = this;
    const ports = [...this.listeners].map(({ port }) => port).filter((port) => port > 0);
    if (unserved === undefined || ports.length === 0 || ports.includes(unserved.port)) return undefined;
    return `${this.system.host.node} listens on port ${ports[0]}, but ${unserved.client} connected to port ${unserved.port}`;
  }

  private receiveSyn(from: NodeId, syn: Syn): void {
    if (this.clients.has(clientKey(from, syn))) return;
    if (this.listenerFor(syn) !== undefined) this.hasServed = true;
    else {
      const { host, loop, nowUs } = this.system;
      if (from !== host.node) this.unserved = { client: from, port: syn.port };
      if (!this.hasBacklogFor(from)) {
        if (nowUs > HANDSHAKE_MAX_US || !this.isStartingFor(from, this.endpoints.size > 0))
          return this.send(from, [resetFor(syn)!]);
        return void loop.after(START_UP_POLL_US, 'tcp', () => this.receiveSyn(from, syn));
      }
    }
    this.clients.add(clientKey(from, syn));
    const endpoint = this.add(from, new Connection(++this.lastId, 'server', syn));
    // A local SYN cannot be an old duplicate. As on Linux, the server has the connection by the time the client has it.
    if (this.isLocal(endpoint)) this.accept(endpoint);
  }

  /**
   * A test assumes that its servers are up. So a first start that is slow makes other nodes wait, where a restart would
   * refuse their connections.
   */
  private isStartingFor(client: NodeId, hasConnections: boolean): boolean {
    return !this.hasServed && client !== this.system.host.node && this.system.isStartingUp(hasConnections);
  }

  private hasBacklogFor(client: NodeId): boolean {
    const { nowUs } = this.system;
    if (nowUs < BACKLOG.fromUs || nowUs >= BACKLOG.untilUs) return false;
    // An idle server that listens on another port has finished starting, although its pool stays connected.
    return this.isStartingFor(client, this.endpoints.size > 0 && this.listeners.size === 0);
  }

  private accept(endpoint: Endpoint): void {
    endpoint.awaitsAccept = false;
    const listener = this.listenerFor(endpoint.connection.syn);
    if (listener !== undefined) {
      this.hasServed = true;
      return listener.accept(endpoint);
    }
    if (!this.hasBacklogFor(endpoint.peer)) return endpoint.connection.abort();
    this.backlogUs = this.system.nowUs;
    this.system.loop.after(BACKLOG.pollUs, 'tcp', () => {
      if (!this.endpoints.has(endpoint.connection.id)) return;
      this.touch(endpoint);
      this.accept(endpoint);
      endpoint.owner?.scheduleEvents();
    });
  }

  private listenerFor({ address, port }: Syn): Listener | undefined {
    return [...this.listeners].find((listener) => serves(listener, address, port));
  }

  private add(peer: NodeId, connection: Connection): Endpoint {
    const awaitsAccept = connection.side === 'server';
    const endpoint = { connection, peer, owner: undefined, awaitsAccept, timer: undefined, timerDueUs: Infinity };
    this.endpoints.set(connection.id, endpoint);
    this.touch(endpoint);
    return endpoint;
  }

  private forget(endpoint: Endpoint): void {
    const { connection, peer, timer } = endpoint;
    this.endpoints.delete(connection.id);
    this.changed.delete(endpoint);
    if (connection.side === 'server') this.clients.delete(clientKey(peer, connection.syn));
    if (timer !== undefined) this.system.loop.cancel(timer);
  }

  private setTimer(endpoint: Endpoint): void {
    const { loop, nowUs } = this.system;
    const { connection, timer } = endpoint;
    const { dueUs } = connection;
    if (dueUs === endpoint.timerDueUs && timer?.key !== undefined) return;
    endpoint.timerDueUs = dueUs;
    if (dueUs === Infinity) return timer && loop.cancel(timer);
    if (timer === undefined) endpoint.timer = loop.after(dueUs - nowUs, 'tcp', () => this.touch(endpoint));
    else loop.reschedule(timer, dueUs - nowUs);
  }

  private send(to: NodeId, segments: readonly TcpSegment[]): void {
    if (segments.length === 0) return;
    const { system } = this;
    const transmit = (): void => segments.forEach((segment) => system.send(addressOf(to, PROCESS_ACTOR), segment));
    // Without a delay, two local sockets could exchange messages forever while the clock stands still.
    if (to === system.host.node) system.loop.after(LOOPBACK_DELAY_US, 'loopback', transmit);
    else transmit();
  }

  private isLocal({ peer }: Endpoint): boolean {
    return peer === this.system.host.node;
  }
}

/** Names a TCP connection by its client and server, as in `n2:32768->n1:80`. */
export function labelOf(node: NodeId, { peer, connection: { side, syn } }: Endpoint): string {
  const [client, server] = side === 'client' ? [node, peer] : [peer, node];
  return `${client}:${syn.sourcePort}->${server}:${syn.port}`;
}

function clientKey(node: NodeId, { source }: Syn): string {
  return `${node}:${source}`;
}

function serves(listener: Binding, address: string, port: number): boolean {
  if (listener.port !== port) return false;
  if (listener.address === ANY_V6) return isV6(address) || !listener.isV6Only;
  return listener.address === address || (listener.address === ANY_V4 && !isV6(address));
}
