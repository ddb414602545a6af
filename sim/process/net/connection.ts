import { resetFor, type TcpSegment } from '../../network/tcp-segments.js';
import { ByteQueue } from './byte-queue.js';

export type Syn = Extract<TcpSegment, { type: 'tcp-syn' }>;
type Acknowledgement = Extract<TcpSegment, { ack: number }>;
type Data = Extract<TcpSegment, { bytes: Uint8Array }>;

/** The size of the send buffer, and of the receive buffer. */
export const BUFFER_BYTES = 256 * 1024;
export const SEGMENT_BYTES = 64 * 1024;

/** The first delays and the timeouts are Linux's defaults. */
const HANDSHAKE = { firstRetryUs: 1_000_000, timeoutUs: 127_000_000 };
const TRANSFER = { firstRetryUs: 200_000, timeoutUs: 924_000_000 };
const ACK_DELAY_US = 40_000;
/** Linux backs off to two minutes. That would leave a connection stalled for the rest of a run after a fault ends. */
const RETRY_MAX_US = 2_000_000;
/** The values that Node sets. */
const KEEP_ALIVE = { intervalUs: 1_000_000, probes: 10 };

/**
 * One end of a TCP connection. It does no I/O and reads no clock. After any other call, and at `dueUs`, the owner calls
 * `poll` and sends the segments that it returns.
 */
export class Connection {
  /** Whether the handshake has completed. It stays true after the connection ends. */
  isEstablished = false;
  /** Whether the connection will send nothing more, so that its owner can forget it. Received bytes remain readable. */
  isFinished = false;
  error: 'ECONNREFUSED' | 'ECONNRESET' | 'EPIPE' | 'ETIMEDOUT' | undefined;
  /** The silence after which the peer is probed. */
  keepAliveUs = Infinity;
  /** How long sent bytes may go unacknowledged, like `TCP_USER_TIMEOUT`. */
  transferTimeoutUs = TRANSFER.timeoutUs;
  /** A fault withholds the incoming bytes from this offset on. */
  readLimit = Infinity;
  /** The id of the peer's socket, or 0 while it is unknown. */
  private peerId: number;

  /** The bytes from offset `acknowledged` on. */
  private readonly outgoing = new ByteQueue();
  private acknowledged = 0;
  private sent = 0;
  private written = 0;
  private sendLimit = BUFFER_BYTES;
  private hasEnded = false;
  private isClosed = false;
  private mustReset = false;

  private readonly incoming = new ByteQueue();
  /** Segments that overtook earlier ones, by offset. */
  private readonly early = new Map<number, Uint8Array>();
  private received = 0;
  private peerEndOffset = Infinity;
  private advertised = { ack: 0, limit: BUFFER_BYTES };

  private ackAtUs = Infinity;
  private retryAtUs = Infinity;
  private retryDelayUs = 0;
  /** The sum of the retry delays without progress. A clock would also count the time for which the node was paused. */
  private waitedUs = 0;
  private silentSinceUs = 0;
  private probes = 0;

  /** @param side The client sends `syn`. The server has received it. */
  constructor(
    readonly id: number,
    readonly side: 'client' | 'server',
    readonly syn: Syn,
  ) {
    this.peerId = side === 'server' ? syn.source : 0;
  }

  get dueUs(): number {
    return this.isFinished ? Infinity : Math.min(this.ackAtUs, this.retryAtUs, this.probeAtUs);
  }

  get readableBytes(): number {
    return Math.max(0, this.incoming.length - Math.max(0, this.received - this.readLimit));
  }

  /** Whether the peer has ended its stream, and all of it can be read. */
  get hasPeerEnded(): boolean {
    return this.hasReceivedEnd && this.received <= this.readLimit;
  }

  /** Copies as many bytes as the send buffer has room for, and returns their number. */
  write(bytes: Uint8Array): number {
    const count = Math.min(bytes.length, BUFFER_BYTES - this.outgoing.length);
    this.outgoing.push(new Uint8Array(bytes.subarray(0, count)));
    this.written += count;
    return count;
  }

  /** Copies at most this many of the readable bytes. */
  peek(count: number): Uint8Array {
    return this.incoming.copy(0, Math.min(count, this.incoming.length));
  }

  /** @param count At most `readableBytes`. */
  read(count: number): Uint8Array {
    const bytes = this.incoming.copy(0, count);
    this.incoming.drop(count);
    return bytes;
  }

  /** Ends the outgoing stream. The peer can still send. */
  end(): void {
    this.hasEnded = true;
  }

  /** Closes the socket. Written bytes are still delivered. If the peer's bytes go unread, a reset follows them. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.discardIncoming();
    if (!this.mustReset) this.end();
  }

  /** Closes the socket, drops the bytes that have not been sent, and resets the connection. */
  abort(): void {
    this.hasEnded = this.sent > this.written;
    this.written = Math.min(this.written, this.sent);
    this.mustReset = true;
    this.close();
  }

  /** Closes the socket, and returns all segments that the peer should receive. Nothing is retransmitted after this. */
  closeForGood(nowUs: number): TcpSegment[] {
    if (!this.isEstablished) return [];
    this.close();
    this.sent = this.acknowledged;
    const segments = this.poll(nowUs);
    if (!this.isFinished && (this.mustReset || this.sent < this.sendEnd)) segments.push(this.resetSegment());
    return segments;
  }

  resetByPeer(): TcpSegment {
    return { type: 'tcp-reset', source: this.peerId, target: this.id };
  }

  /** A segment from the peer that changes nothing. */
  emptySegment(): TcpSegment {
    return { type: 'tcp-ack', source: this.peerId, target: this.id, ack: 0, limit: 0 };
  }

  /** Handles a segment for this socket. Returns a reset if it came from a socket other than the peer. */
  receive(segment: Exclude<TcpSegment, Syn>, nowUs: number): TcpSegment | undefined {
    if (this.isFinished || (this.peerId !== 0 && segment.source !== this.peerId)) return resetFor(segment);
    if (segment.type === 'tcp-reset') return this.fail(this.resetError());
    this.peerId = segment.source;
    this.silentSinceUs = nowUs;
    this.probes = 0;
    if (!this.isEstablished) this.madeProgress();
    this.isEstablished = true;
    if (segment.type !== 'tcp-syn-ack') this.takeAcknowledgement(segment);
    if (segment.type === 'tcp-data' || segment.type === 'tcp-fin') this.takeData(segment, nowUs);
    else if (segment.type !== 'tcp-ack') this.ackAtUs = nowUs;
    return undefined;
  }

  /** Handles the timers that are due, and returns the segments to send now. */
  poll(nowUs: number): TcpSegment[] {
    const isRetry = nowUs >= this.retryAtUs;
    const isProbe = nowUs >= this.probeAtUs;
    if (isRetry) this.retry();
    if (isProbe) this.countProbe(nowUs);
    if (this.isFinished) return [];
    if (!this.isEstablished) return this.pollHandshake(nowUs);
    const segments = this.takeSendable();
    if (segments.length === 0) {
      // A retry has nothing to send if the peer's buffer is full. Its window update may have been lost.
      if (isRetry || isProbe) segments.push({ type: 'tcp-probe', ...this.acknowledge() });
      else if (this.isAckDue(nowUs)) segments.push({ type: 'tcp-ack', ...this.acknowledge() });
    }
    if (this.acknowledged < this.sendEnd) this.startRetryTimer(nowUs);
    else if (this.isClosed) {
      this.isFinished = true;
      // The reset waited for the written bytes, because it could otherwise overtake them.
      if (this.mustReset) return [this.resetSegment()];
    }
    return segments;
  }

  private get hasReceivedEnd(): boolean {
    return this.received === this.peerEndOffset;
  }

  private get sendEnd(): number {
    return this.written + Number(this.hasEnded);
  }

  private get receiveLimit(): number {
    return this.received - this.incoming.length + BUFFER_BYTES;
  }

  private get probeAtUs(): number {
    if (this.retryAtUs !== Infinity || !this.isEstablished) return Infinity;
    // The peer takes withheld bytes for delivered, and may have closed. Its reset in reply to a probe would release them.
    if (this.received > this.readLimit) return Infinity;
    return this.silentSinceUs + (this.probes === 0 ? this.keepAliveUs : KEEP_ALIVE.intervalUs);
  }

  private pollHandshake(nowUs: number): TcpSegment[] {
    if (this.retryAtUs !== Infinity) return [];
    this.startRetryTimer(nowUs);
    return [this.side === 'client' ? this.syn : { type: 'tcp-syn-ack', source: this.id, target: this.peerId }];
  }

  private takeSendable(): TcpSegment[] {
    const segments: TcpSegment[] = [];
    while (this.sent < this.sendEnd) {
      const offset = this.sent;
      const count = Math.min(SEGMENT_BYTES, this.written - offset, this.sendLimit - offset);
      const isLast = this.hasEnded && offset + count === this.written;
      if (count === 0 && !isLast) break;
      const bytes = this.outgoing.copy(offset - this.acknowledged, count);
      segments.push({ type: isLast ? 'tcp-fin' : 'tcp-data', ...this.acknowledge(), offset, bytes });
      this.sent += count + Number(isLast);
    }
    return segments;
  }

  private isAckDue(nowUs: number): boolean {
    const { ack, limit } = this.advertised;
    const isPeerHeldBack = Math.max(this.received - ack, this.receiveLimit - limit) >= BUFFER_BYTES / 2;
    return nowUs >= this.ackAtUs || isPeerHeldBack;
  }

  private acknowledge(): Omit<Acknowledgement, 'type'> {
    this.ackAtUs = Infinity;
    this.advertised = { ack: this.received + Number(this.hasReceivedEnd), limit: this.receiveLimit };
    return { source: this.id, target: this.peerId, ...this.advertised };
  }

  private takeAcknowledgement({ ack, limit }: Acknowledgement): void {
    const wasBlocked = this.sent === this.acknowledged;
    if (ack > this.acknowledged || (wasBlocked && limit > this.sendLimit)) this.madeProgress();
    // A peer that answers probes may keep its buffer full for any length of time.
    if (wasBlocked) this.waitedUs = 0;
    this.sendLimit = Math.max(this.sendLimit, limit);
    if (ack <= this.acknowledged) return;
    this.outgoing.drop(ack - this.acknowledged);
    this.acknowledged = ack;
  }

  private takeData({ type, offset, bytes }: Data, nowUs: number): void {
    const { early } = this;
    const isRepeated = offset < this.received;
    if (type === 'tcp-fin') this.peerEndOffset = offset + bytes.length;
    if (bytes.length > (early.get(offset)?.length ?? 0)) early.set(offset, bytes);
    for (const [start, chunk] of [...early].sort(([a], [b]) => a - b)) {
      if (start > this.received) break;
      early.delete(start);
      this.incoming.push(chunk.subarray(this.received - start));
      this.received = Math.max(this.received, start + chunk.length);
    }
    if (this.isClosed) this.discardIncoming();
    // The delay lets a response carry the acknowledgement.
    this.ackAtUs = Math.min(this.ackAtUs, isRepeated || this.hasReceivedEnd ? nowUs : nowUs + ACK_DELAY_US);
  }

  private discardIncoming(): void {
    this.mustReset ||= this.incoming.length > 0;
    this.incoming.drop(Infinity);
  }

  private startRetryTimer(nowUs: number): void {
    if (this.retryAtUs !== Infinity) return;
    const { firstRetryUs } = this.isEstablished ? TRANSFER : HANDSHAKE;
    this.retryDelayUs = Math.min(RETRY_MAX_US, Math.max(firstRetryUs, 2 * this.retryDelayUs));
    this.retryAtUs = nowUs + this.retryDelayUs;
  }

  private retry(): void {
    this.retryAtUs = Infinity;
    this.sent = this.acknowledged;
    this.waitedUs += this.retryDelayUs;
    if (this.waitedUs >= (this.isEstablished ? this.transferTimeoutUs : HANDSHAKE.timeoutUs)) this.fail('ETIMEDOUT');
  }

  private countProbe(nowUs: number): void {
    this.silentSinceUs = nowUs;
    if (++this.probes > KEEP_ALIVE.probes) this.fail('ETIMEDOUT');
  }

  private madeProgress(): void {
    this.retryAtUs = Infinity;
    this.retryDelayUs = 0;
    this.waitedUs = 0;
  }

  resetSegment(): TcpSegment {
    return { type: 'tcp-reset', source: this.id, target: this.peerId };
  }

  private resetError(): Connection['error'] {
    if (this.peerId === 0) return 'ECONNREFUSED';
    return this.hasReceivedEnd ? 'EPIPE' : 'ECONNRESET';
  }

  private fail(error: Connection['error']): undefined {
    this.readLimit = Infinity;
    this.error ??= error;
    this.isFinished = true;
  }
}
