import type { Plain } from '../../../runtime/schema/data.js';
import { canonical } from './canonical.js';

/** Callbacks that convert each kind of EDN value (keyword, set, map and so on) to JSON-like data. */
export interface EdnMeaning {
  /** @param text The keyword without its colon. */
  keyword(text: string): Plain;
  symbol(text: string): Plain;
  string(text: string): Plain;
  character(text: string): Plain;
  /** @param written The number as written in the file, including its suffix. */
  number(written: string): Plain;
  ratio(written: string): Plain;
  set(items: readonly Plain[]): Plain;
  map(entries: readonly (readonly [Plain, Plain])[]): Plain;
  tagged(tag: string, value: Plain): Plain;
  /** A tagged string, such as `#inst "2026-01-01"`. */
  taggedText(tag: string, text: string): Plain;
}

/**
 * Converts EDN to the closest plain data. A keyword becomes a string with its colon (`":read"`), a symbol a string, a
 * map an object with string keys, and a set an array. Tags are dropped. An integer above 2^53 stays a string.
 */
export const NEAREST_PLAIN: EdnMeaning = {
  keyword: (text) => `:${text}`,
  symbol: (text) => text,
  string: (text) => text.toWellFormed(),
  character: (text) => text.toWellFormed(),
  number(written) {
    const value = Number(written.replace(/[NM]$/, ''));
    const isExact = Number.isSafeInteger(value) || (Number.isFinite(value) && /[.eEM]/.test(written));
    // Adding 0 turns -0 into 0.
    return isExact ? value + 0 : written;
  },
  ratio: (written) => written,
  set: (items) => items,
  // Plain data must not have the key `__proto__`.
  map: (entries) =>
    Object.fromEntries(entries.map(([key, value]) => [keyText(key), value]).filter(([key]) => key !== '__proto__')),
  tagged: (_, value) => value,
  taggedText: (_, text) => text.toWellFormed(),
};

export function keyText(key: Plain): string {
  return typeof key === 'string' ? key : canonical(key);
}
