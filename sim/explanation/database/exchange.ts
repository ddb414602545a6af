// The result of decoding a database connection. Bytes are held as Latin-1 strings.
import { cut } from '../format/short-value.js';

/** Offsets in one direction of a connection. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** What a statement touches. For SQL this is estimated from the text. */
export interface Access {
  /** Tables or Redis keys. */
  readonly resources: readonly string[];
  /** Parameters and literals, which often identify a row. */
  readonly values: readonly string[];
  readonly isWrite: boolean;
}

/** A request and its reply. A notification has no request. */
export interface Exchange {
  readonly request?: Span & { readonly text: string };
  readonly reply?: Span & { readonly text: string; readonly isError: boolean };
  /** Absent for the driver's routine requests, such as logging in or preparing a statement. */
  readonly access?: Access;
  /** Whether the session has an open transaction afterwards. */
  readonly isInTransaction: boolean;
}

export const TEXT_LENGTH_MAX = 400;
export const VALUES_MAX = 20;
const VALUE_LENGTH_MAX = 80;
const DECODED_BYTES_MAX = 20_000;

/** Decodes the start of a UTF-8 string. */
export function utf8(bytes: string): string {
  return new TextDecoder().decode(Uint8Array.from(bytes.slice(0, DECODED_BYTES_MAX), (byte) => byte.charCodeAt(0)));
}

/** Shortens a text to one line that has no control characters. */
export function displayed(text: string, length = TEXT_LENGTH_MAX): string {
  return cut(text, length).replaceAll(/\p{Cc}/gu, (code) =>
    code === '\n' ? '\\n' : `\\x${code.charCodeAt(0).toString(16).padStart(2, '0')}`,
  );
}

/** Formats a value. Numbers are bare, strings are quoted, and binary data is shown by its length. */
export function valueText(bytes: string, quote: string): string {
  const text = cut(utf8(bytes.slice(0, 4 * VALUE_LENGTH_MAX + 4)), VALUE_LENGTH_MAX);
  if (/[\0-\b\ufffd]/.test(text)) return `(${bytes.length} bytes)`;
  return /^-?\d+(\.\d+)?$/.test(text) ? text : `${quote}${text}${quote}`;
}
