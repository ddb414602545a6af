import { once } from 'node:events';
import { createServer, request, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

/** Starts an HTTP server that is closed when the test ends. */
export async function serve(listener: RequestListener): Promise<{ url: string; close(): void }> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = (): void => server.close().closeAllConnections();
  onTestFinished(close);
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, close };
}

/** An address at which nothing listens. */
export async function deadAddress(): Promise<string> {
  const { url, close } = await serve(() => undefined);
  close();
  return url;
}

export interface Proxy {
  readonly url: string;
  /** The number of requests so far. */
  requests: number;
  /** The number of requests in flight. */
  open: number;
  /** This many responses are lost after the member has executed their requests. */
  responsesToLose: number;
  close(): void;
}

/** A reverse proxy, which stands for another member of the cluster at `target`. */
export async function proxyTo(target: URL): Promise<Proxy> {
  const server = await serve((incoming, outgoing) => {
    proxy.requests++;
    proxy.open++;
    const isLost = proxy.responsesToLose-- > 0;
    const forwarded = request(
      new URL(incoming.url!, target),
      { method: 'POST', headers: incoming.headers },
      (response) => {
        response.on('error', () => outgoing.destroy());
        if (isLost) response.resume().on('end', () => outgoing.destroy());
        else response.pipe(outgoing.writeHead(response.statusCode!, response.headers));
      },
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
    outgoing.on('close', () => {
      proxy.open--;
      if (!outgoing.writableFinished) forwarded.destroy();
    });
  });
  const proxy: Proxy = { ...server, requests: 0, open: 0, responsesToLose: 0 };
  return proxy;
}
