import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

/** `serve` starts a server on loopback. `raw` sends bytes, and returns all that comes back without the date. */
const PRELUDE = `
  import http from 'node:http';
  import net from 'node:net';
  import { once } from 'node:events';
  import { text } from 'node:stream/consumers';
  import { setTimeout as sleep } from 'node:timers/promises';
  const log = (...values) => console.log(JSON.stringify(values));
  async function serve(server) {
    await once(server.listen(0, '127.0.0.1').unref(), 'listening');
    const { port } = server.address();
    const raw = async (bytes) => {
      const socket = net.connect(port, '127.0.0.1');
      let received = '';
      // On a busy machine, a server may time out before it has read the bytes, and then resets the connection.
      socket.on('data', (chunk) => (received += chunk)).on('error', () => {}).write(bytes);
      await new Promise((resolve) => socket.on('close', resolve));
      return received.replace(/\\w+, \\d+ \\w+ \\d+ [\\d:]+ GMT/g, 'now');
    };
    return { server, port, raw, url: 'http://127.0.0.1:' + port };
  }
  const get = (...args) => new Promise((resolve, reject) => http.get(...args, resolve).on('error', reject));
  /** Records the names of the events that an object emits. */
  function watch(emitter, names, seen = []) {
    for (const name of names.split(' ')) emitter.on(name, (error) => seen.push(error?.code ?? name));
    return seen;
  }`;

const HTTP = {
  'events of a request and its response': `
    const seen = [];
    const { url } = await serve(http.createServer((request, response) => {
      watch(request.resume(), 'end close', seen);
      watch(response, 'finish close', seen);
      request.on('end', () => { response.addTrailers({ sum: '1' }); response.write('a'); response.end('b'); });
    }));
    const request = http.request(url, { method: 'PUT', agent: false, headers: { expect: '100-continue' } });
    const sent = watch(request, 'socket continue finish response close');
    request.on('continue', () => request.end('body'));
    const [response] = await once(request, 'response');
    const closed = once(request.socket, 'close');
    log(await text(response), response.trailers, response.complete);
    await closed;
    log(seen, sent);`,
  'bytes on the wire': `
    const answers = {
      '/set': (response) => response.setHeader('a', ['1', '2']).end('x'),
      '/object': (response) => response.writeHead(201, 'Made', { b: 1 }).end(),
      '/flat': (response) => response.writeHead(200, ['c', '1', 'Connection', 'keep-alive']).end(),
      '/pairs': (response) => response.writeHead(204, [['d', '1']]).end(),
      '/own': (response) => response.writeHead(200, { DATE: 'yesterday' }).end(),
      '/none': (response) => { response.removeHeader('date'); response.end(); },
      '/odd': (response) => { try { response.writeHead(200, ['e']); } catch ({ code }) { response.end(code); } },
    };
    const { raw } = await serve(http.createServer((request, response) => answers[request.url](response)));
    const pipelined = Object.keys(answers).map((path) => 'GET ' + path + ' HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n').join('');
    log(await raw(pipelined + 'GET /set HTTP/1.0\\r\\n\\r\\n'));
    log(await raw('nonsense\\r\\n'), await raw('GET /set HTTP/1.1\\r\\n\\r\\n'));`,
  'keep-alive and agents': `
    let connections = 0;
    const { url, server } = await serve(http.createServer((request, response) => response.end()).on('connection', () => connections++));
    const call = async (options) => { const response = await get(url, options); await text(response); await sleep(1); return response.req.reusedSocket; };
    log(await call({}), await call({}), await call({ agent: false }), connections);
    http.globalAgent = new http.Agent({ keepAlive: true, maxSockets: 2 });
    await Promise.all([{}, {}, {}, {}, {}].map(call));
    log(connections, Object.values(http.globalAgent.freeSockets)[0].length);
    await server[Symbol.asyncDispose]();
    log(server.listening);`,
  'a peer that dies': `
    const { url, server } = await serve(http.createServer(async (request, response) => {
      if (request.url === '/early') return request.socket.destroy();
      if (request.url === '/late') return response.write('part', () => server.closeAllConnections());
      response.flushHeaders();
      await text(request).catch(({ code }) => server.emit('abandoned', code, request.complete));
    }));
    await get(url + '/early').catch(({ code, message }) => log(code, message));
    const response = await get(url + '/late');
    const seen = watch(response.resume(), 'aborted error end close');
    await new Promise((resolve) => response.on('close', resolve));
    log(seen, response.complete);
    const upload = http.request(url, { method: 'POST' }, (reply) => reply.on('error', () => {}).destroy());
    upload.write('part');
    log(await once(server, 'abandoned'));
    await once(server.close(), 'close');
    await get(url).catch(({ code, syscall }) => log(code, syscall));`,
  timeouts: `
    const options = { headersTimeout: 40, requestTimeout: 80, connectionsCheckingInterval: 10 };
    const strict = await serve(http.createServer(options, () => {}));
    log(await strict.raw(''), await strict.raw('GET / HTTP/1.1\\r\\n'));
    strict.server.on('clientError', ({ code, message }, socket) => socket.end(code + message));
    log(await strict.raw('PUT / HTTP/1.1\\r\\nHost: a\\r\\nContent-Length: 9\\r\\n\\r\\n'));
    const silent = await serve(http.createServer(() => {}));
    const request = http.get(silent.url, { timeout: 20 }).on('timeout', () => request.destroy());
    log((await once(request, 'error'))[0].code);
    await get(silent.url, { signal: AbortSignal.timeout(20) }).catch(({ name }) => log(name));
    silent.server.setTimeout(20);
    await get(silent.url).catch(({ code }) => log(code));
    const brief = await serve(http.createServer({ keepAliveTimeout: 1, keepAliveTimeoutBuffer: 0 }, (_, response) => response.end()));
    log(await brief.raw('GET / HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n'));`,
  'closing a server': `
    const { url, port, server } = await serve(http.createServer((request, response) => request.url === '/idle' && response.end()));
    const accepted = [];
    server.on('connection', (socket) => accepted.push(socket));
    net.connect(port, '127.0.0.1').on('error', () => {});
    await once(server, 'connection');
    get(url + '/busy').catch(() => {});
    await once(server, 'request');
    await text(await get(url + '/idle'));
    server.close(() => log('closed'));
    log(accepted.map(({ destroyed }) => destroyed));
    server.closeAllConnections();`,
  'upgrade and CONNECT': `
    const { port, server } = await serve(http.createServer());
    const echo = (status) => (request, socket) => {
      socket.write('HTTP/1.1 ' + status + '\\r\\nConnection: upgrade\\r\\nUpgrade: echo\\r\\n\\r\\n');
      server.closeAllConnections();
      socket.pipe(socket);
    };
    server.on('upgrade', echo('101 Switching')).on('connect', echo('200 OK'));
    for (const [event, options] of [['upgrade', { headers: { connection: 'upgrade', upgrade: 'echo' } }], ['connect', { method: 'CONNECT', path: 'a:1' }]]) {
      const [response, socket] = await once(http.request({ host: '127.0.0.1', port, ...options }).end(), event);
      log(response.statusCode, await text(socket.end('hello')));
    }`,
  'classes and arguments': `
    import https from 'node:https';
    import { parse } from 'node:url';
    import { inherits } from 'node:util';
    import { ServerResponse } from '_http_server';
    function Old(listener) { http.Server.call(this, listener); }
    inherits(Old, http.Server);
    class Modern extends http.Server {}
    class Incoming extends http.IncomingMessage {}
    const answer = (request, response) => response.end([request.constructor.name, response instanceof http.OutgoingMessage].join());
    for (const server of [http.Server(answer), new Old(answer), new Modern({ IncomingMessage: Incoming }, answer)]) {
      const { url } = await serve(server);
      for (const args of [[url], [new URL(url), undefined], [parse(url)]]) {
        const response = await get(...args, ...(args.length === 1 && args[0] === url ? [{ agent: false }] : []));
        log(await text(response), response instanceof http.IncomingMessage, response.req instanceof http.ClientRequest);
      }
      log(server instanceof net.Server, server.constructor.name, server.keepAliveTimeout, server.headersTimeout, server.timeout);
      server.close();
    }
    log(https.Agent() instanceof http.Agent, https.globalAgent.protocol, ServerResponse === http.ServerResponse, Object.keys(https).sort());
    const mistakes = [() => http.createServer(1), () => http.createServer({ requestTimeout: -1 }), () => http.get('https://127.0.0.1'), () => https.get('http://127.0.0.1'), () => http.get({ agent: 1 })];
    for (const mistake of mistakes) try { mistake(); } catch ({ code }) { log(code); }`,
  'what proxy agents and got rely on': `
    import https from 'node:https';
    import { PassThrough } from 'node:stream';
    import { TLSSocket } from 'node:tls';
    for (const client of [http, https])
      client.request({ host: '127.0.0.1', agent: { addRequest: () => log(new Error().stack.includes('node:https:')) } });
    log(typeof new TLSSocket(new PassThrough())._handle._parentWrap.constructor);`,
  'diagnostics channels': `
    import { subscribe } from 'node:diagnostics_channel';
    for (const name of ['http.client.request.start', 'http.server.request.start', 'undici:request:create'])
      subscribe(name, ({ request }) => log(name, request.method));
    const { url } = await serve(http.createServer((request, response) => response.end()));
    await get(url);
    await fetch(url, { method: 'PUT' });
    process.exit();`,
  'an error in a handler, and AsyncLocalStorage': `
    import { AsyncLocalStorage } from 'node:async_hooks';
    const storage = new AsyncLocalStorage();
    const { url } = await serve(http.createServer((request, response) => {
      if (request.url === '/') return response.end();
      process.once('uncaughtException', ({ message }) => { log(message); request.socket.destroy(); });
      throw new Error('thrown');
    }));
    await get(url + '/throw').catch(({ code }) => log(code));
    for (const id of [1, 2])
      await new Promise((done) => storage.run(id, () => http.get(url, (response) => response.resume().on('close', () => done(log(storage.getStore()))))));
    process.exit();`,
};

const FETCH = {
  'requests and responses': `
    import zlib from 'node:zlib';
    const ports = new Set();
    const { url } = await serve(http.createServer(async (request, response) => {
      ports.add(request.socket.remotePort);
      if (request.url === '/moved') return response.writeHead(307, { location: '/' }).end();
      const body = JSON.stringify([request.method, { ...request.headers, host: 0 }, await text(request)]);
      response.writeHead(200, { 'content-encoding': 'br', 'set-cookie': ['a=1', 'b=2'] }).end(zlib.brotliCompressSync(body));
    }));
    const response = await fetch(new Request(url + '/moved', { method: 'POST', body: new URLSearchParams({ a: 1 }) }));
    log(response instanceof Response, response.redirected, response.headers.getSetCookie(), await response.clone().json(), (await response.blob()).size > 0);
    log(await (await fetch(url, { method: 'PUT', body: new Blob(['x'.repeat(70_000)]).stream(), duplex: 'half' })).json().then(([, headers, body]) => [headers, body.length]));
    ports.clear();
    for (let i = 0; i < 6; i++) await (await fetch(url)).text();
    log(ports.size < 3, (await fetch(url + '/moved', { redirect: 'manual' })).status, await (await fetch('data:,hello')).text());
    const form = new FormData();
    form.set('file', new File(['contents'], 'a.txt'));
    log(await (await new Response(form).formData()).get('file').text());
    process.exit();`,
  failures: `
    const { url, server } = await serve(http.createServer((request, response) => {
      if (request.url === '/early') request.socket.destroy();
      if (request.url === '/garbage') request.socket.end('garbage\\r\\n');
      if (request.url === '/part') response.write('part');
    }));
    const show = (error) => log(String(error), error.cause?.code);
    for (const path of ['/early', '/garbage']) await fetch(url + path).catch(show);
    await fetch(url, { signal: AbortSignal.timeout(20) }).catch(show);
    const controller = new AbortController();
    for (const interrupt of [() => controller.abort(), () => server.closeAllConnections()]) {
      const reader = (await fetch(url + '/part', controller.signal.aborted ? {} : controller)).body.getReader();
      await reader.read();
      interrupt();
      await (async () => { while (!(await reader.read()).done); })().catch(show);
    }
    const closed = await serve(http.createServer());
    await once(closed.server.close(), 'close');
    for (const target of [closed.url, 'relative']) await fetch(target).catch(show);
    process.exit();`,
  'WebSocket, where Node has it': `
    import { WebSocketServer } from 'ws';
    log(typeof WebSocket, typeof EventSource, typeof http.WebSocket);
    if (typeof WebSocket === 'function') {
      const { url, server } = await serve(http.createServer());
      new WebSocketServer({ server }).on('connection', (peer) => peer.on('message', (data) => { peer.send(data + '!'); peer.close(4000, 'done'); }));
      const socket = new WebSocket(url);
      socket.onopen = () => socket.send(new Blob(['hello']));
      socket.onmessage = (event) => log(event.data, event instanceof MessageEvent);
      socket.onclose = ({ code, reason, wasClean }) => log(code, reason, wasClean);
    }`,
};

describe.each(Object.entries({ 'node:http': HTTP, fetch: FETCH }))('%s behaves as on real Node', (_, programs) => {
  test.each(Object.entries(programs))('%s', async (_, program) => {
    const { real, simulated } = await runBothWays(PRELUDE + program);
    expect(real.exit).toBe(0);
    expect(simulated).toEqual(real);
  });
});
