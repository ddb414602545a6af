import type http2 from 'node:http2';
import { addAbortSignal } from 'node:stream';
import { invalidType } from '../host/host-modules.js';
import { currentProcess } from '../globals.js';
import { http2Error } from './errors.js';
import type { Frame } from './frames.js';
import { copyHeaders, decodeHeaders, encodeValidHeaders, type Headers } from './headers.js';
import { IncomingMessage } from './incoming-message.js';
import { Http2Session, type SessionSocket } from './session.js';
import { Http2Stream } from './stream.js';
import { requireOptionalObject, throwsIfClosed, validator } from './validation.js';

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
    const refusal = this.destroyed ? http2Error('INVALID_SESSION') : this.closed && http2Error('GOAWAY_SESSION');
    if (refusal && throwsIfClosed()) throw refusal;
    requireOptionalObject('options', options);
    const { signal, ...others } = options;
    if (signal && !('aborted' in Object(signal))) throw invalidType('options.signal', 'AbortSignal', signal);
    validator(this.options).request(given as never, others);
    const headers = copyHeaders(given);
    const method = String((headers[':method'] ??= 'GET'));
    if (method !== 'CONNECT' || headers[':protocol'] !== undefined) {
      if (headers['host'] === undefined) headers[':authority'] ??= this.#authority;
      headers[':scheme'] ??= this.#scheme;
      headers[':path'] ??= '/';
    }
    const block = encodeValidHeaders(headers);
    const stream = new Http2Stream(this);
    this.streams.add(stream);
    stream.start(headers, block, { ...options, endStream: options.endStream ?? /^(GET|HEAD|DELETE)$/.test(method) });
    if (signal) addAbortSignal(signal, stream);
    if (refusal) {
      process.nextTick(() => stream.destroy(refusal));
      return stream;
    }
    this.whenConnected(() => {
      if (this.closed) stream.destroy(http2Error('GOAWAY_SESSION'));
      if (!stream.destroyed) stream.attach(this.takeId(), { incoming: new IncomingMessage(method) });
    });
    return stream;
  }

  protected accept({ flags, payload }: Frame): void {
    const { headers, raw } = decodeHeaders(payload.subarray(4));
    const stream = new Http2Stream(this);
    this.streams.add(stream);
    this.lastPeerId = payload.readUInt32BE();
    stream.attach(this.lastPeerId, {
      isOpen: true,
      hasEnded: true,
      incoming: new IncomingMessage(String(headers[':method'])),
    });
    process.nextTick(() => this.emit('stream', stream, headers, flags, raw));
  }
}

export function connect(authority: string | URL, second?: Options | Listener, third?: Listener): Http2Session {
  const [options, listener] = typeof second === 'function' ? [{}, second] : [{ ...second }, third];
  const url = typeof authority === 'string' ? new URL(authority) : authority;
  if (typeof second !== 'function') requireOptionalObject('options', second);
  requireOptionalObject('authority', url);
  validator(options);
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
