// Splits the bytes of a connection into messages, and formats each as one line. Bytes are held as Latin-1 strings.
import { orUndefined } from '../../../runtime/assert.js';
import { cut } from '../format/short-value.js';

/** One HTTP message, WebSocket frame or write. `start` and `end` are offsets in its stream. */
export interface WireMessage {
  readonly start: number;
  readonly end: number;
  readonly text: string;
  /** For an HTTP request: the method and the target. */
  readonly request?: string;
  /** For an HTTP message: where its headers end. */
  readonly bodyStart?: number;
}

const BODY_LENGTH_MAX = 300;
const SPLIT_CONTEXT_BYTES = 16;
const HEAD_END = '\r\n\r\n';
const REQUEST_LINE = /^([A-Z]+ \S+) HTTP\/1\.[01]$/;
const STATUS_LINE = /^HTTP\/1\.[01] (\d{3}.*)$/;
/** Libraries add these headers by themselves, so they rarely explain anything. */
const ROUTINE_HEADER =
  /^(host|connection|keep-alive|date|etag|vary|user-agent|x-powered-by|transfer-encoding|accept(-.*)?|content-(type|length|encoding)|sec-.*)$/;
const CONTROL_FRAMES: Readonly<Record<number, string>> = Object.freeze({ 8: 'close', 9: 'ping', 10: 'pong' });

/**
 * @param writeEnds The offset at which each write ended. Writes stand for messages in an unknown protocol.
 * @param requests For the server's stream: the client's HTTP requests, in order.
 */
export function wireMessages(
  bytes: string,
  writeEnds: readonly number[],
  requests: readonly string[] = [],
): readonly WireMessage[] {
  const messages: WireMessage[] = [];
  let [at, answered, isWebSocket] = [0, 0, false];
  while (at < bytes.length) {
    const head: Head | undefined = isWebSocket ? undefined : headAt(bytes, at);
    const message = head ? httpMessage(bytes, head, requests[answered]) : isWebSocket ? frameAt(bytes, at) : undefined;
    if (message === undefined) break;
    messages.push(message);
    at = message.end;
    if (head?.status?.startsWith('1') === false) answered++;
    isWebSocket ||= head?.headers.get('upgrade')?.toLowerCase() === 'websocket';
  }
  for (const end of writeEnds) {
    if (end <= at) continue;
    messages.push({ start: at, end, text: payloadText(bytes.slice(at, end), end - at) });
    at = end;
  }
  return messages;
}

/** Cuts an HTTP response into parts that end at these offsets. */
export function responseParts({ start }: WireMessage, bytes: string, ends: readonly number[]): readonly WireMessage[] {
  const head = headAt(bytes, start)!;
  const first = httpMessage(bytes.slice(0, ends[0]), head, undefined);
  const rest = ends.slice(1).map((end, index) => {
    const part = bytes.slice(ends[index], end);
    const body = head.headers.has('transfer-encoding') ? chunksAt(part, 0).body : part;
    return {
      start: ends[index]!,
      end,
      text: body === '' ? '(end of the response)' : `(more of the response) ${payloadText(body)}`,
    };
  });
  return [{ ...first, end: ends[0]! }, ...rest];
}

/** Quotes the bytes on both sides of the offset at which a read ended. */
export function splitText(bytes: string, at: number): string {
  const [before, after] = [
    bytes.slice(Math.max(0, at - SPLIT_CONTEXT_BYTES), at),
    bytes.slice(at, at + SPLIT_CONTEXT_BYTES),
  ];
  const quoted = (part: string): string =>
    JSON.stringify(part).replaceAll(/[\x7f-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`);
  const character = `${/[\xc2-\xf4][\x80-\xbf]{0,2}$/.exec(before)?.[0] ?? '\xff'}${/^[\x80-\xbf]{1,3}/.exec(after)?.[0] ?? '\xff'}`;
  const inside = decodeUtf8(character) === undefined ? '' : 'inside a UTF-8 character, ';
  return `${inside}between ${quoted(before)} and ${quoted(after)}`;
}

interface Head {
  readonly start: number;
  readonly end: number;
  readonly request: string | undefined;
  readonly status: string | undefined;
  readonly headers: ReadonlyMap<string, string>;
}

function headAt(bytes: string, start: number): Head | undefined {
  const end = bytes.indexOf(HEAD_END, start);
  if (end < 0) return undefined;
  const [first = '', ...lines] = bytes.slice(start, end).split('\r\n');
  const [request, status] = [REQUEST_LINE, STATUS_LINE].map((form) => form.exec(first)?.[1]?.slice(0, BODY_LENGTH_MAX));
  if (request === undefined && status === undefined) return undefined;
  const fields = lines.map((line) => {
    const colon = line.indexOf(':');
    return [line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim()] as const;
  });
  return { start, end: end + HEAD_END.length, request, status, headers: new Map(fields) };
}

function httpMessage(bytes: string, head: Head, answered: string | undefined): WireMessage {
  const { start, request, status, headers } = head;
  const { body, end, isUnfinished } = bodyOf(bytes, head, answered);
  const notable = [...headers].filter(([name]) => !ROUTINE_HEADER.test(name));
  const encoding = headers.get('content-encoding');
  // Express's `sendStatus` repeats the reason phrase as the body.
  const isRedundant = body === '' || body === status?.slice('200 '.length);
  const parts = [
    request ?? status,
    notable.length === 0 ? '' : `[${cut(notable.map((field) => field.join(': ')).join(', '), BODY_LENGTH_MAX)}]`,
    isRedundant ? '' : encoding === undefined ? payloadText(body) : `(${body.length} bytes of ${encoding})`,
    isUnfinished === true ? '(the body is not complete yet)' : '',
    status === undefined || answered === undefined ? '' : `(for ${answered})`,
  ];
  const text = oneLine(parts.filter((part) => part !== '').join(' '));
  return { start, end, bodyStart: head.end, text, ...(request && { request }) };
}

interface Body {
  readonly body: string;
  readonly end: number;
  readonly isUnfinished?: boolean;
}

/** The body may be incomplete. It then ends with the stream. */
function bodyOf(bytes: string, head: Head, answered: string | undefined): Body {
  const { status, headers, end: start } = head;
  if (status !== undefined && (/^(1|[23]04)/.test(status) || answered?.startsWith('HEAD ') === true))
    return { body: '', end: start };
  if (headers.get('transfer-encoding')?.includes('chunked') === true) return chunksAt(bytes, start);
  const length = Number(headers.get('content-length') ?? (status === undefined ? 0 : Infinity));
  const body = bytes.slice(start, start + (length > 0 ? length : 0));
  return { body, end: start + body.length, isUnfinished: body.length < length && length < Infinity };
}

function chunksAt(bytes: string, start: number): Body {
  let body = '';
  for (let at = start; ;) {
    const lineEnd = bytes.indexOf('\r\n', at);
    const size = lineEnd < 0 ? NaN : Number.parseInt(bytes.slice(at, lineEnd), 16);
    if (!(size > 0)) {
      const trailersEnd = size === 0 ? bytes.indexOf(HEAD_END, lineEnd) : -1;
      return {
        body,
        end: trailersEnd < 0 ? bytes.length : trailersEnd + HEAD_END.length,
        isUnfinished: trailersEnd < 0,
      };
    }
    body += bytes.slice(lineEnd + 2, lineEnd + 2 + size);
    at = lineEnd + size + 4;
  }
}

/** Decodes a WebSocket frame (RFC 6455). Returns undefined if it is incomplete. */
function frameAt(bytes: string, start: number): WireMessage | undefined {
  const byte = (offset: number): number => bytes.charCodeAt(start + offset);
  const short = byte(1) & 127;
  const lengthSize = short === 126 ? 2 : short === 127 ? 8 : 0;
  let length = lengthSize === 0 ? short : 0;
  for (let index = 0; index < lengthSize; index++) length = length * 256 + byte(2 + index);
  const isMasked = byte(1) >= 128;
  const payloadStart = 2 + lengthSize + (isMasked ? 4 : 0);
  const end = start + payloadStart + length;
  if (!(end <= bytes.length)) return undefined;
  let payload = '';
  for (let index = 0; index < Math.min(length, 4 * BODY_LENGTH_MAX); index++)
    payload += String.fromCharCode(byte(payloadStart + index) ^ (isMasked ? byte(payloadStart - 4 + (index % 4)) : 0));
  const isCompressed = (byte(0) & 64) !== 0;
  const contents = isCompressed ? `(${length} compressed bytes)` : payloadText(payload, length);
  return { start, end, text: `WebSocket ${CONTROL_FRAMES[byte(0) & 15] ?? contents}` };
}

/** Text is shown on one line, and anything else by its length. */
function payloadText(bytes: string, length = bytes.length): string {
  let start = bytes.slice(0, BODY_LENGTH_MAX);
  // Drop a character that the cut may have split.
  if (length > start.length) start = start.replace(/[\xc0-\xff][\x80-\xbf]*$/, '');
  const text = decodeUtf8(start);
  if (!text || /[\0-\b\x0e-\x1f]/.test(text)) return `(${length} bytes)`;
  return oneLine(text) + (length > start.length ? `… (${length} bytes)` : '');
}

export function oneLine(text: string): string {
  return text.replace(/(?<=[^])\r?\n$/, '').replaceAll(/\r?\n/g, '\\n');
}

function decodeUtf8(bytes: string): string | undefined {
  return orUndefined(() =>
    decodeURIComponent(bytes.replaceAll(/[%\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`)),
  );
}
