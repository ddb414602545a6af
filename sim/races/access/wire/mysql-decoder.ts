// Decodes a MySQL connection into exchanges. One exchange is a command, which starts with the sequence number 0, and the
// server's reply. The server answers in order, and never sends anything between replies, except an error before it closes.
import { hashText } from '../../../fate.js';
import { ERROR_CODES } from '../access.js';
import { displayed, utf8, valueText, type Decoder, type Exchange } from './exchange.js';
import { COMMAND, hasBit, packetAt, ReplyReader, STATUS, valuesOf } from './mysql-packets.js';
import type { Capabilities, Column, Packet, Result, ValueType } from './mysql-packets.js';
import { MYSQL_TEXT, resultText } from './sql-text.js';

/** The login has the sequence number 1. Its capabilities, packet size and character set are followed by 19 zeros. */
const LOGIN = /^[^]{3}\x01[^]{9}\0{19}/;
const LAST_PREPARED = 0xff_ff_ff_ff;
const WRITE = /^(INSERT|UPDATE|DELETE|REPLACE|LOAD)$/;
/** The server rolls back the whole transaction after these errors. */
const ABORTING = Object.freeze([...ERROR_CODES.deadlock, ...ERROR_CODES.serialization]);

interface Prepared {
  readonly sql: string;
  readonly parameterCount: number;
  /** A client may leave out the types when it executes the statement again, and so may the server. */
  types: readonly ValueType[];
  columns: readonly Column[];
}

/** What a command asks for. Without `sql`, it is the driver's own, and `text` describes it. */
interface Request {
  readonly text?: string;
  readonly sql?: string;
  readonly parameters?: readonly (string | null)[];
  readonly isPreparing?: true;
}

export class MysqlDecoder implements Decoder {
  private capabilities: Capabilities = {};
  private readonly statements = new Map<number, Prepared>();
  private isInTransaction = false;

  static isStart(client: string): boolean {
    return LOGIN.test(client);
  }

  /** The bytes start at the beginning of the connection, or at a point where it was idle (`idleAt`). */
  decode(client: string, server: string): readonly Exchange[] {
    const exchanges: Exchange[] = [];
    this.isInTransaction = false;
    // The greeting comes before the login, so it is no part of the reply.
    let serverAt = MysqlDecoder.isStart(client) ? (packetAt(server, 0)?.end ?? 0) : 0;
    for (let first = packetAt(client, 0), last = first; first && last; last = first = packetAt(client, last.end)) {
      const reader = new ReplyReader(server, serverAt, this.capabilities);
      const request = this.read(first, reader);
      // The steps of a login and the parts of a file follow. A file ends with an empty packet.
      for (let next; (next = packetAt(client, last.end)) && (reader.wantsFile ? last.body !== '' : next.sequence > 0);)
        last = next;
      if (request !== undefined)
        exchanges.push(this.exchangeOf({ start: first.start, end: last.end }, request, reader, serverAt));
      serverAt = reader.isCutOff ? server.length : reader.end;
    }
    return exchanges;
  }

  /** Reads a command and its reply. Returns undefined if the command never gets one. */
  private read(packet: Packet, reader: ReplyReader): Request | undefined {
    if (packet.sequence > 0) {
      const [flags, extensions] = [packet.bytes(4), packet.seek(28).bytes(4)];
      this.capabilities = {
        omitsEof: hasBit(flags, 24),
        hasTypeNames: hasBit(extensions, 3),
        cachesColumns: hasBit(extensions, 4),
      };
      return (reader.readLogin(), { text: '(log in)' });
    }
    const command = packet.integer(1);
    const text = (): string => utf8(packet.body.slice(1));
    switch (command) {
      case COMMAND.query:
        return (reader.readResults(), { sql: text() });
      case COMMAND.use:
        return (reader.readResults(), { sql: `USE ${text()}` });
      case COMMAND.prepare:
        return (this.prepare(text(), reader), { sql: text(), isPreparing: true });
      case COMMAND.execute:
      case COMMAND.bulk:
      case COMMAND.fetch:
        return this.execute(command, packet, reader);
      case COMMAND.changeUser:
      case COMMAND.reset:
        return (reader.readLogin(), { text: '(reset the session)' });
      case COMMAND.quit:
      case COMMAND.close:
      case COMMAND.longData:
        return undefined;
      default:
        return (reader.next(), { text: '(ping)' });
    }
  }

  private prepare(sql: string, reader: ReplyReader): void {
    const reply = reader.next()?.seek(1);
    const [id, columnCount = 0, parameterCount = 0] = [reply?.integer(4), reply?.integer(2), reply?.integer(2)];
    reader.readColumns(parameterCount);
    const prepared = { sql, parameterCount, types: [], columns: reader.readColumns(columnCount) };
    this.statements.set(LAST_PREPARED, prepared).set(id ?? LAST_PREPARED, prepared);
  }

  private execute(command: number, packet: Packet, reader: ReplyReader): Request {
    const prepared = this.statements.get(packet.integer(4)) ?? {
      sql: 'EXECUTE',
      parameterCount: 0,
      types: [],
      columns: [],
    };
    const { sql, parameterCount: length, columns } = prepared;
    if (command === COMMAND.fetch) return (reader.readRows(columns), { text: '(fetch rows)' });
    prepared.columns = reader.readResults(columns).results.at(-1)?.columns ?? columns;
    if (command === COMMAND.bulk || length === 0) return { sql, parameters: [] };
    packet.bytes(5); // The flags and the number of iterations
    const nulls = packet.bytes((length + 7) >> 3);
    if (packet.integer(1) === 1)
      prepared.types = Array.from({ length }, () => ({ type: packet.integer(1), isUnsigned: packet.integer(1) > 0 }));
    return {
      sql,
      parameters: prepared.types.map((type, index) => (hasBit(nulls, index) ? null : packet.binary(type))),
    };
  }

  private exchangeOf(
    span: Pick<Packet, 'start' | 'end'>,
    request: Request,
    reader: ReplyReader,
    start: number,
  ): Exchange {
    const { sql, parameters, isPreparing } = request;
    const { results, error, status, isCutOff, end } = reader;
    const errorCode = error && String(error.code);
    if (status !== undefined) this.isInTransaction = (status & STATUS.inTransaction) > 0;
    if (ABORTING.includes(errorCode)) this.isInTransaction = false;
    const { isInTransaction } = this;
    const prefix = isPreparing ? '(prepare) ' : '';
    const text = request.text ?? prefix + MYSQL_TEXT.statement(sql ?? '', parameters?.map(displayedValue) ?? []);
    const verb = /^\w*/.exec(text)?.[0].toUpperCase() ?? '';
    const isBinary = parameters !== undefined;
    const last = results.at(-1);
    const hasCount = WRITE.test(verb) || (last !== undefined && last.columns.length > 0);
    const contents = results.map(({ rows, changedRows }) => `${changedRows} ${rows.map(({ body }) => body).join()}`);
    const summaries = results.map((result) => summaryOf(result, verb, isBinary));
    const reply = {
      ...{ start, end, lastEnd: end, errorCode },
      text: displayed(error ? `ERROR ${error.code}: ${error.message}` : summaries.join('; ') || 'OK'),
      isEmpty: !error && hasCount && results.every(({ rows, changedRows }) => rows.length + changedRows === 0),
      checksum: hashText(`${errorCode} ${contents.join()}`),
      confirmsWrite: !error && (WRITE.test(verb) || verb === 'CALL'),
    };
    const [firstValue] = last?.rows[0] === undefined ? [] : valuesOf(last.rows[0], last.columns, isBinary);
    return {
      request: { ...span, text },
      ...(!isCutOff && { reply }),
      ...(sql !== undefined && {
        command: { shape: prefix + MYSQL_TEXT.shape(sql), sql, parameters: parameters ?? [], firstValue },
      }),
      // Preparing a statement is the driver's routine, unless it failed or got no reply.
      isRoutine: sql === undefined || (isPreparing === true && !error && !isCutOff),
      isInTransaction,
      ...(!isCutOff && !isInTransaction && { idleAt: end }),
    };
  }
}

function summaryOf({ columns, rows, changedRows }: Result, verb: string, isBinary: boolean): string {
  if (columns.length === 0) return WRITE.test(verb) ? `${verb} ${changedRows}` : 'OK';
  return resultText(rows.length, rows, (row) =>
    valuesOf(row, columns, isBinary).map((value, index) => `${columns[index]?.name} = ${displayedValue(value)}`),
  );
}

function displayedValue(value: string | null): string {
  return value === null ? 'NULL' : valueText(value, "'");
}
