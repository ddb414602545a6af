import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { canonical } from './canonical.js';
import { DistinctStrings } from './distinct-strings.js';
import type { EdnMeaning } from './edn-meaning.js';
import { EdnSet } from './edn-set.js';
import { exactNumber } from './exact-number.js';
import { instantText } from './instant.js';

/** The checkers look for these steps, as in `[:r :x 1]`. So `:r` becomes `r`, even if the history also has `"r"`. */
const STEP_WORDS: ReadonlySet<string> = new Set(['r', 'w', 'read', 'write', 'append']);

/**
 * Converts the values of one history so that two results are equal if and only if the values are equal in EDN. A
 * keyword becomes a string without the colon and a character becomes a string, unless that would make two values
 * collide. Numbers are compared by value, regardless of notation.
 */
export class EdnValues implements EdnMeaning {
  private readonly texts = new DistinctStrings();
  private readonly propertyNames = new DistinctStrings();

  keyword(text: string): string {
    return STEP_WORDS.has(text) ? text : this.texts.stringFor(text, `:${text}`);
  }

  symbol(text: string): string {
    return this.texts.stringFor(text, text);
  }

  string(text: string): string {
    return this.texts.stringFor(text.toWellFormed(), JSON.stringify(text));
  }

  character(text: string): string {
    return this.texts.stringFor(text.toWellFormed(), `\\${text.isWellFormed() ? text : JSON.stringify(text)}`);
  }

  number(written: string): Plain {
    const value = exactNumber(written.replace(/[NM]$/, ''));
    return typeof value === 'number' ? value : this.texts.stringFor(value, value);
  }

  ratio(written: string): Plain {
    const [numerator = 0n, denominator = 1n] = written.replace(/^\+/, '').split('/').map(BigInt);
    const divisor = greatestCommonDivisor(numerator < 0n ? -numerator : numerator, denominator);
    if (divisor === denominator) return this.number(String(numerator / divisor));
    const text = `${numerator / divisor}/${denominator / divisor}`;
    return this.texts.stringFor(text, text);
  }

  set(items: readonly Plain[]): Plain {
    return EdnSet.fromItems(items);
  }

  map(entries: readonly (readonly [Plain, Plain])[]): PlainObject {
    return Object.fromEntries(entries.map(([key, value]) => [this.nameOf(key), value]));
  }

  /** Represents a tagged value as an object whose only key is the tag. */
  tagged(tag: string, value: Plain): PlainObject {
    return { [`#${tag}`]: value };
  }

  taggedText(tag: string, written: string): string {
    const text = normalised(tag, written);
    return this.texts.stringFor(text, `#${tag} ${JSON.stringify(text)}`);
  }

  /** Converts a map's key to a property name, so that `{1 :a}`, `{"1" :a}` and `{[1] :a}` remain different maps. */
  private nameOf(key: Plain): string {
    const written = canonical(key);
    // A name that starts with `#` would look like a tag (see `tagged`).
    const isReserved = key === '__proto__' || (typeof key === 'string' && key.startsWith('#'));
    return this.propertyNames.stringFor(typeof key === 'string' && !isReserved ? key : written, written);
  }
}

/** Gives equal instants, and equal UUIDs, the same string. */
function normalised(tag: string, written: string): string {
  if (tag === 'inst') return instantText(written);
  return tag === 'uuid' ? written.toLowerCase() : written.toWellFormed();
}

/** Removes the tags that `EdnValues.tagged` has put around a value: `{ '#set': [1] }` becomes `[1]`. */
export function untagged(value: Plain): Plain {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof Uint8Array) return value;
  const [name, ...others] = Object.keys(value);
  if (name === undefined || others.length > 0 || !name.startsWith('#')) return value;
  return untagged((value as PlainObject)[name] ?? null);
}

function greatestCommonDivisor(left: bigint, right: bigint): bigint {
  while (right !== 0n) [left, right] = [right, left % right];
  return left;
}
