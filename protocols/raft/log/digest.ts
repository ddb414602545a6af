import type { Plain } from '../../../runtime/schema/data.js';

/** From this length on, hashing a string as bytes is faster than by character. */
const LONG_STRING = 512;

/**
 * A running hash of plain data. The hash state is two 32-bit words, and the result has 53 bits so that it is a safe
 * integer. The hash detects divergence caused by bugs, but is not collision-resistant.
 */
export class Digest {
  /** The estimated encoded size of the input so far. */
  bytes = 0;
  private low: number;
  private high: number;
  /** A batch has many strings of a similar length, and a buffer for each would cost as much as it saves. */
  #scratch: Uint8Array | undefined;

  /** @param hashesWords Hashes long strings four bytes at a time, which is faster and gives another hash. */
  constructor(
    seed = 0,
    private readonly hashesWords = false,
  ) {
    this.low = (0x811c9dc5 ^ seed) | 0;
    this.high = (0x9747b28c ^ Math.floor(seed / 0x1_0000_0000)) | 0;
  }

  /** Creates a digest that continues from the saved hash state (`lanes`) of another digest. */
  static resumed([low, high]: readonly [number, number]): Digest {
    const digest = new Digest();
    digest.low = low;
    digest.high = high;
    return digest;
  }

  /** The hash state, as plain data. */
  get lanes(): readonly [number, number] {
    return [this.low, this.high];
  }

  /** Adds an integer of at most 53 bits. */
  integer(value: number): void {
    this.word(value | 0);
    this.word(Math.floor(value / 0x1_0000_0000) | 0);
    this.bytes += 8;
  }

  text(value: string): void {
    const { length } = value;
    this.word(length);
    this.bytes += 2;
    if (length >= LONG_STRING && this.hashesWords) return this.#addWords(value);
    const ascii = length >= LONG_STRING ? this.#utf8Of(value, length) : undefined;
    if (ascii !== undefined) return this.octets(ascii);
    let { low, high } = this;
    for (let i = 0; i < length; i++) {
      const unit = value.charCodeAt(i);
      low = Math.imul(low ^ unit, 0x01000193) ^ (high >>> 15);
      high = Math.imul(high ^ unit, 0x5bd1e995) ^ (low >>> 13);
    }
    this.low = low;
    this.high = high;
    this.bytes += length;
  }

  /** Adds plain data. The order of an object's keys matters, as it does in the encoding. */
  plain(value: Plain): void {
    if (value === null) this.mark(1);
    else if (typeof value === 'string') {
      this.word(2);
      this.text(value);
    } else if (typeof value === 'number') this.number(value);
    else if (typeof value === 'boolean') this.mark(value ? 4 : 5);
    else this.composite(value);
  }

  /** Like `plain`, but the order of an object's keys does not matter. */
  plainInAnyOrder(value: Plain): void {
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return this.plain(value);
    if (Array.isArray(value)) {
      this.mark(7);
      for (const item of value as readonly Plain[]) this.plainInAnyOrder(item);
    } else {
      this.mark(8);
      const fields = value as { readonly [key: string]: Plain };
      for (const key of Object.keys(fields).sort()) {
        this.text(key);
        this.plainInAnyOrder(fields[key] ?? null);
      }
    }
    this.word(9);
  }

  /** Returns the current hash, an integer from 0 to 2^53 - 1. */
  value(): number {
    return (this.high & 0x1f_ffff) * 0x1_0000_0000 + (this.low >>> 0);
  }

  private composite(value: Exclude<Plain, null | string | number | boolean>): void {
    if (value instanceof Uint8Array) {
      this.startBytes(value.length);
      this.octets(value);
    } else if (Array.isArray(value)) {
      this.mark(7);
      this.word(value.length);
      for (const item of value as readonly Plain[]) this.plain(item);
    } else {
      this.mark(8);
      const fields = value as { readonly [key: string]: Plain };
      for (const key in fields) {
        this.text(key);
        this.plain(fields[key] ?? null);
      }
      this.word(9);
    }
  }

  /** Starts a byte string of this length. Add its contents with one or more calls to `octets`. */
  startBytes(length: number): void {
    this.mark(6);
    this.word(length);
  }

  /**
   * Equivalent to calling `word` for each byte. Like `text`, this is a hot path, so it keeps the hash state in local
   * variables.
   */
  octets(bytes: Uint8Array): void {
    let { low, high } = this;
    for (let i = 0; i < bytes.length; i++) {
      const byte = bytes[i] ?? 0;
      low = Math.imul(low ^ byte, 0x01000193) ^ (high >>> 15);
      high = Math.imul(high ^ byte, 0x5bd1e995) ^ (low >>> 13);
    }
    this.low = low;
    this.high = high;
    this.bytes += bytes.length;
  }

  #addWords(text: string): void {
    const bytes = this.#utf8Of(text, text.length) ?? this.#utf8Of(text, 3 * text.length)!;
    const view = new DataView(bytes.buffer);
    const end = bytes.length & ~3;
    let { low, high } = this;
    for (let at = 0; at < end; at += 4) {
      const word = view.getInt32(at, true);
      low = Math.imul(low ^ word, 0x01000193) ^ (high >>> 15);
      high = Math.imul(high ^ word, 0x5bd1e995) ^ (low >>> 13);
    }
    this.low = low;
    this.high = high;
    for (let at = end; at < bytes.length; at++) this.word(bytes[at]!);
    this.bytes += text.length;
  }

  /** Returns undefined if the string needs more than `bytesMax` bytes. The next call overwrites the result. */
  #utf8Of(text: string, bytesMax: number): Uint8Array | undefined {
    if (this.#scratch === undefined || this.#scratch.length < bytesMax) this.#scratch = new Uint8Array(bytesMax);
    const { read, written } = new TextEncoder().encodeInto(text, this.#scratch.subarray(0, bytesMax));
    return read === text.length ? this.#scratch.subarray(0, written) : undefined;
  }

  private number(value: number): void {
    this.word(3);
    if (Number.isSafeInteger(value)) this.integer(value);
    else this.text(String(value));
  }

  private mark(kind: number): void {
    this.word(kind);
    this.bytes += 1;
  }

  private word(value: number): void {
    this.low = Math.imul(this.low ^ value, 0x01000193) ^ (this.high >>> 15);
    this.high = Math.imul(this.high ^ value, 0x5bd1e995) ^ (this.low >>> 13);
  }
}

/** Returns the `bytes` that a digest would count for a value, without hashing it. */
export function digestedBytes(value: Plain): number {
  if (typeof value === 'string') return value.length + 2;
  if (typeof value === 'number') return Number.isSafeInteger(value) ? 8 : String(value).length + 2;
  if (typeof value !== 'object' || value === null) return 1;
  if (value instanceof Uint8Array) return 1 + value.length;
  let bytes = 1;
  if (Array.isArray(value)) {
    for (const item of value as readonly Plain[]) bytes += digestedBytes(item);
    return bytes;
  }
  const fields = value as { readonly [key: string]: Plain };
  for (const key in fields) bytes += key.length + 2 + digestedBytes(fields[key] ?? null);
  return bytes;
}
