import type { IncomingMessage } from 'node:http';
import { LIMITS } from '../../scheduler/model/index.js';

/**
 * The size limit of an HTTP, gRPC or control request, equal to the limit for a definitions file. The largest task input
 * fits even when fully escaped: a character counts as 2 bytes and takes at most 6 in JSON.
 */
export const MAX_BODY_BYTES = LIMITS.fileBytes;

export function readBytes(message: IncomingMessage, maxBytes: number): Promise<Buffer | 'too-large' | 'cut-off'> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let length = 0;
    message.on('data', (chunk: Buffer) => {
      length += chunk.length;
      if (length <= maxBytes) return chunks.push(chunk);
      chunks.length = 0;
      return resolve('too-large');
    });
    message.on('end', () => resolve(Buffer.concat(chunks)));
    message.on('close', () => resolve('cut-off'));
  });
}
