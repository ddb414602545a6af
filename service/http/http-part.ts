import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerResponse } from 'node:http';
import { createServer as createSecureServer, type Server as SecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { NodeSetupError } from '../../runtime/node/index.js';
import type { Log } from '../node/log.js';
import type { NodePart } from '../node/part.js';
import { refusalOf, type AccessRules } from './access.js';
import type { CertificateFiles } from '../certificates/certificate-files.js';
import { MAX_BODY_BYTES, readBody } from './request-body.js';
import { findRoute, plainText, type Page, type Route } from './route.js';

const MAX_CONNECTIONS = 100;
const MAX_UNDER_WAY = 64;
const MAX_HEADER_BYTES = 16 * 1024;
/** In which a request must have come whole. */
const REQUEST_MS = 10_000;
const LOOK_EVERY_MS = 2_000;
const KEEP_ALIVE_MS = 60_000;
/** In which something must move on a connection. Answers of the scheduler may take 20 s. */
const SILENCE_MS = 70_000;

/** Nothing but this node's own files is loaded or run, whatever stands in a page; no other site shows one in a frame. */
const HEADERS = Object.freeze({
  'cache-control': 'no-store',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
});

/** Serves the routes to those who may use them. Starting rejects with a NodeSetupError where the address cannot be had. */
export function httpPart(
  port: number,
  rules: AccessRules,
  routes: readonly Route[],
  log: Log,
  certificates?: CertificateFiles,
): NodePart {
  let underWay = 0;
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    underWay += 1;
    const page = await (underWay > MAX_UNDER_WAY ? busy() : pageFor(request, rules, routes, log));
    underWay -= 1;
    send(page, response);
  };
  const server = serverOf(certificates, (request, response) => void answer(request, response));
  server.maxConnections = MAX_CONNECTIONS;
  server.setTimeout(SILENCE_MS);
  return {
    async started() {
      await listen(server, rules.host, port);
      // A connection that cannot be accepted, for want of descriptors, concerns nobody else.
      server.on('error', () => undefined);
      const scheme = certificates === undefined ? 'http' : 'https';
      log('info', 'http-listens', { scheme, address: `${rules.host}:${(server.address() as AddressInfo).port}` });
    },
    reload: () => certificates?.look(),
    async close() {
      certificates?.close();
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    },
  };
}

const TIMES = Object.freeze({
  maxHeaderSize: MAX_HEADER_BYTES,
  requestTimeout: REQUEST_MS,
  headersTimeout: REQUEST_MS,
  connectionsCheckingInterval: LOOK_EVERY_MS,
  keepAliveTimeout: KEEP_ALIVE_MS,
});

/** Connections that are open keep the certificate that they began with. */
function serverOf(certificates: CertificateFiles | undefined, answer: RequestListener): Server | SecureServer {
  if (certificates === undefined) return createServer(TIMES, answer);
  const server = createSecureServer({ ...TIMES, ...certificates.current, handshakeTimeout: REQUEST_MS }, answer);
  certificates.follow((certificate) => server.setSecureContext(certificate));
  return server;
}

function listen(server: Server | SecureServer, host: string, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', ({ message }) =>
      reject(new NodeSetupError(`http: cannot listen at ${host}:${port}: ${message}; name another address`)),
    );
    server.listen(port, host, resolve);
  });
}

function busy(): Page {
  return {
    ...plainText(503, `${MAX_UNDER_WAY} requests are under way; ask again later`),
    headers: { 'retry-after': '1' },
  };
}

function send({ status, type, body, headers }: Page, response: ServerResponse): void {
  const length = Buffer.byteLength(body);
  // What is left of a request that was refused is not read.
  const ending = status === 413 ? { connection: 'close' } : {};
  response.writeHead(status, { ...HEADERS, ...headers, ...ending, 'content-type': type, 'content-length': length });
  response.end(body);
}

async function pageFor(
  request: IncomingMessage,
  rules: AccessRules,
  routes: readonly Route[],
  log: Log,
): Promise<Page> {
  const { method = 'GET', url = '/', headers } = request;
  const [path = '/', ...query] = url.split('?');
  const found = findRoute(routes, method, path);
  // Who may not read is not told either what there would be.
  if ('status' in found) return refusalOf(rules, 'read', headers) ?? found;
  const { route, named } = found;
  const refusal = refusalOf(rules, route.purpose, headers);
  if (refusal !== undefined) return refusal;
  const body = route.purpose === 'change' ? await readBody(request) : '';
  if (body === undefined) return plainText(413, `a request may have ${MAX_BODY_BYTES} bytes; send less at a time`);
  try {
    const type = headers['content-type'] ?? '';
    return await route.answer({ named, query: new URLSearchParams(query.join('?')), body, type });
  } catch (error) {
    log('error', 'page-failed', { path: route.path, error: String(error) });
    return plainText(500, 'this page could not be made; the log of the node says why');
  }
}
