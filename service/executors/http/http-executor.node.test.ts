import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { brotliCompressSync, deflateRawSync, deflateSync, gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { WorkResult } from '../../../runtime/ports.js';
import type { HttpRequest } from '../../../scheduler/model/executors/executor-fields.js';
import type { WorkInput } from '../../../scheduler/model/executors/work.js';
import { HttpExecutor } from './http-executor.js';

let server: Server;
let origin: string;
const received: { readonly request: IncomingMessage; readonly body: string }[] = [];

const NAME = 'Müller';
const LINES = Array.from({ length: 600 }, (_, n) => `id${n * 7}\n`).join('');
const UTF_16 = Buffer.from(`\uFEFF${NAME}`, 'utf16le');
const ENCODED: Readonly<Record<string, readonly [headers: Record<string, string>, body: Buffer]>> = {
  latin: [{ 'content-type': 'text/plain; charset=ISO-8859-1' }, Buffer.from(NAME, 'latin1')],
  little: [{ 'content-type': 'text/plain;charset="utf-16"' }, UTF_16],
  big: [{ 'content-type': 'text/plain; charset=utf-16' }, Buffer.from(UTF_16).swap16()],
  unknown: [{ 'content-type': 'text/plain; charset=ours' }, Buffer.from(NAME)],
  gzip: [{ 'content-encoding': 'gzip' }, gzipSync(NAME)],
  deflate: [{ 'content-encoding': 'deflate' }, deflateSync(NAME)],
  brotli: [{ 'content-encoding': 'br' }, brotliCompressSync(NAME)],
  raw: [{ 'content-encoding': 'deflate' }, deflateRawSync(NAME)],
  misnamed: [{ 'content-encoding': 'uncompressed' }, Buffer.from(NAME)],
};
const firstHalf = (bytes: Buffer): Buffer => bytes.subarray(0, bytes.length / 2);
const UNREADABLE: typeof ENCODED = {
  'half-gzip': [{ 'content-encoding': 'gzip' }, firstHalf(gzipSync(LINES))],
  'half-deflate': [{ 'content-encoding': 'deflate' }, firstHalf(deflateRawSync(LINES))],
  'half-brotli': [{ 'content-encoding': 'br' }, firstHalf(brotliCompressSync(LINES))],
  'no-gzip': [{ 'content-encoding': 'gzip' }, Buffer.from(LINES)],
  'no-brotli': [{ 'content-encoding': 'br' }, Buffer.from(LINES)],
  twice: [{ 'content-encoding': 'gzip, br' }, brotliCompressSync(gzipSync(LINES))],
};
const OTHERS: typeof ENCODED = {
  euro: [{ 'content-type': 'text/plain; charset=windows-1252' }, Buffer.from([0x80, 0x35, 0x93, 0x41, 0x94])],
  'long-big': [
    { 'content-type': 'text/plain; charset=utf-16' },
    Buffer.from(`\uFEFF${LINES.repeat(9)}`, 'utf16le').swap16(),
  ],
};

beforeAll(async () => {
  server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => (body += String(chunk)));
    request.on('end', () => {
      received.push({ request, body });
      const status = Number(/\/(\d{3})/.exec(request.url ?? '')?.[1] ?? 200);
      if (request.url === '/silent') return;
      const encoded = { ...ENCODED, ...UNREADABLE, ...OTHERS }[request.url?.slice(1) ?? ''];
      if (encoded !== undefined) return void response.writeHead(200, encoded[0]).end(encoded[1]);
      if (request.url === '/long')
        return void response.end(Buffer.alloc(65 * 1024 * 1024, 'x').fill('y', 64.5 * 1024 * 1024));
      if (request.url === '/cut-gzip') {
        response.writeHead(200, { 'content-encoding': 'gzip' });
        return void response.write(firstHalf(gzipSync(LINES)), () => request.socket.destroy());
      }
      if (request.url === '/cut') return void request.socket.destroy();
      if (request.url?.endsWith('/half') === true) {
        return void response.writeHead(status, { 'content-length': 9 }).write('half', () => request.socket.destroy());
      }
      response.writeHead(status, status === 302 ? { location: '/elsewhere?signed=secret' } : {}).end(`said ${status}`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

afterAll(async () => {
  server.closeAllConnections();
  await new Promise((resolve) => server.close(resolve));
});

const simulate = { minDurationMs: 0, maxDurationMs: 0, exitCode: 0, failFirst: 0, effect: true };
const ids = {
  executionId: 'mail@5.1',
  taskId: 'mail',
  attempt: 2,
  fencingToken: 77,
  nominalMs: 5,
  timeoutMs: 1000,
  simulate,
};

function send(fields: Partial<HttpRequest>, allow: readonly string[] = [origin], step: Partial<WorkInput> = {}) {
  const executor = {
    kind: 'http',
    method: 'GET',
    url: origin,
    headers: {},
    body: '',
    done: ['2xx'],
    ...fields,
  } as const;
  let end: (result: WorkResult) => void = () => undefined;
  const result = new Promise<WorkResult>((resolve) => (end = resolve));
  const work = new HttpExecutor({ allow, maxOutputBytes: 100 }).run({ ...ids, ...step, executor }, (ended) =>
    end(ended),
  );
  return { result, work };
}

describe('an HTTP task', () => {
  it.each(Object.keys(ENCODED))('decodes the response according to its headers: %s', async (path) => {
    const url = `${origin}/${path}`;
    expect(await send({ url }).result).toEqual({ ok: true, value: { status: 200, output: NAME } });
    expect(await send({ url, method: 'HEAD' }).result).toEqual({ ok: true, value: { status: 200, output: '' } });
  });

  it.each(Object.keys(UNREADABLE))('stores no output if the body cannot be fully decompressed: %s', async (path) => {
    const value = { notKept: expect.stringMatching(/^the response (is not valid|uses an unsupported)/) as string };
    expect(await send({ url: `${origin}/${path}` }).result).toEqual({ ok: true, value });
  });

  it('fails if a compressed response is cut off', async () => {
    expect(await send({ url: `${origin}/cut-gzip` }).result).toMatchObject({ ok: false, mayHaveHappened: true });
  });

  it.each([
    ['euro', /^€5“A”$/],
    ['long-big', /left out\]\n[id\d\n]+id4193\n$/],
  ])('decodes the charset correctly, even when only the tail is kept: %s', async (path, output) => {
    const value = { output: expect.stringMatching(output) as string };
    expect(await send({ url: `${origin}/${path}` }).result).toMatchObject({ value });
  });

  it('sends what a function step returned as plain JSON, with bytes in base64 and without types', async () => {
    const bodyOf = async (step: Partial<WorkInput>): Promise<unknown> => {
      await send({ method: 'POST' }, [origin], step).result;
      return JSON.parse(received.at(-1)!.body);
    };
    const end = { state: 'SUCCEEDED', reason: '' } as const;
    const bytes = Uint8Array.of(104, 105);
    const stepsBefore = {
      file: { ...end, result: { bytes }, resultTypes: { bytes: 'Buffer' } },
      id: { ...end, result: '7', resultTypes: 'BigInt' },
    };
    expect(await bodyOf({ stepsBefore })).toEqual({
      file: { ...end, result: { bytes: 'aGk=' } },
      id: { ...end, result: '7' },
    });
    expect(await bodyOf({ stepsBefore, element: [bytes] })).toEqual(['aGk=']);
  });

  it('explains why a 2xx response counts as a failure', async () => {
    const error = expect.stringContaining('answered 200 OK (expected 409)');
    expect(await send({ done: ['409'] }).result).toMatchObject({ ok: false, error });
  });

  it('sends its own headers and body, plus the attempt headers', async () => {
    const { result } = send({
      method: 'POST',
      url: `${origin}/hook?a=b`,
      headers: { 'X-Kind': 'new' },
      body: 'žlutý',
    });
    expect(await result).toEqual({ ok: true, value: { status: 200, output: 'said 200' } });
    const { request, body } = received.at(-1)!;
    expect([request.method, request.url, body]).toEqual(['POST', '/hook?a=b', 'žlutý']);
    expect(request.headers).toMatchObject({
      'x-kind': 'new',
      'idempotency-key': 'mail@5.1',
      'orrery-attempt': '2',
      'orrery-fencing-token': '77',
    });
  });

  it.each([
    [
      '/500',
      ['2xx'],
      {
        ok: false,
        error: 'answered 500 Internal Server Error\nsaid 500',
        mayHaveHappened: true,
        classes: ['500', '5xx'],
      },
    ],
    ['/409', ['2xx', '409'], { ok: true, value: { status: 409, output: 'said 409' } }],
    [
      '/302',
      ['2xx'],
      { ok: false, error: 'answered 302 Found /elsewhere\nsaid 302', mayHaveHappened: true, classes: ['302', '3xx'] },
    ],
    ['/302', ['3xx'], { ok: true, value: { status: 302, output: 'said 302' } }],
    [
      '/cut',
      ['2xx'],
      {
        ok: false,
        error: expect.stringContaining('no answer: '),
        mayHaveHappened: true,
        classes: ['ECONNRESET', 'Error'],
      },
    ],
  ])('to %s with done = %j has the expected result', async (path, done, expected) => {
    expect(await send({ url: origin + path, done }).result).toEqual(expected);
  });

  it('is sent only to allowed origins', async () => {
    const before = received.length;
    const refused = { ok: false, error: expect.stringContaining('executors.http.allow'), mayHaveHappened: false };
    expect(await send({}, ['http://127.0.0.1:1', 'https://example.org']).result).toEqual(refused);
    expect(received).toHaveLength(before);
    expect(await send({}, ['*']).result).toMatchObject({ ok: true });
  });

  it('has no effect if the connection is refused', async () => {
    const nobody = createServer();
    await new Promise<void>((resolve) => nobody.listen(0, '127.0.0.1', resolve));
    const url = `http://127.0.0.1:${(nobody.address() as AddressInfo).port}/`;
    await new Promise((resolve) => nobody.close(resolve));
    expect(await send({ url }, ['*']).result).toMatchObject({ ok: false, mayHaveHappened: false });
  });

  it('may have had its effect if it times out waiting for the response', async () => {
    const before = received.length;
    const { result, work } = send({ url: `${origin}/silent` });
    await expect.poll(() => received.length).toBe(before + 1);
    work.expire('took longer than 1000 ms');
    expect(await result).toMatchObject({ ok: false, error: expect.stringContaining('1000 ms'), mayHaveHappened: true });
  });

  it('closes its connection and reports nothing when it is cancelled', async () => {
    const before = received.length;
    const { result, work } = send({ url: `${origin}/silent` });
    await expect.poll(() => received.length).toBe(before + 1);
    const closed = new Promise((resolve) => received.at(-1)!.request.socket.once('close', () => resolve('closed')));
    work.cancel();
    expect(await closed).toBe('closed');
    expect(await Promise.race([result, Promise.resolve('nothing')])).toBe('nothing');
  });
});

it('if the body is cut off, an error response keeps its status and a success response fails the attempt', async () => {
  expect(await send({ url: `${origin}/429/half` }).result).toMatchObject({ classes: ['429', '4xx'] });
  expect(await send({ url: `${origin}/200/half` }).result).toMatchObject({ error: 'no answer: aborted' });
});

it('stops reading a response after 64 MiB, and uses its status', async () => {
  const output = expect.stringMatching(/^\[67\d{6} bytes left out\]\nx{100}$/);
  expect(await send({ url: `${origin}/long` }).result).toMatchObject({ ok: true, value: { status: 200, output } });
});
