import { once } from 'node:events';
import { createServer, request, type IncomingMessage, type ServerResponse } from 'node:http';
import { Server, type AddressInfo, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { required } from '../../../../required.js';
import { API_PORT } from '../../environment.js';
import { api, MEMBER } from '../api.js';

/**
 * The proxy's treatment of one request. `ignore` never responds, `repeat` forwards the request twice, and `buffer`
 * sends the response only when it is complete.
 */
export type Fate =
  | 'pass'
  | 'lose-request'
  | 'lose-response'
  | 'ignore'
  | 'repeat'
  | 'buffer'
  /** The proxy sends a page of its own, and forwards nothing. */
  | { readonly status: number; readonly headers?: Record<string, string> }
  /** The response arrives late. */
  | { readonly lateMs: number };

/** `kind` is the type of a worker's request, the verb of a producer's first request, or `logs`. */
type Rule = (kind: string, body: string) => Fate;

/** A load balancer that takes the members in turn. Its rule decides the fate of each request. */
export class ScriptedProxy {
  rule: Rule = () => 'pass';
  #port = 0;
  #members: string[] = [];
  /** Counts the forwarded requests, to choose the next member. */
  #turn = 0;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer(
    (incoming, response) => void this.#serve(incoming, response).catch(() => response.destroy()),
  ).on('connection', (socket) => this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket))));

  get url(): string {
    return `http://127.0.0.1:${this.#port}`;
  }

  async start(): Promise<this> {
    const { members } = await api<{ members: string[] }>('GET members');
    this.#members = members.length > 1 ? members : [MEMBER];
    await once(this.#server.listen(this.#port), 'listening');
    this.#port = (this.#server.address() as AddressInfo).port;
    return this;
  }

  /** Cuts all connections, and refuses new ones until the next start. */
  stop(): void {
    this.#server.close().closeAllConnections();
  }

  /** Like `stop`, but waits until the clients have closed their ends, so that they cannot reuse a dead connection. */
  async hangUp(): Promise<void> {
    // The HTTP server's own `close` would destroy idle connections without waiting for the client.
    Server.prototype.close.call(this.#server);
    for (const socket of this.#sockets) socket.end();
    await once(this.#server, 'close');
  }

  /** Gives the next requests of one kind these fates, and returns the times at which such requests arrive. */
  script(kind: string, ...fates: Fate[]): number[] {
    const timesMs: number[] = [];
    this.rule = (seen) => {
      if (seen !== kind) return 'pass';
      timesMs.push(performance.now());
      return fates[timesMs.length - 1] ?? 'pass';
    };
    return timesMs;
  }

  async #serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(incoming);
    const fate = this.rule(/"(?:type|verb)":"([\w-]+)"/.exec(body)?.[1] ?? 'logs', body);
    if (fate === 'ignore') return;
    if (fate === 'lose-request') return void response.destroy();
    if (typeof fate === 'object' && 'status' in fate)
      return void response.writeHead(fate.status, fate.headers).end('<h1>Proxy</h1>');
    const forward = (): Promise<IncomingMessage> =>
      new Promise((resolve, reject) => {
        const { method, url: path, headers } = incoming;
        const host = this.#members[this.#turn++ % this.#members.length];
        const outgoing = request({ host, port: API_PORT, method, path, headers }, resolve)
          .on('error', reject)
          .end(body);
        response.on('close', () => response.writableFinished || outgoing.destroy());
      });
    if (fate === 'repeat') await text(await forward());
    const upstream = await forward();
    const status = required(upstream.statusCode, 'the status');
    if (fate === 'pass') {
      response.writeHead(status, upstream.headers).flushHeaders();
      return void upstream.on('error', () => response.destroy()).pipe(response);
    }
    const whole = await text(upstream);
    if (fate === 'lose-response') return void response.destroy();
    if (typeof fate === 'object') await sleep(fate.lateMs);
    response.writeHead(status, upstream.headers).end(whole);
  }
}
