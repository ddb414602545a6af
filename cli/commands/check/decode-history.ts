import { TextDecoder } from 'node:util';
import { HistoryError } from '../../../sim/checkers/histories/index.js';

const NAMES = { 'utf-8': 'UTF-8', 'utf-16le': 'UTF-16', 'utf-16be': 'UTF-16' } as const;
type Encoding = keyof typeof NAMES;

/**
 * Decodes a file as UTF-8, or as UTF-16 if its first bytes indicate that. A byte order mark is optional. Invalid bytes
 * are never replaced, because that could make two different values equal.
 * @throws HistoryError with the line and column of the first invalid character.
 */
export function decodeHistory(bytes: Uint8Array, file: string): string {
  const encoding = encodingOf(bytes, file);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw decodingError(bytes, encoding, file);
  }
}

/** Detects the encoding. A history starts with an ASCII character, which has one zero byte in UTF-16. */
function encodingOf([first, second, third, fourth]: Uint8Array, file: string): Encoding {
  const isWide = first === 0xff && second === 0xfe && third === 0 && fourth === 0;
  if (isWide || (first === 0 && second === 0)) {
    throw new HistoryError(
      file,
      1,
      'the file is UTF-32. Convert it to UTF-8, for example with: iconv -f UTF-32 -t UTF-8',
    );
  }
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== undefined) ? 'utf-16be' : 'utf-8';
}

function decodingError(bytes: Uint8Array, encoding: Encoding, file: string): HistoryError {
  const end = endOfValid(bytes, encoding);
  // With `stream: true`, the decoder omits a trailing incomplete character. `valid` therefore ends exactly where the
  // invalid character starts.
  const valid = new TextDecoder(encoding).decode(bytes.subarray(0, end), { stream: true });
  const line = countLines(valid);
  const column = valid.length - valid.lastIndexOf('\n');
  const byte = bytes[end];
  const found = byte === undefined ? 'is cut off by the end of the file' : `is not valid ${NAMES[encoding]}`;
  const remedy =
    encoding === 'utf-8'
      ? 'If the file is Latin-1, convert it with: iconv -f LATIN1 -t UTF-8'
      : 'Save the file as UTF-8.';
  return new HistoryError(file, line, `character ${column} ${found}. ${remedy}`);
}

/** Returns the length in bytes of the longest prefix that decodes without an error. */
function endOfValid(bytes: Uint8Array, encoding: Encoding): number {
  let [low, high] = [0, bytes.length + 1];
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    if (isValidPrefix(bytes.subarray(0, middle), encoding)) low = middle;
    else high = middle;
  }
  return low;
}

function isValidPrefix(bytes: Uint8Array, encoding: Encoding): boolean {
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes, { stream: true });
    return true;
  } catch {
    return false;
  }
}

function countLines(text: string): number {
  let lines = 1;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) lines++;
  return lines;
}
