import { expect, it } from 'vitest';
import { readText } from './read-text.js';

const TEXT = 'Müller\r\n😀 \ufffd';
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
const read = (bytes: Uint8Array): string => readText(bytes, (problem) => new RangeError(`a.txt: ${problem}`));

it.each([
  ['UTF-8', Buffer.from(TEXT)],
  ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${TEXT}`)],
  ['UTF-16LE', utf16(TEXT)],
  ['UTF-16BE', utf16(TEXT).swap16()],
])('reads %s', (_name, bytes) => expect(read(bytes)).toBe(TEXT));

it.each([
  ['Latin-1', Buffer.from('Müller', 'latin1')],
  ['half a character in UTF-8', Buffer.from('€').subarray(0, 2)],
  ['half a character in UTF-16', utf16('abc').subarray(0, 5)],
  ['a lone surrogate in UTF-16', utf16('a\ud800b')],
])("refuses %s with the caller's error", (_name, bytes) => {
  expect(() => read(bytes)).toThrow(
    new RangeError(
      'a.txt: not valid text: some bytes are neither UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8, or convert it: iconv -f LATIN1 -t UTF-8',
    ),
  );
});
