/** The size of each float and integer type, indexed by type byte minus 0xca. */
const NUMBER_BYTES = Object.freeze([4, 8, 1, 2, 4, 8, 1, 2, 4, 8]);

/** Finds value boundaries in encoded plain data without decoding the values. Throws RangeError on invalid input. */
export class MessagePackReader {
  /** The offset of the next value. */
  at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  /** Skips the next value and returns its bytes. */
  skip(): Uint8Array {
    const from = this.at;
    this.pass(1);
    return this.bytes.subarray(from, this.at);
  }

  pass(count: number): void {
    for (let left = count; left > 0; left--) left += this.enter();
  }

  /** Reads a string and returns its UTF-8 bytes. */
  text(): Uint8Array {
    const code = this.#unsigned(1);
    if ((code & 0xe0) !== 0xa0 && (code < 0xd9 || code > 0xdb))
      throw new RangeError(`expected a string at byte ${this.at - 1}`);
    const length = this.#lengthOfScalar(code);
    this.#advance(length);
    return this.bytes.subarray(this.at - length, this.at);
  }

  /** Reads a non-negative integer. Integers beyond 32 bits are encoded as floats. */
  natural(): number {
    const code = this.#unsigned(1);
    if (code < 0x80) return code;
    if (code >= 0xcc && code <= 0xcf) return this.#unsigned(1 << (code - 0xcc));
    if (code !== 0xcb) throw new RangeError(`expected an integer at byte ${this.at - 1}`);
    this.#advance(8);
    return new DataView(this.bytes.buffer, this.bytes.byteOffset).getFloat64(this.at - 8);
  }

  /**
   * Reads an array or map header and returns the number of values that follow, including keys. Skips any other value
   * and returns 0.
   */
  enter(): number {
    const code = this.#unsigned(1);
    if (code >= 0x80 && code <= 0x8f) return 2 * (code - 0x80);
    if (code >= 0x90 && code <= 0x9f) return code - 0x90;
    if (code === 0xdc || code === 0xdd) return this.#unsigned(2 << (code - 0xdc));
    if (code === 0xde || code === 0xdf) return 2 * this.#unsigned(2 << (code - 0xde));
    this.#advance(this.#lengthOfScalar(code));
    return 0;
  }

  #lengthOfScalar(code: number): number {
    if (code >= 0xa0 && code <= 0xbf) return code - 0xa0;
    if (code <= 0xc3 || code >= 0xe0) return 0;
    if (code <= 0xc6) return this.#unsigned(1 << (code - 0xc4));
    if (code >= 0xd9) return this.#unsigned(1 << (code - 0xd9));
    const length = NUMBER_BYTES[code - 0xca];
    if (length === undefined) throw new RangeError(`expected plain data at byte ${this.at - 1}`);
    return length;
  }

  #unsigned(length: number): number {
    this.#advance(length);
    let value = 0;
    for (let at = this.at - length; at < this.at; at++) value = value * 256 + this.bytes[at]!;
    return value;
  }

  #advance(length: number): void {
    this.at += length;
    if (this.at > this.bytes.length) throw new RangeError('the input ends in the middle of a value');
  }
}
