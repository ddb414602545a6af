import { hasBytes } from '../../scheduler/model/index.js';

/** `JSON.stringify`, with bytes as base64. Every other stored value is JSON already. */
export function jsonOf(value: unknown): string {
  // A replacer makes JSON.stringify several times slower, and bytes are rare.
  return hasBytes(value) ? JSON.stringify(value, asBase64) : JSON.stringify(value);
}

/** A `JSON.stringify` replacer. It reads `this[name]`, because `value` is already the result of `Buffer.toJSON`. */
function asBase64(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  return original instanceof Uint8Array ? Buffer.from(original).toString('base64') : value;
}
