import { PLAIN_DEPTH_MAX } from '../../runtime/schema/data.js';

/**
 * Drops undefined fields recursively, as JSON does. Cycles, long sparse arrays and overly deep values are left for validation to report.
 */
export function withoutUndefined<T>(value: T): T {
  return typeof value === 'object' ? (copyOf(value, new Map(), PLAIN_DEPTH_MAX) as T) : value;
}

function copyOf(value: unknown, copies: Map<unknown, unknown>, depthLeft: number): unknown {
  if (typeof value !== 'object' || value === null || depthLeft === 0) return value;
  if (copies.has(value)) return copies.get(value);
  copies.set(value, value);
  const inner = (part: unknown): unknown => copyOf(part, copies, depthLeft - 1);
  if (Array.isArray(value)) copies.set(value, isLongAndSparse(value) ? value : value.map(inner));
  else if (isOrdinaryObject(value)) {
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    copies.set(value, Object.fromEntries(fields.map(([name, field]) => [name, inner(field)])));
  }
  return copies.get(value);
}

const SHORT_LENGTH_MAX = 100_000;

/** `map` visits every hole, which takes minutes for the longest arrays. */
function isLongAndSparse(items: readonly unknown[]): boolean {
  return items.length > SHORT_LENGTH_MAX && Object.keys(items).length < items.length;
}

/** True for a plain object, even one from another realm, such as the JSON that `fetch` parses under jest. */
function isOrdinaryObject(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === Object.prototype || (prototype !== null && Object.hasOwn(prototype, 'isPrototypeOf'));
}
