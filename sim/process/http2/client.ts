import type http2 from 'node:http2';
import { addAbortSignal } from 'node:stream';
import { currentProcess } from '../globals.js';
import { http2Error } from './errors.js';
import type { Frame } from './frames.js';
import { copyHeaders, decodeHeaders, encodeHeaders, type Headers } from './headers.js';
import { Http2Session, type SessionSocket } from './session.js';
import { Http2Stream } from './stream.js';

type Options = http2.SecureClientSessionOptions;
type Listener = () => void;

class ClientHttp2Session extends Http2Session {
  readonly #scheme: string;
  readonly #authority: string;

  constructor(socket: SessionSocket, options: Options, scheme: string, authority: string) {
    super(1, socket, options);
    this.#scheme = scheme;
    this.#authority = authority;
  }

  get originSet(): string[] | undefined {
    return this.encrypted === true && !this.destroyed ? [new URL(`https://${this.#authority}`).origin] : undefined;
  }

  request(given?: Headers, options: http2.ClientSessionRequestOptions = {}): Http2Stream {
    this.requireUsable();
    if (this.closed) throw http2Error('GOAWAY_SESSION');
    const headers = copyHeaders(given);
    const method = String((headers[':method'] ??= 'GET'));
    if (method !== 'CONNECT' || headers[':protocol'] !== undefined) {
      if (headers['host'] === undefined) headers[':authority'] ??= this.#authority;
      headers[':scheme'] ??= this.#scheme;
      headers[':path'] ??= '/';
    }
    const block = encodeHeaders(headers, 'request');
    const stream = new Http2Stream(this);
    this.streams.add(stream);
    stream.start(headers, block, { ...options, endStream: options.endStream ?? /^(GET|HEAD|DELETE)$/.test(method) });
    if (options.signal) addAbortSignal(options.signal, stream);
    this.whenConnected(() => {
      if (this.closed) stream.destroy(http2Error('GOAWAY_SESSION'));
      if (!stream.destroyed) stream.attach(this.takeId(), {});
    });
    return stream;
  }

  protected accept({ flags, payload }: Frame): void {
    const { headers, raw } = decodeHeaders(payload.subarray(4));
    const stream = new Http2Stream(this);
    this.streams.add(stream);
    this.lastPeerId = payload.readUInt32BE();
    stream.attach(this.lastPeerId, { isOpen: true, hasEnded: true });
    process.nextTick(() => this.emit('stream', stream, headers, flags, raw));
  }
}

export function connect(authority: string | URL, second?: Options | Listener, third?: Listener): Http2Session {
  const [options, listener] = typeof second === 'function' ? [{}, second] : [{ ...second }, third];
  const url = typeof authority === 'string' ? new URL(authority) : authority;
  const scheme = (url.protocol || options.protocol || 'https:').slice(0, -1);
  const host = (url.hostname || url.host || 'localhost').replace(/^\[|\]$/g, '');
  const port = url.port || (scheme === 'http' ? 80 : 443);
  const dial = (): SessionSocket => {
    if (!/^https?$/.test(scheme)) throw http2Error('UNSUPPORTED_PROTOCOL', `${scheme}:`);
    const transport = currentProcess().builtin<{ connect(options: object): SessionSocket }>(
      scheme === 'http' ? 'net' : 'tls',
    );
    return transport.connect({ host, port, ...options, ALPNProtocols: ['h2'] });
  };
  const socket = (options.createConnection?.(url, options) as SessionSocket | undefined) ?? dial();
  const session = new ClientHttp2Session(socket, options, scheme, `${options.servername || host}:${port}`);
  return listener === undefined ? session : session.once('connect', listener);
}
