import type { Plain } from '../../runtime/schema/data.js';

/** How deep a document may be. Only an actor's state with a cycle, or with a very long chain, is deeper. */
const DEPTH_MAX = 200;

/**
 * Prepares a value for `toJson`: drops undefined fields, and shows a Map as `{ $map }` and a Set as `{ $set }`. It refuses
 * nothing, because a report must be printed whatever an actor held.
 */
export function plainDocument(document: unknown): Plain {
  const open = new Set<object>();
  const inCycles = new Set<object>();
  const convert = (value: unknown): Plain => {
    if (typeof value === 'bigint') return String(value);
    if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value as Plain;
    if (value instanceof Date) return value.toJSON();
    // Expanding the objects of a cycle again would take exponential time.
    if (open.has(value)) for (const object of open) inCycles.add(object);
    if (inCycles.has(value) || open.size === DEPTH_MAX) return '…';
    open.add(value);
    const converted = contentsOf(value, convert);
    open.delete(value);
    return converted;
  };
  return convert(document);
}

function contentsOf(value: object, convert: (value: unknown) => Plain): Plain {
  if (Array.isArray(value)) return value.map(convert);
  if (value instanceof Map) return { $map: convert([...value]) };
  if (value instanceof Set) return { $set: convert([...value]) };
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, convert(field)]));
}
