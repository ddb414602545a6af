import type { Plain } from './data.js';

type Fields = { readonly [key: string]: Plain };

/** Deep equality of plain data, ignoring the order of object fields. */
export function plainEqual(left: Plain, right: Plain): boolean {
  if (left === right) return true;
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false;
  if (left instanceof Uint8Array || right instanceof Uint8Array) {
    return left instanceof Uint8Array && right instanceof Uint8Array && compareBytes(left, right) === 0;
  }
  if (Array.isArray(left) || Array.isArray(right)) {
    return Array.isArray(left) && Array.isArray(right) && haveEqualItems(left, right);
  }
  return haveEqualFields(left as Fields, right as Fields);
}

function haveEqualItems(left: readonly Plain[], right: readonly Plain[]): boolean {
  return left.length === right.length && left.every((item, index) => plainEqual(item, right[index] as Plain));
}

function haveEqualFields(left: Fields, right: Fields): boolean {
  let count = 0;
  for (const name in left) {
    const other = right[name];
    if (other === undefined || !Object.hasOwn(right, name) || !plainEqual(left[name] as Plain, other)) return false;
    count++;
  }
  return count === Object.keys(right).length;
}

/**
 * Orders values by type, then by value for numbers, strings (by UTF-16 code unit) and bytes. Returns 0 for equal or
 * unordered values.
 */
export function comparePlain(left: Plain, right: Plain): number {
  const kinds = rankOf(left) - rankOf(right);
  if (kinds !== 0) return kinds;
  if (left instanceof Uint8Array && right instanceof Uint8Array) return compareBytes(left, right);
  const isOrdered = typeof left === 'number' || typeof left === 'string' || typeof left === 'boolean';
  if (!isOrdered || left === right) return 0;
  return left < (right as typeof left) ? -1 : 1;
}

function rankOf(value: Plain): number {
  if (value === null) return 0;
  if (typeof value === 'boolean') return 1;
  if (typeof value === 'number') return 2;
  if (typeof value === 'string') return 3;
  return value instanceof Uint8Array ? 4 : 5;
}

function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const shorter = Math.min(left.length, right.length);
  for (let i = 0; i < shorter; i++) {
    const difference = (left[i] as number) - (right[i] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/**
 * Estimates a value's encoded size in bytes, which is at least 1. The store's size limits are checked against this
 * estimate.
 */
export function plainSizeBytes(value: Plain): number {
  if (typeof value === 'string') return 1 + value.length * 2;
  if (typeof value !== 'object' || value === null) return 9;
  if (value instanceof Uint8Array) return 5 + value.length;
  let size = 5;
  if (Array.isArray(value)) {
    for (const item of value as readonly Plain[]) size += plainSizeBytes(item);
    return size;
  }
  for (const name in value) size += 1 + name.length * 2 + plainSizeBytes((value as Fields)[name] as Plain);
  return size;
}

/**
 * A hash state of two 32-bit words, updated by multiplying and mixing. The hash detects accidental differences but is
 * not collision-resistant.
 */
export interface Digest {
  first: number;
  second: number;
}

export function newDigest(): Digest {
  return { first: 0x811c9dc5, second: 0x9e3779b9 };
}

export function digestInteger(digest: Digest, word: number): void {
  digest.first = Math.imul(digest.first ^ word, 0x01000193);
  digest.first ^= digest.first >>> 15;
  digest.second = Math.imul(digest.second + word, 0x85ebca6b);
  digest.second ^= digest.second >>> 13;
}

export function digestString(digest: Digest, text: string): void {
  digestInteger(digest, text.length);
  for (let i = 0; i < text.length; i++) digestInteger(digest, text.charCodeAt(i));
}

/** Adds plain data. Values that are `plainEqual` hash the same. */
export function digestPlain(digest: Digest, value: Plain): void {
  if (typeof value === 'string') {
    digestInteger(digest, 1);
    digestString(digest, value);
  } else if (typeof value !== 'object' || value === null) {
    digestInteger(digest, 2);
    digestString(digest, String(value));
  } else if (value instanceof Uint8Array) {
    digestInteger(digest, 3);
    digestInteger(digest, value.length);
    for (const byte of value) digestInteger(digest, byte);
  } else if (Array.isArray(value)) {
    digestInteger(digest, 4);
    digestInteger(digest, value.length);
    for (const item of value as readonly Plain[]) digestPlain(digest, item);
  } else {
    digestInteger(digest, 5);
    const names = Object.keys(value).sort();
    digestInteger(digest, names.length);
    for (const name of names) {
      digestString(digest, name);
      digestPlain(digest, (value as Fields)[name] as Plain);
    }
  }
}

/** Returns the hash as 16 hexadecimal digits. */
export function digestHex(digest: Digest): string {
  return hex32(digest.first) + hex32(digest.second);
}

function hex32(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0');
}

/** A short fingerprint of one value, for observations that must not carry the value itself. */
export function fingerprintOf(value: Plain): string {
  const digest = newDigest();
  digestPlain(digest, value);
  return digestHex(digest);
}
