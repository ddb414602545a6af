import type { Plain } from '../../../runtime/schema/data.js';
import { EdnSet } from './edn-set.js';

/** Gives two values the same string if and only if they are equal, whatever the order of fields and set items. */
export function canonical(value: Plain): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (value instanceof Uint8Array) return `bytes(${value.join()})`;
  if (value instanceof EdnSet) return `#{${[...new Set(Array.from(value, canonical))].sort().join()}}`;
  if (Array.isArray(value)) return `[${(value as readonly Plain[]).map(canonical).join()}]`;
  const fields = value as Readonly<Record<string, Plain>>;
  const names = Object.keys(fields).sort();
  return `{${names.map((name) => `${JSON.stringify(name)}:${canonical(fields[name] ?? null)}`).join()}}`;
}
