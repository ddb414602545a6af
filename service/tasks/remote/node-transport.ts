import { Agent, request, type AgentOptions, type RequestOptions } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import { urlToHttpOptions } from 'node:url';
import { inCleanContext } from '../../process/async-context.js';
import type { NetworkError, Receiver, SentRequest, Transport } from './transport.js';

/** An idle connection is closed before a member or a proxy closes it, which could lose a request. */
const AGENT_OPTIONS: AgentOptions = Object.freeze({ keepAlive: true, timeout: 30_000 });

/** Uses `node:http`, which needs less than a third of the CPU time of `fetch`. Idle connections let the process exit. */
export class NodeTransport implements Transport {
  readonly #plain = new Agent(AGENT_OPTIONS);
  readonly #secure: SecureAgent;
  /** Parsed URLs. A client uses two paths on each member. */
  readonly #targets = new Map<string, RequestOptions>();

  /** @param ca Replaces the trusted certificate authorities. */
  constructor(ca: string | undefined) {
    this.#secure = new SecureAgent({ ...AGENT_OPTIONS, ...(ca !== undefined && { ca }) });
  }

  post(url: string, headers: Readonly<Record<string, string>>, body: string, receiver: Receiver): SentRequest {
    // A connection outlives the caller that opened it, so it must not keep that caller's async context.
    return inCleanContext(() => send({ ...this.#targetOf(url), headers }, body, receiver));
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  #targetOf(url: string): RequestOptions {
    let target = this.#targets.get(url);
    if (target === undefined) {
      const { protocol, hostname, port, path } = urlToHttpOptions(new URL(url));
      const agent = protocol === 'https:' ? this.#secure : this.#plain;
      target = { protocol, hostname, port, path, agent, method: 'POST' };
      this.#targets.set(url, target);
    }
    return target;
  }
}

function send(options: RequestOptions, body: string, receiver: Receiver): SentRequest {
  let isOver = false;
  const end = (error?: NetworkError): void => {
    if (isOver) return;
    isOver = true;
    receiver.end(error);
  };
  const outgoing = request(options, (response) => {
    receiver.status(response.statusCode ?? 0, response.headers['retry-after'] !== undefined);
    response.setEncoding('utf8');
    response.on('data', (text: string) => isOver || receiver.data(text));
    response.on('end', end).on('error', end);
  });
  const sent = {
    mayHaveArrived: outgoing.reusedSocket,
    abort(): void {
      isOver = true;
      outgoing.destroy();
    },
  };
  if (!outgoing.reusedSocket) {
    const connected = options.protocol === 'https:' ? 'secureConnect' : 'connect';
    outgoing.once('socket', (socket) => socket.once(connected, () => (sent.mayHaveArrived = true)));
  }
  outgoing.on('error', end).end(body);
  return sent;
}
