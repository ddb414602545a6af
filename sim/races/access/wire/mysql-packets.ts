// The framing, the replies and the values of MySQL's client/server protocol, with MariaDB's extensions.
import { utf8, type Span } from './exchange.js';

/** A packet of this length continues in the next one. */
export const PACKET_BYTES_MAX = 0xff_ff_ff;
export const COMMAND = Object.freeze({
  ...{ quit: 1, use: 2, query: 3, changeUser: 17, prepare: 22, execute: 23, longData: 24, close: 25, fetch: 28 },
  ...{ reset: 31, bulk: 250 },
});
/** The first byte of a packet from the server. */
export const HEADER = Object.freeze({ ok: 0, file: 0xfb, end: 0xfe, error: 0xff });
export const STATUS = Object.freeze({ inTransaction: 1, moreResults: 8, hasCursor: 0x40 });
/** The number of an error that only reports progress. */
const PROGRESS = 0xff_ff;
const NULL_LENGTH = 0xfb;
const UNSIGNED_FLAG = 0x20;
const BINARY_CHARACTER_SET = 63;
/** The codes of `BIT`, and of the string and geometry types. Numbers and dates have the binary character set too. */
const STRING_TYPES = Object.freeze([15, 16, 249, 250, 251, 252, 253, 254, 255]);
/** The sizes of the integer types, by their codes. */
const INTEGER_BYTES: Readonly<Record<number, number>> = Object.freeze({ 1: 1, 2: 2, 3: 4, 8: 8, 9: 4, 13: 2 });
const TYPE = Object.freeze({ float: 4, double: 5, null: 6, timestamp: 7, date: 10, time: 11, dateTime: 12 });

/** One packet, whose fields are read in order. Reading past its end gives zeros and empty strings. */
export class Packet implements Span {
  private at = 0;

  constructor(
    readonly start: number,
    readonly end: number,
    readonly sequence: number,
    readonly body: string,
  ) {}

  get header(): number {
    return this.body.charCodeAt(0);
  }

  /** Goes on reading at this offset of the body. */
  seek(offset: number): this {
    this.at = offset;
    return this;
  }

  bytes(length: number): string {
    return this.body.slice(this.at, (this.at += length));
  }

  integer(size: number): number {
    return Number(unsigned(this.bytes(size)));
  }

  /** A length-encoded integer. */
  count(): number {
    const first = this.integer(1);
    return first <= NULL_LENGTH ? first : this.integer(first === 0xfc ? 2 : first === 0xfd ? 3 : 8);
  }

  /** A length-encoded string. */
  text(): string | null {
    if (this.body.charCodeAt(this.at) !== NULL_LENGTH) return this.bytes(this.count());
    this.at++;
    return null;
  }

  /** Reads a value of a prepared statement, and returns it as the text protocol would. */
  binary({ type, isUnsigned }: ValueType): string | null {
    const size = INTEGER_BYTES[type];
    if (size !== undefined)
      return String(BigInt[isUnsigned ? 'asUintN' : 'asIntN'](8 * size, unsigned(this.bytes(size))));
    if (type === TYPE.float) return String(new Float32Array(Uint32Array.of(this.integer(4)).buffer)[0]);
    if (type === TYPE.double) return String(new Float64Array(BigUint64Array.of(unsigned(this.bytes(8))).buffer)[0]);
    const bytes = type === TYPE.null ? null : this.text();
    const isDate = type === TYPE.timestamp || type === TYPE.date || type === TYPE.dateTime;
    if (bytes === null || !(isDate || type === TYPE.time)) return bytes;
    const fields = new Packet(0, 0, 0, bytes);
    const next = (length = 1, digits = 2): string => String(fields.integer(length)).padStart(digits, '0');
    const day = isDate ? `${next(2, 4)}-${next()}-${next()}` : `${fields.integer(1) ? '-' : ''}${next(4, 1)}`;
    return `${day} ${next()}:${next()}:${next()}.${next(4, 6)}`.replace(/\.0+$/, '');
  }
}

export interface ValueType {
  readonly type: number;
  readonly isUnsigned: boolean;
}

export interface Column extends ValueType {
  readonly name: string;
  /** Whether its values are bytes that are no text. */
  readonly holdsBytes: boolean;
}

/** What a client has asked for in its login. */
export interface Capabilities {
  readonly omitsEof?: boolean;
  readonly hasTypeNames?: boolean;
  readonly cachesColumns?: boolean;
}

/** The result of one statement. It has no columns unless it is a result set. */
export interface Result {
  readonly columns: readonly Column[];
  readonly rows: readonly Packet[];
  readonly changedRows: number;
}

export interface MysqlError {
  readonly code: number;
  readonly message: string;
}

/** Returns undefined if the packet is incomplete. */
export function packetAt(bytes: string, start: number): Packet | undefined {
  let [body, end] = ['', start];
  for (let length = PACKET_BYTES_MAX; length === PACKET_BYTES_MAX; end += 4 + length) {
    if (end + 4 > bytes.length) return undefined;
    length = bytes.charCodeAt(end) + bytes.charCodeAt(end + 1) * 0x1_00 + bytes.charCodeAt(end + 2) * 0x1_00_00;
    body += bytes.slice(end + 4, end + 4 + length);
  }
  return end > bytes.length ? undefined : new Packet(start, end, bytes.charCodeAt(start + 3), body);
}

/** Whether a bitmap has the bit with this index. */
export function hasBit(bitmap: string, index: number): boolean {
  return ((bitmap.charCodeAt(index >> 3) >> (index & 7)) & 1) === 1;
}

/** Reads the server's reply to one command. Check `isCutOff` and `error` afterwards. */
export class ReplyReader {
  readonly results: Result[] = [];
  error: MysqlError | undefined;
  /** The last status flags of the session. An error has none. */
  status: number | undefined;
  /** Whether the server's bytes end before the reply does. */
  isCutOff = false;
  /** Whether the server has asked the client for a file. */
  wantsFile = false;

  /** @param end Where the reply starts. It advances while the reply is read. */
  constructor(
    private readonly bytes: string,
    public end: number,
    private readonly capabilities: Capabilities = {},
  ) {}

  /** Returns undefined after an error, and at the end of the bytes. */
  next(): Packet | undefined {
    if (this.error !== undefined) return undefined;
    const packet = packetAt(this.bytes, this.end);
    this.isCutOff ||= packet === undefined;
    this.end = packet?.end ?? this.end;
    if (packet?.header !== HEADER.error) return packet;
    const code = packet.seek(1).integer(2);
    if (code !== PROGRESS) this.error = { code, message: utf8(packet.body.slice(3).replace(/^#.{5}/, '')) };
    return this.next();
  }

  /** Passes over the greeting and the steps of authentication. */
  readLogin(): this {
    for (let packet = this.next(); packet !== undefined; packet = this.next())
      if (packet.header === HEADER.ok) return (this.readStatus(packet), this);
    return this;
  }

  /** @param known The columns of a prepared statement, which the server need not repeat. */
  readResults(known: readonly Column[] = []): this {
    for (let first = this.next(); first !== undefined; first = this.next()) {
      this.wantsFile ||= first.header === HEADER.file;
      if (first.header === HEADER.file) continue;
      if (first.header === HEADER.ok) this.results.push({ columns: [], rows: [], changedRows: this.readStatus(first) });
      else {
        const count = first.count();
        const isSent = !this.capabilities.cachesColumns || first.integer(1) === 1;
        const sent = this.readColumns(isSent ? count : 0, true);
        if (!((this.status ?? 0) & STATUS.hasCursor)) this.readRows(isSent ? sent : known);
      }
      if (!((this.status ?? 0) & STATUS.moreResults)) break;
    }
    return this;
  }

  readRows(columns: readonly Column[]): this {
    const rows: Packet[] = [];
    for (let packet = this.next(); packet !== undefined; packet = this.next()) {
      if (packet.header !== HEADER.end || packet.body.length >= PACKET_BYTES_MAX) rows.push(packet);
      else return (this.readStatus(packet), this.results.push({ columns, rows, changedRows: 0 }), this);
    }
    return this;
  }

  readColumns(count: number, hasEof = count > 0): readonly Column[] {
    const columns: Column[] = [];
    for (let packet; columns.length < count && (packet = this.next());) {
      // The catalog, the database, two names of the table and two of the column
      const names = Array.from({ length: this.capabilities.hasTypeNames ? 7 : 6 }, packet.text, packet);
      const [, characterSet, , type] = [packet.count(), packet.integer(2), packet.bytes(4), packet.integer(1)];
      columns.push({
        name: utf8(names[4] ?? ''),
        type,
        holdsBytes: characterSet === BINARY_CHARACTER_SET && STRING_TYPES.includes(type),
        isUnsigned: (packet.integer(2) & UNSIGNED_FLAG) > 0,
      });
    }
    const eof = hasEof && !this.capabilities.omitsEof ? this.next() : undefined;
    if (eof !== undefined) this.readStatus(eof);
    return columns;
  }

  /** Takes an OK or EOF packet, and returns the number of changed rows. */
  private readStatus(packet: Packet): number {
    const isEof = packet.header === HEADER.end && !this.capabilities.omitsEof;
    const [changedRows] = isEof ? [0, packet.seek(3)] : [packet.seek(1).count(), packet.count()];
    this.status = packet.integer(2);
    return changedRows;
  }
}

/** The values of a row. Prepared statements return binary rows. */
export function valuesOf(row: Packet, columns: readonly Column[], isBinary: boolean): readonly (string | null)[] {
  if (!isBinary) return (row.seek(0), columns.map(() => row.text()));
  const nulls = row.seek(1).bytes((columns.length + 9) >> 3);
  return columns.map((column, index) => (hasBit(nulls, index + 2) ? null : row.binary(column)));
}

function unsigned(bytes: string): bigint {
  return bytes.split('').reduceRight((sum, byte) => sum * 256n + BigInt(byte.charCodeAt(0)), 0n);
}
