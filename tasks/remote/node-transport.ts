import { Agent, request, type RequestOptions } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import type { Socket } from 'node:net';
import { urlToHttpOptions } from 'node:url';
import { getOrInsert } from '../../runtime/collections/lists.js';
import { performance } from '../../runtime/node/real-time.js';
import { inCleanContext } from '../../service/process/async-context.js';
import type { NetworkError, Receiver, SentRequest, Transport } from './transport.js';

/**
 * The client closes a connection that has been idle for this long, before a proxy does, which is often after five
 * seconds. A request that is sent while the proxy closes the connection is lost, and some calls cannot be resent.
 */
const CALL_IDLE_MS = 4_000;
/**
 * A worker keeps idle connections longer. It can resend all its requests, and its heartbeats should not wait for a new
 * connection.
 */
export const WORKER_IDLE_MS = 30_000;

/** Uses `node:http`, which needs less than a third of the CPU time of `fetch`. Idle connections let the process exit. */
export class NodeTransport implements Transport {
  readonly #plain: Agent;
  readonly #secure: SecureAgent;
  /** Parsed URLs. A client uses a few paths on each member. */
  readonly #targets = new Map<string, RequestOptions>();
  readonly #idleMs: number;
  readonly #idleSinceMs = new WeakMap<Socket, number>();

  /** @param ca Replaces the trusted certificate authorities. */
  constructor(ca: string | undefined, { maxSockets = Infinity, idleMs = CALL_IDLE_MS } = {}) {
    const options = { keepAlive: true, timeout: idleMs, maxSockets };
    this.#idleMs = idleMs;
    this.#plain = new Agent(options);
    this.#secure = new SecureAgent({ ...options, ...(ca !== undefined && { ca }) });
    for (const agent of [this.#plain, this.#secure])
      agent.on('free', (socket: Socket) => this.#idleSinceMs.set(socket, performance.now()));
  }

  send(
    url: string,
    headers: Readonly<Record<string, string>>,
    body: string | undefined,
    receiver: Receiver,
  ): SentRequest {
    const target = getOrInsert(this.#targets, url, () => this.#targetOf(url));
    this.#closeExpired(target.agent as Agent);
    // A connection outlives the caller that opened it, so it must not keep that caller's async context.
    return inCleanContext(() =>
      send({ ...target, method: body === undefined ? 'GET' : 'POST', headers }, body, receiver),
    );
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  /**
   * Closes the connections that have been idle for too long. After a blocked event loop, the agent's own timers are
   * late.
   */
  #closeExpired({ freeSockets }: Agent): void {
    const nowMs = performance.now();
    for (const socket of Object.values(freeSockets).flatMap((sockets) => sockets ?? [])) {
      const idleSinceMs = this.#idleSinceMs.get(socket) ?? nowMs;
      if (nowMs - idleSinceMs > this.#idleMs) socket.destroy();
    }
  }

  #targetOf(url: string): RequestOptions {
    const { protocol, hostname, port, path } = urlToHttpOptions(new URL(url));
    return { protocol, hostname, port, path, agent: protocol === 'https:' ? this.#secure : this.#plain };
  }
}

function send(options: RequestOptions, body: string | undefined, receiver: Receiver): SentRequest {
  let isOver = false;
  const end = (error?: NetworkError): void => {
    if (isOver) return;
    isOver = true;
    receiver.end(error);
  };
  const outgoing = request(options, (response) => {
    if (isOver) return;
    const header = (name: string): string | undefined => response.headers[name]?.toString();
    const hasTakenBody = receiver.status(response.statusCode ?? 0, header, response);
    isOver = hasTakenBody;
    if (hasTakenBody) return;
    response.setEncoding('utf8');
    response.on('data', (text: string) => {
      if (!isOver) receiver.data(text);
    });
    response.on('end', end).on('error', end);
  });
  // The request may have arrived as soon as its connection is open.
  const sent = {
    mayHaveArrived: outgoing.reusedSocket,
    abort(): void {
      isOver = true;
      outgoing.destroy();
    },
  };
  if (!outgoing.reusedSocket) {
    const connected = options.protocol === 'https:' ? 'secureConnect' : 'connect';
    outgoing.once('socket', (socket) => {
      // A request that has waited for a free connection gets one that is already open.
      if (socket.bytesRead > 0) sent.mayHaveArrived = true;
      else socket.once(connected, () => (sent.mayHaveArrived = true));
    });
  }
  outgoing.on('error', end).end(body);
  return sent;
}
