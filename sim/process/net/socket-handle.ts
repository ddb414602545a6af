import { AsyncResource } from 'node:async_hooks';
import { Buffer } from 'node:buffer';
import type { Random } from '../../../runtime/ports.js';
import { Handle, type Callback } from '../event-loop.js';
import type { Process } from '../process.js';
import { Durations } from '../durations.js';
import { callingPackageLines } from '../stacks/package-lines.js';
import { SEGMENT_BYTES } from './connection.js';
import { DatabaseTraffic } from './database-traffic.js';
import { cancelIdleTimeout, refreshIdleTimeout } from './idle-timeout.js';
import type { SocketRecord } from './narration.js';
import { Network, type Endpoint, type EndpointOwner } from './network.js';
import { internalField, systemError, type NodeSocket, type WriteCallback } from './node-internals.js';
import { SocketActivity } from './socket-activity.js';
import { splitPoint } from './split-point.js';

/** A callback that a socket owes its process. */
export interface SocketEvent {
  readonly cause: string;
  readonly resource: AsyncResource;
  readonly run: () => void;
}

interface PendingWrite {
  rest: Uint8Array;
  readonly done: WriteCallback;
  readonly resource: AsyncResource;
}

/** Each socket draws the percentage of its reads that return only a part of what has arrived. */
const SPLIT_PERCENTS = [0, 10, 25, 50];
const SPLIT_GAP_MAX_US = 1_000;
/** Some reads are late, so that they return several of the peer's writes together. */
const LATE_READ = { percent: 5, maxUs: 10_000 };
/** Node's HTTP agent asks for a probe every second, which would keep an idle simulation busy. */
const KEEP_ALIVE_MIN_S = 10;
const KEEP_ALIVE_DEFAULT_S = 7_200;

/**
 * Takes the place of libuv's stream handle under Node's own `net.Socket`. Node calls the methods that have libuv's
 * names, and expects 0 or a negative error number from them.
 */
export class SocketHandle implements EndpointOwner {
  readonly fd = -1;
  /** Node sets this field before it calls `readStart` or `readStop`. */
  reading = false;
  bytesRead = 0;
  bytesWritten = 0;
  /** The sockets that used this handle before a TLS socket took it over. They close together. */
  readonly formerSockets: NodeSocket[] = [];
  protected readonly network: Network;
  protected endpoint: Endpoint | undefined;
  protected resource = new AsyncResource('SimulatedSocket');
  /** Keeps the process running during a connect or a write, even if the socket is unreferenced. */
  protected readonly request: Handle;
  private readonly reader: Handle;
  private readonly random: Random;
  private readonly splitPercent: number;
  label = '';
  private activity: SocketActivity | undefined;
  private traffic: DatabaseTraffic | undefined;
  private isReading = false;
  private isReadFinished = false;
  private isClosed = false;
  private awaitsReply = true;
  private pendingWrite: PendingWrite | undefined;
  private scheduled: Callback | undefined;
  private userBuffer: Uint8Array | undefined;

  /** @param isPipe Whether this is a Unix socket. */
  constructor(
    readonly process: Process,
    readonly isPipe: boolean,
  ) {
    this.network = process.system.device(Network);
    this.request = new Handle(process.loop);
    this.reader = new Handle(process.loop);
    this.random = process.system.random('socket reads');
    this.splitPercent = SPLIT_PERCENTS[this.random.between(0, SPLIT_PERCENTS.length - 1)]!;
  }

  get socket(): NodeSocket {
    return internalField(this, 'owner_symbol');
  }

  get writeQueueSize(): number {
    return this.pendingWrite?.rest.length ?? 0;
  }

  get isIdle(): boolean {
    return this.isReading && this.reader.hasRef && !this.awaitsReply && !this.traffic?.mayAwaitReply();
  }

  attach(endpoint: Endpoint): void {
    const { side, syn } = endpoint.connection;
    const { node } = this.process.system.host;
    const [client, server] = side === 'client' ? [node, endpoint.peer] : [endpoint.peer, node];
    this.label = this.isPipe
      ? `${client}:${syn.source}->${syn.address}`
      : `${client}:${syn.sourcePort}->${server}:${syn.port}`;
    this.endpoint = endpoint;
    endpoint.owner = this;
    this.activity = new SocketActivity(this.process.system, endpoint);
    if (this.process.leftover && this.process.system.host.databaseAt(server)) this.traffic = new DatabaseTraffic();
  }

  /** A `read` also sets the origin of the code that handles the bytes, until `Origins.leave`. */
  narrate(event: SocketRecord['event'], details?: Pick<SocketRecord, 'bytes' | 'code'>): void {
    const { process, endpoint, label } = this;
    const { system, origins } = process;
    if (!(system.isNarrated || system.host.narratesAccesses()) || endpoint === undefined) return;
    const { side } = endpoint.connection;
    const record: SocketRecord = { type: 'process-socket', event, connection: label, side, ...details };
    if (system.isNarrated && (event === 'write' || event === 'end' || event === 'close'))
      Object.assign(record, { packageLines: callingPackageLines() });
    // A socket is created before its host name is looked up, and so in the order of the program's calls.
    if (origins) Object.assign(record, { id: origins.idOf(event === 'connect' ? this.resource : undefined) });
    if (details?.bytes === undefined) return system.narrate(record);
    const isDatabase = system.host.databaseAt(endpoint.peer) !== undefined;
    if (isDatabase) Object.assign(record, event === 'write' ? origins?.ofWrite() : origins?.enterReply(label));
    else if (event === 'read' && side === 'server') origins?.enterRequest(this, label);
    else if (side === 'server') Object.assign(record, origins?.ofWrite());
    else if (event === 'write') Object.assign(record, origins?.ofCall());
    // The program may reuse its buffer.
    system.narrate({ ...record, bytes: new Uint8Array(system.isNarrated || isDatabase ? details.bytes : []) });
  }

  runEvents(): void {
    this.continueWrite();
    for (let event = this.dueEvent(); event !== undefined; event = this.dueEvent()) {
      const isLate = event.run === this.readData && this.random.between(0, 99) < LATE_READ.percent;
      const extraUs = this.process.system.device(Durations).extraUs('sockets', event.cause);
      if (isLate) this.scheduleEvents(extraUs + this.random.between(1, LATE_READ.maxUs));
      else if (extraUs > 0 || !this.process.loop.isPolling) this.scheduleEvents(extraUs);
      else {
        this.process.loop.startSocketCallback();
        this.process.run(event.cause, event.run, event.resource);
      }
    }
  }

  scheduleEvents(delayUs = 0): void {
    const cause = this.dueEvent()?.cause;
    if (cause === undefined) return;
    this.scheduled = this.process.loop.after(delayUs, cause, () => {
      this.scheduled = undefined;
      const event = this.dueEvent();
      this.process.loop.startSocketCallback();
      try {
        event?.resource.runInAsyncScope(event.run);
      } finally {
        this.scheduleEvents();
      }
    });
    this.scheduled.setRef(false);
  }

  write(bytes: Uint8Array, done: WriteCallback): void {
    const endpoint = this.usableEndpoint();
    const code = endpoint === undefined ? 'EBADF' : endpoint.connection.error;
    if (code !== undefined) return done(this.failure(code, 'write'));
    this.bytesWritten += bytes.length;
    this.awaitsReply = true;
    this.traffic?.add('client', bytes);
    this.process.system.host.recordOutput(this.label, bytes);
    this.narrate('write', { bytes });
    this.activity!.write(bytes);
    const count = endpoint!.connection.write(bytes);
    this.network.touch(endpoint!);
    if (count === bytes.length) return done();
    this.pendingWrite = { rest: bytes.subarray(count), done, resource: new AsyncResource('SimulatedWrite') };
    this.request.setOpen(true);
  }

  readStart(): number {
    this.setReading(true);
    this.scheduleEvents();
    return 0;
  }

  /** Restarts reading for a socket that takes over this handle. If the peer has closed, that socket gets EOF too. */
  resumeReading(): void {
    this.isReadFinished = false;
    this.reading = true;
    this.readStart();
  }

  readStop(): number {
    this.setReading(false);
    return 0;
  }

  useUserBuffer(buffer: Uint8Array): void {
    this.userBuffer = buffer;
  }

  /** Returns 1, which tells Node that the shutdown is already complete. That saves a turn. */
  shutdown(): number {
    const endpoint = this.usableEndpoint();
    if (endpoint === undefined) return 1;
    this.narrate('end');
    endpoint.connection.end();
    this.network.touch(endpoint);
    return 1;
  }

  close(done?: () => void): void {
    const { process, pendingWrite } = this;
    const endpoint = this.usableEndpoint();
    if (endpoint !== undefined) {
      this.narrate('close');
      this.activity?.close();
      this.network.close(endpoint);
    }
    if (!this.isClosed) {
      this.isClosed = true;
      this.setReading(false);
      this.request.setOpen(false);
      if (this.scheduled !== undefined) process.loop.cancel(this.scheduled);
      if (pendingWrite !== undefined)
        this.later('socket close', pendingWrite.resource, () => pendingWrite.done(systemError('ECANCELED', 'write')));
      this.closeSockets();
    }
    // The callback of a cancelled write must run first.
    if (done !== undefined)
      this.later('socket close', this.resource, done, pendingWrite === undefined ? 'close' : undefined);
  }

  reset(done: () => void): number {
    this.usableEndpoint()?.connection.abort();
    this.close(done);
    return 0;
  }

  setKeepAlive(isEnabled: boolean, delayS: number): number {
    const endpoint = this.usableEndpoint();
    if (endpoint === undefined) return 0;
    const idleS = delayS > 0 ? Math.max(delayS, KEEP_ALIVE_MIN_S) : KEEP_ALIVE_DEFAULT_S;
    endpoint.connection.keepAliveUs = isEnabled ? idleS * 1_000_000 : Infinity;
    this.network.touch(endpoint);
    return 0;
  }

  setNoDelay(): number {
    return 0;
  }

  ref(): void {
    this.reader.setRef(true);
  }

  unref(): void {
    this.reader.setRef(false);
  }

  hasRef(): boolean {
    return this.reader.hasRef;
  }

  /** Node's HTTP agent calls these three when it reuses a socket, so that callbacks see the new request's context. */
  asyncReset(): void {
    this.resource = new AsyncResource('SimulatedSocket');
  }

  getAsyncId(): number {
    return this.resource.asyncId();
  }

  getProviderType(): number {
    return 0;
  }

  protected nextEvent(): SocketEvent | undefined {
    if (this.endpoint === undefined) return undefined;
    const { pendingWrite, resource } = this;
    const { connection } = this.endpoint;
    if (this.isReading && connection.readableBytes > 0) return { cause: 'socket data', resource, run: this.readData };
    if (pendingWrite !== undefined && (pendingWrite.rest.length === 0 || connection.error !== undefined)) {
      const cause = pendingWrite.rest.length === 0 ? 'socket drain' : 'socket error';
      return { cause, resource: pendingWrite.resource, run: () => this.finishWrite(pendingWrite) };
    }
    if (!this.isReading || (!connection.hasPeerEnded && connection.error === undefined)) return undefined;
    return {
      cause: connection.hasPeerEnded ? 'socket end' : 'socket error',
      resource,
      run: () => this.finishReading(),
    };
  }

  private dueEvent(): SocketEvent | undefined {
    return this.scheduled !== undefined || this.isClosed || !this.process.isAlive ? undefined : this.nextEvent();
  }

  private usableEndpoint(): Endpoint | undefined {
    return this.isClosed || !this.process.isAlive ? undefined : this.endpoint;
  }

  private setReading(isReading: boolean): void {
    this.isReading = isReading && !this.isReadFinished && !this.isClosed;
    this.reader.setOpen(this.isReading);
  }

  private readonly readData = (): void => {
    const { random, socket, userBuffer } = this;
    const endpoint = this.endpoint!;
    const available = Math.min(endpoint.connection.readableBytes, userBuffer?.length ?? SEGMENT_BYTES);
    const isSplit = available > 1 && random.between(0, 99) < this.splitPercent;
    const count = isSplit ? this.partOf(available) : available;
    this.activity!.read(count);
    const bytes = endpoint.connection.read(count);
    this.network.touch(endpoint);
    if (isSplit) this.scheduleEvents(random.between(1, SPLIT_GAP_MAX_US));
    this.bytesRead += bytes.length;
    this.awaitsReply = false;
    this.traffic?.add('server', bytes);
    this.narrate('read', { bytes });
    refreshIdleTimeout(socket);
    try {
      if (userBuffer === undefined ? socket.push(Buffer.from(bytes.buffer)) : this.fill(userBuffer, bytes)) return;
    } finally {
      this.process.origins?.leave();
    }
    this.reading = false;
    this.readStop();
  };

  private partOf(available: number): number {
    return splitPoint(this.random, this.endpoint!.connection, available);
  }

  /** Delivers bytes to a socket that has the `onread` option. */
  private fill(buffer: Uint8Array, bytes: Uint8Array): boolean {
    const { socket } = this;
    buffer.set(bytes);
    const onRead = internalField<(count: number, buffer: Uint8Array) => unknown>(socket, 'kBufferCb');
    const result = onRead.call(socket, bytes.length, buffer);
    this.userBuffer = internalField<(() => Uint8Array) | null>(socket, 'kBufferGen')?.() ?? buffer;
    return result !== false;
  }

  private finishReading(): void {
    const { socket } = this;
    const { hasPeerEnded, error } = this.endpoint!.connection;
    this.isReadFinished = true;
    this.setReading(false);
    if (!hasPeerEnded) return void socket.destroy(this.failure(error!, 'read'));
    this.narrate('peer-end');
    refreshIdleTimeout(socket);
    socket.push(null);
    // A stream emits 'end' only when somebody reads from it.
    socket.read(0);
  }

  private continueWrite(): void {
    const { pendingWrite, endpoint } = this;
    if (pendingWrite === undefined || endpoint === undefined || endpoint.connection.error !== undefined) return;
    const count = endpoint.connection.write(pendingWrite.rest);
    pendingWrite.rest = pendingWrite.rest.subarray(count);
    if (count > 0) refreshIdleTimeout(this.socket);
  }

  private finishWrite({ rest, done }: PendingWrite): void {
    this.pendingWrite = undefined;
    this.request.setOpen(false);
    done(rest.length === 0 ? undefined : this.failure(this.endpoint!.connection.error!, 'write'));
  }

  private closeSockets(): void {
    // A connection that a server drops never gets a socket.
    if (Object.getOwnPropertySymbols(this).length === 0) return;
    const sockets = [...this.formerSockets, this.socket];
    sockets.forEach(cancelIdleTimeout);
    if (sockets.length > 1) for (const socket of sockets) socket.destroy();
  }

  private later(cause: string, resource: AsyncResource, run: () => void, phase?: 'close'): void {
    resource.runInAsyncScope(() => this.process.loop.after(0, cause, run, phase));
  }

  private failure(code: string, syscall: string): Error {
    this.narrate('error', { code });
    return systemError(code, syscall);
  }
}
