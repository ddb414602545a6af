import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { UsageError } from '../../../terminal/usage-error.js';

/** Takes an unchecked fault plan, and returns the packed run. */
export type Rerun = (plan: unknown) => Promise<Uint8Array>;

const PLAN_BYTES_MAX = 4_000_000;

/**
 * Serves one HTML page on loopback. The page contains source code, so its path is random. This keeps out other users of
 * the machine, and websites that use DNS rebinding.
 * @param port 0 picks a free port.
 * @param rerun Answers the page's requests for a run with another fault plan.
 * @throws UsageError if the port is not available.
 */
export async function servePage(
  page: string,
  port: number,
  rerun?: Rerun,
): Promise<{ readonly url: string; close(): void }> {
  const path = `/${randomUUID()}`;
  const server = createServer((request, response) => {
    if (request.url === path)
      response.writeHead(200, { 'content-type': 'text/html; charset=utf-8', 'cache-control': 'no-store' }).end(page);
    else if (rerun !== undefined && request.method === 'POST' && request.url === `${path}/what-if`) {
      readJson(request)
        .then(rerun)
        .then(
          (run) => response.writeHead(200, { 'content-type': 'application/octet-stream' }).end(run),
          (error: Error) => response.writeHead(400, { 'content-type': 'text/plain; charset=utf-8' }).end(error.message),
        );
    } else
      response.writeHead(404, { 'content-type': 'text/plain' }).end('Open the full URL that `orrery ui` printed.\n');
  });
  await once(server.listen(port, '127.0.0.1'), 'listening').catch((error: Error) => {
    throw new UsageError(`--port ${port}: ${error.message}. Omit --port to use a free port.`);
  });
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}${path}`,
    close: () => server.close().closeAllConnections(),
  };
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= PLAN_BYTES_MAX) chunks.push(chunk);
  }
  if (bytes > PLAN_BYTES_MAX) throw new RangeError(`The plan has ${bytes} bytes, but the limit is ${PLAN_BYTES_MAX}.`);
  return JSON.parse(Buffer.concat(chunks).toString());
}
