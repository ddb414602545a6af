import { Agent, request, type IncomingMessage } from 'node:http';
import { Agent as SecureAgent } from 'node:https';
import { sleep as wait } from '../../runtime/node/real-time.js';
import { readBody } from '../parsing/read-body.js';
import { ControlError, MAX_RESPONSE_BYTES, requireSendable, timeoutMsOf } from './control-client.js';
import { REMOTE_PATH, type ControlRequestBody, type ControlReply, type ControlResult } from './control-protocol.js';
import { rowOf } from '../client/request-table.js';
import { isForChanges } from '../client/roles.js';

/** A node's HTTP address and credentials. `ca` is a PEM string that replaces the default trusted CAs. */
export type RemoteNode = { readonly url: URL; readonly token: string | undefined; readonly ca: string | undefined };

/** The maximum number of connections. It is below the server's limit on concurrent requests per client. */
const CONNECTIONS = 16;
/** The maximum number of tries when the node responds with `retry-after`. */
const MAX_TRIES = 60;
const MAX_WAIT_SECONDS = 10;
const QUOTED_LENGTH = 500;

/** A client for a remote node. All methods reject with a ControlError if the request is refused or times out. */
export class RemoteClient {
  readonly #agent: Agent;
  #isClosed = false;

  constructor(private readonly node: RemoteNode) {
    const options = { keepAlive: true, maxSockets: CONNECTIONS };
    this.#agent = node.url.protocol === 'https:' ? new SecureAgent({ ...options, ca: node.ca }) : new Agent(options);
  }

  async ask(query: ControlRequestBody): Promise<ControlResult> {
    const { verb } = query;
    const { role } = rowOf(verb);
    if (role === null)
      throw new ControlError("this command works only on the node's own machine, with --config", false);
    const isChange = isForChanges(role);
    const body = JSON.stringify({ id: 0, ...query });
    requireSendable(body);
    const response = await this.#send({ path: `${REMOTE_PATH}${verb}`, body, timeoutMs: timeoutMsOf(verb), isChange });
    const reply = (await this.#json(response, isChange)) as ControlReply | null;
    if (reply?.ok === true) return reply.result;
    if (reply?.ok === false) throw new ControlError(reply.error, reply.mayHaveHappened);
    throw new ControlError(`${this.node.url.origin} does not respond like an Orrery node; check the address`, isChange);
  }

  async read(path: string): Promise<unknown> {
    return this.#json(await this.#send({ path, timeoutMs: timeoutMsOf('status'), isChange: false }), false);
  }

  /** Resolves with the backup's byte stream as soon as it starts. */
  async backup(): Promise<IncomingMessage> {
    const response = await this.#send({
      path: '/api/v1/backup',
      body: '',
      timeoutMs: timeoutMsOf('backup'),
      isChange: false,
    });
    if (response.statusCode === 200) return response;
    throw this.#refusal(response, await readBody(response), false);
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  async #json(response: IncomingMessage, isChange: boolean): Promise<unknown> {
    const text = await readBody(response, MAX_RESPONSE_BYTES);
    try {
      return JSON.parse(text ?? '');
    } catch {
      throw this.#refusal(response, text, isChange);
    }
  }

  #refusal({ statusCode = 0, headers }: IncomingMessage, text: string | undefined, isChange: boolean): ControlError {
    const isTokenMissing = statusCode === 401 && this.node.token === undefined;
    const quoted =
      text
        ?.slice(0, QUOTED_LENGTH)
        .replace(/\p{Cc}+/gu, ' ')
        .trim() ?? 'the response is truncated or too long';
    const reason = isTokenMissing ? 'a token is needed; pass --token-file, or set ORRERY_TOKEN' : quoted;
    const isUntouched = (statusCode >= 300 && statusCode < 500) || headers['retry-after'] !== undefined;
    return new ControlError(
      `${this.node.url.origin} responded with ${statusCode}: ${reason}`,
      isChange && !isUntouched,
    );
  }

  /** Retries on `retry-after`, which is safe for writes too: a node sends it only if the request had no effect. */
  async #send(sending: Sending): Promise<IncomingMessage> {
    for (let tries = 1; !this.#isClosed; tries++) {
      const response = await this.#sendOnce(sending);
      const seconds = Number(response.headers['retry-after']);
      if (!(seconds <= MAX_WAIT_SECONDS) || tries === MAX_TRIES) return response;
      response.resume();
      await wait(seconds * 1000);
    }
    throw new ControlError('the connection is closed', false);
  }

  #sendOnce({ path, body, timeoutMs, isChange }: Sending): Promise<IncomingMessage> {
    const { url, token } = this.node;
    const headers = {
      'content-type': 'application/json',
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    };
    const options = {
      method: body === undefined ? 'GET' : 'POST',
      path: url.pathname.replace(/\/$/, '') + path,
      headers,
      agent: this.#agent,
      timeout: timeoutMs,
    };
    return new Promise((resolve, reject) => {
      const sent = request(url, options, resolve);
      sent.on('timeout', () => sent.destroy(new Error(`no response within ${timeoutMs / 1000} s`)));
      sent.on('error', ({ code = '', message }: NodeJS.ErrnoException) => {
        const text = `${url.origin} cannot be reached: ${message.trim() || code}; ${remedyFor(code)}`;
        reject(new ControlError(text, isChange && code !== 'ECONNREFUSED'));
      });
      sent.end(body);
    });
  }
}

type Sending = {
  readonly path: string;
  readonly body?: string;
  readonly timeoutMs: number;
  readonly isChange: boolean;
};

function remedyFor(code: string): string {
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') return "use a host name or address that is in the node's certificate";
  if (code.endsWith('CERTIFICATE_REQUIRED')) return 'this may be the peer port; use the port configured under "http"';
  if (/CERT|SIGNATURE/.test(code)) return "pass the CA of the node's certificate with --ca";
  return 'check that the node is running, and that the scheme and address match "http" in its configuration';
}
