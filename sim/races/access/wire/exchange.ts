// What the decoders of PostgreSQL, MySQL and Redis have in common: the `Exchange` that they produce, conversions of bytes, and the
// formatting of values for reports. Bytes are held as Latin-1 strings, with one character for each byte.
import { countUpTo } from '../../../../runtime/collections/lists.js';

/** Offsets in one direction of a connection. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A value in PostgreSQL's text format. It is undefined if it could not be decoded. */
export type SqlValue = string | null | undefined;

export interface SqlCommand {
  /** The statement without its parameters and literals, such as `SELECT n FROM items WHERE id = ?`. */
  readonly shape: string;
  readonly sql: string;
  readonly parameters: readonly SqlValue[];
  /** The parameters of the session's StartupMessage. */
  readonly login: ReadonlyMap<string, string>;
  /** The values of each result column, keyed by that column's number in its table. Undefined for a long or partial result. */
  readonly returned: ReadonlyMap<number, readonly SqlValue[]> | undefined;
}

export interface RedisCommand {
  /** The command and its first key without ids, such as `SET lock:* NX`. */
  readonly shape: string;
  readonly words: readonly string[];
}

export interface MysqlCommand extends Pick<SqlCommand, 'shape' | 'sql' | 'parameters'> {
  /** The first value of the result, if it has one. */
  readonly firstValue: SqlValue;
}

export type Command = SqlCommand | MysqlCommand | RedisCommand;

/** A request and its reply. A notification has no request. */
export interface Exchange {
  /** `text` is one line for display. */
  readonly request?: Span & { readonly text: string };
  /** `Reply` in `access.ts` describes `text`, `errorCode`, `isEmpty` and `checksum`. */
  readonly reply?: Span & {
    readonly text: string;
    /** Where the server's last message for the request ends. After an error, that is later than `end`. */
    readonly lastEnd?: number;
    readonly errorCode?: string | undefined;
    readonly isEmpty?: boolean;
    /** Whether it looks like the confirmation of a write. This only helps to choose the steps that explain a failure. */
    readonly confirmsWrite?: boolean;
    readonly checksum?: number | undefined;
    /** Whether the server rolled back instead of committing. */
    readonly isAborted?: boolean;
  };
  readonly command?: Command;
  /** Set for the driver's own requests, such as logging in or preparing a statement. */
  readonly isRoutine?: boolean;
  /** Whether the session has an open transaction afterwards. */
  readonly isInTransaction: boolean;
  /** If the session is idle afterwards, the offset in the server's bytes from which decoding can resume. */
  readonly idleAt?: number;
}

/** Decodes both directions of one connection. It remembers prepared statements and subscriptions between calls. */
export interface Decoder {
  decode(client: string, server: string): readonly Exchange[];
}

export const TEXT_LENGTH_MAX = 400;
/** How many arguments or list items are shown. */
export const VALUES_MAX = 20;
/** A long value keeps its start, and also its end, because that is where a list grows. */
const VALUE_START_LENGTH = 80;
const VALUE_END_LENGTH = 40;
/** Binary data is shown whole up to the size of a SHA-256 hash. Longer data keeps a few bytes at each end. */
const BINARY_BYTES = Object.freeze({ max: 32, atEachEnd: 8 });
const CHARACTER_BYTES_MAX = 4;
/** Control characters below the tab, and the character that replaces invalid UTF-8. */
const LOOKS_BINARY = /[\0-\b\ufffd]/;
/** `String.fromCharCode` gets this many arguments at a time, so that the stack does not overflow. */
const SLICE_BYTES = 4096;

export function utf8(bytes: string): string {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  return new TextDecoder().decode(new Uint8Array(bytes.length).map((_, index) => bytes.charCodeAt(index)));
}

export function latin1(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += SLICE_BYTES)
    text += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(at, at + SLICE_BYTES));
  return text;
}

/** The host names in the name of a connection, such as `n2:32768->n1:80`. */
export function hostsOf(connection: string): { readonly client: string; readonly server: string } {
  const [client = '', server = ''] = connection.split('->').map((end) => end.replace(/:\d+$/, ''));
  return { client, server };
}

/** Finds the socket write or read that carried the byte at this offset. Each one's `end` is the offset after its last byte. */
export function transferAt<T extends Pick<Span, 'end'>>(transfers: readonly T[], offset: number): T | undefined {
  return transfers[countUpTo(transfers, ({ end }) => end, offset)];
}

function cut(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}…` : text;
}

/** Shortens a text to one line that has no control characters. */
export function displayed(text: string, length = TEXT_LENGTH_MAX): string {
  return cut(text, length).replaceAll(/\p{Cc}/gu, (code) =>
    code === '\n' ? '\\n' : `\\x${code.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
}

/** Formats a value. Numbers are bare, strings are quoted, and binary data is in hex. */
export function valueText(bytes: string, quote: string): string {
  const lengthMax = VALUE_START_LENGTH + VALUE_END_LENGTH;
  // A value can be huge, so decode only enough bytes to tell whether it is too long.
  let text = utf8(bytes.slice(0, CHARACTER_BYTES_MAX * (lengthMax + 1)));
  if (text.length > lengthMax) {
    const lastCharacters = [...utf8(bytes.slice(-CHARACTER_BYTES_MAX * lengthMax))];
    text = cut(text, VALUE_START_LENGTH) + lastCharacters.slice(-VALUE_END_LENGTH).join('');
  }
  if (LOOKS_BINARY.test(text)) return hexText(bytes);
  return /^-?\d+(\.\d+)?$/.test(text) ? text : `${quote}${text}${quote}`;
}

function hexText(bytes: string): string {
  const hex = (part: string): string =>
    part.replaceAll(/[^]/g, (byte) => byte.charCodeAt(0).toString(16).padStart(2, '0'));
  const { max, atEachEnd } = BINARY_BYTES;
  if (bytes.length <= max) return `\\x${hex(bytes)}`;
  return `\\x${hex(bytes.slice(0, atEachEnd))}…${hex(bytes.slice(-atEachEnd))} (${bytes.length} bytes)`;
}
