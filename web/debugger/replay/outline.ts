import { shortValue } from '../../../sim/explanation/format/short-value.js';
import { nameOfKey } from '../../../sim/explanation/state/state-changes.js';

export const PARTS_PER_PAGE = 50;
const TEXT_MAX = 110;
const BYTES_SHOWN = 256;

/** For each expanded path in a tree view, the number of children to show. */
export type Expanded = ReadonlyMap<string, number>;

/**
 * The part of a value that the user has expanded in the tree view. An actor's state can have 100,000 entries, so
 * sending all of it to the UI at every step would be too slow.
 */
export interface Outline {
  readonly name: string;
  /** The dot-separated path from the root. */
  readonly path: string;
  /** A one-line preview of the value. */
  readonly text: string;
  readonly partCount: number;
  readonly parts: readonly Outline[];
}

export function outlineOf(value: unknown, path: string, expanded: Expanded, name = ''): Outline {
  const entries = entriesOf(value);
  const parts = entries.slice(0, expanded.get(path) ?? 0).map(([key, part]) => {
    const partName = nameOfKey(key);
    return outlineOf(part, `${path}.${partName}`, expanded, partName);
  });
  const text = typeof value === 'string' ? JSON.stringify(value) : shortValue(value, TEXT_MAX);
  return { name, path, text, partCount: entries.length, parts };
}

function entriesOf(value: unknown): readonly (readonly [unknown, unknown])[] {
  if (typeof value !== 'object' || value === null) return [];
  if (value instanceof Uint8Array) {
    return [
      [
        'first bytes',
        Array.from(value.subarray(0, BYTES_SHOWN), (byte) => byte.toString(16).padStart(2, '0')).join(' '),
      ],
    ];
  }
  if (value instanceof Map) return [...value];
  return value instanceof Set || Array.isArray(value) ? [...[...value].entries()] : Object.entries(value);
}
