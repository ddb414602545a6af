import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RunningNode } from '../../runtime/node/index.js';
import { freePort } from '../../test-support/free-port.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { Gate } from './access/gate.js';
import { healthRoutes } from './health-routes.js';
import { httpPart } from './http-part.js';
import { MAX_CONNECTIONS, type Site } from './listener.js';
import { MAX_BODY_BYTES } from '../parsing/read-body.js';
import { plainText, type Route } from './route.js';

const read = (path: string, respond: Route['respond']): Route => ({ path, purpose: 'read', respond });
const rules = { host: '127.0.0.1', changes: true };

const logged: string[] = [];
const log = (_level: string, message: string): void => void logged.push(message);
const siteAt = (port: number): Site => ({ host: rules.host, port, gate: new Gate(rules, log), log });
const waiting: (() => void)[] = [];
let outage: string | undefined;
let part: NodePart;
let origin: string;

beforeEach(async () => {
  const port = await freePort();
  origin = `http://127.0.0.1:${port}`;
  const routes: readonly Route[] = [
    ...healthRoutes(() => outage),
    read('/greeting', () => plainText(200, 'hello')),
    read('/greeting/{name}', ({ named, query }) => plainText(200, `${named['name']} ${query.get('as')}`)),
    read('/slow', () => new Promise((resolve) => waiting.push(() => resolve(plainText(200, 'at last'))))),
    read('/broken', () => Promise.reject(new Error('no'))),
    { path: '/length', purpose: 'change', respond: ({ body }) => plainText(200, String(body.length)) },
  ];
  part = httpPart(siteAt(port), routes);
  await part.started?.(undefined as unknown as RunningNode);
});

afterEach(async () => {
  await part.close?.();
  outage = undefined;
});

describe('the HTTP server', () => {
  it('serves GET with a body, and HEAD without one', async () => {
    const page = await fetch(`${origin}/greeting?whatever`);
    expect([page.status, page.headers.get('content-type'), await page.text()]).toEqual([
      200,
      'text/plain; charset=utf-8',
      'hello\n',
    ]);
    const head = await fetch(`${origin}/greeting`, { method: 'HEAD' });
    expect([head.status, head.headers.get('content-length'), await head.text()]).toEqual([200, '6', '']);
  });

  it('reports whether the node is ready, and why not', async () => {
    expect((await fetch(`${origin}/health/ready`)).status).toBe(200);
    outage = '2 of 3 members are needed';
    const ready = await fetch(`${origin}/health/ready`);
    expect([ready.status, await ready.text()]).toEqual([503, '2 of 3 members are needed\n']);
    expect((await fetch(`${origin}/health/live`)).status).toBe(200);
  });

  it('rejects unknown paths and methods, and lists the valid ones', async () => {
    const missing = await fetch(`${origin}/nothing`);
    expect([missing.status, await missing.text()]).toEqual([404, expect.stringContaining('/greeting')]);
    const written = await fetch(`${origin}/greeting`, { method: 'POST', body: 'x' });
    expect([written.status, written.headers.get('allow')]).toEqual([405, 'GET, HEAD']);
  });

  it('passes path parameters and the query to the route', async () => {
    const page = await fetch(`${origin}/greeting/a%2Fb%20%3Cc%3E?as=x%3Fy`);
    expect(await page.text()).toBe('a/b <c> x?y\n');
    expect((await fetch(`${origin}/greeting/%ff`)).status).toBe(404);
  });

  it('sets a content security policy that forbids foreign scripts and framing', async () => {
    const policy = (await fetch(`${origin}/greeting`)).headers.get('content-security-policy');
    expect(policy).toMatch(/default-src 'none'.*frame-ancestors 'none'/);
  });

  it('rejects requests immediately if too many are in flight', async () => {
    const slow = Array.from({ length: 64 }, () => fetch(`${origin}/slow`));
    await expect.poll(() => waiting.length).toBe(64);
    const refused = await fetch(`${origin}/greeting`);
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([503, '1']);
    expect((await fetch(`${origin}/health/live`)).status).toBe(200);
    for (const go of waiting.splice(0)) go();
    expect((await Promise.all(slow)).every(({ status }) => status === 200)).toBe(true);
    expect((await fetch(`${origin}/greeting`)).status).toBe(200);
  });

  it('serves requests while silent clients hold all connections', async () => {
    const slow = fetch(`${origin}/slow`);
    await expect.poll(() => waiting.length).toBe(1);
    const silent = Array.from({ length: MAX_CONNECTIONS }, () => connect(Number(new URL(origin).port), rules.host));
    await Promise.all(silent.map((socket) => once(socket, 'connect')));
    expect((await fetch(`${origin}/greeting`)).status).toBe(200);
    waiting.pop()?.();
    expect((await slow).status).toBe(200);
    for (const socket of silent) socket.destroy();
  });

  it('serves requests while idle keep-alive clients hold all connections', async () => {
    for (let held = 0; held < MAX_CONNECTIONS; held++) {
      const socket = connect(Number(new URL(origin).port), '127.0.0.1').on('error', () => undefined);
      socket.write('GET /greeting HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n');
      await once(socket, 'data');
    }
    expect((await fetch(`${origin}/health/live`)).status).toBe(200);
  });

  it('accepts bodies up to the size limit', async () => {
    const send = (length: number): Promise<Response> =>
      fetch(`${origin}/length`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: 'x'.repeat(length),
      });
    expect(await (await send(MAX_BODY_BYTES)).text()).toBe(`${MAX_BODY_BYTES}\n`);
    expect((await send(MAX_BODY_BYTES + 1)).status).toBe(413);
  });

  it.each([
    ['Latin-1', Buffer.from('a\nMüller', 'latin1')],
    ['a truncated character', Buffer.from('€').subarray(0, 2)],
  ])('rejects a body in %s', async (_, body) => {
    const headers = { 'content-type': 'application/yaml' };
    const response = await fetch(`${origin}/length`, { method: 'POST', headers, body });
    expect([response.status, await response.text()]).toEqual([400, expect.stringContaining('not valid text')]);
  });

  it('reads a body in UTF-16 that has a byte order mark', async () => {
    const [headers, body] = [{ 'content-type': 'application/yaml' }, Buffer.from('\ufefftasks', 'utf16le')];
    expect(await (await fetch(`${origin}/length`, { method: 'POST', headers, body })).text()).toBe('5\n');
  });

  it('rejects a query that is not UTF-8', async () => {
    const queries = ['M%FCller', '%E2%82', 'M%C3%BCller', '100%', '%EF%BF%BD'];
    const responses = await Promise.all(queries.map((query) => fetch(`${origin}/greeting?key=${query}`)));
    expect(responses.map(({ status }) => status)).toEqual([400, 400, 200, 200, 200]);
  });

  it('logs a failing route, and keeps serving', async () => {
    expect((await fetch(`${origin}/broken`)).status).toBe(500);
    expect(logged).toContain('page-failed');
    expect((await fetch(`${origin}/greeting`)).status).toBe(200);
  });

  it('fails to start if the address is in use', async () => {
    const { port } = new URL(origin);
    const second = httpPart(siteAt(Number(port)), []);
    await expect(second.started?.(undefined as unknown as RunningNode)).rejects.toThrow('choose another address');
  });
});
