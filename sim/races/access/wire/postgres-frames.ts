// The framing and the values of PostgreSQL's frontend/backend protocol, version 3.
import { utf8, valueText, type Span, type SqlValue } from './exchange.js';

/** The ids in `pg_type`. */
const TYPE = Object.freeze({ bool: 16, int8: 20, int2: 21, int4: 23, float4: 700, float8: 701, uuid: 2950 });

/** One message, whose fields are read in order. Reading past its end gives zeros and empty strings. */
export class Frame implements Span {
  private at = 0;

  constructor(
    readonly type: string,
    readonly start: number,
    readonly end: number,
    private readonly body: string,
  ) {}

  bytes(length: number): string {
    const start = this.at;
    this.at += length;
    return this.body.slice(start, this.at);
  }

  /** Four bytes are signed, so that the length -1 of a NULL stays negative. */
  integer(size: 2 | 4): number {
    return smallUnsigned(this.bytes(size)) | 0;
  }

  string(): string {
    const text = this.bytes(Math.max(0, this.body.indexOf('\0', this.at) - this.at));
    this.at++;
    return utf8(text);
  }

  /** Reads a count and that many items. The body's length limits a corrupt count. */
  list<Item>(read: () => Item): Item[] {
    return Array.from({ length: Math.min(this.integer(2), this.body.length) }, read);
  }

  /** The parameters of a statement, or the columns of a row. */
  values(): (string | null)[] {
    return this.list(() => {
      const length = this.integer(4);
      return length < 0 ? null : this.bytes(length);
    });
  }

  /** Reads pairs of a name and a string, up to an empty name. */
  fields(readName: () => string): ReadonlyMap<string, string> {
    const fields = new Map<string, string>();
    for (let name = readName(); name !== '' && name !== '\0'; name = readName()) fields.set(name, this.string());
    return fields;
  }
}

/** Returns undefined if the message is incomplete. A client's first messages have no type byte. */
export function frameAt(bytes: string, start: number, hasType = true): Frame | undefined {
  const lengthAt = hasType ? start + 1 : start;
  const end = lengthAt + smallUnsigned(bytes.slice(lengthAt, lengthAt + 4));
  if (end < lengthAt + 4 || end > bytes.length) return undefined;
  return new Frame(bytes.slice(start, lengthAt), start, end, bytes.slice(lengthAt + 4, end));
}

/** A parameter, or a column of a row. */
interface Encoded {
  readonly bytes: string | null;
  readonly type: number | undefined;
  readonly isBinary: boolean;
}

/** The format 1 is binary, and 0 is text. A single format applies to all values. */
export function withTypes(values: (string | null)[], types: readonly number[], formats: readonly number[]): Encoded[] {
  return values.map((bytes, index) => ({ bytes, type: types[index], isBinary: (formats[index] ?? formats[0]) === 1 }));
}

export function displayedValue({ bytes, type, isBinary }: Encoded): string {
  if (bytes === null) return 'NULL';
  // True is `t`, `true`, `yes`, `on` or `1` as text, and the byte 1 in binary.
  if (type === TYPE.bool) return String(/^([ty1\x01]|on)/i.test(bytes));
  return (isBinary ? binaryText(bytes, type) : undefined) ?? valueText(bytes, "'");
}

export function exactValue({ bytes, type, isBinary }: Encoded): SqlValue {
  if (bytes === null) return null;
  return isBinary ? binaryText(bytes, type)?.replaceAll("'", '') : utf8(bytes);
}

/** Decodes a binary number or UUID, none of which has more than 16 bytes. Returns undefined for other types. */
function binaryText(bytes: string, type: number | undefined): string | undefined {
  if (bytes.length > 16) return undefined;
  const bits = unsigned(bytes);
  if (type === TYPE.int2 || type === TYPE.int4 || type === TYPE.int8)
    return String(BigInt.asIntN(8 * bytes.length, bits));
  if (type === TYPE.float4) return String(new Float32Array(Uint32Array.of(Number(bits)).buffer)[0]);
  if (type === TYPE.float8) return String(new Float64Array(BigUint64Array.of(bits).buffer)[0]);
  const hex = bits.toString(16).padStart(32, '0');
  return type === TYPE.uuid ? hex.replace(/(.{8})(.{4})(.{4})(.{4})(.*)/, "'$1-$2-$3-$4-$5'") : undefined;
}

function unsigned(bytes: string): bigint {
  return bytes.split('').reduce((sum, byte) => sum * 256n + BigInt(byte.charCodeAt(0)), 0n);
}

function smallUnsigned(bytes: string): number {
  let sum = 0;
  for (let index = 0; index < bytes.length; index++) sum = sum * 256 + bytes.charCodeAt(index);
  return sum;
}
