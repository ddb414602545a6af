import type { IncomingMessage } from 'node:http';
import { pipeline, type Transform } from 'node:stream';
import { TextDecoder } from 'node:util';
import { createBrotliDecompress, createInflateRaw, createUnzip } from 'node:zlib';
import { orUndefined } from '../../../runtime/assert.js';
import { OutputTail } from '../shell/output-tail.js';

/** Reading stops after this many bytes of the response body. */
const MAX_BODY_BYTES = 64 * 1024 * 1024;

/** Decompressors by `content-encoding`. The first byte shows whether `deflate` data has its optional zlib header. */
const DECOMPRESSORS = new Map<string, (firstByte: number) => Transform>([
  ['gzip', () => createUnzip()],
  ['x-gzip', () => createUnzip()],
  ['deflate', (firstByte) => (firstByte % 16 === 8 || firstByte === 0x1f ? createUnzip() : createInflateRaw())],
  ['br', () => createBrotliDecompress()],
]);
/** Matches any compressed encoding. Other values, such as `identity` or a misplaced `utf-8`, are ignored. */
const COMPRESSED = /\b(zstd|compress|bzip2|xz|lz4|lzma|snappy|dc[bz]|gzip|deflate|br)\b/;
const DECOMPRESSION_ERROR = /^(Z_|ERR__)/;

/**
 * Reads the tail of a response body, decoded according to its `content-encoding` and `charset`. Returns `notKept` with
 * the reason if the body cannot be decompressed. Rejects if the body is cut off.
 */
export async function readBodyTail(
  response: IncomingMessage,
  maxOutputBytes: number,
): Promise<{ readonly output: string } | { readonly notKept: string }> {
  const encoding = response.headers['content-encoding']?.toLowerCase() ?? '';
  const tail = new OutputTail(maxOutputBytes);
  try {
    for await (const chunk of decompressed(response, encoding)) {
      tail.push(chunk);
      if (tail.totalBytes > MAX_BODY_BYTES) break;
    }
    const isStillCompressed = tail.totalBytes > 0 && COMPRESSED.test(encoding) && !DECOMPRESSORS.has(encoding);
    if (isStillCompressed)
      return { notKept: 'the response uses an unsupported encoding; only gzip, deflate and br are supported' };
    return { output: tail.text(charsetOf(response)) };
  } catch (error) {
    const { code = '', message } = error as NodeJS.ErrnoException;
    if (DECOMPRESSION_ERROR.test(code)) return { notKept: `the response is not valid ${encoding}: ${message}` };
    throw error;
  } finally {
    response.destroy();
  }
}

async function* decompressed(response: IncomingMessage, encoding: string): AsyncGenerator<Buffer, void> {
  const chunks = response[Symbol.asyncIterator]() as AsyncIterableIterator<Buffer>;
  const decompressor = DECOMPRESSORS.get(encoding);
  if (decompressor === undefined) return yield* chunks;
  const first = await chunks.next();
  // A response to HEAD can have a content-encoding but no body.
  if (first.done === true) return;
  async function* compressed(): AsyncGenerator<Buffer, void> {
    yield first.value as Buffer;
    yield* chunks;
  }
  // `pipeline` requires a callback. Errors also reach the reader of the stream, so it can be empty.
  yield* pipeline(compressed, decompressor(first.value[0] ?? 0), () => undefined) as AsyncIterable<Buffer>;
}

/** Returns undefined if the charset is unknown. A missing charset means UTF-8. */
function charsetOf({ headers }: IncomingMessage): string | undefined {
  const label = /;\s*charset="?([\w.:-]+)/i.exec(headers['content-type'] ?? '')?.[1];
  return orUndefined(() => new TextDecoder(label).encoding);
}
