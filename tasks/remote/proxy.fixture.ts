import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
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
  mostOpen: number;
  /** This many responses are lost after the member has executed their requests. */
  responsesToLose: number;
  close(): void;
}

/** A reverse proxy, which stands for another member of the cluster at `target`. */
export async function proxyTo(target: URL): Promise<Proxy> {
  const server = await serve((incoming, outgoing) => {
    proxy.requests++;
    proxy.mostOpen = Math.max(proxy.mostOpen, ++proxy.open);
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
  const proxy: Proxy = { ...server, requests: 0, open: 0, mostOpen: 0, responsesToLose: 0 };
  return proxy;
}

/** What a proxy does with one request. By default, it forwards the request once and streams the response. */
export interface Treatment {
  /** How many times the request is forwarded. The client gets the last response. */
  readonly forwards?: number;
  /** The proxy's own response. */
  readonly page?: { readonly status: number; readonly headers?: Record<string, string>; readonly body?: string };
  readonly buffers?: boolean;
  /** Ends the response within its first chunk. A clean cut looks complete, as it does over HTTP/1.0. */
  readonly cut?: { readonly fraction: number; readonly isClean: boolean };
}

/** A load balancer that uses the members in turn, and treats each request as `treat` says. Resolves with its address. */
export async function faultyProxy(members: readonly URL[], treat: (body: Buffer) => Treatment): Promise<string> {
  let turn = 0;
  const relay = async (...[incoming, outgoing]: Parameters<RequestListener>): Promise<unknown> => {
    const body = await buffer(incoming);
    const { page, forwards = page === undefined ? 1 : 0, buffers, cut } = treat(body);
    let response!: IncomingMessage;
    for (let count = 0; count < forwards; count++) {
      const { method, headers, url } = incoming;
      const sent = request(new URL(url!, members[turn++ % members.length]), { method, headers }).end(body);
      outgoing.once('close', () => sent.on('error', () => undefined).destroy());
      [response] = (await once(sent, 'response')) as [IncomingMessage];
    }
    if (page !== undefined) return outgoing.writeHead(page.status, page.headers).end(page.body);
    const { 'content-length': _length, ...headers } = response.headers;
    outgoing.writeHead(response.statusCode!, headers);
    for await (const chunk of buffers === true ? [await buffer(response)] : (response as AsyncIterable<Buffer>)) {
      await new Promise((written) => outgoing.write(chunk.subarray(0, (cut?.fraction ?? 1) * chunk.length), written));
      if (cut !== undefined) break;
    }
    return cut?.isClean === false ? outgoing.destroy() : outgoing.end();
  };
  return (await serve((incoming, outgoing) => void relay(incoming, outgoing).catch(() => outgoing.destroy()))).url;
}
