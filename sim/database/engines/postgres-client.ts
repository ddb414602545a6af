// The client libraries are asynchronous, and a property is not. This client speaks just enough of protocol version 3.
import { Buffer } from 'node:buffer';
import { ServerError } from '../server/server.js';
import type { Channel, Client } from './engine.js';

const PROTOCOL_VERSION = 0x3_0000;
const TYPES = { bool: 16, json: [114, 3802], float: [700, 701], exact: [20, 21, 23, 26, 1700] };

interface Message {
  readonly type: string;
  readonly body: Buffer;
}

/** An error that PostgreSQL has reported. */
export class StatementError extends ServerError {
  constructor(
    text: string,
    readonly sqlState: string,
  ) {
    super(text);
  }
}

export class PostgresClient implements Client {
  isInTransaction = false;

  constructor(
    private readonly channel: Channel,
    user: string,
    database: string,
  ) {
    this.exchange(startUp(user, database));
  }

  /** Returns the rows of the last statement that has any columns. */
  query(sql: string, values: readonly (string | null)[]): Record<string, unknown>[] {
    if (values.length === 0) return this.exchange(message('Q', sql));
    const none = int(0, 2);
    const encoded = values.flatMap((value) =>
      value === null ? [int(-1, 4)] : [int(Buffer.byteLength(value), 4), Buffer.from(value)],
    );
    const bind = message('B', '', '', none, int(values.length, 2), ...encoded, none);
    const execute = message('E', '', int(0, 4));
    return this.exchange(message('P', '', sql, none), bind, message('D', 'P'), execute, message('S'));
  }

  /** Runs `COPY … FROM stdin`. */
  copy(sql: string, data: string): void {
    this.exchange(message('Q', sql), message('d', Buffer.from(data)), message('c'));
  }

  private exchange(...requests: Buffer[]): Record<string, unknown>[] {
    const replies = this.channel(Buffer.concat(requests), repliesIn);
    this.isInTransaction = replies.some(({ type, body }) => type === 'Z' && body.toString() !== 'I');
    return resultOf(replies);
  }
}

/** Returns undefined until the server has finished its reply. */
export function repliesIn(received: Buffer): readonly Message[] | undefined {
  const messages = split(received);
  const isLast = ({ type, body }: Message): boolean => type === 'Z' || (type === 'E' && body.includes('\0VFATAL'));
  return messages.some(isLast) ? messages : undefined;
}

export function resultOf(replies: readonly Message[]): Record<string, unknown>[] {
  const error = replies.find(({ type }) => type === 'E');
  if (error === undefined) return rowsOf(replies);
  const fields = error.body.toString().split('\0');
  const fieldsOf = (types: RegExp): string =>
    fields
      .filter((field) => types.test(field))
      .map((field) => field.slice(1))
      .join('; ');
  // The message, the detail and the hint, and then the code.
  throw new StatementError(fieldsOf(/^[MDH]/), fieldsOf(/^C/));
}

/** The backend's process id, if these bytes are PostgreSQL's reply to the start of a session. */
export function backendPidIn(bytes: string): number | undefined {
  const messages = bytes.startsWith('R') ? split(Buffer.from(bytes, 'latin1')) : [];
  return messages.find(({ type }) => type === 'K')?.body.readInt32BE();
}

/** The messages of a session that runs some SQL and ends. */
export function postgresSession(user: string, database: string, sql: string): readonly Buffer[] {
  return [startUp(user, database), message('Q', sql), message('X')];
}

/** A query under a name of its own. Unlike a simple query, it keeps the unnamed statement that the session has prepared. */
export function namedQuery(name: string, sql: string): Buffer {
  const none = int(0, 2);
  const close = message('C', `S${name}`);
  const run = [message('B', name, name, none, none, none), message('D', `P${name}`), message('E', name, int(0, 4))];
  // After an error the server skips the second Close, so the first one removes that statement.
  return Buffer.concat([close, message('P', name, sql, none), ...run, close, message('S')]);
}

export function startUp(user: string, database: string): Buffer {
  const options = { user, database, client_encoding: 'UTF8', default_transaction_read_only: 'off' };
  return message('', int(PROTOCOL_VERSION, 4), ...Object.entries(options).flat(), '');
}

function int(value: number, byteCount: number): Buffer {
  const bytes = Buffer.alloc(byteCount);
  bytes.writeIntBE(value, 0, byteCount);
  return bytes;
}

export function message(type: string, ...parts: (string | Buffer)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => (typeof part === 'string' ? Buffer.from(`${part}\0`) : part)));
  return Buffer.concat([Buffer.from(type), int(body.length + 4, 4), body]);
}

function split(bytes: Buffer): Message[] {
  const messages: Message[] = [];
  for (let start = 0; start + 5 <= bytes.length;) {
    const end = start + 1 + bytes.readUInt32BE(start + 1);
    if (end <= bytes.length)
      messages.push({ type: String.fromCharCode(bytes[start]!), body: bytes.subarray(start + 5, end) });
    start = end;
  }
  return messages;
}

function rowsOf(messages: readonly Message[]): Record<string, unknown>[] {
  const start = messages.findLastIndex(({ type }) => type === 'T');
  if (start < 0) return [];
  const columns = columnsOf(messages[start]!.body);
  const rows = messages.slice(start).filter(({ type }) => type === 'D');
  return rows.map(({ body }) => {
    let offset = 2;
    const entries = columns.map(({ name, type }) => {
      const length = body.readInt32BE(offset);
      offset += 4 + Math.max(0, length);
      return [name, length < 0 ? null : decode(type, body.toString('utf8', offset - length, offset))] as const;
    });
    return Object.fromEntries(entries);
  });
}

function columnsOf(description: Buffer): readonly { readonly name: string; readonly type: number }[] {
  let offset = 2;
  return Array.from({ length: description.readInt16BE() }, () => {
    const end = description.indexOf(0, offset);
    const name = description.toString('utf8', offset, end);
    offset = end + 19;
    return { name, type: description.readInt32BE(end + 7) };
  });
}

/** A number that JavaScript would round stays a string. */
function decode(type: number, text: string): unknown {
  if (type === TYPES.bool) return text === 't';
  if (TYPES.json.includes(type)) return JSON.parse(text);
  const number = Number(text);
  const isExact = TYPES.exact.includes(type) && String(number) === text.replace(/\.0*$|(\.\d*[1-9])0+$/, '$1');
  return Number.isFinite(number) && (isExact || TYPES.float.includes(type)) ? number : text;
}
