import { isUtf8 } from 'node:buffer';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import { orUndefined } from '../../runtime/assert.js';

/*
 * Encodes plain data as etcd values. Equal data gives equal bytes, the bytes sort like the data, and an operator can
 * read them. The first byte is the type, in the order of `comparePlain`. README.md has the table.
 */
const NULL = '-';
const FALSE = '0';
const TRUE = '1';
const NUMBER = '=';
const STRING = '>';
const BYTES = '@';

/** In JSON, this prefix marks a string as base64 bytes. If an ordinary string starts with it, the prefix is doubled. */
const ESCAPE = '\0';

export function encodeValue(value: Plain): Buffer {
  if (value === null) return Buffer.from(NULL);
  if (typeof value === 'boolean') return Buffer.from(value ? TRUE : FALSE);
  if (typeof value === 'number') return Buffer.from(NUMBER + orderedHex(value));
  if (typeof value === 'string') return Buffer.from(STRING + value);
  if (value instanceof Uint8Array) return Buffer.concat([Buffer.from(BYTES), value]);
  return Buffer.from(canonicalJson(value));
}

/** Decodes a value. A value that another program wrote in a different encoding is returned as bytes. */
export function decodeValue(encoded: Uint8Array): Plain {
  const found = findPlain(Buffer.from(encoded.buffer, encoded.byteOffset, encoded.byteLength));
  return found === undefined ? new Uint8Array(encoded) : found;
}

/** Every encoded value of this type sorts between these bounds. Undefined if `compareHolds` cannot order the type. */
export function boundsOfKind(value: Plain): { readonly above: Buffer; readonly below: Buffer } | undefined {
  if (typeof value === 'number') return { above: Buffer.from(NUMBER), below: Buffer.from(STRING) };
  // 0xff is greater than any byte in an encoded number.
  if (typeof value === 'string') return { above: Buffer.from([NUMBER.charCodeAt(0), 0xff]), below: Buffer.from('?') };
  return value instanceof Uint8Array ? { above: Buffer.from('?'), below: Buffer.from('A') } : undefined;
}

function findPlain(encoded: Buffer): Plain | undefined {
  switch (String.fromCharCode(encoded[0] ?? 0)) {
    case NULL:
      return encoded.length === 1 ? null : undefined;
    case FALSE:
      return encoded.length === 1 ? false : undefined;
    case TRUE:
      return encoded.length === 1 ? true : undefined;
    case NUMBER:
      return findNumber(encoded.toString('latin1', 1));
    case STRING:
      return isUtf8(encoded) ? encoded.toString('utf8', 1) : undefined;
    case BYTES:
      return new Uint8Array(encoded.subarray(1));
    case '[':
    case '{':
      return isUtf8(encoded) ? findJson(encoded.toString()) : undefined;
    default:
      return undefined;
  }
}

const SIGN = 1n << 63n;
const ALL_BITS = (1n << 64n) - 1n;

/** A double's bits, changed to sort numerically: flips the sign bit, or all bits if the number is negative. */
function orderedHex(value: number): string {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, value);
  const bits = view.getBigUint64(0);
  const ordered = (bits & SIGN) === 0n ? bits | SIGN : bits ^ ALL_BITS;
  return ordered.toString(16).padStart(16, '0');
}

function findNumber(hex: string): number | undefined {
  if (!/^[0-9a-f]{16}$/.test(hex)) return undefined;
  const ordered = BigInt(`0x${hex}`);
  const view = new DataView(new ArrayBuffer(8));
  view.setBigUint64(0, (ordered & SIGN) === 0n ? ordered ^ ALL_BITS : ordered ^ SIGN);
  const value = view.getFloat64(0);
  return isPlain(value) ? value : undefined;
}

/** JSON without whitespace, with sorted keys. */
function canonicalJson(value: Plain): string {
  if (typeof value === 'string') return JSON.stringify(value.startsWith(ESCAPE) ? ESCAPE + value : value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (value instanceof Uint8Array) return JSON.stringify(ESCAPE + Buffer.from(value).toString('base64'));
  if (Array.isArray(value)) return `[${value.map((item: Plain) => canonicalJson(item)).join()}]`;
  const fields = value as { readonly [name: string]: Plain };
  const names = Object.keys(fields).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${canonicalJson(fields[name] as Plain)}`).join()}}`;
}

function findJson(text: string): Plain | undefined {
  const parsed = orUndefined((): unknown => JSON.parse(text));
  return isPlain(parsed) ? unescaped(parsed) : undefined;
}

function unescaped(value: Plain): Plain {
  if (typeof value === 'string') {
    if (!value.startsWith(ESCAPE)) return value;
    return value.startsWith(ESCAPE, 1) ? value.slice(1) : new Uint8Array(Buffer.from(value.slice(1), 'base64'));
  }
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map((item: Plain) => unescaped(item));
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, unescaped(field)]));
}
