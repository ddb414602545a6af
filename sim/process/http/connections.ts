import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Callback } from '../event-loop.js';
import type { Process } from '../process.js';
import { ON_MESSAGE_BEGIN, type Parser } from './parsers.js';

export type HttpSocket = Socket & { parser?: Parser | null; _httpMessage?: ServerResponse | null };

interface Connection {
  /** When the latest request started to arrive. A new connection counts as the start of a request. */
  startUs: number;
  /** False until the first request starts to arrive. */
  isUsed: boolean;
  /** The latest request, once its headers have arrived. */
  request: IncomingMessage | undefined;
  /** Node's error listener, which emits `clientError` or answers with a status code. */
  readonly onError: (error: Error) => void;
}

/** Tracks a server's connections, and enforces its timeouts. Node's own list is native and reads the real clock. */
export class Connections {
  private readonly open = new Map<HttpSocket, Connection>();
  private checks: { readonly sinceUs: number; readonly intervalUs: number } | undefined;
  private nextCheck: Callback | undefined;

  constructor(
    private readonly process: Process,
    private readonly server: Server & { connectionsCheckingInterval?: number },
  ) {}

  /** Call this right after Node has attached a parser to the socket. */
  add(socket: HttpSocket): void {
    const { system } = this.process;
    const onError = socket.listeners('error').at(-1) as Connection['onError'];
    const connection: Connection = { startUs: system.nowUs, isUsed: false, request: undefined, onError };
    const parser = socket.parser!;
    const { onIncoming } = parser;
    parser[ON_MESSAGE_BEGIN] = () => {
      connection.startUs = system.nowUs;
      connection.isUsed = true;
      connection.request = undefined;
      this.scheduleCheck();
    };
    parser.onIncoming = (request, shouldKeepAlive) => {
      connection.request = request;
      this.observe(socket, request);
      return onIncoming(request, shouldKeepAlive);
    };
    this.open.set(socket, connection);
    socket.once('close', () => this.open.delete(socket));
    this.scheduleCheck();
  }

  startChecking(): void {
    this.stopChecking();
    const intervalUs = Math.max(1, this.server.connectionsCheckingInterval ?? 0) * 1000;
    this.checks = { sinceUs: this.process.system.nowUs, intervalUs };
  }

  stopChecking(): void {
    if (this.nextCheck !== undefined) this.process.loop.cancel(this.nextCheck);
    this.nextCheck = undefined;
    this.checks = undefined;
  }

  closeAll(): void {
    for (const [socket] of this.speakingHttp()) socket.destroy();
  }

  closeIdle(): void {
    for (const [socket, { isUsed, request }] of this.speakingHttp()) {
      const isAnswered = request?.complete === true && socket._httpMessage?.writableEnded !== false;
      if (!isUsed || isAnswered) socket.destroy();
    }
  }

  private observe(socket: HttpSocket, request: IncomingMessage & { upgrade?: boolean }): void {
    const { origins } = this.process;
    const handle = (socket as { _handle?: { readonly label?: string } | null })._handle ?? {};
    origins?.enterHttp(handle, `${request.method} ${request.url}`, handle.label);
    if (request.upgrade === true) origins?.endHttp(handle);
  }

  /** A connection loses its parser when it is upgraded, and then belongs to the program. */
  private speakingHttp(): readonly (readonly [HttpSocket, Connection])[] {
    return [...this.open].filter(([socket]) => socket.parser);
  }

  /** Checks happen at the same times as in Node, but an idle server skips them. */
  private scheduleCheck(): void {
    if (this.checks === undefined || this.nextCheck !== undefined) return;
    const { sinceUs, intervalUs } = this.checks;
    const delayUs = intervalUs - ((this.process.system.nowUs - sinceUs) % intervalUs);
    this.nextCheck = this.process.loop.after(delayUs, 'http.Server timeout check', () => this.check());
    this.nextCheck.setRef(false);
  }

  private check(): void {
    this.nextCheck = undefined;
    const { headersTimeout, requestTimeout } = this.server;
    // Node swaps the two limits if the one for the headers is the larger.
    const isSwapped = requestTimeout > 0 && headersTimeout > requestTimeout;
    const [headersMs, requestMs] = isSwapped ? [requestTimeout, headersTimeout] : [headersTimeout, requestTimeout];
    for (const [socket, connection] of this.speakingHttp()) {
      if (connection.request?.complete === true || connection.startUs === Infinity) continue;
      const elapsedMs = (this.process.system.nowUs - connection.startUs) / 1000;
      const limitMs = connection.request === undefined && headersMs > 0 ? headersMs : requestMs;
      if (limitMs > 0 && elapsedMs > limitMs) this.expire(socket, connection);
      else this.scheduleCheck();
    }
  }

  private expire(socket: HttpSocket, connection: Connection): void {
    // A `clientError` listener may leave the socket open, but a request times out only once.
    connection.startUs = Infinity;
    connection.onError.call(socket, Object.assign(new Error('Request timeout'), { code: 'ERR_HTTP_REQUEST_TIMEOUT' }));
  }
}
