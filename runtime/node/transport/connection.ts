import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { NodeId } from '../../actor/address.js';
import { clearInterval, clearTimeout, setInterval, setTimeout } from '../real-time.js';
import type { PlainCodec } from './codec.js';
import { encodeFrame, FRAME, FrameReader, MAGIC, type FrameKind } from './frame.js';
import { MAX_HANDSHAKE_FRAME_BYTES, refusal, RELEASE, type Introduction, type Refusal } from './handshake.js';
import type { TransportLimits } from './limits.js';
import { provenNames, provesName } from './security.js';

/** After refusing a peer, wait this long before destroying the socket, so that the peer can read the reason. */
const REFUSAL_LINGER_MS = 1000;
/**
 * An error message lists the names in a certificate, truncated to this length. A certificate may have hundreds of
 * names, and the first few are enough to identify it.
 */
const PROVEN_NAMES_LENGTH = 200;

export interface ConnectionEvents {
  frame(kind: FrameKind, body: Uint8Array): void;
  /** Called when the peer has sent invalid data or has gone silent. The connection then calls `refuse`. */
  faulty(fault: Refusal): void;
  closed(reason: string): void;
}

/**
 * A framed socket that handles the magic bytes, size limits, keep-alives and refusals. Both ends of a connection use
 * it.
 */
export class Connection {
  readonly remote: string;
  readonly #reader: FrameReader;
  readonly #handshakeTimer: NodeJS.Timeout;
  #keepAlive: NodeJS.Timeout | undefined;
  #silentKeepAlives = 0;
  #magicSent = false;
  #reason = '';
  #isOver = false;

  constructor(
    readonly socket: Socket,
    private readonly codec: PlainCodec,
    private readonly limits: TransportLimits,
    private readonly events: ConnectionEvents,
  ) {
    this.remote = `${socket.remoteAddress ?? '?'}:${socket.remotePort ?? 0}`;
    this.#reader = new FrameReader(MAX_HANDSHAKE_FRAME_BYTES, (kind, body) => events.frame(kind, body));
    this.#handshakeTimer = setTimeout(
      () => this.fail({ code: 'handshake-timeout', reason: `no handshake within ${limits.handshakeMs} ms` }),
      limits.handshakeMs,
    );
    socket.setNoDelay(true);
    socket.on('data', (chunk: Buffer) => this.#read(chunk));
    socket.on('error', (error) => (this.#reason ||= error.message));
    socket.on('close', () => this.#over(this.#reason || 'closed by the other end'));
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  introduce(kind: typeof FRAME.hello | typeof FRAME.welcome, introduction: Introduction): void {
    this.write(kind, this.codec.encode(introduction));
  }

  /** Called after a successful handshake. Allows large frames and starts the keep-alive checks. */
  establish(sendsPings: boolean): void {
    clearTimeout(this.#handshakeTimer);
    this.#reader.maxFrameBytes = this.limits.maxFrameBytes;
    this.#keepAlive = setInterval(() => {
      // Count the keep-alive intervals without data, instead of measuring elapsed time. If this process is paused for a
      // minute, the pause counts as one interval. A healthy peer is then not disconnected.
      if (++this.#silentKeepAlives > this.limits.maxSilentKeepAlives) {
        const silentMs = this.limits.keepAliveMs * this.limits.maxSilentKeepAlives;
        return this.fail({ code: 'silent', reason: `nothing received for ${silentMs} ms` });
      }
      if (sendsPings) this.write(FRAME.ping, Buffer.from(RELEASE, 'latin1'));
    }, this.limits.keepAliveMs);
  }

  /**
   * Returns a refusal if the peer's certificate does not prove that it is `node`. Without TLS, there is nothing to
   * check.
   */
  findUnproven(node: NodeId): Refusal | undefined {
    if (!(this.socket instanceof TLSSocket) || provesName(this.socket, node)) return undefined;
    const names = provenNames(this.socket).join(', ').slice(0, PROVEN_NAMES_LENGTH) || 'no name';
    return refusal(
      'unproven-identity',
      `the certificate of ${this.remote} does not name ${node}; it is valid for ${names}`,
    );
  }

  write(kind: FrameKind, body?: Uint8Array): void {
    this.writeFrame(encodeFrame(kind, body));
  }

  writeFrame(frame: Uint8Array): void {
    if (this.#isOver || !this.socket.writable) return;
    if (!this.#magicSent) {
      this.#magicSent = true;
      this.socket.write(MAGIC);
    }
    this.socket.write(frame);
    // Disconnect a peer that keeps sending requests without reading the responses.
    const { maxQueuedBytes, maxFrameBytes } = this.limits;
    if (this.socket.writableLength > maxQueuedBytes + maxFrameBytes) this.destroy('the peer is not reading its socket');
  }

  fail(fault: Refusal): void {
    if (this.#isOver) return;
    this.events.faulty(fault);
    this.refuse(fault);
  }

  /**
   * Sends the reason for the refusal and closes the connection. Incoming data is still read and discarded. Unread data
   * would cause a TCP reset, and the peer could lose the reason.
   */
  refuse(why: Refusal): void {
    if (this.#isOver) return;
    this.write(FRAME.refuse, this.codec.encode({ code: why.code, reason: why.reason }));
    this.#reason = `${why.code}: ${why.reason}`;
    this.end(REFUSAL_LINGER_MS);
  }

  /** Flushes pending writes and closes. Destroys the socket if the peer has not closed it within `lingerMs`. */
  end(lingerMs: number): void {
    this.#reader.stop();
    this.#reason ||= 'closed by this node';
    this.socket.end();
    const destroy = setTimeout(() => this.socket.destroy(), lingerMs);
    this.socket.once('close', () => clearTimeout(destroy));
    this.#over(this.#reason);
  }

  destroy(reason: string): void {
    this.#reason ||= reason;
    this.socket.destroy();
    this.#over(this.#reason);
  }

  #read(chunk: Buffer): void {
    this.#silentKeepAlives = 0;
    const fault = this.#reader.push(chunk);
    if (fault !== undefined) this.fail(fault);
  }

  #over(reason: string): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#reader.stop();
    clearTimeout(this.#handshakeTimer);
    clearInterval(this.#keepAlive);
    this.events.closed(reason);
  }
}
