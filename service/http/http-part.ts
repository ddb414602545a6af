import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { pipeline, Transform, type Readable } from 'node:stream';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { NodePart } from '../lifecycle/node-part.js';
import type { Gate } from './access/gate.js';
import { Listener, peerOf, REQUEST_MS, type Site } from './listener.js';
import { EVENTS_TYPE, findRoute, maxBodyBytesOf, plainText, type FoundRoute, type Reply, type Route } from './route.js';
import { ANY_ROLE } from '../client/roles.js';
import { MEMBER_HEADER } from '../control/member-headers.js';
import { LINES_TYPE } from '../control/wire.js';
import { isUtf8 } from 'node:buffer';
import { readText } from '../../runtime/node/read-text.js';
import { readBytes } from '../parsing/read-body.js';

const MAX_HEADER_BYTES = 16 * 1024;
const POLL_MS = 2_000;
const KEEP_ALIVE_MS = 60_000;
/** The headers of a stream of lines wait this long for the first line, so that both share a write. */
const FLUSH_HEADERS_MS = 50;
/** The idle timeout of a connection. It does not apply while the node is preparing a response. */
const SILENCE_MS = 70_000;

/** Security headers: a page may load only this node's own files, and cannot be framed by another site. */
const HEADERS = Object.freeze({
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
});

const TIMES = Object.freeze({
  maxHeaderSize: MAX_HEADER_BYTES,
  requestTimeout: REQUEST_MS,
  headersTimeout: REQUEST_MS,
  connectionsCheckingInterval: POLL_MS,
  keepAliveTimeout: KEEP_ALIVE_MS,
});

/** Serves the routes over HTTP. Starting rejects with a NodeSetupError if it cannot listen on the address. */
export function httpPart(site: Site, routes: readonly Route[]): NodePart {
  const { certificates, gate } = site;
  const respond = (request: IncomingMessage, response: ServerResponse): void => {
    // Ignore the idle timeout until the response has started, because a backup or membership change is slow.
    response.on('timeout', () => void (response.headersSent && response.destroy()));
    void replyTo(request, response, routes, gate, listener).then((reply) => send(reply, request, response));
  };
  const server =
    certificates === undefined
      ? createServer(TIMES, respond)
      : createSecureServer({ ...TIMES, ...certificates.current, handshakeTimeout: REQUEST_MS }, respond);
  server.setTimeout(SILENCE_MS);
  const listener = new Listener('http', server, site);
  return listener;
}

function replyTo(
  request: IncomingMessage,
  response: ServerResponse,
  routes: readonly Route[],
  gate: Gate,
  listener: Listener,
): Promise<Reply> {
  const { method = 'GET', url = '/', headers, socket } = request;
  const [path = '/', ...search] = url.split('?');
  const found = findRoute(routes, method, path);
  // Authenticate first, so that an unknown caller does not learn which routes exist.
  const { route, named }: FoundRoute =
    'status' in found ? { route: { path, purpose: 'read', role: ANY_ROLE, respond: () => found }, named: {} } : found;
  const peer = peerOf(socket);
  return gate.serve(route, {
    headers,
    peer,
    async read() {
      listener.keep(peer, response, route.remote !== undefined);
      const body = route.purpose === 'change' ? await readRequestBody(request, maxBodyBytesOf(route)) : '';
      if (typeof body !== 'string') return body;
      const query = readQuery(search.join('?'));
      return 'status' in query
        ? query
        : { named, query, body, type: headers['content-type'] ?? '', exchange: response };
    },
  });
}

function send(
  { status, type, body, headers, stream }: Reply,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const length = stream === undefined ? { 'content-length': Buffer.byteLength(body) } : {};
  // Close the connection instead of reading the rest of an oversized request.
  const ending = status === 413 ? { connection: 'close' } : {};
  // Without this header, nginx buffers the response.
  const unbuffered = type === EVENTS_TYPE || type === LINES_TYPE ? { 'x-accel-buffering': 'no' } : {};
  const own = { ...unbuffered, ...ending, ...length, 'content-type': type };
  response.writeHead(status, { ...HEADERS, [MEMBER_HEADER]: '1', ...headers, ...own });
  if (stream !== undefined && request.method !== 'HEAD' && !request.socket.destroyed) {
    return sendStream(stream, type, request, response);
  }
  stream?.destroy();
  response.end(body);
}

function sendStream(stream: Readable, type: string, { socket }: IncomingMessage, response: ServerResponse): void {
  // Listen on the socket: with HTTP pipelining, a queued response is not notified when the connection closes.
  const abandon = (): void => void stream.destroy();
  socket.setMaxListeners(0).once('close', abandon);
  stream.once('close', () => socket.off('close', abandon));
  // If the stream fails, the connection is closed. The headers may have been sent, so there is no other way to signal
  // the error.
  if (type === LINES_TYPE) return sendLines(stream, response);
  pipeline([stream, ...(type === EVENTS_TYPE ? [serverSentEvents()] : []), response], () => undefined);
}

/** Most of these responses are one short write. `pipeline` would cost more than that write. */
function sendLines(lines: Readable, response: ServerResponse): void {
  // The first line may be a result that takes hours. A blank line shows the client that the response is streamed.
  const headers = setTimeout(
    () => !lines.readableDidRead && !response.writableEnded && response.write('\n'),
    FLUSH_HEADERS_MS,
  );
  lines.once('close', () => {
    clearTimeout(headers);
    if (!response.writableEnded) response.destroy();
  });
  lines.on('error', () => undefined).pipe(response);
}

function serverSentEvents(): Transform {
  return new Transform({
    writableObjectMode: true,
    transform: (event, _encoding, done) => done(null, `data: ${JSON.stringify(event)}\n\n`),
  });
}

/** Resolves with the body of a request, or with an error response. */
async function readRequestBody(request: IncomingMessage, maxBytes: number): Promise<string | Reply> {
  const bytes = await readBytes(request, maxBytes);
  if (bytes === 'too-large') return plainText(413, `the request is larger than ${maxBytes} bytes; send less at a time`);
  if (bytes === 'cut-off')
    return plainText(408, 'the connection closed before the request was complete; send it again');
  try {
    return readText(bytes, (problem) => new Error(`the body is ${problem}`));
  } catch (error) {
    return plainText(400, (error as Error).message);
  }
}

/** Parses a query string, or returns an error response. URLSearchParams alone would silently replace invalid UTF-8. */
function readQuery(query: string): URLSearchParams | Reply {
  // Percent-encode raw non-ASCII bytes, which Node delivers as Latin-1 characters, so that they are checked too.
  const escaped = query.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
  const runs = escaped.match(/(?:%[\da-f]{2})+/gi) ?? [];
  const invalid = runs.find((run) => !isUtf8(Buffer.from(run.replaceAll('%', ''), 'hex')));
  if (invalid === undefined) return new URLSearchParams(escaped);
  return plainText(400, `query: ${invalid} is not UTF-8; percent-encode the UTF-8 bytes, as encodeURIComponent does`);
}
