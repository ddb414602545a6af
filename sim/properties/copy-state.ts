import { isDate } from '../../runtime/schema/lost-contents.js';
import { setField } from '../../runtime/schema/set-field.js';
import { getOrInsert } from '../../runtime/collections/lists.js';

/**
 * Deep-copies an actor's state, which can contain plain data, Maps, Sets, Dates and typed arrays. Shared objects and
 * cycles stay as they are. Throws an error that names the actor if the state contains a function or a symbol.
 */
export function copyState(state: unknown, node: string, actorPath: string): unknown {
  const copies = new Map<object, object>();
  const copyOf = (value: unknown): unknown => {
    if (typeof value === 'function' || typeof value === 'symbol') {
      const remedy = 'state can only contain plain data, Map, Set and typed arrays';
      throw new TypeError(`${node}/${actorPath}: its state contains a ${typeof value}; ${remedy}`);
    }
    if (typeof value !== 'object' || value === null) return value;
    return getOrInsert(copies, value, () => shellOf(value));
  };
  const root = copyOf(state);
  // The loop also visits the objects that it adds to the Map, so depth does not matter.
  for (const [source, copy] of copies) fill(copy, source, copyOf);
  return root;
}

/** Returns an empty collection or object of the same kind, or the whole copy of a value that holds no other. */
function shellOf(value: object): object {
  if (Array.isArray(value)) return [];
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return {};
  if (value instanceof Map) return new Map();
  if (value instanceof Set) return new Set();
  return ArrayBuffer.isView(value) || isDate(value) ? structuredClone(value) : {};
}

function fill(copy: object, source: object, copyOf: (value: unknown) => unknown): void {
  if (Array.isArray(copy)) for (const item of source as unknown[]) copy.push(copyOf(item));
  else if (copy instanceof Map)
    for (const [key, item] of source as Map<unknown, unknown>) copy.set(copyOf(key), copyOf(item));
  else if (copy instanceof Set) for (const item of source as Set<unknown>) copy.add(copyOf(item));
  else if (!ArrayBuffer.isView(copy))
    for (const name in source) setField(copy, name, copyOf((source as Record<string, unknown>)[name]));
}
