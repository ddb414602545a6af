// Headers are sent as HPACK's plain literals. Any peer can read those, and so can a person who looks at the bytes.
import { currentProcess } from '../globals.js';
import { http2Error } from './errors.js';
import { requireOptionalObject, validator } from './validation.js';

type Value = string | number | undefined;
export type Headers = Record<string, Value | Value[]>;

const PSEUDO_HEADERS = {
  request: /^:(method|path|scheme|authority|protocol|status)$/,
  response: /^:status$/,
  trailers: /^$/,
};
/** A receiver ignores a regular header with control characters, or with spaces around its value. */
const INVALID_VALUE = /[^\t -~\x80-\xff]|^[\t ]|[\t ]$/;
/** A longer string has the rest of its length in further bytes. */
const SHORT_LENGTH_MAX = 127;

/** Copies headers that are given as an object, or as a list of names and values. */
export function copyHeaders(given: Headers | string[] | null | undefined): Headers {
  const copy = Object.create(null) as Headers;
  if (!Array.isArray(given)) {
    requireOptionalObject('headers', given);
    return Object.assign(copy, given);
  }
  // Only newer versions of Node accept a list.
  validator().request([] as never);
  for (let i = 0; i < given.length; i += 2)
    copy[given[i]!] = given[i]! in copy ? [copy[given[i]!], given[i + 1]].flat() : given[i + 1];
  return copy;
}

/** @param options The options of the session, which can relax the validation. */
export function encodeHeaders(headers: Headers, kind: keyof typeof PSEUDO_HEADERS, options: object): Buffer {
  const fields = Object.entries(headers).filter(([name]) => !name.startsWith(':'));
  validator(options).request(Object.fromEntries(fields) as never);
  const misplaced = Object.keys(headers).find(
    (name) => name.startsWith(':') && headers[name] !== undefined && !PSEUDO_HEADERS[kind].test(name.toLowerCase()),
  );
  if (misplaced !== undefined) throw http2Error('INVALID_PSEUDOHEADER', misplaced);
  return encodeValidHeaders(headers);
}

export function encodeValidHeaders(headers: Headers): Buffer {
  const [pseudo, regular]: [Buffer[], Buffer[]] = [[], []];
  for (const [key, given] of Object.entries(headers)) {
    if (given === undefined || key === '') continue;
    const [name, values] = [key.toLowerCase(), [given].flat().map(String)];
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
    if (!name.startsWith(':') && INVALID_VALUE.test(value)) continue;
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
