import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeProject } from '../../../process/simulate.fixture.js';
import { operationsScenario } from '../scenario.js';
import { Lab } from '../trials/lab.js';

const SINK = `
  const respond = (request, response) => request.resume().on('end', () => response.end());
  require('http').createServer(respond).on('upgrade', (_, socket) => socket.resume().write(
    'HTTP/1.1 101 OK\\r\\nConnection: upgrade\\r\\nUpgrade: chat\\r\\n\\r\\n')).listen(80);
  require('https').createServer(respond).listen(443);
  require('http2').createSecureServer({ allowHTTP1: true }, respond).listen(444);
  require('http2').createServer(respond).listen(81);
  require('net').createServer((socket) => socket.resume().end('HTTP/1.0 200 OK\\r\\n\\r\\n')).listen(2525);
  require('tls').createServer((socket) => socket.resume()).listen(465);`;

const post = (url: string): string => `fetch('${url}', { method: 'POST', body: 'x'.repeat(200_000) })`;
const http2 = (url: string): string => `http2.connect('${url}').request({ ':method': 'POST' }).end('x')`;
/** By operation: its code, the requests that are compared, and what is not. */
const SENDS = {
  http: [post('http://out/a'), ['POST out/a'], []],
  https: [post('https://out/b'), ['POST out/b'], []],
  negotiated: [post('https://out:444/c'), ['POST out/c'], []],
  closing: ["http.request('https://out/d', { method: 'POST', agent: false }).end()", ['POST out/d'], []],
  smtp: ["net.connect(2525, 'out').resume().end('HELO shop')", [], ['out:2525']],
  handwritten: ["fetch('http://out:2525', { method: 'POST' }).catch(() => {})", [], ['out:2525']],
  tls: ["tls.connect(465, 'out').end('HELO shop')", [], ['out:465']],
  http2: [http2('http://out:81'), [], ['out:81']],
  secureHttp2: [http2('https://out:444'), [], ['out:444']],
  upgrade: [
    `http.get('http://out', { headers: { connection: 'upgrade', upgrade: 'chat' } }).on('upgrade', (_, socket) => socket.write('x'))`,
    [],
    ['out:80'],
  ],
};

async function withLab(
  files: object,
  servers: object,
  operations: readonly string[],
  use: (lab: Lab) => Promise<void>,
) {
  const folder = writeProject({
    ...files,
    'a.test.mjs': `import { simulateServers } from 'orrery/vitest';
      import net from 'node:net'; import tls from 'node:tls'; import http2 from 'node:http2'; import https from 'node:https'; import plain from 'node:http';
      const http = { get: plain.get, request: https.request };
      simulateServers('a', { operations: { ${operations.join()} } });`,
  });
  const lab = new Lab(operationsScenario({ file: join(folder, 'a.test.mjs'), test: 'a', index: 0 }, { servers }), 500);
  await use(lab).finally(() => lab.close());
}

test('all bytes that reach a sink are compared as HTTP/1 requests, or named as uncompared', async () => {
  const operations = Object.entries(SENDS).map(([name, [code]]) => `${name}: async () => void (await ${code})`);
  await withLab({ 'out.cjs': SINK }, { out: { module: './out.cjs', role: 'sink' } }, operations, async (lab) => {
    for (const [name, [, requests, names]] of Object.entries(SENDS)) {
      const { rows, uncompared, failure } = await lab.run({ operations: [name], waitsFully: true }, 'used');
      expect.soft([failure, rows.map((row) => row.name), uncompared], name).toEqual([undefined, requests, names]);
    }
  });
});

test("a replica's host name is masked, but data that looks like its id is not", async () => {
  const files = {
    'out.cjs': SINK,
    'shop.mjs': `import { hostname } from 'node:os'; import http from 'node:http'; import dns from 'node:dns/promises';
      await dns.lookup(hostname());
      const body = JSON.stringify({ host: hostname(), slug: 'shop-1' });
      http.createServer((_, response) => fetch('http://out', { method: 'POST', body }).then(() => response.end())).listen(80);`,
  };
  const servers = { out: { module: './out.cjs', role: 'sink' }, shop: { module: './shop.mjs', replicas: 2 } };
  await withLab(files, servers, ["open: () => fetch('http://shop')"], async (lab) => {
    const { rows } = await lab.run({ operations: ['open', 'open'], isAcross: true }, 'used');
    const value = { host: 'shop-replica-N', slug: 'shop-1' };
    expect(rows.map((row) => row.value)).toMatchObject([value, value]);
  });
});

test('a returned value counts with its maps, sets, big integers and cycles', async () => {
  const values = ['new Map([[1, N]])', 'new Set([N])', '[[[[[1n, N]]]]]', '((a) => (a.a = a))({ b: [[[[N]]]] })'];
  const operations = values.flatMap((value, index) =>
    [1, 2].map((n) => `get${index}${n}: () => ${value.replace('N', n)}`),
  );
  await withLab({}, {}, operations, async (lab) => {
    for (const [index, value] of values.entries()) {
      const { results } = await lab.run({ operations: [`get${index}1`, `get${index}2`] }, 'used');
      expect.soft(results[0].value, value).not.toBe(results[1].value);
    }
  });
});
