// The rules of RFC 9113, section 8, for which nghttp2 resets a stream with PROTOCOL_ERROR.
import { FLAG, TYPE, type Frame } from './frames.js';
import { decodeHeaders, type Headers } from './headers.js';

const FORMATS = Object.entries({
  ':method': /^[\w!#$%&'*+.^`|~-]+$/,
  ':path': /^[!-~\x80-\xff]+$/,
  ':scheme': /^[a-z][a-z\d+.-]*$/i,
  ':authority': /^[\w!$%&'()*+,.:;=@[\]~-]+$/,
  'content-length': /^\d+$/,
});

/** Checks the request or the response that a stream receives. */
export class IncomingMessage {
  private missingBytes: number | undefined;

  /** @param method The method of the request, if this is a response. */
  constructor(private readonly method?: string) {}

  /** Takes the next HEADERS or DATA frame, and returns false if it makes the message malformed. */
  accepts({ type, flags, payload }: Frame): boolean {
    if (type === TYPE.headers && !this.acceptsHeaders(decodeHeaders(payload).headers)) return false;
    if (this.missingBytes === undefined) return true;
    if (type === TYPE.data) this.missingBytes -= payload.length;
    return (flags & FLAG.endStream) === 0 ? this.missingBytes >= 0 : this.missingBytes === 0;
  }

  private acceptsHeaders(headers: Headers): boolean {
    if (FORMATS.some(([name, format]) => name in headers && !format.test(String(headers[name])))) return false;
    const {
      ':method': method = this.method,
      ':status': status,
      ':path': path = '/',
      'content-length': length,
    } = headers;
    if (this.method === undefined && status !== undefined) return false;
    const isAbsolute = String(path).startsWith('/') || (path === '*' && method === 'OPTIONS');
    if (!isAbsolute && /^https?$/.test(String(headers[':scheme']))) return false;
    const describesOtherBody = this.method === 'HEAD' || status === 304 || method === 'CONNECT';
    if (length !== undefined && !describesOtherBody) this.missingBytes ??= Number(length);
    return true;
  }
}
