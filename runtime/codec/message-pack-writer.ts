import type { Plain } from '../schema/data.js';
import { estimatedBytes } from './message-pack-size.js';

const FIRST_BYTES = 1024;
/** A buffer that has grown beyond this size is released after use. */
const KEPT_BYTES = 1024 * 1024;
/** If at least this fraction of the buffer is used, the buffer itself is returned to the caller instead of a copy. */
const NEARLY_FULL = 31 / 32;
/** A number or a header may reserve this many bytes and use fewer. */
const SPARE_BYTES_MAX = 9;
/** The maximum number of fields in a MessagePack `map 16`. */
const FIELDS_MAX = 0xffff;
/** Longer strings are encoded with `TextEncoder`. */
const SHORT_TEXT = 64;
/**
 * Cached for speed. V8 represents strings in many different ways, so it would otherwise look up `value.charCodeAt` for
 * every character.
 */
const { charCodeAt } = String.prototype;

/** Thrown for an object with more than `FIELDS_MAX` fields, or for a value that is not plain data. */
export class NotWritable extends Error {}

/**
 * Encodes plain data as MessagePack. The output is identical to that of msgpackr with its record extension turned off.
 * This writer is faster, because it handles only plain data: with msgpackr, a hunt of `raft` takes 4 % more CPU time.
 */
export class MessagePackWriter {
  /** Reused, because V8 runs a full garbage collection whenever buffer memory has grown by 64 MB. */
  private bytes = new Uint8Array(0);
  /** The number of bytes written. */
  private at = 0;
  private bytesMax = Infinity;
  readonly #encoder = new TextEncoder();
  readonly #number = new DataView(new ArrayBuffer(8));

  /**
   * Throws NotWritable if the value cannot be encoded. Later calls do not change the returned bytes.
   * @param bytesMax The writer throws RangeError instead of growing its buffer for a larger encoding.
   */
  encode(value: Plain, bytesMax = Infinity): Uint8Array {
    this.at = 0;
    this.#prepare(value, bytesMax);
    this.#any(value);
    return this.take();
  }

  /** The number of bytes that `take` would return. */
  get length(): number {
    return this.at;
  }

  /** Writes values after the earlier ones. Returns false, and writes none, if one is not writable or they do not fit. */
  append(values: readonly Plain[], bytesMax: number): boolean {
    const startAt = this.at;
    try {
      this.#prepare(values, bytesMax);
      for (let i = 0; i < values.length; i++) this.#any(values[i]);
      if (this.at <= bytesMax) return true;
    } catch (error) {
      if (!(error instanceof NotWritable || error instanceof RangeError)) throw error;
    }
    this.at = startAt;
    return false;
  }

  #prepare(value: Plain, bytesMax: number): void {
    this.bytesMax = bytesMax;
    // Reserve the estimated size up front. Many writers are used only once, and would otherwise grow their buffer by
    // repeated doubling.
    if (this.bytes.length === 0) this.reserve(Math.min(estimatedBytes(value), bytesMax));
  }

  /** Returns the written bytes, and starts again. Later writes do not change them. */
  take(): Uint8Array {
    const { bytes, at } = this;
    this.at = 0;
    const isGivenAway = at >= NEARLY_FULL * bytes.length;
    if (isGivenAway || bytes.length > KEPT_BYTES) this.bytes = new Uint8Array(0);
    return isGivenAway ? bytes.subarray(0, at) : bytes.slice(0, at);
  }

  /** Makes room for `count` more bytes. */
  private reserve(count: number): void {
    const needed = this.at + count;
    if (needed <= this.bytes.length) return;
    if (needed > this.bytesMax + SPARE_BYTES_MAX) throw new RangeError(`the encoding exceeds ${this.bytesMax} bytes`);
    const longer = new Uint8Array(Math.max(needed, 2 * this.bytes.length, FIRST_BYTES));
    longer.set(this.bytes.subarray(0, this.at));
    this.bytes = longer;
  }

  #any(value: unknown): void {
    switch (typeof value) {
      case 'string':
        return this.#text(value);
      case 'number':
        return this.#numeral(value);
      case 'boolean':
        return this.#byte(value ? 0xc3 : 0xc2);
      case 'object':
        if (value === null) return this.#byte(0xc0);
        if (Array.isArray(value)) return this.#list(value);
        return value instanceof Uint8Array ? this.#octets(value) : this.#fields(value as Record<string, unknown>);
      default:
        throw new NotWritable(`${typeof value} is not plain data`);
    }
  }

  #byte(byte: number): void {
    this.reserve(1);
    this.bytes[this.at++] = byte;
  }

  #fields(object: Readonly<Record<string, unknown>>): void {
    this.reserve(3);
    const headAt = this.at;
    this.at += 3;
    let count = 0;
    for (const name in object) {
      this.#text(name);
      this.#any(object[name]);
      count++;
    }
    if (count > FIELDS_MAX) throw new NotWritable(`an object has ${count} fields`);
    this.bytes[headAt] = 0xde;
    this.bytes[headAt + 1] = count >> 8;
    this.bytes[headAt + 2] = count & 0xff;
  }

  #list(items: readonly unknown[]): void {
    this.#head(items.length, 0x90, 0x10, 0, 0xdc);
    for (let i = 0; i < items.length; i++) this.#any(items[i]);
  }

  #octets(octets: Uint8Array): void {
    this.#head(octets.length, 0, 0, 0xc4, 0xc5);
    this.reserve(octets.length);
    this.bytes.set(octets, this.at);
    this.at += octets.length;
  }

  /** Optimised for short ASCII strings, which are by far the most common. */
  #text(value: string): void {
    const { length } = value;
    const startAt = this.at;
    this.#head(length, 0xa0, 0x20, 0xd9, 0xda);
    this.reserve(length);
    if (length > SHORT_TEXT ? this.#longAscii(value, length) : this.#shortAscii(value, length)) {
      this.at += length;
      return;
    }
    this.at = startAt;
    this.#encoded(value);
  }

  /** Copies an ASCII string into the buffer. Like `#longAscii`, returns false if the string is not ASCII. */
  #shortAscii(value: string, length: number): boolean {
    const { bytes, at } = this;
    for (let i = 0; i < length; i++) {
      const unit = charCodeAt.call(value, i);
      if (unit >= 0x80) return false;
      bytes[at + i] = unit;
    }
    return true;
  }

  #longAscii(value: string, length: number): boolean {
    return this.#encoder.encodeInto(value, this.bytes.subarray(this.at, this.at + length)).read === length;
  }

  #encoded(value: string): void {
    const encoded = this.#encoder.encode(value);
    this.#head(encoded.length, 0xa0, 0x20, 0xd9, 0xda);
    this.reserve(encoded.length);
    this.bytes.set(encoded, this.at);
    this.at += encoded.length;
  }

  /**
   * Writes the MessagePack header that gives the length of a string, array or byte array, in the shortest form.
   * @param short The type bits of the single-byte form, such as 0xa0 for `fixstr`. That form is used for lengths below
   * `shortMax`.
   * @param byte The type byte for an 8-bit length, or 0 if the type has no such form.
   * @param word The type byte for a 16-bit length. The type byte for a 32-bit length is `word + 1`.
   */
  #head(length: number, short: number, shortMax: number, byte: number, word: number): void {
    this.reserve(5);
    const { bytes } = this;
    if (length < shortMax) bytes[this.at++] = short | length;
    else if (length < 0x100 && byte !== 0) {
      bytes[this.at++] = byte;
      bytes[this.at++] = length;
    } else if (length < 0x10000) {
      bytes[this.at++] = word;
      bytes[this.at++] = length >> 8;
      bytes[this.at++] = length & 0xff;
    } else {
      bytes[this.at++] = word + 1;
      this.#word(length);
    }
  }

  /** Writes four bytes, big-endian. */
  #word(word: number): void {
    const { bytes } = this;
    bytes[this.at++] = word >>> 24;
    bytes[this.at++] = (word >>> 16) & 0xff;
    bytes[this.at++] = (word >>> 8) & 0xff;
    bytes[this.at++] = word & 0xff;
  }

  #numeral(value: number): void {
    this.reserve(9);
    const { bytes } = this;
    if (value >>> 0 === value) {
      if (value < 0x80) bytes[this.at++] = value;
      else this.#head(value, 0, 0, 0xcc, 0xcd);
    } else if (value >> 0 === value) this.#negative(value);
    else {
      this.#number.setFloat64(0, value);
      bytes[this.at++] = 0xcb;
      for (let i = 0; i < 8; i++) bytes[this.at++] = this.#number.getUint8(i);
    }
  }

  #negative(value: number): void {
    const { bytes } = this;
    if (value >= -0x20) bytes[this.at++] = 0x100 + value;
    else if (value >= -0x80) {
      bytes[this.at++] = 0xd0;
      bytes[this.at++] = value + 0x100;
    } else if (value >= -0x8000) {
      bytes[this.at++] = 0xd1;
      bytes[this.at++] = (value >> 8) & 0xff;
      bytes[this.at++] = value & 0xff;
    } else {
      bytes[this.at++] = 0xd2;
      this.#word(value);
    }
  }
}

// The headers of values whose parts are encoded separately. They match the writer's bytes.

/** Always `map 16`, which holds at most 65,535 fields. */
export function objectHead(fields: number): Uint8Array {
  return Uint8Array.of(0xde, fields >>> 8, fields);
}

/** `fixarray`, `array 16` or `array 32`. */
export function listHead(length: number): Uint8Array {
  if (length < 0x10) return Uint8Array.of(0x90 | length);
  if (length < 0x1_0000) return Uint8Array.of(0xdc, length >>> 8, length);
  return Uint8Array.of(0xdd, length >>> 24, length >>> 16, length >>> 8, length);
}

/** `bin 16` or `bin 32`, for 256 bytes or more. */
export function largeBytesHead(length: number): Uint8Array {
  if (length < 0x1_0000) return Uint8Array.of(0xc5, length >>> 8, length);
  return Uint8Array.of(0xc6, length >>> 24, length >>> 16, length >>> 8, length);
}
