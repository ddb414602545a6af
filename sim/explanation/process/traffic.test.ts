import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Traffic } from './traffic.js';

const NAME = 'c1:32768->n1:80';
const UPGRADE = 'Connection: Upgrade\r\nUpgrade: websocket\r\n\r\n';

/** Sends each side's bytes in one write, and returns the texts of the messages. */
function textsOf(client: string | Buffer, server: string | Buffer): readonly string[] {
  const traffic = new Traffic();
  traffic.connect(NAME);
  traffic.accept(NAME);
  traffic.write(NAME, 'client', 'c1:1', Buffer.from(client));
  traffic.write(NAME, 'server', 'n1:1', Buffer.from(server));
  return traffic.transfers().map(({ text }) => text);
}

test('HTTP messages are shown without routine headers, and responses name their requests', () => {
  const requests = [
    'POST /a HTTP/1.1\r\nHost: n1\r\nIdempotency-Key: k1\r\nContent-Length: 5\r\n\r\né100',
    'HEAD /b HTTP/1.1\r\n\r\n',
    'GET /c HTTP/1.1\r\n\r\n',
    'GET /d HTTP/1.1\r\n\r\n',
  ];
  const responses = [
    'HTTP/1.1 100 Continue\r\n\r\n',
    'HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n3\r\n5%\n\r\n2\r\nok\r\n0\r\n\r\n',
    'HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n',
    'HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 3\r\n\r\nabc',
    'HTTP/1.0 500 Oops\r\n\r\nuntil the end',
  ];
  expect(textsOf(requests.join(''), responses.join(''))).toEqual([
    'POST /a [idempotency-key: k1] é100',
    'HEAD /b',
    'GET /c',
    'GET /d',
    '100 Continue (for POST /a)',
    '201 Created 5%\\nok (for POST /a)',
    '200 OK (for HEAD /b)',
    '200 OK (3 bytes of gzip) (for GET /c)',
    '500 Oops until the end (for GET /d)',
  ]);
});

test('a body that repeats the reason phrase is left out', () => {
  const response = 'HTTP/1.1 409 Conflict\r\nContent-Length: 8\r\n\r\nConflict';
  expect(textsOf('GET / HTTP/1.1\r\n\r\n', response)).toEqual(['GET /', '409 Conflict (for GET /)']);
});

test('WebSocket frames are unmasked', () => {
  const masked = Buffer.from([0x81, 0x82, 1, 2, 3, 4, 'h'.charCodeAt(0) ^ 1, 'i'.charCodeAt(0) ^ 2]);
  const long = Buffer.concat([Buffer.from([0x82, 126, 1, 0]), Buffer.alloc(256), Buffer.from([0x89, 0])]);
  const texts = textsOf(
    Buffer.concat([Buffer.from(`GET / HTTP/1.1\r\n${UPGRADE}`), masked]),
    Buffer.concat([Buffer.from(`HTTP/1.1 101 Switching Protocols\r\n${UPGRADE}`), long]),
  );
  expect(texts.filter((text) => text.startsWith('WebSocket'))).toEqual([
    'WebSocket hi',
    'WebSocket (256 bytes)',
    'WebSocket ping',
  ]);
});

test('a message is received in the step that reads its last byte', () => {
  const traffic = new Traffic();
  traffic.connect(NAME);
  traffic.accept(NAME);
  traffic.write(NAME, 'client', 'c1:1', Buffer.from('SET a 1\n'));
  traffic.write(NAME, 'client', 'c1:2', Buffer.from('GET a\n'));
  traffic.read(NAME, 'server', 'n1:1', Buffer.from('SET'));
  traffic.read(NAME, 'server', 'n1:2', Buffer.from(' a 1\nGE'));
  expect(traffic.transfers()).toEqual([
    {
      from: 'c1',
      to: 'n1',
      text: 'SET a 1',
      sentAt: 'c1:1',
      receivedAt: 'n1:2',
      splits: [{ step: 'n1:1', offset: 3, text: 'between "SET" and " a 1\\nGET a\\n"' }],
    },
    {
      from: 'c1',
      to: 'n1',
      text: 'GET a',
      sentAt: 'c1:2',
      splits: [expect.objectContaining({ step: 'n1:2', offset: 2 })],
    },
  ]);
});

test('any bytes become short texts of one line', async () => {
  const parts = [
    'GET / HTTP/1.1\r\n',
    'HTTP/1.1 200 OK\r\n',
    'Transfer-Encoding: chunked\r\n',
    'Content-Length: -4\r\n',
    UPGRADE,
    '\r\n',
    '-1\r\n',
    'f\r\n',
  ];
  const part = fc.oneof(
    fc.constantFrom(...parts).map((text) => Buffer.from(text)),
    fc.uint8Array({ maxLength: 500 }),
  );
  const stream = fc.array(part, { maxLength: 10 }).map((chunks) => Buffer.concat(chunks));
  await fc.assert(
    fc.property(stream, stream, (client, server) => {
      for (const text of textsOf(client, server)) expect(text).toMatch(/^[^\n]{1,2500}$/);
    }),
  );
});
