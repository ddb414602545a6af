// A sink is a server that stands for an outside service, such as a payment provider. This module runs inside its process,
// before its main module, and observes the requests that may change something. They are part of a trial's outcome.
import { Buffer } from 'node:buffer';
import { subscribe } from 'node:diagnostics_channel';
import type { IncomingMessage } from 'node:http';
import { observe } from '../../../process/observe.js';
import type { SinkRequest } from './protocol.js';

const BODY_BYTES_MAX = 1024 * 1024;

subscribe('http.server.request.start', (message) => {
  const { request } = message as { readonly request: IncomingMessage };
  const { method = '', url = '', headers } = request;
  if (['GET', 'HEAD', 'OPTIONS'].includes(method)) return;
  const chunks: Buffer[] = [];
  let size = 0;
  // Node drops the rest of a body once the server has responded, unless something reads it.
  Reflect.set(request, '_dump', () => request.resume());
  // The HTTP parser delivers the body through `push`, so this sees it without consuming it. Null is its end.
  const push = request.push.bind(request);
  request.push = (chunk: Buffer | null): boolean => {
    if (chunk === null)
      observe<SinkRequest>({
        type: 'sink-request',
        method,
        url,
        body: Buffer.concat(chunks).toString('utf8', 0, BODY_BYTES_MAX),
        isForm: headers['content-type']?.includes('urlencoded') === true,
        idempotencyKey: String(headers['idempotency-key'] ?? headers['x-idempotency-key'] ?? ''),
      });
    else if (size < BODY_BYTES_MAX) {
      size += chunk.length;
      chunks.push(Buffer.from(chunk));
    }
    return push(chunk);
  };
});
