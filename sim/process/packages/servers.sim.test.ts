import { expect, test } from 'vitest';
import { runRepeatably, withFault } from './repeat.fixture.js';

const CLIENT = `
  import { setTimeout as sleep } from 'node:timers/promises';
  const post = (path, body) => fetch('http://api' + path, { method: 'POST', headers: { 'content-type': 'application/json' }, body });
  const show = async (response) => console.log(response.status, await response.text());
  await sleep(100);`;

test('express routes, parses bodies, serves files and handles errors, and loses its memory in a crash', async () => {
  const api = `
    import express from 'express';
    const items = [];
    express()
      .use(express.json())
      .use('/files', express.static('.'))
      .post('/items', (request, response) => response.status(201).json({ count: items.push(request.body) }))
      .get('/items/:index', async (request, response) => response.send(items[request.params.index].name))
      .use((error, request, response, next) => response.status(error.status ?? 500).send(error.name))
      .listen(80);`;
  const client = `${CLIENT}
    await show(await post('/items', '{"name":"pen"}'));
    await show(await post('/items', '{'));
    const first = await fetch('http://api/items/0');
    await show(first);
    await show(await fetch('http://api/items/0', { cache: 'no-cache', headers: { 'if-none-match': first.headers.get('etag') } }));
    await show(await fetch('http://api/files/package.json'));
    await sleep(5000);
    await show(await fetch('http://api/items/0'));`;
  expect(await runRepeatably({ api, client }, withFault('crash', 'api', 2000, 1000))).toEqual([
    '201 {"count":1}',
    '400 SyntaxError',
    '200 pen',
    '304 ',
    '200 {}',
    '500 TypeError',
  ]);
});

test('fastify validates, logs in virtual time and closes gracefully', async () => {
  const api = `
    import Fastify from 'fastify';
    import { setTimeout as sleep } from 'node:timers/promises';
    const app = Fastify({ logger: true });
    const body = { type: 'object', required: ['ms'], properties: { ms: { type: 'integer' } } };
    app.post('/wait', { schema: { body } }, (request) => {
      app.close().then(() => console.log('closed'));
      return sleep(request.body.ms, { waited: true });
    });
    await app.listen({ port: 80, host: '0.0.0.0' });`;
  const client = `${CLIENT}
    console.log((await (await post('/wait', '{}')).json()).code);
    await show(await post('/wait', '{"ms":7000}'));
    process.exit();`;
  const lines = await runRepeatably({ api, client });
  const logged = lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line));
  expect(lines.filter((line) => !line.startsWith('{'))).toEqual([
    'FST_ERR_VALIDATION',
    '200 {"waited":true}',
    'closed',
  ]);
  expect(logged.at(-1)).toMatchObject({
    msg: 'request completed',
    hostname: 'api',
    responseTime: expect.closeTo(7000, -1),
  });
});

test('ws compresses messages, answers pings and notices a dead server', async () => {
  const chat = `
    import { WebSocketServer } from 'ws';
    new WebSocketServer({ port: 80, perMessageDeflate: true }).on('connection', (socket, request) =>
      socket.on('message', (data) => socket.send(String(data).toUpperCase() + (request.socket.bytesRead < 2000))));`;
  const client = `${CLIENT}
    import { once } from 'node:events';
    import WebSocket from 'ws';
    const socket = new WebSocket('ws://chat');
    await once(socket, 'open');
    socket.send('ab'.repeat(50_000));
    const [reply] = await once(socket, 'message');
    console.log(socket.extensions, reply.length, String(reply).slice(-6));
    socket.ping('alive');
    console.log(String(await once(socket, 'pong')));
    socket.on('close', (code) => console.log(code));
    await sleep(5000);
    socket.ping();`;
  expect(await runRepeatably({ chat, client }, withFault('crash', 'chat', 2000, 1000))).toEqual([
    'permessage-deflate 100004 ABtrue',
    'alive',
    '1006',
  ]);
});
