// Headers are sent as HPACK's plain literals. Any peer can read those, and so can a person who looks at the bytes.
import { validateHeaderName } from 'node:http';
import { currentProcess } from '../globals.js';
import { http2Error } from './errors.js';

type Value = string | number | undefined;
export type Headers = Record<string, Value | Value[]>;

const PSEUDO_HEADERS = { request: /^:(method|path|scheme|authority|protocol)$/, response: /^:status$/, trailers: /^$/ };
const SINGLE_VALUE = /^(:.*|authorization|content-(type|length|encoding)|date|etag|host|location|user-agent)$/;
const FORBIDDEN = /^(connection|upgrade|http2-settings|transfer-encoding|keep-alive|proxy-connection)$/;
/** A longer string has the rest of its length in further bytes. */
const SHORT_LENGTH_MAX = 127;

/** Copies headers that are given as an object, or as a list of names and values. */
export function copyHeaders(given: Headers | string[] | null | undefined): Headers {
  const copy = Object.create(null) as Headers;
  if (!Array.isArray(given)) return Object.assign(copy, given);
  for (let i = 0; i < given.length; i += 2)
    copy[given[i]!] = given[i]! in copy ? [copy[given[i]!], given[i + 1]].flat() : given[i + 1];
  return copy;
}

export function encodeHeaders(headers: Headers, kind: keyof typeof PSEUDO_HEADERS): Buffer {
  const [pseudo, regular]: [Buffer[], Buffer[]] = [[], []];
  for (const [key, given] of Object.entries(headers)) {
    if (given === undefined || key === '') continue;
    const [name, values] = [key.toLowerCase(), [given].flat().map(String)];
    if (!name.startsWith(':')) validateHeaderName(name);
    else if (!PSEUDO_HEADERS[kind].test(name)) throw http2Error('INVALID_PSEUDOHEADER', name);
    if (values.length > 1 && SINGLE_VALUE.test(name)) throw http2Error('HEADER_SINGLE_VALUE', name);
    if (FORBIDDEN.test(name) || (name === 'te' && values[0] !== 'trailers'))
      throw http2Error('INVALID_CONNECTION_HEADERS', name);
    for (const value of values)
      (name.startsWith(':') ? pseudo : regular).push(Buffer.of(0), encodeString(name), encodeString(value));
  }
  return Buffer.concat([...pseudo, ...regular]);
}

/** Returns the headers as an object, and as a list of names and values. */
export function decodeHeaders(block: Buffer): { readonly headers: Headers; readonly raw: string[] } {
  const [headers, raw] = [copyHeaders(undefined), [] as string[]];
  let at = 0;
  const readString = (): string => {
    let length = block[at++]!;
    if (length > SHORT_LENGTH_MAX) refuseCompression();
    for (let shift = 0, hasMore = length === SHORT_LENGTH_MAX; hasMore; shift += 7) {
      length += (block[at]! & 127) << shift;
      hasMore = block[at++]! > 127;
    }
    return block.toString('latin1', at, (at += length));
  };
  while (at < block.length) {
    if (block[at++] !== 0) refuseCompression();
    const [name, value] = [readString(), readString()];
    const earlier = headers[name];
    raw.push(name, value);
    if (name === 'set-cookie') headers[name] = [earlier ?? [], value].flat();
    else if (earlier !== undefined) headers[name] = [earlier, value].join(name === 'cookie' ? '; ' : ', ');
    else headers[name] = name === ':status' ? Number(value) : value;
  }
  return { headers, raw };
}

function encodeString(text: string): Buffer {
  const length = [Math.min(text.length, SHORT_LENGTH_MAX)];
  let rest = text.length - SHORT_LENGTH_MAX;
  for (; rest > 127; rest >>= 7) length.push(128 | (rest & 127));
  if (rest >= 0) length.push(rest);
  return Buffer.concat([Buffer.from(length), Buffer.from(text, 'latin1')]);
}

function refuseCompression(): never {
  return currentProcess().refuse('an HTTP/2 peer that compresses its headers', 'use node:http2 on both sides');
}
