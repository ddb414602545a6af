import { isPlainScalar } from '../../../runtime/schema/data.js';

/**
 * The maximum nesting depth of data that is encoded as a string. Deeper data is left as it is, because encoding would
 * hide it from the runtime's check on nesting depth.
 */
const DEPTH_MAX = 32;

/**
 * Encodes data as a JSON string, which is very cheap to copy, validate, encode and keep. Returns undefined if the data
 * would not survive JSON (bytes, for example) or the string would exceed `lengthMax` characters.
 */
export function packedText(data: unknown, lengthMax: number): string | undefined {
  if (!survivesJson(data, DEPTH_MAX)) return undefined;
  const text = JSON.stringify(data);
  return text.length <= lengthMax ? text : undefined;
}

function survivesJson(value: unknown, depthLeft: number): boolean {
  if (typeof value !== 'object' || value === null) return isPlainScalar(value);
  if (depthLeft === 0) return false;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!survivesJson(value[i], depthLeft - 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) {
    if (name === '__proto__' || !survivesJson((value as Record<string, unknown>)[name], depthLeft - 1)) return false;
  }
  return true;
}
