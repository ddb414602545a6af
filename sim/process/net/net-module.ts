// A process uses Node's own `net.Socket` and `net.Server`, and so do Node's `http` and `fetch`. Only the methods that
// would reach libuv are replaced.
import { Buffer } from 'node:buffer';
import type { LookupAddress } from 'node:dns';
import net, { type LookupFunction } from 'node:net';
import { hostModule, patchedModule, refusedFunction, type Exports } from '../host/host-modules.js';
import { currentProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { ClientHandle } from './client-handle.js';
import { ANY_V6 } from '../addresses.js';
import { refreshIdleTimeout, setIdleTimeout } from './idle-timeout.js';
import { Network } from './network.js';
import { internalSymbol, nativeHandlePrototypes, type NodeSocket, type WriteCallback } from './node-internals.js';
import { ServerHandle, TcpServerHandle } from './server-handle.js';
import { SocketHandle } from './socket-handle.js';

type Method = (this: unknown, ...args: unknown[]) => unknown;
type Chunk = { readonly chunk: string | Uint8Array; readonly encoding: BufferEncoding };
type ConnectOptions = Partial<net.TcpSocketConnectOpts & net.IpcSocketConnectOpts>;

const socketMethods = net.Socket.prototype as unknown as Record<string | symbol, Method>;
const serverMethods = net.Server.prototype as unknown as Record<string, Method>;
const real = {
  connect: socketMethods['connect']!,
  write: socketMethods['_writeGeneric']!,
  resetAndDestroy: socketMethods['resetAndDestroy']!,
  listen: serverMethods['_listen2']!,
};

const V6_ONLY_FLAG = 1;
/** Node passes this as the port of a Unix socket. */
const NO_PORT = -1;

export function netReplacements(): readonly Replacement[] {
  // `listen` loads this module on first use, and it must not see a process's globals.
  hostModule('cluster');
  return [
    [socketMethods, 'connect', connect],
    [socketMethods, '_writeGeneric', write],
    [socketMethods, 'resetAndDestroy', resetAndDestroy],
    [socketMethods, 'setTimeout', setIdleTimeout],
    [socketMethods, '_unrefTimer', refreshTimeout],
    [serverMethods, '_listen2', listen],
    ...nativeHandlePrototypes.map((prototype): Replacement => [prototype, 'open', refuseDescriptor]),
  ];
}

/** `new net.Socket({ fd })` would read, write and close the real descriptor with that number. */
function refuseDescriptor(): never {
  return currentProcess().refuse('a socket on a file descriptor', 'connect to a port or a path instead');
}

export function netModule(process: Process): Exports {
  const remedy = 'call server.listen() or net.connect() instead';
  // The real settings belong to the thread.
  const defaults = { autoSelectFamily: true, attemptTimeoutMs: 250 };
  return patchedModule('net', {
    getDefaultAutoSelectFamily: () => defaults.autoSelectFamily,
    setDefaultAutoSelectFamily: (value: boolean) => void (defaults.autoSelectFamily = value),
    getDefaultAutoSelectFamilyAttemptTimeout: () => defaults.attemptTimeoutMs,
    setDefaultAutoSelectFamilyAttemptTimeout: (value: number) => void (defaults.attemptTimeoutMs = value),
    _createServerHandle: refusedFunction(process, 'net._createServerHandle()', remedy),
    ...('BoundSocket' in net ? { BoundSocket: refusedFunction(process, 'net.BoundSocket', remedy) } : {}),
  });
}

/** Converts any of the signatures of `connect` to options and a listener. */
export function normalizeConnectArguments<T = ConnectOptions>(args: unknown[]): [T, (() => void) | null] {
  const { _normalizeArgs: normalize } = net as unknown as { _normalizeArgs: (args: unknown[]) => unknown };
  return (Array.isArray(args[0]) ? args[0] : normalize(args)) as [T, (() => void) | null];
}

export function setHandle(socket: NodeSocket, handle: SocketHandle): void {
  socketMethods[internalSymbol(socketMethods, 'kReinitializeHandle')]!.call(socket, handle);
  socket._peername = null;
}

function connect(this: NodeSocket, ...args: unknown[]): unknown {
  const [options, listener] = normalizeConnectArguments(args);
  if (this._handle === null || this.destroyed)
    setHandle(this, new ClientHandle(currentProcess(), Boolean(options.path)));
  const lookup = typeof options.lookup === 'function' ? singleAddress(options.lookup, options) : options.lookup;
  // To try a second address, Node would create a real handle.
  return real.connect.call(this, { ...options, lookup, autoSelectFamily: false }, listener);
}

/** Calls a program's own lookup function as Node would, and picks one address. Nodes have only IPv4 addresses. */
function singleAddress(
  lookup: LookupFunction,
  { autoSelectFamily, family, localAddress }: ConnectOptions,
): LookupFunction {
  const wantsAll = autoSelectFamily !== false && !family && !localAddress;
  return (host, options, done) =>
    lookup(host, wantsAll ? { ...options, all: true } : options, (error, found, foundFamily) => {
      if (!Array.isArray(found)) return done(error, found, foundFamily);
      const first: LookupAddress | undefined = found.find((each) => each.family === 4) ?? found[0];
      done(error, first?.address ?? '', first?.family);
    });
}

function write(this: NodeSocket, isList: boolean, data: unknown, encoding: BufferEncoding, done: WriteCallback): void {
  const handle = this._handle;
  // Node's version waits for the connection or reports the error.
  if (this.connecting || !(handle instanceof SocketHandle))
    return void real.write.call(this, isList, data, encoding, done);
  this._pendingData = null;
  refreshIdleTimeout(this);
  const bytes = isList ? Buffer.concat((data as Chunk[]).map(bytesOf)) : bytesOf({ chunk: data, encoding } as Chunk);
  handle.write(bytes, done);
}

function bytesOf({ chunk, encoding }: Chunk): Uint8Array {
  return typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
}

function resetAndDestroy(this: NodeSocket): unknown {
  // Node's version throws the error for a socket that is closed or is not a TCP socket.
  if (!(this._handle instanceof SocketHandle) || this._handle.isPipe) return real.resetAndDestroy.call(this);
  const reset = (): unknown => Object.assign(this, { resetAndClosing: true }).destroy();
  return this.connecting ? this.once('connect', reset) : reset();
}

function refreshTimeout(this: NodeSocket): void {
  refreshIdleTimeout(this);
}

function listen(this: { _handle: object | null }, given: string | null, port: number, ...rest: unknown[]): void {
  const process = currentProcess();
  const [, , fd, flags] = rest;
  const address = given ?? ANY_V6;
  if (typeof fd === 'number') this._handle = listenerWithFd(process, fd);
  else if (port === NO_PORT) this._handle = ServerHandle.forPath(process, address);
  else this._handle = new TcpServerHandle(process, address, port, (Number(flags) & V6_ONLY_FLAG) !== 0);
  real.listen.call(this, address, port, ...rest);
}

/** Serves `listen(server)`, which takes over the handle of another server. */
function listenerWithFd(process: Process, fd: number): object {
  const { listeners } = process.system.device(Network);
  const found = [...listeners].find((listener) => listener instanceof TcpServerHandle && listener.fd === fd);
  return found ?? process.refuse('listening on an inherited file descriptor', 'listen on a port or a path instead');
}
