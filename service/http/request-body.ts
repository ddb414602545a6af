import type { IncomingMessage } from 'node:http';

/** Definitions of tasks are the longest that anybody has to say. */
export const MAX_BODY_BYTES = 1024 * 1024;

/** Resolves with the text of a request or a response, or with undefined where it is longer than `maxBytes` or is cut off. */
export function readBody(request: IncomingMessage, maxBytes = MAX_BODY_BYTES): Promise<string | undefined> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let length = 0;
    request.on('data', (chunk: Buffer) => {
      length += chunk.length;
      if (length <= maxBytes) return chunks.push(chunk);
      chunks.length = 0;
      return resolve(undefined);
    });
    request.on('end', () => resolve(Buffer.concat(chunks).toString('utf8')));
    request.on('close', () => resolve(undefined));
  });
}
