import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding-lite.js';

const REMEDY = 'save it as UTF-8, or convert it: iconv -f LATIN1 -t UTF-8';

/**
 * Turns a user's bytes into text. They are UTF-8, unless a byte order mark says UTF-16. The result does not contain the
 * mark. Invalid bytes are never replaced, because that could make two different values equal.
 * @param errorOf Makes the error for invalid bytes. Its message must name the file.
 */
export function readText(bytes: Uint8Array, errorOf: (problem: string) => Error): string {
  try {
    return new TextDecoder(getBOMEncoding(bytes) ?? 'utf-8', { fatal: true }).decode(bytes);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw errorOf(`not valid text: some bytes are neither UTF-8 nor UTF-16 with a byte order mark; ${REMEDY}`);
  }
}
