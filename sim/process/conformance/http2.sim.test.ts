import { expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const PRELUDE = `
  import http2 from 'node:http2'; import { once } from 'node:events'; import { text, buffer } from 'node:stream/consumers';
  import { setTimeout as sleep } from 'node:timers/promises'; import fs from 'node:fs';
  const sorted = (value) => (value && typeof value === 'object' && !Array.isArray(value) ? Object.fromEntries(Object.entries(value).sort()) : value);
  const log = (...values) => console.log(JSON.stringify(values, (key, value) => (/^(date|:authority)$/.test(key) ? typeof value : sorted(value))));
  const closed = (emitter) => new Promise((resolve) => emitter.on('close', resolve));
  async function connected(server, use, options) {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const client = http2.connect('http://127.0.0.1:' + server.address().port, options);
    await use(client, server);
    client.close();
    await new Promise((resolve) => server.close(resolve));
  }
  /** Resolves to everything that a stream emits. */
  async function story(stream) {
    const events = []; let body = '';
    for (const name of ['response', 'push', 'headers', 'trailers', 'continue', 'aborted']) stream.on(name, (headers) => events.push([name, headers]));
    stream.on('data', (chunk) => (body += chunk)).on('error', ({ code, message }) => events.push([code, message]));
    await closed(stream);
    return [events, body, stream.rstCode, stream.id];
  }`;

const PROGRAMS = {
  'requests and responses': `
    await connected(http2.createServer(async (request, response) => {
      if (request.url === '/unread') return response.end('early');
      log(request.method, request.headers, await text(request), request.trailers, request.socket.remoteAddress);
      response.statusCode = request.url === '/empty' ? 204 : 201;
      response.setHeader('set-cookie', ['a=1', 'b=2']);
      response.addTrailers({ sum: '3' });
      if (request.method === 'POST') response.write('first ');
      response.end('last');
    }), async (client) => {
      for (const headers of [{ cookie: ['a', 'b'], Many: [1, 2] }, { ':method': 'HEAD' }, { ':path': '/empty' }, { long: 'x'.repeat(20_000) }])
        log(await story(client.request(headers)));
      const post = client.request({ ':method': 'POST', expect: '100-continue' }, { waitForTrailers: true });
      post.on('continue', () => post.end('body')).on('wantTrailers', () => post.sendTrailers({ done: 'yes' }));
      log(await story(post));
      const endless = client.request({ ':method': 'POST', ':path': '/unread' });
      endless.write('more follows');
      log(await story(endless));
      for (const wrong of [{ connection: 'close' }, { ':wrong': 1 }, { 'content-type': ['a', 'b'] }])
        try { client.request(wrong); } catch ({ code, message }) { log(code, message); }
    });`,
  'flow control and limits': `
    let open = 0, most = 0;
    const server = http2.createServer({ settings: { maxConcurrentStreams: 2, initialWindowSize: 20_000 } });
    await connected(server.on('stream', (stream) => {
      most = Math.max(most, ++open);
      stream.on('end', () => open--).pipe(stream);
    }), async (client) => {
      log((await once(client, 'remoteSettings'))[0]);
      const bytes = Buffer.alloc(700_000, 'abcdefg');
      const streams = [1, 2, 3, 4].map(() => client.request({ ':method': 'POST' }).end(bytes));
      await sleep(100);
      log(streams.map((stream) => stream.writableFinished));
      log((await Promise.all(streams.map(buffer))).map((echo) => echo.equals(bytes)), most);
      await new Promise((done) => client.ping(Buffer.from('12345678'), (error, ms, payload) => done(log(error, typeof ms, payload))));
    });`,
  'resets and timeouts': `
    let served;
    await connected(http2.createServer().on('stream', (stream, { act }) => {
      served = story(stream);
      if (act === 'refuse') stream.close(7);
      else if (act === 'throw') stream.destroy(new Error('broken'));
      else stream.respond();
    }), async (client) => {
      for (const act of ['refuse', 'throw']) log(await story(client.request({ act })), await served);
      const slow = client.request().on('response', () => slow.setTimeout(20, () => slow.close(8)));
      log(await story(slow), await served);
      const controller = new AbortController();
      log(await story(client.request({}, { signal: controller.signal }).on('response', () => controller.abort())), await served);
    });`,
  'the ways to end a session': `
    for (const how of ['close', 'destroy', 'error', 'socket']) {
      let socket;
      await connected(http2.createServer().on('connection', (accepted) => (socket = accepted)).on('stream', async (stream) => {
        const { session } = stream.on('error', () => {});
        stream.write('part');
        for (const _ of [1, 2]) await new Promise((done) => session.ping(done));
        if (how === 'close') { session.close(); stream.end(' and rest'); }
        else if (how === 'socket') socket.destroy();
        else session.destroy(how === 'error' ? new Error('broken') : undefined);
      }), async (client) => {
        client.once('goaway', (code, last) => log('goaway', code, last)).on('error', ({ code }) => log(code));
        log(how, await Promise.all([story(client.request()), closed(client)]));
        try { log('emits', (await once(client.request(), 'error'))[0].code); } catch ({ code }) { log(code); }
      });
    }
    const gone = http2.createServer().listen(0, '127.0.0.1');
    await once(gone, 'listening');
    const { port } = gone.address();
    await new Promise((done) => gone.close(done));
    const refused = http2.connect('http://127.0.0.1:' + port);
    log((await Promise.all([refused, refused.request()].map((each) => once(each, 'error')))).map(([{ code }]) => code));`,
  'pushes and files': `
    fs.writeFileSync('page.txt', 'a page of text');
    await connected(http2.createServer().on('stream', (stream) => {
      stream.pushStream({ ':path': '/style' }, (_, pushed) => pushed.respondWithFile('missing', {}, { onError: ({ code }) => pushed.end(code) }));
      stream.respondWithFile('page.txt', { 'content-type': 'text/plain' }, { offset: 2, length: 4 });
    }), async (client) => {
      const pushed = new Promise((done) => client.on('stream', async (stream, headers) => done([headers[':path'], await story(stream)])));
      log(await story(client.request()), await pushed);
    });`,
};

test.each(Object.entries(PROGRAMS))('%s', async (_name, program) => {
  const { real, simulated } = await runBothWays(PRELUDE + program);
  expect(real.exit).toBe(0);
  expect(simulated).toEqual(real);
});
