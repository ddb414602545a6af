// What the decoders of PostgreSQL and Redis have in common: their result, and functions that format it for reports.
// Bytes are held as Latin-1 strings.
import { countUpTo } from '../../lists.js';

/** Offsets in one direction of a connection. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** A value in PostgreSQL's text format. It is undefined if it could not be decoded. */
export type SqlValue = string | null | undefined;

export interface SqlCommand {
  readonly shape: string;
  readonly sql: string;
  readonly parameters: readonly SqlValue[];
  /** The parameters of the session's StartupMessage. */
  readonly login: ReadonlyMap<string, string>;
  /** The values in a complete and short result, by the number that their column has in its table. */
  readonly returned: ReadonlyMap<number, readonly SqlValue[]> | undefined;
}

export interface RedisCommand {
  readonly shape: string;
  readonly words: readonly string[];
}

export type Command = SqlCommand | RedisCommand;

/** A request and its reply. A notification has no request. */
export interface Exchange {
  readonly request?: Span & { readonly text: string };
  readonly reply?: Span & {
    readonly text: string;
    /** Where the server's last message for the request ends. After an error, that is later than `end`. */
    readonly lastEnd?: number;
    readonly errorCode?: string | undefined;
    readonly isEmpty?: boolean;
    /** Whether it looks like the confirmation of a write. It only decides which steps a story shows. */
    readonly confirmsWrite?: boolean;
    readonly checksum?: number;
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
export const VALUES_MAX = 20;
const VALUE_LENGTH_MAX = 80;
/** A long value also keeps its end, because that is where a list grows. */
const VALUE_END_LENGTH = 40;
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

/** The write or read that included the byte at this offset. */
export function markAt<Mark extends { readonly end: number }>(
  marks: readonly Mark[],
  offset: number,
): Mark | undefined {
  return marks[countUpTo(marks, ({ end }) => end, offset)];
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

/** Formats a value. Numbers are bare, strings are quoted, and binary data is shown by its length. */
export function valueText(bytes: string, quote: string): string {
  const length = VALUE_LENGTH_MAX + VALUE_END_LENGTH;
  // A character has up to four bytes.
  let text = utf8(bytes.slice(0, 4 * length + 4));
  if (text.length > length)
    text = cut(text, VALUE_LENGTH_MAX) + [...utf8(bytes.slice(-4 * length))].slice(-VALUE_END_LENGTH).join('');
  if (/[\0-\b\ufffd]/.test(text)) return `(${bytes.length} bytes)`;
  return /^-?\d+(\.\d+)?$/.test(text) ? text : `${quote}${text}${quote}`;
}
