/**
 * A copy that a handler cannot tell from the original. Unlike `copyState` and `structuredClone`, it keeps both prototypes and objects that are
 * reached by two paths: a handler may change such an object by one path and read it by the other.
 * @param copies receives each object that was copied, which also measures the value.
 */
export function snapshotOf<T>(value: T, copies?: Map<object, unknown>): T {
  if (typeof value !== 'object' || value === null) return value;
  const known = copies ?? new Map<object, unknown>();
  return (known.get(value) ?? copyObject(value, known)) as T;
}

function copyObject(value: object, copies: Map<object, unknown>): unknown {
  const copy = shellOf(value);
  copies.set(value, copy);
  if (value instanceof Map) {
    for (const [key, item] of value)
      (copy as Map<unknown, unknown>).set(snapshotOf(key, copies), snapshotOf(item, copies));
  } else if (value instanceof Set) {
    for (const item of value) (copy as Set<unknown>).add(snapshotOf(item, copies));
  } else if (Array.isArray(value)) {
    value.forEach((item, index) => ((copy as unknown[])[index] = snapshotOf(item, copies)));
  } else if (!ArrayBuffer.isView(value)) {
    const fields = copy as Record<string, unknown>;
    for (const key in fields) {
      const field = fields[key];
      if (typeof field === 'object' && Object.hasOwn(fields, key)) fields[key] = snapshotOf(field, copies);
    }
  }
  return copy;
}

/** An object of the same kind, whose parts are still to be copied. */
function shellOf(value: object): object {
  if (Array.isArray(value)) return value.slice();
  if (value instanceof Map) return new Map();
  if (value instanceof Set) return new Set();
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (ArrayBuffer.isView(value) || value instanceof Date || value instanceof RegExp) return structuredClone(value);
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === Object.prototype ? { ...value } : (Object.setPrototypeOf({ ...value }, prototype) as object);
}
