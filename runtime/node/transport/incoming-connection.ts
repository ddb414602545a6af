import type { Socket } from 'node:net';
import { nodeOf, type NodeId } from '../../actor/address.js';
import type { Envelope } from '../../actor/envelope.js';
import type { Decoded } from './codec.js';
import { Connection } from './connection.js';
import { FRAME, type FrameKind } from './frame.js';
import {
  decodeIntroduction,
  decodeRefusal,
  decodeRelease,
  encodeBatchLimit,
  findOutdated,
  introductionOf,
  validateIntroduction,
  refusal,
  type Introduction,
  type Refusal,
} from './handshake.js';
import type { TransportSetting } from './outgoing-link.js';

/** Callbacks through which the transport accepts or refuses incoming connections. */
export interface AcceptorRules {
  /**
   * Admits a peer that sent a valid handshake frame, or returns a refusal. Closes any earlier connection from the same
   * peer.
   */
  admit(connection: IncomingConnection, said: Introduction): Refusal | undefined;
  /**
   * Called when a peer is refused because its schema version is too old. Returns true if the peer may still retry with
   * a newer version, in which case the refusal is not reported as an event.
   */
  isNegotiating(said: Introduction): boolean;
  received(envelope: Envelope, peer: NodeId): void;
  closed(connection: IncomingConnection): void;
}

/** A connection that a peer opened to send messages to this node. Everything received on it is validated. */
export class IncomingConnection {
  peer: NodeId | undefined;
  /** Undefined until the first ping. */
  peerRelease: string | null | undefined;
  #peerIncarnation = 0;
  #peerSchema = 0;
  #isRenewed = false;
  readonly #connection: Connection;

  constructor(
    private readonly setting: TransportSetting,
    socket: Socket,
    private readonly rules: AcceptorRules,
  ) {
    this.#connection = new Connection(socket, setting.codec, setting.limits, {
      frame: (kind, body) => this.#frame(kind, body),
      faulty: (fault) => this.#reportRefused(fault),
      closed: (reason) => this.#closed(reason),
    });
  }

  get remote(): string {
    return this.#connection.remote;
  }

  refuse(why: Refusal): void {
    this.#connection.fail(why);
  }

  end(graceMs: number): void {
    this.#connection.end(graceMs);
  }

  /**
   * Disconnects a peer that connected before the cluster was upgraded. Its next hello shows whether it supports the new
   * version.
   */
  refuseOutdated(): void {
    if (this.peer === undefined) return;
    const outdated = findOutdated(this.setting.identity, this.#peerSchema);
    if (outdated === undefined) return;
    this.#isRenewed = true;
    this.#connection.refuse(outdated);
  }

  #frame(kind: FrameKind, body: Uint8Array): void {
    if (kind === FRAME.refuse) return this.#refusedByPeer(body);
    if (this.peer === undefined) {
      if (kind === FRAME.hello) return this.#hello(body);
    } else {
      const { codec } = this.setting;
      if (kind === FRAME.envelope) return this.#envelopes(this.peer, body, [codec.decodeEnvelope(body)]);
      if (kind === FRAME.batch) return this.#envelopes(this.peer, body, codec.decodeBatch(body));
      if (kind === FRAME.ping) {
        this.peerRelease = decodeRelease(body);
        const condition = this.setting.identity.condition?.(this.peer) ?? '';
        return this.#connection.write(FRAME.pong, Buffer.from(condition, 'latin1'));
      }
    }
    this.refuse(refusal('malformed-frame', `unexpected frame of kind ${kind}`));
  }

  #hello(body: Uint8Array): void {
    const said = decodeIntroduction(this.setting.codec, body);
    if (!said.ok) return this.refuse(refusal('wrong-version', said.reason));
    const { node, incarnation, schemaVersion } = said.value;
    const refused =
      validateIntroduction(this.setting.identity, said.value, undefined) ??
      this.#connection.findUnproven(node) ??
      this.rules.admit(this, said.value);
    if ((refused?.code === 'outdated-version' || refused?.code === 'too-old') && this.rules.isNegotiating(said.value)) {
      return this.#connection.refuse(refused);
    }
    if (refused !== undefined) return this.refuse(refused);
    this.peer = node;
    this.#peerIncarnation = incarnation;
    this.#peerSchema = schemaVersion;
    this.setting.identity.heardSchema?.(schemaVersion);
    this.#connection.establish(false);
    this.#connection.introduce(FRAME.welcome, introductionOf(this.setting.identity, node));
    this.#connection.write(FRAME.pong, encodeBatchLimit(this.setting.limits.maxFrameBytes));
    this.setting.event({ type: 'connection-accepted', peer: node, peerIncarnation: incarnation, remote: this.remote });
  }

  #envelopes(peer: NodeId, body: Uint8Array, envelopes: Iterable<Decoded<Envelope>>): void {
    this.setting.counters.receivedBytes += body.length;
    for (const decoded of envelopes) {
      this.#envelope(peer, decoded);
      if (this.#connection.isOver) return;
    }
  }

  #envelope(peer: NodeId, decoded: Decoded<Envelope>): void {
    if (!decoded.ok) return this.refuse(refusal('malformed-frame', decoded.reason));
    const envelope = decoded.value;
    if (nodeOf(envelope.from) !== peer || envelope.incarnation !== this.#peerIncarnation) {
      const claimed = `${envelope.from} (incarnation ${envelope.incarnation})`;
      return this.refuse(
        refusal('spoofed-sender', `${peer} (incarnation ${this.#peerIncarnation}) sent as ${claimed}`),
      );
    }
    if (nodeOf(envelope.to) !== this.setting.identity.node) {
      return this.refuse(
        refusal('malformed-frame', `a message to ${envelope.to} came to ${this.setting.identity.node}`),
      );
    }
    this.setting.counters.received++;
    this.rules.received(envelope, peer);
  }

  #refusedByPeer(body: Uint8Array): void {
    const said = decodeRefusal(this.setting.codec, body);
    this.#isRenewed = said.ok && said.value.code === 'renewing';
    this.#connection.destroy(said.ok ? `${said.value.code}: ${said.value.reason}` : 'refused');
  }

  #reportRefused(fault: Refusal): void {
    this.setting.counters.refusedConnections++;
    const { remote, peer = '' } = this;
    this.setting.event({ type: 'connection-refused', peer, remote, code: fault.code, reason: fault.reason });
  }

  #closed(reason: string): void {
    if (this.peer !== undefined && !this.#isRenewed) {
      this.setting.event({ type: 'connection-lost', peer: this.peer, remote: this.remote, reason });
    }
    this.rules.closed(this);
  }
}
