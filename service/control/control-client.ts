import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import { REQUEST_TIMEOUT_MS } from '../client/replies.js';
import { controlPath } from './control-path.js';
import type { ControlResponse, ControlRequestBody, ControlReply, ControlResult } from './control-protocol.js';
import { MAX_LINE_BYTES } from './endpoints.js';
import { jsonOf } from '../values/json.js';
import { LineReader, LineWriter } from './lines.js';
import { IS_WINDOWS } from '../../runtime/node/platform.js';

/** A failed request. `mayHaveHappened` is true if it may have taken effect anyway. */
export class ControlError extends Error {
  constructor(
    message: string,
    readonly mayHaveHappened: boolean,
  ) {
    super(mayHaveHappened ? `${message}; the operation may have happened` : message);
    this.name = 'ControlError';
  }
}

/** The size limit of a response. It is large enough for the longest list that a node returns. */
export const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

/** The timeout for a backup or a membership change. An hour is safe: if the node dies, the connection closes. */
const OPERATION_TIMEOUT_MS = 3_600_000;
const OPERATIONS: ReadonlySet<ControlRequestBody['verb']> = new Set(['backup', 'change-members']);

export function timeoutMsOf(verb: ControlRequestBody['verb']): number {
  return OPERATIONS.has(verb) ? OPERATION_TIMEOUT_MS : REQUEST_TIMEOUT_MS + 2000;
}

/** Throws a ControlError if the request is too large. Otherwise the node would close the connection mid-request. */
export function requireSendable(json: string): void {
  const bytes = Buffer.byteLength(json);
  if (bytes <= MAX_LINE_BYTES) return;
  const remedy = 'store large data elsewhere and pass a reference to it';
  throw new ControlError(
    `the request is too large: it has ${bytes} bytes, and the limit is ${MAX_LINE_BYTES}; ${remedy}`,
    false,
  );
}

async function connectTo(path: string): Promise<Socket> {
  if (IS_WINDOWS) return (await import('./control-pipe.js')).connectToPipe(path);
  const socket = connect(path);
  await once(socket, 'connect');
  return socket;
}

export class ControlClient {
  readonly #waiting = new Map<number, (reply: ControlReply) => void>();
  readonly #writer: LineWriter;
  #requests = 0;

  private constructor(private readonly socket: Socket) {
    this.#writer = new LineWriter(socket);
    const reader = new LineReader(MAX_RESPONSE_BYTES, (line) => this.#line(line));
    socket.on('data', (chunk: Buffer) => {
      if (!reader.push(chunk)) socket.destroy(new Error('the response is too long'));
    });
    socket.on('error', (error) => this.#lost(error.message));
    socket.on('close', () => this.#lost('the node closed the connection'));
  }

  /** Connects to the node with this data directory. Rejects with a ControlError if it cannot. */
  static async open(dataDirectory: string): Promise<ControlClient> {
    const path = controlPath(dataDirectory);
    const socket = await connectTo(path).catch(({ code = '', message }: NodeJS.ErrnoException) => {
      const reason = ['ENOENT', 'ECONNREFUSED', 'ENOTDIR'].includes(code)
        ? `no node is running at ${path}, or it is still starting; start it, or name another configuration. An embedded scheduler needs the setting "http". To reach another member, use --url`
        : `cannot reach the node at ${path}: ${message}; only the user who runs the node can open its socket`;
      throw new ControlError(reason, false);
    });
    return new ControlClient(socket);
  }

  /** Rejects with a ControlError if the node rejects the request or does not respond. */
  async ask(request: ControlRequestBody): Promise<ControlResult> {
    if (this.socket.destroyed) throw new ControlError('the connection to the node is closed', false);
    const id = ++this.#requests;
    const json = jsonOf({ id, ...request });
    requireSendable(json);
    const timeout = setTimeout(() => this.#fail(id, 'the node did not respond'), timeoutMsOf(request.verb));
    const reply = await new Promise<ControlReply>((resolve) => {
      this.#waiting.set(id, resolve);
      this.#writer.writeJson(json);
    });
    clearTimeout(timeout);
    this.#waiting.delete(id);
    if (reply.ok) return reply.result;
    throw new ControlError(reply.error, reply.mayHaveHappened);
  }

  close(): void {
    this.socket.destroy();
  }

  #line(line: string): void {
    const response = JSON.parse(line) as ControlResponse;
    if (typeof response.id === 'number') this.#waiting.get(response.id)?.(response);
  }

  #fail(id: number, error: string): void {
    this.#waiting.get(id)?.({ ok: false, error, mayHaveHappened: true });
  }

  #lost(reason: string): void {
    for (const id of this.#waiting.keys()) this.#fail(id, reason);
  }
}
