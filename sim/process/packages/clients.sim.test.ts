import { expect, test } from 'vitest';
import { runRepeatably, withFault } from './repeat.fixture.js';

const api = `
  import { createServer } from 'node:http';
  import { text } from 'node:stream/consumers';
  import { gzipSync } from 'node:zlib';
  let failures = 2;
  const routes = {
    '/echo': async (request, response) => response.end(await text(request)),
    '/port': (request, response) => response.end(String(request.socket.remotePort)),
    '/moved': (request, response) => response.writeHead(302, { location: '/packed' }).end(),
    '/packed': (request, response) => response.writeHead(200, { 'content-encoding': 'gzip' }).end(gzipSync('{"ok":true}')),
    '/flaky': (request, response) => response.writeHead(failures-- > 0 ? 503 : 200).end(),
    '/silent': () => {},
  };
  for (const port of [80, 443]) createServer((request, response) => routes[request.url](request, response)).listen(port);`;

const CLIENT = `
  import { setTimeout as sleep } from 'node:timers/promises';
  const seconds = () => Math.round(performance.now() / 1000);
  await sleep(100);`;

test('undici pools connections, retries, and sets the dispatcher of the global fetch', async () => {
  const client = `${CLIENT}
    import { Agent, interceptors, Pool, request, setGlobalDispatcher } from 'undici';
    const pool = new Pool('http://api', { connections: 2 });
    const port = async () => (await pool.request({ method: 'GET', path: '/port' })).body.text();
    console.log(new Set(await Promise.all(Array.from({ length: 6 }, port))).size);
    const dispatcher = new Agent().compose(interceptors.retry({ minTimeout: 1000 }));
    console.log((await request('https://api/flaky', { dispatcher })).statusCode, seconds());
    const failure = ({ cause }) => console.log(cause.code, Math.floor(seconds() / 10));
    await fetch('http://api/silent', { dispatcher: new Agent({ headersTimeout: 10_000 }) }).catch(failure);
    setGlobalDispatcher(new Agent({ headersTimeout: 20_000 }));
    await fetch('http://api/silent').catch(failure);`;
  expect(await runRepeatably({ api, client })).toEqual([
    '2',
    '200 3',
    'UND_ERR_HEADERS_TIMEOUT 1',
    'UND_ERR_HEADERS_TIMEOUT 3',
  ]);
});

test('fetch follows redirects, sends forms, and fails while the server is down', async () => {
  const client = `${CLIENT}
    console.log(await (await fetch('https://api/moved')).json());
    const body = new FormData();
    body.set('file', new Blob(['contents']), 'a.txt');
    console.log(JSON.stringify(await (await fetch('http://api/echo', { method: 'POST', body })).text()));
    await fetch('http://api/silent', { signal: AbortSignal.timeout(3000) }).catch(({ name }) => console.log(name, seconds()));
    await sleep(7000);
    await fetch('http://api/echo').catch((error) => console.log(String(error)));
    await sleep(20_000);
    console.log((await fetch('http://api/echo')).status);`;
  expect(await runRepeatably({ api, client }, withFault('crash', 'api', 8000, 20_000))).toEqual([
    '{ ok: true }',
    expect.stringMatching(/^"-+formdata-undici-\d+.*a\.txt.*contents/),
    'TimeoutError 3',
    'TypeError: fetch failed',
    '200',
  ]);
});

test.each(['http', 'fetch'])('axios with its %s adapter posts, follows redirects and times out', async (adapter) => {
  const client = `${CLIENT}
    import axios from 'axios';
    const http = axios.create({ baseURL: 'https://api', adapter: '${adapter}', timeout: 4000 });
    console.log((await http.post('/echo', { id: 7 })).data, (await http.get('/moved')).data);
    await http.get('/flaky').catch((error) => console.log(error.response.status));
    await http.get('/silent').catch((error) => console.log(error.message, seconds()));`;
  expect(await runRepeatably({ api, client })).toEqual([
    '{ id: 7 } { ok: true }',
    '503',
    expect.stringMatching(/^timeout (of )?4000.* 4$/),
  ]);
});
