import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, type Server as HttpServer } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { connect, createServer as createTcpServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { DEFAULT_SIMULATE } from '../../../scheduler/model/task.js';
import type { AttemptResult } from '../../../scheduler/model/executors/work.js';
import { makeCertificates } from '../../certificates/make-certificates.js';
import { HttpExecutor, type HttpOptions } from './http-executor.js';
import { proxiesOf } from './http-proxy.js';

let pems: Record<'ca' | 'cert' | 'key', Buffer>;
const servers: Server[] = [];
const sockets: Socket[] = [];

beforeAll(() => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-http-'));
  makeCertificates(folder, [{ node: 'n1', hosts: [] }]);
  const read = (name: string): Buffer => readFileSync(join(folder, name));
  pems = { ca: read('ca.pem'), cert: read('n1.pem'), key: read('n1.key') };
  rmSync(folder, { recursive: true });
});
afterEach(() => {
  vi.restoreAllMocks();
  for (const socket of sockets.splice(0)) socket.destroy();
  for (const server of servers.splice(0)) server.close();
});

/** Returns the server's `host:port`. */
async function listen(server: Server): Promise<string> {
  servers.push(server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined))));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function trustOwnAuthority(): void {
  const { createSecureContext } = tls;
  vi.spyOn(tls, 'createSecureContext').mockImplementation((given) => createSecureContext({ ...given, ca: pems.ca }));
}

function post(url: string, options: Partial<HttpOptions> = {}) {
  const executor = { kind: 'http', method: 'POST', url, headers: {}, body: 'order', done: ['2xx'] } as const;
  const ids = { executionId: 'a=1', taskId: 'a', attempt: 1, fencingToken: 1, nominalMs: 0, timeoutMs: 1000 };
  let end: (result: AttemptResult) => void = () => undefined;
  const result = new Promise<AttemptResult>((resolve) => (end = resolve));
  const http = new HttpExecutor({ allow: [new URL(url).origin], maxOutputBytes: 100, ...options });
  return { result, work: http.run({ ...ids, executor, simulate: DEFAULT_SIMULATE }, end) };
}

const echo: RequestListener = (request, response) => request.pipe(response);
const replying = (bytes: string): Server => createTcpServer((socket) => socket.once('data', () => socket.end(bytes)));
const resetting = (): Server => createTcpServer((socket) => socket.once('data', () => socket.resetAndDestroy()));
const DONE = { ok: true, value: { status: 200, output: 'order' } };

describe('a request may have had its effect only if the connection was established', () => {
  it.each([
    ['a reset during the TLS handshake', 'https', resetting, false],
    ['a server that does not speak TLS', 'https', () => createServer(echo), false],
    ['an untrusted certificate', 'https', () => createSecureServer({ ...pems }, echo), false],
    ['a reset after the request', 'http', resetting, true],
    ['a response that is not HTTP', 'http', () => replying('220 hello\r\n'), true],
    ['a gateway timeout', 'http', () => replying('HTTP/1.1 504 Late\r\n\r\n'), true],
  ])('%s', async (_, scheme, server, mayHaveHappened) => {
    expect(await post(`${scheme}://${await listen(server())}/`).result).toMatchObject({ ok: false, mayHaveHappened });
  });

  it('a timeout during the TLS handshake', async () => {
    const { result, work } = post(`https://${await listen(createTcpServer())}/`);
    await vi.waitUntil(() => sockets.length > 0, 20_000);
    work.expire('took too long');
    expect(await result).toMatchObject({ ok: false, outcome: 'timed-out', mayHaveHappened: false });
  });
});

it.each([
  ['many cookies', `HTTP/1.1 200 OK\r\n${`set-cookie: a=${'x'.repeat(3900)}\r\n`.repeat(70)}\r\norder`],
  ['one long header', `HTTP/1.1 200 OK\r\nlink: ${'x'.repeat(100_000)}\r\n\r\norder`],
  ['bare line feeds', 'HTTP/1.1 200 OK\ncontent-length: 5\n\norder'],
  ['a control character in a header', 'HTTP/1.1 200 OK\r\nx-id: a\x01b\r\n\r\norder'],
  ['a folded header', 'HTTP/1.1 200 OK\r\nx-id: a\r\n b\r\n\r\norder'],
  ['bytes after its end', 'HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 5\r\n\r\norder and more'],
  ['bytes after its end, kept alive', 'HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\norder and more'],
  ['two lengths', 'HTTP/1.1 200 OK\r\ncontent-length: 5\r\ntransfer-encoding: chunked\r\n\r\n5\r\norder\r\n0\r\n\r\n'],
])('reads a response with %s', async (_, bytes) => {
  expect(await post(`http://${await listen(replying(bytes))}/`).result).toEqual(DONE);
});

describe.each(['http', 'https'])('through an %s proxy', (scheme) => {
  const AUTHORIZATION = `Basic ${btoa('me:p@ss')}`;

  /**
   * Starts a proxy that responds to plain requests itself. It opens tunnels to loopback if `status` is 200, and refuses
   * them otherwise.
   */
  async function startProxy(status = 200) {
    const seen: IncomingMessage[] = [];
    const server: HttpServer = scheme === 'http' ? createServer(echo) : createSecureServer({ ...pems }, echo);
    server.on('request', (request) => seen.push(request));
    server.on('connect', (request, socket) => {
      seen.push(request);
      socket.write(`HTTP/1.1 ${status} Whatever\r\n\r\n`);
      if (status !== 200) return;
      const upstream = connect(Number(request.url?.split(':')[1]), '127.0.0.1').on('error', () => undefined);
      sockets.push(upstream);
      socket
        .on('error', () => undefined)
        .pipe(upstream)
        .pipe(socket);
    });
    const url = `${scheme}://me:p%40ss@${await listen(server)}`;
    trustOwnAuthority();
    return { seen, findProxy: proxiesOf({ HTTP_PROXY: url, HTTPS_PROXY: url }) };
  }

  it('a plain request uses an absolute URL, and is still subject to the allow list', async () => {
    const host = await listen(resetting());
    const { seen, findProxy } = await startProxy();
    expect(await post(`http://${host}/a?b=c#d`, { findProxy }).result).toEqual(DONE);
    expect(await post(`http://${host}/`, { findProxy, allow: [] }).result).toMatchObject({ ok: false });
    expect(seen).toMatchObject([
      { url: `http://${host}/a?b=c`, headers: { host, 'proxy-authorization': AUTHORIZATION } },
    ]);
  });

  it('an HTTPS request uses a tunnel, and only the proxy gets its credentials', async () => {
    const arrived: IncomingMessage[] = [];
    const host = await listen(createSecureServer({ ...pems }, echo).on('request', (request) => arrived.push(request)));
    const { seen, findProxy } = await startProxy();
    expect(await post(`https://${host}/a`, { findProxy }).result).toEqual(DONE);
    expect(seen).toMatchObject([{ method: 'CONNECT', url: host, headers: { 'proxy-authorization': AUTHORIZATION } }]);
    expect(arrived.map(({ headers }) => [headers.host, headers['proxy-authorization']])).toEqual([[host, undefined]]);
  });

  it("the server's certificate is checked against the server's name", async () => {
    const host = (await listen(createSecureServer({ ...pems }, echo))).replace('127.0.0.1', '127.0.0.2');
    const { findProxy } = await startProxy();
    const classes = expect.arrayContaining(['ERR_TLS_CERT_ALTNAME_INVALID']) as string[];
    expect(await post(`https://${host}/`, { findProxy }).result).toMatchObject({ mayHaveHappened: false, classes });
  });

  it('a refused tunnel has no effect, and the error does not contain the password', async () => {
    const host = await listen(resetting());
    const { findProxy } = await startProxy(502);
    const error = expect.stringMatching(
      /^not sent: the proxy [\d.:]+ refused a tunnel to [\d.:]+ with status 502$/,
    ) as string;
    expect(await post(`https://${host}/`, { findProxy }).result).toMatchObject({ error, mayHaveHappened: false });
  });
});
