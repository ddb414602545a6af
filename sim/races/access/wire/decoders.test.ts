import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decoderFor } from '../connection.js';
import { valueText, type Exchange } from './exchange.js';

const decode = (client: string, server: string) => decoderFor(client)?.decode(client, server);
const int = (value: number, size = 4): string =>
  Buffer.from(Int32Array.of(value).buffer)
    .reverse()
    .toString('latin1', 4 - size);
const frame = (type: string, body = ''): string => type + int(body.length + 4) + body;
const values = (...list: string[]): string => int(list.length, 2) + list.map((one) => int(one.length) + one).join('');
const command = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
const linesOf = (exchanges: readonly Exchange[] = []): string[] =>
  exchanges.map(({ request, reply }) => `${request?.text ?? ''} → ${reply?.text ?? ''}`);
const BINARY = int(1, 2) + int(1, 2);
const execute = (id: number): string =>
  frame('B', `\0s\0${BINARY}${values(int(id))}${BINARY}`) + frame('E', `\0${int(0)}`);
const streamsOf = (...pairs: string[][]): string[] => [0, 1].map((side) => pairs.map((pair) => pair[side]).join(''));

const POSTGRES = streamsOf(
  [frame('', int(80_877_103)), 'S'],
  [frame('', `${int(3 << 16)}user\0app\0\0`) + frame('p', 'secret\0'), frame('R', int(3)) + frame('Z', 'I')],
  [frame('P', 's\0select n -- why\n from t where id = $1\0\0\0'), frame('1')],
  [frame('D', 'Ss\0'), frame('t', int(1, 2) + int(23))],
  [frame('H'), frame('T', `\0\x01n\0${'\0'.repeat(6)}${int(23)}${'\0'.repeat(8)}`)],
  [execute(1), frame('2') + frame('D', values(int(-7))) + frame('C', 'SELECT 1\0')],
  [execute(2), frame('2') + frame('E', 'SERROR\0C40001\0M\x1b[31mno\0\0')],
  [execute(3) + frame('S'), frame('Z', 'I') + frame('A', `${int(9)}jobs\0\xc3\xa9\0`)],
  [frame('Q', 'commit\0'), frame('C', 'COMMIT\0')],
);

const REDIS = streamsOf(
  [command('auth', 'secret'), '+OK\r\n'],
  [command('lrange', 'a b', '0', '-1'), command('message', '\xff\r\n')],
  [command('get', 'k'), '$-1\r\n'],
  [
    command('subscribe', 'a', 'b'),
    command('subscribe', 'a') + command('subscribe', 'b') + command('message', 'a', 'hi'),
  ],
  [command('unsubscribe'), command('unsubscribe', 'a') + command('unsubscribe', 'b')],
  [command('hgetall', 'h'), '>1\r\n+invalidate\r\n%1\r\n+f\r\n#t\r\n'],
  [command('blpop', 'q', '0'), '*2\r\n'],
);

test('pairs pipelined PostgreSQL statements with their results', () => {
  expect(linesOf(decode(...POSTGRES))).toEqual([
    '(request encryption) → OK',
    '(log in as app) → logged in',
    '(prepare) select n from t where id = $1 → OK',
    'select n from t where id = $1  [$1 = 1] → 1 row: (n = -7)',
    'select n from t where id = $1  [$1 = 2] → ERROR 40001: \\x1b[31mno',
    'select n from t where id = $1  [$1 = 3] → skipped after the error',
    " → notification on jobs: 'é'",
    'commit → ',
  ]);
});

test('pairs Redis commands with their replies, and not with published messages', () => {
  expect(linesOf(decode(...REDIS))).toEqual([
    'AUTH (arguments hidden) → OK',
    'LRANGE "a b" 0 -1 → ["message", \\xff0d0a]',
    'GET k → nil',
    'SUBSCRIBE a b → ["subscribe", "b"]',
    'UNSUBSCRIBE → ["unsubscribe", "b"]',
    'HGETALL h → {f: true}',
    'BLPOP q 0 → ',
    ' → ["message", "a", "hi"]',
    ' → [invalidate]',
  ]);
});

test.each([
  ['PostgreSQL', POSTGRES],
  ['Redis', REDIS],
])('a damaged or cut %s stream gives printable messages that lie within it', async (_name, streams) => {
  const damaged = (bytes: string) =>
    fc
      .tuple(fc.nat(bytes.length), fc.nat(255), fc.nat(2 * bytes.length))
      .map(([at, byte, end]) => (bytes.slice(0, at) + String.fromCharCode(byte) + bytes.slice(at + 1)).slice(0, end));
  const property = fc.property(damaged(streams[0]), damaged(streams[1]), (client, server) => {
    const exchanges = decode(client, server) ?? [];
    expect(linesOf(exchanges).join('')).not.toMatch(/\p{Cc}/u);
    return !exchanges.some(({ request, reply }) => request?.end > client.length || reply?.end > server.length);
  });
  await fc.assert(property, { numRuns: 1000 });
});

test('binary values are shown in hex, and long ones lose their middle', () => {
  expect(valueText(`${'\xff'.repeat(15)}\x01`, "'")).toBe(`\\x${'ff'.repeat(15)}01`);
  expect(valueText(`\0${'a'.repeat(98)}b`, "'")).toBe('\\x0061616161616161…6161616161616162 (100 bytes)');
});
