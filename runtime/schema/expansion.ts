/*
 * A value can be small in memory and huge as a copy or an encoding: a shared object is repeated wherever it appears, the
 * holes of a sparse array are filled, and a string is written once for each reference to it. This file limits that.
 */

const MEBIBYTE = 1024 * 1024;

/** About what V8 needs for the parts of a copy. */
export const CONTAINER_BYTES = 32;
export const ITEM_BYTES = 8;
export const FIELD_BYTES = 16;
export const VIEW_BYTES = 128;

/** A copy of up to this size is always allowed. A larger one may be `GROWTH_MAX` times as large as the value. */
const FREE_BYTES = 32 * MEBIBYTE;
const GROWTH_MAX = 10;
const HOLES_MAX = FREE_BYTES / ITEM_BYTES;
/** A smaller object counts as unshared. It cannot expand much, and remembering every object would be slow. */
const REMEMBERED_BYTES_MIN = 256;

/** The total length of the strings and byte arrays in a value that is sent. No frame can hold more. */
const SENT_LENGTH_MAX = 256 * MEBIBYTE;
/** The same for a value that is stored. It is the size of the largest buffer that storage can encode. */
export const STORED_LENGTH_MAX = 2048 * MEBIBYTE;
/** The nesting depth of a value that need not be plain data. A much deeper one would overflow the stack. */
export const LOOSE_DEPTH_MAX = 1000;
export const TOO_DEEP = `is nested more than ${LOOSE_DEPTH_MAX} levels deep; flatten it`;

/**
 * Counts the size of a value while it is copied or validated. Nearly all values end before `FREE_BYTES`, and cost only
 * this count. At that size the meter measures the whole value once, without copying it.
 */
export class SizeMeter {
  // The fields are only declared, because initialisers would add several percent to the copy of a small message.
  /** Why the value is too large, once `admits` has returned false. */
  declare problem: string | undefined;
  declare private leftBytes: number;
  /** Undefined once the value has been measured. */
  declare private value: unknown;
  declare private readonly lengthMax: number;

  constructor(value: unknown, lengthMax = SENT_LENGTH_MAX) {
    this.leftBytes = FREE_BYTES;
    this.value = value;
    this.lengthMax = lengthMax;
  }

  /** Call it before the bytes are allocated or read. Returns false if the value is too large. */
  admits(bytes: number): boolean {
    return (this.leftBytes -= bytes) >= 0 || this.measure();
  }

  private measure(): boolean {
    if (this.value !== undefined) this.problem = findTooLarge(this.value, this.lengthMax);
    this.value = undefined;
    if (this.problem === undefined) this.leftBytes = FREE_BYTES;
    return this.problem === undefined;
  }
}

/**
 * Returns why a value cannot be copied or encoded, or undefined. It accepts any value, and its time depends on the
 * value's size in memory. Where the value is walked anyway, a `SizeMeter` is cheaper.
 */
export function findTooLarge(value: unknown, lengthMax = SENT_LENGTH_MAX): string | undefined {
  const size = new ExpandedSize();
  size.add(value);
  if (size.problem !== undefined) return size.problem;
  if (size.bytes > FREE_BYTES && size.bytes > GROWTH_MAX * size.ownBytes)
    return (
      `is too large: a shared object is copied wherever it appears, and the limit for such a copy is ${FREE_BYTES / MEBIBYTE} MiB ` +
      `or ${GROWTH_MAX} times the size of the value; keep each shared object once, and refer to it by an id`
    );
  if (size.length <= lengthMax) return undefined;
  return `is too large: the limit for all its strings and bytes is ${lengthMax / MEBIBYTE} MiB; split it, or pass a reference to the data`;
}

/** Throws RangeError, with the value's name, if `findTooLarge` finds a problem. */
export function assertCopyable(value: unknown, name: string, lengthMax?: number): void {
  const problem = findTooLarge(value, lengthMax);
  if (problem !== undefined) throw new RangeError(`${name}: ${problem}`);
}

/** The size of an object's copy, without the objects and strings in it. */
export function shallowBytesOf(value: object): number {
  if (Array.isArray(value)) return CONTAINER_BYTES + ITEM_BYTES * value.length;
  if (ArrayBuffer.isView(value)) return VIEW_BYTES + value.byteLength;
  const fields = value instanceof Map || value instanceof Set ? value.size : Object.keys(value).length;
  return CONTAINER_BYTES + FIELD_BYTES * fields;
}

class ExpandedSize {
  problem: string | undefined;
  /** The memory that a copy would need. It shares its strings with the value, so they do not count. */
  bytes = 0;
  /** The part of `bytes` that the value itself needs. */
  ownBytes = 0;
  /** The total length of the strings and byte arrays in a copy. */
  length = 0;
  #holes = 0;
  readonly #ancestors: object[] = [];
  readonly #known = new Map<object, { readonly bytes: number; readonly length: number }>();

  add(value: unknown): void {
    if (typeof value === 'string') this.length += value.length;
    if (typeof value !== 'object' || value === null || this.problem !== undefined) return;
    const known = this.#known.get(value);
    if (known !== undefined) {
      this.bytes += known.bytes;
      this.length += known.length;
    } else if (this.#ancestors.includes(value)) this.problem = 'contains a circular reference; use an id instead';
    else if (this.#ancestors.length === LOOSE_DEPTH_MAX) this.problem = TOO_DEEP;
    else this.#addNew(value);
  }

  #addNew(value: object): void {
    const { bytes, length } = this;
    this.#ancestors.push(value);
    if (ArrayBuffer.isView(value)) {
      this.#addOwn(VIEW_BYTES + value.byteLength);
      this.length += value.byteLength;
    } else {
      this.#addOwn(CONTAINER_BYTES);
      if (Array.isArray(value)) this.#addItems(value);
      else if (value instanceof Map) for (const [key, item] of value) this.#addField(key, item);
      else if (value instanceof Set) for (const item of value) this.#addField(null, item);
      else for (const name of Object.keys(value)) this.#addField(name, (value as Record<string, unknown>)[name]);
    }
    this.#ancestors.pop();
    if (this.bytes - bytes >= REMEMBERED_BYTES_MIN)
      this.#known.set(value, { bytes: this.bytes - bytes, length: this.length - length });
  }

  #addItems(items: readonly unknown[]): void {
    let isSparse = false;
    for (let i = 0; i < items.length && this.problem === undefined; i++) {
      const item = items[i];
      if (item !== undefined || i in items) {
        this.#addOwn(ITEM_BYTES);
        this.add(item);
      } else if (!isSparse) {
        isSparse = true;
        this.#addHolesOf(items);
      }
    }
  }

  #addHolesOf(items: readonly unknown[]): void {
    const holes = items.length - Object.keys(items).length;
    this.bytes += ITEM_BYTES * holes;
    if ((this.#holes += holes) <= HOLES_MAX) return;
    this.problem = `is too large: it has a sparse array of length ${items.length}, and the limit is ${HOLES_MAX} empty items; use an object with the indexes as keys`;
  }

  #addField(key: unknown, field: unknown): void {
    this.#addOwn(FIELD_BYTES);
    this.add(key);
    this.add(field);
  }

  #addOwn(bytes: number): void {
    this.bytes += bytes;
    this.ownBytes += bytes;
  }
}
