// The client libraries are asynchronous, and a property is not. This client speaks just enough of MySQL's text protocol.
import { Buffer } from 'node:buffer';
import { COMMAND, PACKET_BYTES_MAX, ReplyReader, STATUS, valuesOf } from '../../races/access/wire/mysql-packets.js';
import type { Column, Result } from '../../races/access/wire/mysql-packets.js';
import { MYSQL_COMMENT, MYSQL_QUOTED } from '../../races/access/wire/sql-text.js';
import { ServerError } from '../server/server.js';
import type { Channel, Client } from './engine.js';

export const SYSTEM_DATABASES = "'mysql', 'information_schema', 'performance_schema', 'sys'";
/** Protocol 4.1 with a database, transactions, and several statements in one query. */
const CAPABILITIES = 0x3_a2_09;
const UTF8MB4 = 45;
/** The codes of the decimal, integer and floating-point types. */
const NUMBER_TYPES = [0, 1, 2, 3, 4, 5, 8, 9, 13, 246];
const PLACEHOLDER = new RegExp(`${MYSQL_QUOTED.source}|${MYSQL_COMMENT.source}|\\?`, 'g');

/** An error that MariaDB has reported. */
export class MysqlStatementError extends ServerError {
  /** @param results What the query had returned before the error. */
  constructor(
    text: string,
    readonly results: readonly Result[],
  ) {
    super(text);
  }
}

export class MysqlClient implements Client {
  isInTransaction = false;

  /** @param database Empty for none. */
  constructor(
    private readonly channel: Channel,
    database: string,
  ) {
    channel(login(database), (received) => completed(readerOf(received).readLogin()));
  }

  /** Returns the rows of the last statement that has any columns. @param values SQL literals, which replace each `?`. */
  query(sql: string, values: readonly (string | null)[] = []): Record<string, unknown>[] {
    const left = [...values];
    const filled =
      left.length === 0 ? sql : sql.replace(PLACEHOLDER, (token) => (token === '?' ? (left.shift() ?? token) : token));
    if (left.length > 0) throw new ServerError(`the statement has no ? for ${left.length} of its values`);
    const reply = this.channel(queryPacket(filled), (received) => completed(readerOf(received).readResults()));
    this.isInTransaction = ((reply.status ?? 0) & STATUS.inTransaction) > 0;
    return rowsOf(reply);
  }
}

export function readerOf(received: Buffer): ReplyReader {
  return new ReplyReader(received.toString('latin1'), 0);
}

/** Returns undefined until the server has finished its reply, and throws its error. */
export function completed(reply: ReplyReader): ReplyReader | undefined {
  if (reply.error !== undefined) throw new MysqlStatementError(reply.error.message, reply.results);
  return reply.isCutOff ? undefined : reply;
}

export function rowsOf({ results }: ReplyReader): Record<string, unknown>[] {
  const { columns = [], rows = [] } = results.findLast((result) => result.columns.length > 0) ?? {};
  return rows.map((row) => {
    const values = valuesOf(row, columns, false);
    return Object.fromEntries(columns.map((column, index) => [column.name, decode(column, values[index] ?? null)]));
  });
}

/** A number that JavaScript would round stays a string. Bytes are written as in PostgreSQL, such as `\xff00`. */
function decode({ type, holdsBytes }: Column, bytes: string | null): unknown {
  if (bytes === null) return null;
  if (holdsBytes) return `\\x${Buffer.from(bytes, 'latin1').toString('hex')}`;
  const isExact = NUMBER_TYPES.includes(type) && String(Number(bytes)) === bytes.replace(/\.0*$|(\.\d*[1-9])0+$/, '$1');
  return isExact ? Number(bytes) : Buffer.from(bytes, 'latin1').toString();
}

/** The server checks no password, so the login need not wait for its greeting. */
export function login(database: string): Buffer {
  const head = Buffer.alloc(32);
  head.writeUInt32LE(CAPABILITIES);
  head.writeUInt8(UTF8MB4, 8);
  return packets(Buffer.concat([head, Buffer.from(`root\0\0${database}\0`)]), 1);
}

export function queryPacket(sql: string): Buffer {
  return packets(Buffer.concat([Buffer.of(COMMAND.query), Buffer.from(sql)]), 0);
}

export const QUIT = packets(Buffer.of(COMMAND.quit), 0);

/** The packets of a session that runs some SQL and ends. */
export function mysqlSession(sql: string): readonly Buffer[] {
  return [login(''), queryPacket(sql), QUIT];
}

export function quotedName(name: string): string {
  return `\`${name.replaceAll('`', '``')}\``;
}

function packets(body: Buffer, sequence: number): Buffer {
  const length = Math.min(body.length, PACKET_BYTES_MAX);
  const header = Buffer.of(length, length >> 8, length >> 16, sequence);
  const rest = length === PACKET_BYTES_MAX ? [packets(body.subarray(length), sequence + 1)] : [];
  return Buffer.concat([header, body.subarray(0, length), ...rest]);
}
