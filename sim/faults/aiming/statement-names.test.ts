import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { statementNames } from './statement-names.js';

const message = (type: string, body: string): string =>
  `${type}\0\0${String.fromCharCode((body.length + 4) >> 8, (body.length + 4) & 255)}${body}`;
const command = (...words: string[]): string =>
  `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;

it.each([
  [
    'postgres',
    [
      message('', '\0\x03\0\0user\0app\0\0'),
      message('P', 's1\0/* from x */ update "public"."accounts" set a = $1\0\0\0'),
      message('Q', `select 'from y' from users where a = '${'Q'.repeat(20_000)}'\0`),
      message('B', '\0s1\0\0\0'),
      message('Q', 'commit\0'),
    ],
    ['UPDATE accounts', 'SELECT users', 'UPDATE accounts', 'COMMIT'],
  ],
  [
    'redis',
    [command('auth', 'secret'), command('set', 'lock:17', command('GET').repeat(2_000)), command('exec')],
    ['AUTH', 'SET lock:*', 'EXEC'],
  ],
] as const)('names the statements of %s however the stream is split', async (kind, messages, expected) => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: 1, max: 40 }), { size: 'medium' }), (lengths) => {
      const [names, stream] = [statementNames(kind), messages.join('')];
      let offset = 0;
      expect(
        [...lengths, 17_000, Infinity].flatMap((length) => names.read(stream.slice(offset, (offset += length)))),
      ).toEqual(expected);
    }),
  );
});
