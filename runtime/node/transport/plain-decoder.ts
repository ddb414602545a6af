import { isPlainScalar, type Plain } from '../../schema/data.js';

/** ASCII strings up to this length are cached, because field names, types and addresses repeat in every message. */
const CACHED_LENGTH_MAX = 40;
const CACHE_SLOTS = 1024;
const NOTHING = new Uint8Array(0);

/**
 * Decodes and validates a peer's MessagePack in one pass. Each value must be plain data, with string
 * keys and no extension types. Declared sizes must fit in the input, so that a short frame cannot cause a large
 * allocation.
 */
export class PlainDecoder {
  #bytes: Uint8Array = NOTHING;
  /** A view of `#bytes`, created when Node first has to decode a part of them. */
  #buffer: Buffer | undefined;
  #at = 0;
  readonly #cache = new Array<string>(CACHE_SLOTS).fill('');

  /** Decodes exactly one value, which shares no memory with `bytes`. Throws RangeError with the offset of an error. */
  decode(bytes: Uint8Array, depthMax: number): Plain {
    this.start(bytes);
    try {
      const value = this.next(depthMax);
      return this.isAtEnd ? value : this.#fail('more than one value');
    } finally {
      this.start();
    }
  }

  /** Sets the input of `next`. Without an argument, releases the previous input. */
  start(bytes: Uint8Array = NOTHING): void {
    this.#bytes = bytes;
    this.#buffer = undefined;
    this.#at = 0;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Decodes the next of several values. Throws as `decode` does. */
  next(depthLeft: number): Plain {
    const head = this.#bytes[this.#take(1)]!;
    if (head <= 0x7f) return head;
    if (head <= 0x8f) return this.#map(head & 0x0f, depthLeft);
    if (head <= 0x9f) return this.#array(head & 0x0f, depthLeft);
    if (head <= 0xbf) return this.#string(head & 0x1f);
    return head >= 0xe0 ? head - 0x100 : this.#longer(head, depthLeft);
  }

  #longer(head: number, depthLeft: number): Plain {
    switch (head) {
      case 0xc0:
        return null;
      case 0xc2:
      case 0xc3:
        return head === 0xc3;
      case 0xc4:
      case 0xc5:
      case 0xc6: {
        const start = this.#take(this.#unsigned(1 << (head - 0xc4)));
        return new Uint8Array(this.#bytes.subarray(start, this.#at));
      }
      case 0xca:
        return this.#finite(this.#view().readFloatBE(this.#take(4)));
      case 0xcb:
        return this.#finite(this.#view().readDoubleBE(this.#take(8)));
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#unsigned(1 << (head - 0xcc));
      case 0xd0:
      case 0xd1:
      case 0xd2: {
        const width = 1 << (head - 0xd0);
        const unusedBits = 32 - 8 * width;
        return (this.#unsigned(width) << unusedBits) >> unusedBits;
      }
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#string(this.#unsigned(1 << (head - 0xd9)));
      case 0xdc:
      case 0xdd:
        return this.#array(this.#unsigned(2 << (head - 0xdc)), depthLeft);
      case 0xde:
      case 0xdf:
        return this.#map(this.#unsigned(2 << (head - 0xde)), depthLeft);
      default:
        // This includes 64-bit integers. Numbers beyond 32 bits are sent as floats.
        return this.#fail('not a type of plain data');
    }
  }

  #array(size: number, depthLeft: number): Plain[] {
    this.#enter(size, depthLeft);
    // The array grows with its items. Otherwise each of many nested arrays could reserve the size of the whole input.
    const items: Plain[] = [];
    for (let i = 0; i < size; i++) items.push(this.next(depthLeft - 1));
    return items;
  }

  #map(size: number, depthLeft: number): Plain {
    this.#enter(2 * size, depthLeft);
    const fields: Record<string, Plain> = {};
    for (let i = 0; i < size; i++) {
      const key = this.#key();
      fields[key] = this.next(depthLeft - 1);
    }
    return fields;
  }

  #enter(values: number, depthLeft: number): void {
    if (depthLeft === 0) this.#fail('nested too deeply');
    if (this.#at + values > this.#bytes.length) this.#fail('ends too early');
  }

  #key(): string {
    const head = this.#bytes[this.#at] ?? 0;
    if ((head & 0xe0) !== 0xa0 && (head < 0xd9 || head > 0xdb)) this.#fail('a key is not a string');
    const key = this.next(0) as string;
    return key === '__proto__' ? this.#fail('__proto__ is not allowed as a field name') : key;
  }

  /** Node replaces invalid UTF-8, so the result has no lone surrogate. */
  #string(length: number): string {
    const start = this.#take(length);
    const end = this.#at;
    if (length > CACHED_LENGTH_MAX) return this.#view().toString('utf8', start, end);
    const bytes = this.#bytes;
    let hash = length;
    for (let at = start; at < end; at++) hash = (hash * 31 + bytes[at]!) & (CACHE_SLOTS - 1);
    const cached = this.#cache[hash]!;
    if (cached.length === length && isAt(bytes, start, cached)) return cached;
    return (this.#cache[hash] = this.#view().toString('utf8', start, end));
  }

  #finite(value: number): number {
    return isPlainScalar(value) ? value : this.#fail(`${value === 0 ? '-0' : value} is not plain data`);
  }

  #unsigned(width: number): number {
    let value = 0;
    for (let at = this.#take(width); at < this.#at; at++) value = (value << 8) | this.#bytes[at]!;
    return value >>> 0;
  }

  /** Advances by `count` bytes, and returns the offset of the first. */
  #take(count: number): number {
    const start = this.#at;
    if (start + count > this.#bytes.length) this.#fail('ends too early');
    this.#at = start + count;
    return start;
  }

  #view(): Buffer {
    return (this.#buffer ??= Buffer.from(this.#bytes.buffer, this.#bytes.byteOffset, this.#bytes.length));
  }

  #fail(reason: string): never {
    throw new RangeError(`byte ${this.#at}: ${reason}`);
  }
}

/** Whether `text` is ASCII, and the bytes from `start` on spell it. */
function isAt(bytes: Uint8Array, start: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const byte = bytes[start + i]!;
    if (byte >= 0x80 || byte !== text.charCodeAt(i)) return false;
  }
  return true;
}
