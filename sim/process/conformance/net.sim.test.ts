import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

/** The order of events on two different sockets depends on timing, so each socket has a log of its own. */
const PRELUDE = `
  import net from 'node:net';
  import { once } from 'node:events';
  import { setTimeout as sleep } from 'node:timers/promises';
  const show = (...values) => console.log(JSON.stringify(values));
  const fields = (error) => [error.name, error.code, error.errno, error.syscall, error.address, error.message.replace(/:\\d{4,5}\\b/, ':PORT')];
  const thrown = (work) => { try { work(); } catch (error) { return [error.name, error.code]; } };
  const closed = (emitter) => new Promise((resolve) => emitter.once('close', resolve));
  /** Resolves to a socket's events once it has closed. Consecutive chunks are joined. */
  function watch(socket) {
    const log = [];
    socket.setEncoding('utf8');
    socket.on('data', (chunk) => log.at(-1)?.startsWith?.('data ') ? (log[log.length - 1] += chunk) : log.push('data ' + chunk));
    for (const event of ['connect', 'ready', 'end', 'finish', 'timeout']) socket.on(event, () => log.push(event));
    socket.on('error', (error) => log.push(fields(error)));
    return closed(socket).then((hadError) => [...log, hadError, socket.bytesRead, socket.bytesWritten, socket.readyState]);
  }
  async function listen(options, ...where) {
    const server = net.createServer(options).listen(...(where.length > 0 ? where : [0, '127.0.0.1']));
    await once(server, 'listening');
    return server;
  }
  async function pair(serverOptions = {}, clientOptions = {}) {
    const server = await listen(serverOptions);
    const client = net.connect({ port: server.address().port, host: '127.0.0.1', ...clientOptions });
    const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
    server.close();
    return [client, accepted];
  }
  async function exchange(name, act, ...options) {
    const sockets = await pair(...options);
    const logs = sockets.map(watch);
    await act(...sockets);
    show(name, ...(await Promise.all(logs)));
  }`;

const PROGRAMS = {
  'the ways to end a connection': `
    await exchange('end', (client) => client.end('bye'));
    await exchange('destroy', (client) => { client.write('bye'); client.destroy(); });
    await exchange('destroy with an error', (client) => client.destroy(new Error('mine')));
    await exchange('destroySoon', (client) => { client.write('bye'); client.destroySoon(); });
    await exchange('reset', (client) => client.resetAndDestroy());
    await exchange('half-close', async (client, server) => {
      client.end('request');
      await once(server, 'end');
      await sleep(5);
      server.end('response');
    }, { allowHalfOpen: true });
    await exchange('write after the end', async (client, server) => {
      server.end();
      client.on('end', () => process.nextTick(() => client.write('late')));
    });
    const controller = new AbortController();
    await exchange('signal', () => controller.abort(), {}, { signal: controller.signal });
    await exchange('timeout', async (client) => {
      await once(client.setTimeout(5), 'timeout');
      show(client.timeout, thrown(() => client.setTimeout(-1)), thrown(() => client.setTimeout('1')));
      client.end();
    });
    await exchange('cork', (client) => {
      client.cork();
      client.write('61', 'hex');
      client.write(new Uint8Array([98]));
      client.write('ü');
      client.uncork();
      client.setNoDelay().setKeepAlive(true, 1000).end();
    });

    const [writer, gone] = await pair({}, { allowHalfOpen: true });
    const log = watch(writer);
    gone.destroy();
    await once(writer, 'end');
    while (!writer.destroyed) { writer.write('anyone?'); await sleep(5); }
    show('write to a closed peer', (await log).slice(0, 3));

    const [sender, deaf] = await pair({ pauseOnConnect: true });
    const sent = watch(sender);
    sender.write('unread');
    await sleep(50);
    deaf.destroy();
    show('close with unread data', await sent);`,
  'connecting and listening': `
    const server = await listen({});
    const { port } = server.address();
    server.on('connection', (socket) => socket.pipe(socket));
    for (const args of [[port, '127.0.0.1'], [String(port), '127.0.0.1'], [{ port, family: 4 }], [{ port, host: 'mine', lookup: (_, { all }, done) => done(null, all && [{ address: '127.0.0.1', family: 4 }]) }]]) {
      const socket = new net.Socket();
      const log = watch(socket);
      socket.connect(...args, () => show(socket.remoteAddress, socket.remoteFamily, socket.remotePort === port, socket.localAddress, socket.localPort > 0, Object.keys(socket.address())));
      show(socket.connecting, socket.pending, socket.readyState, socket.write('early'), socket.bytesWritten);
      socket.end();
      show(await log);
      await once(socket.connect(port, '127.0.0.1'), 'connect');
      await closed(socket.end());
    }
    const failure = async (emitter) => fields((await once(emitter, 'error'))[0]);
    show(await failure(net.createServer().listen(port, '127.0.0.1')));
    show(thrown(() => server.listen(0)), thrown(() => net.connect(70000)), thrown(() => net.connect({})), thrown(() => net.createServer().listen(-1)));
    show(server.listening, server.address().address, server.address().family);
    await once(server.close(), 'close');
    show(server.listening, server.address(), await new Promise((done) => server.close((error) => done(error.code))));
    show(await watch(net.connect(port, '127.0.0.1')));
    show(await watch(net.connect(port, '127.0.0.1').destroy()));

    const limited = Object.assign(await listen({}), { maxConnections: 1 });
    const first = net.connect(limited.address().port, '127.0.0.1');
    const [accepted] = await once(limited, 'connection');
    show(accepted instanceof net.Socket, accepted.remoteAddress, accepted.localPort === limited.address().port, accepted.server === limited);
    const second = watch(net.connect(limited.address().port, '127.0.0.1'));
    show(Object.keys((await once(limited, 'drop'))[0]), await second, await new Promise((done) => limited.getConnections((_, count) => done(count))));
    limited.close(() => show('closed after its connection', accepted.destroyed));
    await sleep(5);
    first.end();
    await once(limited, 'close');

    const original = await listen({});
    const heir = await listen({}, original);
    heir.on('connection', (socket) => socket.end('inherited'));
    show(await watch(net.connect(original.address().port, '127.0.0.1')));
    heir.close();`,
  'Unix sockets': `
    const server = await listen({}, 'a.sock');
    server.on('connection', (socket) => socket.end(JSON.stringify([socket.remoteAddress, socket.address()])));
    const client = net.connect('./a.sock');
    show(server.address(), thrown(() => client.resetAndDestroy()), await watch(client));
    show(fields((await once(net.createServer().listen({ path: 'a.sock' }), 'error'))[0]));
    server.close();
    show(await watch(net.connect({ path: 'a.sock' })));`,
  'lookups that need no resolver': `
    import dns from 'node:dns';
    import { promisify } from 'node:util';
    show(await dns.promises.lookup('127.0.0.1'), await promisify(dns.lookup)('::1', { all: true }), await dns.promises.lookup('localhost', 4));
    show(thrown(() => dns.lookup(1, () => {})), thrown(() => dns.lookup('localhost')), dns.NOTFOUND, net.isIP('::1'), net.isIPv4('x'));
    dns.lookup('127.0.0.1', (...results) => show(results));
    show('a callback is never synchronous');`,
  'flow control': `
    const [writer, reader] = await pair();
    const chunk = Buffer.alloc(1 << 20, 'abcdefg');
    let written = 0;
    for (let isFlowing = true; isFlowing && written < 64 << 20; written += chunk.length)
      isFlowing = await Promise.race([new Promise((done) => writer.write(chunk, () => done(true))), sleep(200, false)]);
    show(writer.writableNeedDrain, writer.write(''), reader.readableLength < 1 << 18);
    let read = 0;
    reader.on('data', ({ length }) => (read += length));
    await once(writer, 'drain');
    await closed(writer.end());
    show(read === written);

    let text = '';
    const onread = { buffer: Buffer.alloc(3), callback: (count, buffer) => void (text += buffer.subarray(0, count)) };
    const [small, source] = await pair({}, { onread });
    source.end('into my own buffer');
    await closed(small);
    show(text);`,
  'AsyncLocalStorage, and what keeps a process running': `
    import { AsyncLocalStorage } from 'node:async_hooks';
    const storage = new AsyncLocalStorage();
    const seen = {};
    const note = (name) => () => void (seen[name] = storage.getStore() ?? null);
    const server = storage.run('listen', () => net.createServer((socket) => {
      note('connection')();
      socket.once('data', note('server data')).once('data', () => socket.end('x')).on('close', note('server close'));
    }).listen(0, '127.0.0.1', note('listening')));
    await once(server, 'listening');
    const client = storage.run('connect', () => net.connect(server.address().port, '127.0.0.1', note('connect')));
    for (const event of ['data', 'end', 'close']) client.on(event, note(event));
    await once(client, 'connect');
    storage.run('write', () => client.write('x', note('written')));
    await closed(client);
    await once(server.close(), 'close');
    show(Object.entries(seen).sort());

    (await listen({})).unref();
    for (const socket of await pair()) socket.setTimeout(60_000, () => show('timeout')).unref();
    process.on('exit', () => show('exit'));`,
};

describe('node:net behaves as on real Node', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (_name, program) => {
    const { real, simulated } = await runBothWays(PRELUDE + program);
    expect(real.exit).toBe(0);
    expect(simulated).toEqual(real);
  });
});
