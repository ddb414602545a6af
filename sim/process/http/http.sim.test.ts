import { describe, expect, test } from 'vitest';
import { runRepeatably, withFault } from '../packages/repeat.fixture.js';
import { areCollected, processScenario, simulate, writeProject } from '../simulate.fixture.js';

const PRELUDE = `
  import http from 'node:http';
  import https from 'node:https';
  import net from 'node:net';
  import { once } from 'node:events';
  import { text } from 'node:stream/consumers';
  import { setTimeout as sleep } from 'node:timers/promises';
  const seconds = () => Math.round(performance.now() / 1000);`;

const scenarioOf = (main: string) => processScenario(writeProject({ 'main.mjs': PRELUDE + main }), { n1: 'main.mjs' });

describe('virtual time', () => {
  test("the Date header follows the server's clock", async () => {
    const n1 = `${PRELUDE}
      http.createServer((request, response) => response.end()).listen(80);
      for (const pauseMs of [0, 20_000]) {
        await sleep(pauseMs);
        const [{ headers }] = await once(http.get('http://localhost'), 'response');
        console.log(Math.abs(Date.now() - Date.parse(headers.date)) < 1100);
      }`;
    expect(await runRepeatably({ n1 })).toEqual(['true', 'true']);
  });

  test('files and events carry the virtual time', async () => {
    const n1 = `${PRELUDE}
      await sleep(7000);
      const form = new FormData();
      form.set('file', new Blob([]));
      const { File: Imported } = await import('node:buffer');
      const files = [new File([], 'a'), new Imported([], 'a'), form.get('file')];
      console.log(files.map((file) => file instanceof File && file.lastModified - Date.now()).join());
      console.log(new File([], 'a', { lastModified: 5 }).lastModified, new Event('a').timeStamp === performance.now());`;
    expect(await runRepeatably({ n1 })).toEqual(['0,0,0', '5 true']);
  });

  test("Node's default timeouts apply", async () => {
    const scenario = scenarioOf(`
      const server = http.createServer((request, response) => request.url === '/ok' && response.end()).listen(80);
      await sleep(10_000);
      async function raw(name, bytes) {
        const socket = net.connect(80);
        socket.write(bytes);
        console.log(name, (await text(socket)).split(' ')[1], seconds());
      }
      raw('idle', 'GET /ok HTTP/1.1\\r\\nHost: a\\r\\n\\r\\n');
      raw('headers', 'GET / HT');
      raw('body', 'PUT / HTTP/1.1\\r\\nHost: a\\r\\nContent-Length: 9\\r\\n\\r\\n');
      fetch('http://localhost').catch(({ cause }) => console.log(cause.code, Math.floor(seconds() / 10)));`);
    expect((await simulate({ ...scenario, healMs: 400_000 })).lines).toEqual([
      expect.stringMatching(/^idle 200 1[56]$/),
      'headers 408 90',
      'UND_ERR_HEADERS_TIMEOUT 31',
      'body 408 330',
    ]);
  });
});

test('HTTPS clients and servers need no certificates, and also talk to plain ones', async () => {
  const api = `${PRELUDE}
    const answer = (request, response) => response.end(String(request.socket.encrypted));
    http.createServer(answer).listen(443);
    https.createServer({ key: 'unused', cert: 'unused' }, answer).listen(8443);`;
  const client = `${PRELUDE}
    await sleep(100);
    for (const url of ['https://api', 'https://api:8443']) {
      const [response] = await once(https.get(url), 'response');
      console.log(response.socket.encrypted, await text(response), await (await fetch(url)).text());
    }`;
  expect(await runRepeatably({ api, client })).toEqual(['true undefined undefined', 'true true true']);
});

describe('isolation', () => {
  test('changes to classes, agents and web globals stay in their process', async () => {
    const before = [fetch, Response, Headers, Blob.prototype.stream];
    const program = `${PRELUDE}
      const classes = [http.IncomingMessage, http.OutgoingMessage, http.ServerResponse, http.ClientRequest, http.Server, http.Agent, https.Agent, Response];
      const objects = [...classes.map(({ prototype }) => prototype), http, http.globalAgent, https.globalAgent, fetch, Headers, Request];
      console.log(objects.filter((each) => each.isMarked).length);
      globalThis.Headers = { isMarked: true };
      Object.defineProperty(globalThis, 'Request', { value: { isMarked: true } });
      for (const each of objects) each.isMarked = true;
      http.createServer((request, response) => response.end(String(request.isMarked && response.isMarked))).listen(80).unref();
      const [response] = await once(http.get('http://localhost', { agent: false }), 'response');
      console.log(response.isMarked && Headers.isMarked && Request.isMarked, await text(response));`;
    expect((await runRepeatably({ n1: program, n2: program })).toSorted()).toEqual([
      '0',
      '0',
      'true true',
      'true true',
    ]);
    expect([fetch, Response, Headers, Blob.prototype.stream]).toEqual(before);
    expect(Object.getOwnPropertyDescriptor(globalThis, 'Response')).toMatchObject({ writable: true });
  });

  test('a process that crashes with open connections can be garbage collected', async () => {
    const heaps: WeakRef<object>[] = [];
    const [Ref, key] = [WeakRef, Symbol.for('http.test.remember')];
    Reflect.set(Math, key, (value: object) => heaps.push(new Ref(value)));
    const scenario = scenarioOf(`
      const server = http.createServer((request, response) => response.write('part')).listen(80);
      http.get('http://localhost', () => fetch('http://localhost').then(() => Math[Symbol.for('http.test.remember')](server)));`);
    await simulate(scenario, withFault('crash', 'n1', 1000, 1000)).finally(() => Reflect.deleteProperty(Math, key));
    // A thread keeps the processes of its latest run.
    await simulate(scenarioOf('await fetch("data:,")'));
    await expect.poll(() => areCollected(heaps)).toEqual([true, true]);
  });
});
