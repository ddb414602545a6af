import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { NodeId } from '../../actor/address.js';
import type { Envelope } from '../../actor/envelope.js';
import { required } from '../../assert.js';
import type { Random } from '../../ports.js';
import { clearTimeout, nextTick, performance, setTimeout } from '../real-time.js';
import { BatchWriter, type PlainCodec } from './codec.js';
import { Connection } from './connection.js';
import type { Counters, DropReason, TransportEvent } from './events.js';
import { encodeFrame, FRAME, type FrameKind } from './frame.js';
import {
  decodeBatchLimit,
  decodeCondition,
  decodeIntroduction,
  decodeRefusal,
  findOutdated,
  introductionOf,
  validateIntroduction,
  refusal,
  type Identity,
} from './handshake.js';
import type { TransportLimits } from './limits.js';
import { isSameEndpoint, type Endpoint } from './peer-table.js';
import type { TlsOptions } from './security.js';
import { SendQueue } from './send-queue.js';

/** The settings and callbacks that all connections of a transport share. */
export interface TransportSetting {
  readonly identity: Identity;
  readonly limits: TransportLimits;
  tls: TlsOptions | undefined;
  readonly codec: PlainCodec;
  readonly counters: Counters;
  readonly random: Random;
  event(event: TransportEvent): void;
}

/** The most bytes buffered in the socket. Further frames wait in the bounded queue. */
const HIGH_WATER_BYTES = 256 * 1024;
/** A batch is written as soon as it has this size. */
const FULL_BATCH_BYTES = 64 * 1024;

/**
 * The outgoing connection to one peer. It dials and redials the peer, and sends queued messages in order, at most once.
 * Messages written to a socket that then breaks are not resent.
 */
export class OutgoingLink {
  readonly #queue: SendQueue;
  /** Messages for the current connection, which are older than those in the queue. */
  readonly #batch = new BatchWriter();
  /** The largest frame that both ends accept, or 0 unless the peer has said that it reads batches. */
  #batchLimit = 0;
  #connection: Connection | undefined;
  #dialling: Socket | undefined;
  #isOpen = false;
  #isClosed = false;
  #isRenewing = false;
  #redial: NodeJS.Timeout | undefined;
  #backoffMs: number;
  #flushScheduled = false;
  #dropping: DropReason | undefined;
  /** The schema version in the peer's last welcome. */
  #peerSchema = 0;
  /**
   * The schema version to offer in the next handshake, or 0 if no retry is pending. It is set when the peer refuses
   * this node's offer as too old.
   */
  #triedSchema = 0;
  /** The schema version that this node offered in the current connection's hello. */
  #offeredSchema = 0;
  #peerCondition = '';
  /** The last failure at each address, so that it is reported only once. */
  readonly #lastFailures = new Map<string, string>();
  #endpoint: Endpoint;
  /** Whether the last attempt ended without a connection. The next one then tries the peer's next address. */
  #hasFailed = false;

  constructor(
    private readonly setting: TransportSetting,
    readonly peer: NodeId,
    private endpoints: readonly Endpoint[],
  ) {
    const { limits } = setting;
    this.#queue = new SendQueue(limits.maxQueuedMessages, limits.maxQueuedBytes);
    this.#backoffMs = limits.minBackoffMs;
    this.#endpoint = this.#endpointAt(0);
  }

  /** The address of the connection, or the preferred address while there is none. */
  get endpoint(): Endpoint {
    return this.#isOpen ? this.#endpoint : this.#endpointAt(0);
  }

  /** Takes the peer's new addresses. Returns false if they lack the address in use, so that a new link is needed. */
  adopt(endpoints: readonly Endpoint[]): boolean {
    const usable = this.#isOpen ? endpoints : endpoints.slice(0, 1);
    if (!usable.some((endpoint) => isSameEndpoint(endpoint, this.endpoint))) return false;
    this.endpoints = endpoints;
    return true;
  }

  #endpointAt(place: number): Endpoint {
    return required(this.endpoints[place % this.endpoints.length], 'an address of the peer');
  }

  get isConnected(): boolean {
    return this.#isOpen;
  }

  /**
   * True while the link is reconnecting on purpose (see `renew`), until the new connection attempt succeeds or fails.
   */
  get isRenewing(): boolean {
    return this.#isRenewing;
  }

  /** Returns the reason if the message was dropped immediately. */
  send(envelope: Envelope): DropReason | undefined {
    if (this.#isClosed) return undefined;
    if (!this.#addToBatch(envelope)) {
      const body = this.setting.codec.encodeForFrame(envelope, this.setting.limits.maxFrameBytes);
      if (body === undefined) return this.#drop('too-large', envelope.message.type);
      if (!this.#enqueue(encodeFrame(FRAME.envelope, body))) return this.#drop('queue-full', envelope.message.type);
    }
    if (this.#dropping !== 'too-large') this.#dropping = undefined;
    this.#scheduleFlush();
    return undefined;
  }

  /** A message that must wait gets a frame of its own, because the next connection may reach another release. */
  #addToBatch(envelope: Envelope): boolean {
    const mustWait =
      !this.#isOpen || this.#queue.length > 0 || this.#connection!.socket.writableLength >= HIGH_WATER_BYTES;
    // The frame's kind counts towards its size.
    if (mustWait || this.#batchLimit === 0 || !this.#batch.add(envelope, this.#batchLimit - 1)) return false;
    if (this.#batch.bytes >= FULL_BATCH_BYTES) this.#flush();
    return true;
  }

  /**
   * Queues a frame. If the queue is full and the peer is connected, first flushes the queue to the socket. This is
   * needed because one handler may send more messages than the queue holds.
   */
  #enqueue(frame: Uint8Array): boolean {
    if (this.#queue.push(frame, performance.now())) return true;
    this.#flush(this.setting.limits.maxQueuedBytes / 2);
    return this.#queue.push(frame, performance.now());
  }

  dial(): void {
    if (this.#isClosed) return;
    const place = this.endpoints.findIndex((endpoint) => isSameEndpoint(endpoint, this.#endpoint));
    if (this.#hasFailed || place < 0) this.#endpoint = this.#endpointAt(place + 1);
    this.#hasFailed = true;
    const socket = this.#openSocket();
    this.#dialling = socket;
    const failed = (error: Error): void => {
      this.#dialling = undefined;
      this.#reportFailure({ type: 'peer-unreachable', peer: this.peer, reason: error.message });
      this.#redialLater();
    };
    const timeout = setTimeout(
      () => socket.destroy(new Error(`no connection within ${this.setting.limits.handshakeMs} ms`)),
      this.setting.limits.handshakeMs,
    );
    socket.once('error', failed);
    socket.once('close', () => clearTimeout(timeout));
    socket.once(this.setting.tls === undefined ? 'connect' : 'secureConnect', () => {
      clearTimeout(timeout);
      socket.off('error', failed);
      this.#dialling = undefined;
      this.#greet(socket);
    });
  }

  /** Closes the link permanently. Queued messages are still sent for up to `graceMs`. */
  close(graceMs: number): void {
    if (this.#isOpen) this.#flush();
    this.#isClosed = true;
    clearTimeout(this.#redial);
    this.#dialling?.destroy();
    this.#connection?.end(graceMs);
  }

  /**
   * Reconnects if the cluster has been upgraded since this connection was made, so that the peer's version is checked
   * again.
   */
  renewOutdated(): void {
    if (this.#isOpen && findOutdated(this.setting.identity, this.#peerSchema) !== undefined) this.renew();
  }

  /** Flushes pending messages and reconnects. Neither node reports a lost connection, unless the reconnect fails. */
  renew(): void {
    this.#dialling?.destroy(new Error('reconnecting'));
    this.#flush();
    this.#isRenewing ||= this.#isOpen;
    this.#isOpen = false;
    this.#connection?.refuse(refusal('renewing', 'reconnecting'));
  }

  #openSocket(): Socket {
    const { host, port } = this.#endpoint;
    const { tls } = this.setting;
    if (tls === undefined) return connectTcp({ host, port });
    // The peer is authenticated by its certificate and the handshake, not by its host name.
    return connectTls({ host, port, ...tls, minVersion: 'TLSv1.3', checkServerIdentity: () => undefined });
  }

  #greet(socket: Socket): void {
    const connection = new Connection(socket, this.setting.codec, this.setting.limits, {
      frame: (kind, body) => this.#frame(connection, kind, body),
      faulty: (fault) =>
        this.#reportFailure({ type: 'refused-by-peer', peer: this.peer, code: fault.code, reason: fault.reason }),
      closed: (reason) => this.#lost(connection, reason),
    });
    this.#connection = connection;
    socket.on('drain', () => this.#flush());
    const unproven = connection.findUnproven(this.peer);
    if (unproven !== undefined) return connection.fail(unproven);
    const { identity } = this.setting;
    this.#offeredSchema = Math.max(identity.storedSchema ?? identity.schemaVersion, this.#triedSchema);
    connection.introduce(FRAME.hello, introductionOf(identity, this.peer, this.#offeredSchema));
  }

  #frame(connection: Connection, kind: FrameKind, body: Uint8Array): void {
    if (kind === FRAME.refuse) return this.#refused(connection, body);
    if (this.#isOpen && kind === FRAME.pong) return this.#pong(body);
    if (this.#isOpen || kind !== FRAME.welcome) {
      return connection.fail(refusal('malformed-frame', `unexpected frame of kind ${kind}`));
    }
    const said = decodeIntroduction(this.setting.codec, body);
    if (!said.ok) return connection.fail(refusal('wrong-version', said.reason));
    const refused = validateIntroduction(this.setting.identity, said.value, this.peer);
    // This node offered its old schema version, and then raised its version during the handshake. The peer may support
    // the new version too. So reconnect and offer the new version instead of failing.
    if (refused?.code === 'outdated-version' && this.#offeredSchema < this.setting.identity.schemaVersion) {
      return this.renew();
    }
    if (refused !== undefined) return connection.fail(refused);
    this.#triedSchema = 0;
    this.#peerSchema = said.value.schemaVersion;
    this.#open(connection, said.value.incarnation);
    this.setting.identity.heardSchema?.(said.value.schemaVersion);
  }

  #pong(body: Uint8Array): void {
    const batchLimit = decodeBatchLimit(body);
    if (batchLimit === undefined) this.#noteCondition(decodeCondition(body));
    else this.#batchLimit = Math.min(batchLimit, this.setting.limits.maxFrameBytes);
  }

  #noteCondition(condition: string): void {
    if (condition === this.#peerCondition) return;
    this.#peerCondition = condition;
    this.setting.event({ type: 'peer-condition', peer: this.peer, condition });
  }

  #open(connection: Connection, peerIncarnation: number): void {
    this.#isOpen = true;
    this.#isRenewing = false;
    this.#backoffMs = this.setting.limits.minBackoffMs;
    this.#hasFailed = false;
    this.#lastFailures.clear();
    connection.establish(true);
    this.setting.event({ type: 'peer-connected', peer: this.peer, peerIncarnation, remote: connection.remote });
    const tooOld = this.#queue.dropOlderThan(performance.now() - this.setting.limits.maxQueuedMs);
    this.setting.counters.dropped['too-old'] += tooOld;
    this.#flush();
  }

  #refused(connection: Connection, body: Uint8Array): void {
    const said = decodeRefusal(this.setting.codec, body);
    const { code, reason } = said.ok ? said.value : { code: 'malformed-frame', reason: said.reason };
    if ((code === 'outdated-version' || code === 'too-old') && this.#tryNewerSchema(code)) {
      // Reconnect with the next version. Clear `#isOpen` first, so that no `peer-disconnected` event is emitted.
      this.#isOpen = false;
      return connection.destroy(`${code}: ${reason}`);
    }
    this.#reportFailure({ type: 'refused-by-peer', peer: this.peer, code, reason });
    connection.destroy(`${code}: ${reason}`);
  }

  /**
   * Selects a higher schema version for the next handshake. Returns false if this node has already offered its newest.
   *
   * A peer stores any version that it accepts. So a node that has not stored its own version offers it only to a peer
   * that is known to need it: one that has said `too-old`, or has refused the version just below.
   */
  #tryNewerSchema(code: 'outdated-version' | 'too-old'): boolean {
    const { from, to } = this.setting.identity.acceptsSchema;
    const offered = this.#offeredSchema;
    const next = code === 'too-old' ? from : Math.max(offered + 1, from - 1);
    this.#triedSchema = offered < next && next <= to ? next : 0;
    return this.#triedSchema > 0;
  }

  #lost(connection: Connection, reason: string): void {
    if (this.#connection !== connection) return;
    const wasOpen = this.#isOpen;
    this.#connection = undefined;
    this.#isOpen = false;
    this.#batchLimit = 0;
    // These messages are lost, like those in the broken socket's buffer.
    this.#batch.take();
    this.#noteCondition('');
    if (wasOpen) this.setting.event({ type: 'peer-disconnected', peer: this.peer, reason });
    this.#redialLater();
  }

  #redialLater(): void {
    if (this.#isClosed) return;
    const { maxBackoffMs } = this.setting.limits;
    const half = Math.ceil(this.#backoffMs / 2);
    const waitMs = this.setting.random.between(half, this.#backoffMs);
    this.#backoffMs = Math.min(maxBackoffMs, this.#backoffMs * 2);
    clearTimeout(this.#redial);
    this.#redial = setTimeout(() => this.dial(), waitMs);
  }

  /**
   * Schedules a flush of the queued messages for the next tick. All messages from one event then go out in a single
   * socket write. Waiting longer would keep the peer idle while this node handles further events.
   */
  #scheduleFlush(): void {
    if (this.#flushScheduled || !this.#isOpen) return;
    this.#flushScheduled = true;
    nextTick(() => {
      this.#flushScheduled = false;
      this.#flush();
    });
  }

  /** @param highWaterBytes The most bytes to buffer in the socket. */
  #flush(highWaterBytes = HIGH_WATER_BYTES): void {
    const connection = this.#connection;
    if (connection === undefined || !this.#isOpen) return;
    connection.socket.cork();
    const { count } = this.#batch;
    if (count > 0) this.#write(connection, encodeFrame(FRAME.batch, this.#batch.take()), count);
    while (connection.socket.writableLength < highWaterBytes) {
      const frame = this.#queue.shift();
      if (frame === undefined) break;
      this.#write(connection, frame, 1);
    }
    connection.socket.uncork();
  }

  #write(connection: Connection, frame: Uint8Array, messages: number): void {
    connection.writeFrame(frame);
    this.setting.counters.sent += messages;
    this.setting.counters.sentBytes += frame.length;
  }

  #drop(reason: DropReason, message: string): DropReason {
    this.setting.counters.dropped[reason]++;
    if (this.#dropping === reason) return reason;
    this.#dropping = reason;
    this.setting.event({ type: 'message-dropped', peer: this.peer, reason, message });
    return reason;
  }

  #reportFailure(event: Extract<TransportEvent, { type: 'peer-unreachable' | 'refused-by-peer' }>): void {
    this.#isRenewing = false;
    const address = `${this.#endpoint.host}:${this.#endpoint.port}`;
    const problem = `${event.type} ${event.reason}`;
    if (this.#isClosed || problem === this.#lastFailures.get(address)) return;
    this.#lastFailures.set(address, problem);
    this.setting.event(event);
  }
}
