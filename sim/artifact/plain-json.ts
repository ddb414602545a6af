import { findNotPlain, type Plain, type PlainObject } from '../../runtime/schema/data.js';

// JSON cannot represent bytes, so they are encoded as `{"$bytes": base64}`. An object that happens to look like one of
// these wrappers is escaped as `{"$plain": object}`.
const BYTES_KEY = '$bytes';
const ESCAPE_KEY = '$plain';
const DEPTH_MAX = 80;
/** A repeated group would overflow the stack on a long string, so the length is checked separately. */
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

export function toJson(value: Plain): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (value instanceof Uint8Array) return { [BYTES_KEY]: Buffer.from(value).toString('base64') };
  if (Array.isArray(value)) return (value as readonly Plain[]).map(toJson);
  const object = Object.fromEntries(Object.entries(value as PlainObject).map(([key, field]) => [key, toJson(field)]));
  return looksEscaped(Object.keys(object)) ? { [ESCAPE_KEY]: object } : object;
}

/**
 * The inverse of `toJson`.
 * @returns `{ fault: 'path: reason' }` if the value is invalid.
 */
export function fromJson(value: unknown): { readonly value: Plain } | { readonly fault: string } {
  try {
    return { value: decode(value, '$', DEPTH_MAX) };
  } catch (error) {
    if (error instanceof InvalidJson) return { fault: error.message };
    throw error;
  }
}

class InvalidJson extends Error {}

function looksEscaped(keys: readonly string[]): boolean {
  return keys.length === 1 && (keys[0] === BYTES_KEY || keys[0] === ESCAPE_KEY);
}

function decode(value: unknown, path: string, depthLeft: number): Plain {
  if (depthLeft === 0) throw new InvalidJson(`${path}: nested too deeply`);
  // A string may have a lone surrogate, because a violation's message can be cut anywhere.
  const fault = typeof value === 'number' ? findNotPlain(value, path) : undefined;
  if (fault !== undefined) throw new InvalidJson(fault);
  if (typeof value !== 'object' || value === null) return value as Plain;
  if (Array.isArray(value)) return value.map((item, index) => decode(item, `${path}[${index}]`, depthLeft - 1));
  const keys = Object.keys(value);
  if (!looksEscaped(keys)) return decodeFields(value, path, depthLeft);
  const inside = (value as Record<string, unknown>)[keys[0] as string];
  if (keys[0] === BYTES_KEY) return decodeBytes(inside, path);
  if (typeof inside !== 'object' || inside === null || Array.isArray(inside)) {
    throw new InvalidJson(`${path}.${ESCAPE_KEY}: expected an object`);
  }
  return decodeFields(inside, `${path}.${ESCAPE_KEY}`, depthLeft - 1);
}

function decodeFields(object: object, path: string, depthLeft: number): Plain {
  const decoded: Record<string, Plain> = {};
  for (const [key, field] of Object.entries(object)) {
    // Assigning to this key would change the prototype instead of creating a field.
    if (key === '__proto__') throw new InvalidJson(`${path}: a field cannot be named __proto__`);
    decoded[key] = decode(field, `${path}.${key}`, depthLeft - 1);
  }
  return decoded;
}

function decodeBytes(text: unknown, path: string): Uint8Array {
  if (typeof text !== 'string' || text.length % 4 !== 0 || !BASE64.test(text))
    throw new InvalidJson(`${path}.${BYTES_KEY}: expected base64`);
  return new Uint8Array(Buffer.from(text, 'base64'));
}
