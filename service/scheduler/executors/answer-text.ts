import type { IncomingMessage } from 'node:http';
import { pipeline, type Readable, type Transform } from 'node:stream';
import { TextDecoder } from 'node:util';
import { constants, createBrotliDecompress, createUnzip } from 'node:zlib';
import { OutputTail } from './output-tail.js';

/** An answer that is longer is not read to its end: nobody keeps so much of it. */
const MAX_ANSWER_BYTES = 64 * 1024 * 1024;

/** They bear an empty body, such as that of an answer to HEAD. */
const unzip = (): Transform => createUnzip({ finishFlush: constants.Z_SYNC_FLUSH });
const unbrotli = (): Transform => createBrotliDecompress({ finishFlush: constants.BROTLI_OPERATION_FLUSH });
const DECOMPRESSORS = new Map([
  ['gzip', unzip],
  ['x-gzip', unzip],
  ['deflate', unzip],
  ['br', unbrotli],
]);

/** The end of an answer's body, by its `content-encoding` and `charset`. Rejects where it breaks off or cannot be unpacked. */
export async function readEnd(answer: IncomingMessage, maxOutputBytes: number): Promise<string> {
  const tail = new OutputTail(maxOutputBytes);
  for await (const chunk of unpacked(answer) as AsyncIterable<Buffer>) {
    tail.push(chunk);
    if (tail.totalBytes > MAX_ANSWER_BYTES) break;
  }
  return tail.text(charsetOf(answer));
}

function unpacked(answer: IncomingMessage): Readable {
  const decompressor = DECOMPRESSORS.get(answer.headers['content-encoding']?.toLowerCase() ?? '');
  // Whoever reads the last stream hears of an error in either.
  return decompressor === undefined ? answer : pipeline(answer, decompressor(), () => undefined);
}

/** Undefined where it names none, or one that nobody knows. */
function charsetOf({ headers }: IncomingMessage): string | undefined {
  const label = /;\s*charset="?([\w.:-]+)/i.exec(headers['content-type'] ?? '')?.[1];
  try {
    return new TextDecoder(label).encoding;
  } catch {
    return undefined;
  }
}
