// Carries HTTP/2 streams over one socket, with flow control. In Node this is the work of nghttp2, which only writes when
// the real event loop turns.
import type { Duplex } from 'node:stream';
import type { Callback, EventLoop } from '../event-loop.js';
import { runningProcess } from '../globals.js';
import { CODE, encodeFrame, FLAG, PAYLOAD_BYTES_MAX, PREFACE, TYPE, words, type Frame } from './frames.js';
import { IncomingMessage } from './incoming-message.js';

const WINDOW_BYTES = 65_535;

/** Something that a stream has to send. */
interface Output {
  readonly type: number;
  payload: Buffer;
  readonly isLast: boolean;
  readonly done?: (() => void) | undefined;
}

interface ChannelListener {
  headers(block: Buffer, flags: number): void;
  /** Returns false if the reader wants no more for now. */
  data(bytes: Buffer): boolean;
  end(): void;
  close(code: number): void;
}

/** The protocol's state of one stream. */
export class Channel {
  readonly outputs: Output[] = [];
  incoming = new IncomingMessage();
  /** Whether the peer knows about the stream. */
  isOpen = false;
  hasEnded = false;
  hasPeerEnded = false;
  isReading = false;
  /** The bytes in each direction that the receiver has not yet given back to the window. */
  sentBytes = 0;
  receivedBytes = 0;

  constructor(
    readonly id: number,
    readonly listener: ChannelListener,
  ) {}
}

export class Multiplexer {
  readonly channels = new Map<number, Channel>();
  /** The settings of both sides that limit the streams. */
  peerStreamsMax = 100;
  peerStreamWindowBytes = WINDOW_BYTES;
  streamWindowBytes = WINDOW_BYTES;
  /** The windows of the whole connection. */
  peerWindowBytes = WINDOW_BYTES;
  windowBytes = WINDOW_BYTES;
  private receivedBytes = 0;
  private readonly frames: Buffer[];
  /** What to call once those frames have been written. */
  private readonly afterWrite: (() => void)[] = [];
  private scheduled: Callback | undefined;

  constructor(
    private readonly loop: EventLoop,
    private readonly socket: Duplex,
    isClient: boolean,
  ) {
    this.frames = isClient ? [PREFACE] : [];
  }

  /** Queues a frame that flow control does not apply to. A long header block becomes several frames. */
  send(type: number, flags: number, id: number, payload: Buffer): void {
    const isBlock = type === TYPE.headers || type === TYPE.push || type === TYPE.more;
    const [first, rest] = [payload.subarray(0, PAYLOAD_BYTES_MAX), payload.subarray(PAYLOAD_BYTES_MAX)];
    this.frames.push(
      encodeFrame({ type, flags: isBlock && rest.length === 0 ? flags | FLAG.endHeaders : flags, id, payload: first }),
    );
    if (isBlock && rest.length > 0) this.send(TYPE.more, 0, id, rest);
    this.schedule();
  }

  queue(channel: Channel, output: Output): void {
    if (this.channels.has(channel.id)) channel.outputs.push(output);
    else if (output.done !== undefined) this.afterWrite.push(output.done);
    this.schedule();
  }

  /** Sends what the windows allow, and drops the rest of the stream. */
  reset(channel: Channel, code: number): void {
    this.takeOutputs();
    if (channel.isOpen && this.channels.has(channel.id)) this.send(TYPE.reset, 0, channel.id, words(code));
    this.closeAfterWrite(channel, code);
  }

  resume(channel: Channel): void {
    channel.isReading = true;
    if (
      channel.hasPeerEnded ||
      2 * channel.receivedBytes < Math.max(1, this.streamWindowBytes) ||
      !this.channels.has(channel.id)
    )
      return;
    this.send(TYPE.window, 0, channel.id, words(channel.receivedBytes));
    channel.receivedBytes = 0;
  }

  /** Handles a frame of a stream, or an update of the connection's window. */
  receive(frame: Frame): void {
    const { type, flags, id, payload } = frame;
    if (type === TYPE.window && id === 0) this.peerWindowBytes += payload.readUInt32BE();
    if (type === TYPE.data && 2 * (this.receivedBytes += payload.length) >= this.windowBytes) {
      this.send(TYPE.window, 0, 0, words(this.receivedBytes));
      this.receivedBytes = 0;
    }
    const channel = this.channels.get(id);
    if (channel === undefined) return;
    runningProcess()?.origins?.enterHttp(channel.incoming);
    if (type === TYPE.window) channel.sentBytes -= payload.readUInt32BE();
    if (type === TYPE.reset) this.close(channel, payload.readUInt32BE());
    if (type !== TYPE.data && type !== TYPE.headers) return;
    if (!channel.incoming.accepts(frame)) return this.reset(channel, CODE.protocol);
    if (type === TYPE.headers) channel.listener.headers(payload, flags);
    else if (payload.length > 0) {
      channel.receivedBytes += payload.length;
      if (!channel.listener.data(payload)) channel.isReading = false;
      else if (channel.isReading) this.resume(channel);
    }
    if ((flags & FLAG.endStream) === 0) return;
    channel.hasPeerEnded = true;
    channel.listener.end();
    if (channel.hasEnded) this.close(channel, CODE.none);
  }

  close(channel: Channel, code: number): void {
    if (this.remove(channel)) channel.listener.close(code);
  }

  /** Writes now instead of at the end of the event loop's iteration. */
  flush(): void {
    this.takeOutputs();
    const bytes = Buffer.concat(this.frames.splice(0));
    if (bytes.length > 0 && this.socket.writable) this.socket.write(bytes);
    if (this.afterWrite.length > 0) this.schedule();
    else if (this.scheduled !== undefined) this.loop.cancel(this.scheduled);
  }

  private schedule(): void {
    if (this.scheduled?.key !== undefined) return;
    this.scheduled = this.loop.immediately('HTTP/2 write', () => {
      this.takeOutputs();
      const callbacks = this.afterWrite.splice(0);
      this.flush();
      for (const callback of callbacks) callback();
    });
  }

  /** Turns the streams' outputs into frames, one from each stream in turn. */
  private takeOutputs(): void {
    for (let count = -1; count < this.frames.length;) {
      count = this.frames.length;
      let openCount = 0;
      for (const channel of this.channels.values()) {
        // Streams must open in the order of their ids.
        if (!channel.isOpen && openCount >= this.peerStreamsMax) continue;
        openCount += channel.id % 2;
        this.takeOutput(channel);
      }
    }
  }

  private takeOutput(channel: Channel): void {
    const [output] = channel.outputs;
    if (output === undefined) return;
    const { type, payload, isLast, done } = output;
    const room = Math.min(PAYLOAD_BYTES_MAX, this.peerWindowBytes, this.peerStreamWindowBytes - channel.sentBytes);
    const part = type === TYPE.data ? payload.subarray(0, Math.max(0, room)) : payload;
    if (part.length === 0 && payload.length > 0) return;
    if (type === TYPE.data) {
      channel.sentBytes += part.length;
      this.peerWindowBytes -= part.length;
    }
    output.payload = payload.subarray(part.length);
    channel.isOpen = true;
    channel.hasEnded = isLast && output.payload.length === 0;
    if (channel.hasEnded) runningProcess()?.origins?.endStream(channel.incoming);
    this.send(type, channel.hasEnded ? FLAG.endStream : 0, channel.id, part);
    if (output.payload.length > 0) return;
    channel.outputs.shift();
    if (done !== undefined) this.afterWrite.push(done);
    if (channel.hasEnded && channel.hasPeerEnded) this.closeAfterWrite(channel, CODE.none);
  }

  private closeAfterWrite(channel: Channel, code: number): void {
    if (this.remove(channel)) this.afterWrite.push(() => channel.listener.close(code));
  }

  private remove(channel: Channel): boolean {
    for (const { done } of channel.outputs.splice(0)) if (done !== undefined) this.afterWrite.push(done);
    this.schedule();
    return this.channels.delete(channel.id);
  }
}
