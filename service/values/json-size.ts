/** The sizes that `plainSizeBytes` counts. */
export const SCALAR_BYTES = 9;
export const CONTAINER_BYTES = 5;

/**
 * The size of a value that `JSON.stringify` keeps unchanged, as `plainSizeBytes` counts it. Returns NaN for any other
 * value, and for one that exceeds a limit. It reads the value without copying it. Check the value's JSON text with
 * `mayHaveLoneSurrogate`, which is much faster than checking each string.
 */
export function jsonSizeOf(value: unknown, depthMax: number, bytesMax: number): number {
  if (typeof value === 'string') return 1 + 2 * value.length;
  if (typeof value === 'number') return Number.isFinite(value) && !Object.is(value, -0) ? SCALAR_BYTES : NaN;
  if (typeof value === 'boolean' || value === null) return SCALAR_BYTES;
  if (typeof value !== 'object' || depthMax <= 0 || (value as { toJSON?: unknown }).toJSON !== undefined) return NaN;
  const prototype: unknown = Object.getPrototypeOf(value);
  let bytes = CONTAINER_BYTES;
  if (Array.isArray(value)) {
    if (prototype !== Array.prototype) return NaN;
    for (let at = 0; at < value.length && bytes <= bytesMax; at++)
      bytes += jsonSizeOf(value[at], depthMax - 1, bytesMax - bytes);
  } else {
    if (prototype !== Object.prototype) return NaN;
    for (const name in value) {
      if (name === '__proto__' || !(bytes <= bytesMax)) return NaN;
      bytes +=
        1 + 2 * name.length + jsonSizeOf((value as Record<string, unknown>)[name], depthMax - 1, bytesMax - bytes);
    }
  }
  return bytes <= bytesMax ? bytes : NaN;
}

/** `JSON.stringify` escapes a lone surrogate, as in `\ud800`. An escaped backslash before "ud" matches too. */
export function mayHaveLoneSurrogate(json: string): boolean {
  return json.includes('\\ud');
}
