import { EventEmitter } from 'node:events';
import type http2 from 'node:http2';
import type { Socket } from 'node:net';
import { hostModule, invalidType, outOfRange } from '../host/host-modules.js';
import { currentProcess } from '../globals.js';
import { cancelIdleTimeout, refreshIdleTimeout, setIdleTimeout } from '../net/idle-timeout.js';
import { http2Error } from './errors.js';
import { CODE, FLAG, FrameReader, TYPE, words, type Frame } from './frames.js';
import { Multiplexer } from './multiplexer.js';
import type { Http2Stream, StreamOwner } from './stream.js';
import { guardedSocket, validator } from './validation.js';

export type SessionSocket = Socket & { encrypted?: boolean; secureConnecting?: boolean };
/** Receives the acknowledgement of a ping or of settings. */
type OnAck = (error: Error | null, ...results: unknown[]) => void;

const PINGS_MAX = 10;
const UNLIMITED = 0xffff_ffff;

/** The part of a session that clients and servers share. */
export abstract class Http2Session extends EventEmitter implements StreamOwner {
  readonly multiplexer: Multiplexer;
  socket: SessionSocket | undefined;
  closed = false;
  destroyed = false;
  connecting = true;
  encrypted: boolean | undefined;
  alpnProtocol: string | undefined;
  localSettings: http2.Settings;
  remoteSettings: http2.Settings;
  endCode = CODE.none;
  protected readonly streams = new Set<Http2Stream>();
  protected lastPeerId = 0;
  readonly #socket: SessionSocket;
  #nextId: number;
  #hasPeerLeft = false;
  #isReading = false;
  readonly #real = hostModule<typeof http2>('http2');
  readonly #pings: ((payload?: Buffer) => void)[] = [];
  readonly #sentSettings: (() => void)[] = [];

  /** @param type 0 for a server, 1 for a client. */
  constructor(
    readonly type: 0 | 1,
    socket: SessionSocket,
    readonly options: http2.SessionOptions,
  ) {
    super();
    this.#socket = socket;
    this.socket = guardedSocket(socket, this);
    this.#nextId = 2 - type;
    this.multiplexer = new Multiplexer(currentProcess().loop, socket, type === 1);
    this.multiplexer.peerStreamsMax = options.peerMaxConcurrentStreams ?? this.multiplexer.peerStreamsMax;
    const defaults = { ...this.#real.getDefaultSettings(), maxHeaderListSize: UNLIMITED, maxHeaderSize: UNLIMITED };
    this.localSettings = this.remoteSettings = defaults;
    const reader = new FrameReader(type === 0);
    socket.on('data', (chunk: Buffer) => this.#read(reader, chunk));
    socket.on('error', (error: NodeJS.ErrnoException) =>
      this.destroy(this.#hasPeerLeft && error.code === 'ECONNRESET' ? undefined : error),
    );
    socket.on('close', () => this.#loseSocket());
    const start = (): void => {
      if (this.destroyed) return;
      this.connecting = false;
      this.encrypted = socket.encrypted === true;
      this.alpnProtocol = this.encrypted ? 'h2' : 'h2c';
      socket.resume();
      this.settings(options.settings);
      process.nextTick(() => this.emit('connect', this, socket));
    };
    if (socket.connecting || socket.secureConnecting === true)
      socket.once(socket.encrypted === true ? 'secureConnect' : 'connect', start);
    else start();
  }

  get pendingSettingsAck(): boolean {
    return this.#sentSettings.length > 0;
  }

  get state(): http2.SessionState {
    if (this.connecting || this.destroyed) return {};
    const { windowBytes, peerWindowBytes } = this.multiplexer;
    const windows = {
      effectiveLocalWindowSize: windowBytes,
      localWindowSize: windowBytes,
      remoteWindowSize: peerWindowBytes,
    };
    return { ...windows, nextStreamID: this.#nextId, lastProcStreamID: this.lastPeerId, outboundQueueSize: 0 };
  }

  settings(settings: http2.Settings = {}, callback?: OnAck): void {
    validator().settings(settings, callback);
    const [payload, startMs] = [this.#real.getPackedSettings(settings), performance.now()];
    this.whenConnected(() => {
      this.multiplexer.send(TYPE.settings, 0, 0, payload);
      this.#sentSettings.push(() => {
        const { multiplexer } = this;
        this.localSettings = { ...this.localSettings, ...this.#real.getUnpackedSettings(payload) };
        multiplexer.streamWindowBytes = this.localSettings.initialWindowSize!;
        for (const channel of multiplexer.channels.values()) if (channel.isReading) multiplexer.resume(channel);
        callback?.(null, this.localSettings, performance.now() - startMs);
        this.emit('localSettings', this.localSettings);
      });
    });
  }

  ping(...args: [OnAck] | [NodeJS.ArrayBufferView | undefined, OnAck]): boolean {
    this.requireUsable();
    const [payload, callback] = typeof args[0] === 'function' ? [undefined, args[0]] : [args[0], args[1]!];
    validator().ping(payload!, typeof callback === 'function' ? () => undefined : callback);
    const given = payload || words(0, this.#pings.length);
    const startMs = performance.now();
    const finish = (payload?: Buffer): void =>
      payload === undefined
        ? callback(http2Error('PING_CANCEL'))
        : callback(null, performance.now() - startMs, payload);
    if (this.connecting || this.closed || this.#pings.length === PINGS_MAX) {
      process.nextTick(finish);
      return false;
    }
    this.#pings.push(finish);
    this.multiplexer.send(TYPE.ping, 0, 0, Buffer.from(given.buffer, given.byteOffset, given.byteLength));
    return true;
  }

  goaway(code = CODE.none, lastId = 0, data: Uint8Array = Buffer.alloc(0)): void {
    validator().goaway(code, lastId, data);
    this.whenConnected(() =>
      this.multiplexer.send(
        TYPE.goaway,
        0,
        0,
        Buffer.concat([words(lastId > 0 ? lastId : this.lastPeerId, code), data]),
      ),
    );
  }

  setLocalWindowSize(bytes: number): void {
    if (typeof bytes !== 'number') throw invalidType('windowSize', 'number', bytes);
    if (bytes < 0 || (bytes | 0) !== bytes) throw outOfRange('windowSize', '>= 0 && <= 2147483647', bytes);
    const { multiplexer } = this;
    this.whenConnected(() => {
      if (bytes <= multiplexer.windowBytes) return;
      multiplexer.send(TYPE.window, 0, 0, words(bytes - multiplexer.windowBytes));
      multiplexer.windowBytes = bytes;
    });
  }

  setTimeout(delayMs: number, listener?: () => void): this {
    setIdleTimeout.call(this as unknown as Socket, delayMs, listener);
    return this;
  }

  ref(): void {
    this.socket?.ref?.();
  }

  unref(): void {
    this.socket?.unref?.();
  }

  close(callback?: () => void): void {
    if (this.closed || this.destroyed) return;
    this.closed = true;
    if (typeof callback === 'function') this.once('close', callback);
    this.goaway();
    this.#destroyIfDrained();
  }

  destroy(
    reason?: Error | number | null,
    code = typeof reason === 'number' ? reason : reason ? CODE.internal : CODE.none,
  ): void {
    if (this.destroyed) return;
    const error =
      (typeof reason === 'number' ? reason !== CODE.none && http2Error('SESSION_ERROR', reason) : reason) || undefined;
    const socket = this.#socket;
    this.destroyed = true;
    this.endCode ||= code;
    cancelIdleTimeout(this as unknown as Socket);
    if (!this.connecting) {
      this.multiplexer.flush();
      this.multiplexer.send(TYPE.goaway, 0, 0, words(this.lastPeerId, code));
      this.multiplexer.flush();
    }
    // The peer learns the fate of the streams from the end of the session.
    for (const channel of this.multiplexer.channels.values()) channel.isOpen = false;
    for (const stream of this.streams) stream.destroy(stream.pending ? cancelError(error) : error);
    for (const cancel of this.#pings.splice(0)) setImmediate(cancel);
    this.socket = undefined;
    const report = (): void => {
      if (error !== undefined) this.emit('error', error);
      this.emit('close');
    };
    if (socket.destroyed) return process.nextTick(report);
    // After `close`, the peer may finish in its own time.
    socket.once('close', report).end(() => this.closed || setImmediate(() => socket.destroy()));
  }

  noteActivity(): void {
    refreshIdleTimeout(this as unknown as Socket);
  }

  forget(stream: Http2Stream): void {
    this.streams.delete(stream);
    this.#destroyIfDrained();
  }

  /** Handles a frame with which the peer starts a stream. */
  protected abstract accept(frame: Frame): void;

  protected takeId(): number {
    return (this.#nextId += 2) - 2;
  }

  private requireUsable(): void {
    if (this.destroyed) throw http2Error('INVALID_SESSION');
  }

  protected whenConnected(work: () => void): void {
    this.requireUsable();
    if (!this.connecting) return work();
    this.setMaxListeners(0).once('connect', () => this.destroyed || work());
  }

  #destroyIfDrained(): void {
    if (this.closed && !this.destroyed && this.streams.size === 0) setImmediate(() => this.destroy());
  }

  #loseSocket(): void {
    if (this.destroyed) return;
    for (const stream of this.streams) stream.close(CODE.cancel);
    this.closed = true;
    this.destroy(
      this.connecting ? Object.assign(new Error('Socket is closed'), { code: 'ERR_SOCKET_CLOSED' }) : null,
      CODE.none,
    );
  }

  #read(reader: FrameReader, chunk: Buffer): void {
    if (this.destroyed) return;
    this.noteActivity();
    reader.add(chunk);
    if (!this.#isReading) this.#readFrame(reader);
  }

  /** As in Node, the ticks that one frame causes run before the next frame is handled. */
  #readFrame(reader: FrameReader): void {
    const frame = this.destroyed ? undefined : reader.next();
    this.#isReading = frame !== undefined;
    if (frame === undefined) return this.multiplexer.flush();
    if (frame === 'invalid')
      return this.destroy(
        http2Error('ERROR', this.type === 0 ? 'Received bad client magic byte string' : 'Protocol error'),
      );
    queueMicrotask(() => process.nextTick(() => this.#readFrame(reader)));
    this.#receive(frame);
  }

  #receive(frame: Frame): void {
    const { type, flags, id, payload } = frame;
    const isAck = (flags & FLAG.ack) !== 0;
    if (type === TYPE.settings) return isAck ? this.#sentSettings.shift()?.() : this.#receiveSettings(payload);
    if (type === TYPE.goaway) return this.#receiveGoaway(payload);
    if (type === TYPE.push || (type === TYPE.headers && this.type === 0 && id > this.lastPeerId))
      return this.accept(frame);
    if (type !== TYPE.ping) return this.multiplexer.receive(frame);
    if (isAck) return this.#pings.shift()?.(payload);
    this.multiplexer.send(TYPE.ping, FLAG.ack, 0, payload);
    this.emit('ping', payload);
  }

  #receiveSettings(payload: Buffer): void {
    const { multiplexer } = this;
    this.remoteSettings = { ...this.remoteSettings, ...this.#real.getUnpackedSettings(payload) };
    multiplexer.peerStreamsMax = this.remoteSettings.maxConcurrentStreams!;
    multiplexer.peerStreamWindowBytes = this.remoteSettings.initialWindowSize!;
    multiplexer.send(TYPE.settings, FLAG.ack, 0, Buffer.alloc(0));
    this.emit('remoteSettings', this.remoteSettings);
  }

  #receiveGoaway(payload: Buffer): void {
    const [lastId, code] = [payload.readUInt32BE(0), payload.readUInt32BE(4)];
    [this.#hasPeerLeft, this.endCode] = [true, code];
    this.emit('goaway', code, lastId, payload.length > 8 ? payload.subarray(8) : undefined);
    if (code !== CODE.none) return this.destroy(http2Error('SESSION_ERROR', code), CODE.none);
    this.close();
    for (const channel of this.multiplexer.channels.values())
      if (channel.id % 2 === this.type && (channel.id > lastId || !channel.isOpen))
        this.multiplexer.close(channel, CODE.refused);
  }
}

function cancelError(cause: Error | undefined): Error {
  return Object.assign(http2Error('STREAM_CANCEL', cause && ` (caused by: ${cause.message})`), cause && { cause });
}
