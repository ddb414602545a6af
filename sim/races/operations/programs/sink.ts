// A sink is a server that stands for an outside service, such as a payment provider. This module runs inside its process,
// before its main module, and observes the requests that may change something. They are part of a trial's outcome.
// It also reports all bytes that are not HTTP/1, because those cannot be compared.
import { Buffer, isUtf8 } from 'node:buffer';
import { hash } from 'node:crypto';
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Server, Socket } from 'node:net';
import { observe } from '../../../process/observe.js';
import { comparedHeaders } from './headers.js';
import type { SinkBytes, SinkRequest } from './protocol.js';

const BODY_BYTES_MAX = 1024 * 1024;
/** HTTP defines these methods as reads. Such a request counts only if the sink replies that it has created something. */
const SAFE_METHODS = new Set(['GET', 'HEAD', 'OPTIONS']);
const CREATED = 201;

/** How many HTTP/1 requests each socket has carried. */
const requestCounts = new WeakMap<Socket, number>();
/** The servers whose TLS connections are already watched. */
const servers = new WeakSet<Server>();

subscribe('net.server.socket', (message) => {
  const { socket } = message as { readonly socket: Socket & { readonly server: Server } };
  watchBytes(socket);
  // With TLS, another socket takes over the connection.
  if (!servers.has(socket.server)) socket.server.prependListener('secureConnection', watchBytes);
  servers.add(socket.server);
});

/**
 * Reports a socket that receives bytes outside of HTTP/1. A socket has a `parser` while it speaks HTTP/1, which ends with an
 * upgrade to a WebSocket. Node passes all other bytes through `push`.
 */
function watchBytes(socket: Socket): void {
  const { localPort: port = 0 } = socket;
  const hasParser = (): boolean => Boolean(Reflect.get(socket, 'parser'));
  function noteBytes(): void {
    if (hasParser()) return;
    const requestCount = requestCounts.get(socket);
    // A server may look at the first bytes before it chooses a protocol.
    setImmediate(() => {
      if (!hasParser() && requestCounts.get(socket) === requestCount) observe<SinkBytes>({ type: 'sink-bytes', port });
    });
  }
  if (socket.readableLength > 0) noteBytes();
  const push = socket.push.bind(socket);
  socket.push = (chunk: unknown, encoding?: BufferEncoding): boolean => {
    if (chunk !== null) noteBytes();
    return push(chunk, encoding);
  };
}

/** The end of a long body counts through its digest. */
function textOf(body: Buffer): string {
  const start = body.toString(isUtf8(body) ? 'utf8' : 'latin1', 0, BODY_BYTES_MAX);
  return body.length > BODY_BYTES_MAX ? `${start} ${hash('sha256', body.subarray(BODY_BYTES_MAX))}` : start;
}

subscribe('http.server.request.start', (message) => {
  const { request, response } = message as { readonly request: IncomingMessage; readonly response: ServerResponse };
  const { method = '', url = '', headers, socket } = request;
  requestCounts.set(socket, (requestCounts.get(socket) ?? 0) + 1);
  // The server may change the headers before the body has arrived.
  const compared = comparedHeaders(headers);
  const chunks: Buffer[] = [];
  const report = (): void =>
    observe<SinkRequest>({
      type: 'sink-request',
      method,
      url,
      body: textOf(Buffer.concat(chunks)),
      isForm: headers['content-type']?.includes('urlencoded') === true,
      idempotencyKey: String(headers['idempotency-key'] ?? headers['x-idempotency-key'] ?? ''),
      headers: compared,
    });
  if (SAFE_METHODS.has(method)) return whenCreated(response, report);
  // Node drops the rest of a body once the server has responded, unless something reads it.
  Reflect.set(request, '_dump', () => request.resume());
  // The HTTP parser delivers the body through `push`, so this sees it without consuming it. Null is its end.
  const push = request.push.bind(request);
  request.push = (chunk: Buffer | null): boolean => {
    if (chunk === null) report();
    else chunks.push(Buffer.from(chunk));
    return push(chunk);
  };
});

/** Calls `listener` if the response gets the status 201. No event would fire if the caller has already given up. */
function whenCreated(response: ServerResponse, listener: () => void): void {
  const writeHead = response.writeHead.bind(response);
  Reflect.set(response, 'writeHead', (status: number, ...rest: unknown[]): unknown => {
    if (status === CREATED) listener();
    return Reflect.apply(writeHead, undefined, [status, ...rest]);
  });
}
