// This folder's code runs only inside a process, so `process` and the timers are the simulated ones.
import { AsyncResource } from 'node:async_hooks';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { cancelIdleTimeout, refreshIdleTimeout, setIdleTimeout } from '../net/idle-timeout.js';
import { http2Error, resetError } from './errors.js';
import { CODE, FLAG, TYPE } from './frames.js';
import { copyHeaders, decodeHeaders, encodeHeaders, type Headers } from './headers.js';
import { Channel, type Multiplexer } from './multiplexer.js';
import { validator } from './validation.js';

export interface StreamOwner {
  readonly multiplexer: Multiplexer;
  readonly options: object;
  /** The error code with which the session is ending, or 0. */
  readonly endCode: number;
  noteActivity(): void;
  forget(stream: Http2Stream): void;
}

export interface BodyOptions {
  readonly endStream?: boolean | undefined;
  readonly waitForTrailers?: boolean | undefined;
}

const NOTHING = Buffer.alloc(0);

/** A client's stream, and the base of a server's. */
export class Http2Stream extends Duplex {
  session: StreamOwner | undefined;
  aborted = false;
  endAfterHeaders = false;
  rstCode = CODE.none;
  sentHeaders: Headers | undefined;
  sentTrailers: Headers | undefined;
  protected hasTrailers = false;
  protected wasRead = false;
  protected channel: Channel | undefined;
  readonly #multiplexer: Multiplexer;
  readonly #context = new AsyncResource('SimulatedRequest');
  #isClosed = false;
  #isEndQueued = false;
  #wantsTrailers = false;

  constructor(session: StreamOwner) {
    super({ allowHalfOpen: true, autoDestroy: false });
    this.session = session;
    this.#multiplexer = session.multiplexer;
    Object.defineProperty(this, 'closed', { get: () => this.#isClosed });
    // Otherwise incoming data would make the stream call `_read` although nobody reads.
    this.#setReadAhead(false);
  }

  get id(): number | undefined {
    return this.channel?.id;
  }

  get pending(): boolean {
    return this.channel === undefined;
  }

  get bufferSize(): number {
    return this.writableLength;
  }

  get state(): object {
    if (this.channel === undefined || this.destroyed) return {};
    const { hasEnded, hasPeerEnded, receivedBytes } = this.channel;
    const localWindowSize = this.#multiplexer.streamWindowBytes - receivedBytes;
    return { localClose: Number(hasEnded), remoteClose: Number(hasPeerEnded), localWindowSize, weight: 16 };
  }

  /** Called by the session when the stream gets its id. */
  attach(id: number, state: Partial<Pick<Channel, 'isOpen' | 'hasEnded' | 'hasPeerEnded' | 'incoming'>>): void {
    const channel = new Channel(id, {
      headers: (block, flags) => this.#receiveHeaders(block, flags),
      data: (bytes) => {
        this.#noteActivity();
        return this.push(bytes);
      },
      end: () => this.push(null),
      close: (code) => this.#finish(code),
    });
    this.channel = Object.assign(channel, state, { isReading: this.wasRead });
    this.#multiplexer.channels.set(id, channel);
    this.#isEndQueued ||= channel.hasEnded;
    if (channel.hasEnded) this.end();
    if (channel.hasPeerEnded) this.push(null);
    this.emit('ready');
  }

  /** Sends the headers of the request or the response. */
  start(headers: Headers, block: Buffer, { endStream = false, waitForTrailers = false }: BodyOptions): void {
    this.sentHeaders = headers;
    this.hasTrailers = waitForTrailers && !endStream;
    this.send(TYPE.headers, block, endStream);
    if (endStream) this.end();
    else if (this.writableFinished) this.#endBody();
  }

  sendTrailers(given: Headers): void {
    this.requireOpen();
    if (this.sentTrailers !== undefined) throw http2Error('TRAILERS_ALREADY_SENT');
    if (!this.#wantsTrailers) throw http2Error('TRAILERS_NOT_READY');
    const block = encodeHeaders(copyHeaders(given), 'trailers', this.session!.options);
    this.sentTrailers = copyHeaders(given);
    this.send(block.length === 0 ? TYPE.data : TYPE.headers, block, true);
  }

  close(code = CODE.none, callback?: () => void): void {
    validator()
      .request()
      .close(code, typeof callback === 'function' ? undefined : callback);
    if (this.#isClosed) return;
    if (callback !== undefined) this.once('close', callback);
    const isStillSending = code === CODE.none && this.writableEnded && !this.writableFinished;
    const reset = (): void => this.#whenReady((channel) => this.#multiplexer.reset(channel, code));
    this.#markClosed(code);
    if (isStillSending) this.once('finish', reset);
    else reset();
  }

  setTimeout(delayMs: number, listener?: () => void): this {
    setIdleTimeout.call(this as unknown as Socket, delayMs, listener);
    return this;
  }

  /** Priorities are only hints. */
  priority(options: unknown): void {
    (validator().request() as unknown as Http2Stream).priority(options);
  }

  override _read(): void {
    if (!this.wasRead) this.#setReadAhead(true);
    this.wasRead = true;
    if (this.channel !== undefined) this.#multiplexer.resume(this.channel);
  }

  override _writev(chunks: { chunk: Buffer }[], done: () => void): void {
    this.send(TYPE.data, Buffer.concat(chunks.map(({ chunk }) => chunk)), false, done);
    // The end travels with the last data, as in Node.
    const bytes = chunks.reduce((sum, { chunk }) => sum + chunk.length, 0);
    process.nextTick(() => {
      if (this.writableEnded && this.writableLength === bytes && !this.hasTrailers) this.#endBody();
    });
  }

  override _final(done: () => void): void {
    this.#whenReady(() => {
      if (this.sentHeaders !== undefined) this.#endBody();
      done();
    });
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    const session = this.session!;
    const errorCode = error?.name === 'AbortError' ? CODE.cancel : CODE.internal;
    const code = error === null ? (this.#isClosed ? this.rstCode : session.endCode) : session.endCode || errorCode;
    this.#markClosed(code);
    if (this.channel !== undefined) this.#multiplexer.reset(this.channel, code);
    this.push(null);
    this.session = undefined;
    session.forget(this);
    done(error ?? (code === CODE.none || code === CODE.cancel ? null : resetError(code)));
  }

  protected requireOpen(): void {
    if (this.destroyed || this.#isClosed) throw http2Error('INVALID_STREAM');
  }

  protected send(type: number, payload: Buffer, isLast: boolean, done?: () => void): void {
    this.#isEndQueued ||= isLast;
    this.#noteActivity();
    const output = { type, payload, isLast, done: isLast ? () => this.discardUnread() : done };
    this.#whenReady((channel) => this.#multiplexer.queue(channel, output));
  }

  /** Called when this side has sent everything, and when the stream closes. A client keeps what it has not read. */
  protected discardUnread(): void {}

  #endBody(): void {
    if (this.#isEndQueued) return;
    if (!this.hasTrailers) return this.send(TYPE.data, NOTHING, true);
    setImmediate(() => {
      this.#wantsTrailers = true;
      if (!this.#isClosed && !this.emit('wantTrailers')) this.sendTrailers({});
    });
  }

  #receiveHeaders(block: Buffer, flags: number): void {
    const { headers, raw } = decodeHeaders(block);
    const status = Number(headers[':status']);
    const response = this.id! % 2 === 0 ? 'push' : 'response';
    const event = status >= 200 ? response : (flags & FLAG.endStream) === 0 ? 'headers' : 'trailers';
    this.#noteActivity();
    this.#context.runInAsyncScope(() =>
      process.nextTick(() => {
        if (status === 100) this.emit('continue');
        this.emit(event, headers, flags, raw);
      }),
    );
  }

  /** The protocol has closed the stream. After a normal end, the program can still read what has arrived. */
  #finish(code: number): void {
    if (this.destroyed) return;
    this.#markClosed(code);
    if (code !== CODE.none || !this.readable) return void this.destroy();
    this.once('end', () => (this.writableFinished ? this.destroy() : this.once('finish', () => this.destroy())));
    this.push(null);
    this.discardUnread();
    this.read(0);
  }

  #markClosed(code: number): void {
    if (this.#isClosed) return;
    [this.#isClosed, this.rstCode] = [true, code];
    cancelIdleTimeout(this as unknown as Socket);
    if (this.writableEnded) return;
    this.aborted = true;
    this.emit('aborted');
    this.end();
  }

  #whenReady(use: (channel: Channel) => void): void {
    if (this.channel === undefined) this.once('ready', () => use(this.channel!));
    else use(this.channel);
  }

  #noteActivity(): void {
    refreshIdleTimeout(this as unknown as Socket);
    this.session?.noteActivity();
  }

  #setReadAhead(isAllowed: boolean): void {
    (this as unknown as { _readableState: { readingMore: boolean } })._readableState.readingMore = !isAllowed;
  }
}
