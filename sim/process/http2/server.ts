import { EventEmitter } from 'node:events';
import type http from 'node:http';
import type http2 from 'node:http2';
import type net from 'node:net';
import { hostModule } from '../host/host-modules.js';
import { currentProcess } from '../globals.js';
import { CODE, FLAG, PREFACE, TYPE, words, type Frame } from './frames.js';
import { decodeHeaders, type Headers } from './headers.js';
import { IncomingMessage } from './incoming-message.js';
import { ServerHttp2Stream } from './server-stream.js';
import { Http2Session, type SessionSocket } from './session.js';
import { requireOptionalObject, validator } from './validation.js';

type Options = http2.SecureServerOptions;
type Handler = (...args: unknown[]) => void;
type Server = net.Server & { timeout: number };

/** No method of HTTP/1.1 starts with as many bytes of the preface. */
const TELLING_BYTES = 3;

let socketKey: symbol | undefined;
let readHooks: object | undefined;

/** Node's request and response classes find a session's socket under an internal symbol. */
function findSocketKey(): symbol {
  const session = new Proxy({}, { get: (_target, key) => ({ remoteAddress: key }) });
  const stream = Object.assign(new EventEmitter(), { session });
  const { Http2ServerRequest } = hostModule<typeof http2>('http2');
  return new Http2ServerRequest(stream as never, {}, {}, []).socket.remoteAddress as unknown as symbol;
}

/**
 * A request calls an internal method of its stream when it is read or closed.
 * That method updates the native flow control, so a simulated stream gets an empty one.
 */
function findReadHooks(): object {
  const hooks: Record<PropertyKey, () => void> = {};
  const stream = new EventEmitter();
  const { Http2ServerRequest } = hostModule<typeof http2>('http2');
  const request = new Http2ServerRequest(stream as never, {}, {}, []);
  Object.setPrototypeOf(stream, new Proxy({}, { get: (_target, key) => (hooks[key] = () => undefined) }));
  request.emit('close');
  return hooks;
}

class ServerHttp2Session extends Http2Session {
  readonly #streamsMax: number;

  constructor(
    socket: SessionSocket,
    options: Options,
    readonly server: Server,
  ) {
    super(0, socket, options);
    this.#streamsMax = options.settings?.maxConcurrentStreams ?? Infinity;
    Reflect.set(this, (socketKey ??= findSocketKey()), socket);
  }

  reserve(request: Headers): ServerHttp2Stream {
    return this.#open(this.takeId(), request, true);
  }

  altsvc(): never {
    return currentProcess().refuse('session.altsvc()', 'send an Alt-Svc header instead');
  }

  origin(): never {
    return currentProcess().refuse('session.origin()', 'turn this feature off in the simulation');
  }

  protected accept(frame: Frame): void {
    const { id, flags, payload } = frame;
    if (this.closed) return this.multiplexer.send(TYPE.reset, 0, id, words(CODE.refused));
    this.lastPeerId = id;
    if ([...this.multiplexer.channels.keys()].filter((each) => each % 2 === 1).length >= this.#streamsMax)
      return this.multiplexer.send(TYPE.reset, 0, id, words(CODE.refused));
    const incoming = new IncomingMessage();
    if (!incoming.accepts(frame)) return this.multiplexer.send(TYPE.reset, 0, id, words(CODE.protocol));
    const { headers, raw } = decodeHeaders(payload);
    const stream = this.#open(id, headers, (flags & FLAG.endStream) !== 0, incoming);
    currentProcess().origins?.enterHttp(incoming, `${String(headers[':method'])} ${String(headers[':path'])}`);
    process.nextTick(() => this.emit('stream', stream, headers, flags, raw));
  }

  #open(id: number, request: Headers, hasPeerEnded: boolean, incoming = new IncomingMessage()): ServerHttp2Stream {
    readHooks ??= findReadHooks();
    const stream = Object.assign(new ServerHttp2Stream(this, request), readHooks, { endAfterHeaders: hasPeerEnded });
    this.streams.add(stream);
    stream.attach(id, { isOpen: true, hasPeerEnded, incoming });
    return stream;
  }
}

/**
 * Returns Node's own server, which turns streams into requests and responses, with simulated sessions. Node's secure
 * server would read its certificate, so the plain one takes its place.
 */
export function createServer(isSecure: boolean, first?: Options | Handler, second?: Handler): Server {
  if (typeof first !== 'function') requireOptionalObject('options', first);
  const [options, handler] = typeof first === 'function' ? [{}, first] : [{ ...first }, second];
  const server = hostModule<typeof http2>('http2').createServer(options, handler) as unknown as Server;
  const sessions = new Set<Http2Session>();
  const serve = (socket: SessionSocket): void => {
    const session = new ServerHttp2Session(socket, options, server);
    sessions.add(session.once('close', () => sessions.delete(session)));
    session.on('stream', (...args: unknown[]) => server.emit('stream', ...args));
    session.on('error', (error) => server.emit('sessionError', error, session));
    if (server.timeout > 0)
      session.setTimeout(server.timeout, () => server.emit('timeout', session) || session.destroy());
    server.emit('session', session);
  };
  server.removeAllListeners('connection');
  if (isSecure) addTls(server, options, serve);
  else server.on('connection', serve);
  beforeClose(server, () => sessions.forEach((session) => session.close()));
  return Object.assign(server, {
    updateSettings(settings: http2.Settings) {
      validator().settings(settings);
      options.settings = { ...options.settings, ...settings };
    },
  });
}

/** Simulated TLS has no handshake, so the client's first bytes tell which protocol it has chosen. */
function addTls(server: Server, options: Options, serve: (socket: SessionSocket) => void): void {
  const process = currentProcess();
  const secure = process
    .builtin<{ createServer(options: object): net.Server }>('tls')
    .createServer({ ...options, ALPNProtocols: ['h2'] });
  const http1 = process.builtin<typeof http>('http').createServer();
  const closeIdleConnections = (): void => http1.closeIdleConnections();
  for (const name of ['setSecureContext', 'addContext']) Reflect.set(server, name, Reflect.get(secure, name));
  beforeClose(Object.assign(server, { closeIdleConnections }), closeIdleConnections);
  server.on('connection', (socket) => secure.emit('connection', socket));
  server.on('secureConnection', (socket: SessionSocket & { alpnProtocol: string }) => {
    if (socket.alpnProtocol === 'h2') return serve(socket);
    if (options.allowHTTP1 !== true)
      return void (server.emit('unknownProtocol', socket) || socket.resume().end('HTTP/1.0 403 Forbidden\r\n\r\n'));
    for (const event of ['request', 'upgrade', 'connect', 'checkContinue', 'clientError'])
      if (server.listenerCount(event) > 0 && http1.listenerCount(event) === 0)
        http1.on(event, (...args) => server.emit(event, ...args));
    http1.emit('connection', socket);
  });
  secure.on('secureConnection', (socket: SessionSocket) => {
    const choose = (): void => {
      const start = socket.read(TELLING_BYTES) as Buffer | null;
      if (start === null) return;
      socket.off('readable', choose).unshift(start);
      const alpnProtocol = start.equals(PREFACE.subarray(0, TELLING_BYTES)) ? 'h2' : 'http/1.1';
      server.emit('secureConnection', Object.assign(socket, { alpnProtocol }));
    };
    socket.on('readable', choose).on('error', () => undefined);
  });
}

function beforeClose(server: Server, work: () => void): void {
  const close = server.close.bind(server);
  server.close = (callback) => {
    work();
    return close(callback);
  };
}
