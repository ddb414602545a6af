import { copyPlain, type Plain, type PlainObject } from '../../runtime/schema/data.js';
import {
  ABSENT_INPUT,
  formOf,
  ownTypesOf,
  parsedText,
  typesAt,
  type TypedResult,
  type ValueTypes,
} from '../../scheduler/model/index.js';

/**
 * Restores a value stored by `encodeValue`, as a deep copy. A type annotation that does not fit its value, as in a
 * hand-written record, is ignored.
 * @param hasUndefined Whether to restore the fields that the option `notesUndefined` has recorded.
 */
export function decodeValue(value: Plain, types: ValueTypes | undefined, hasUndefined = false): unknown {
  const form = formOf(types);
  if (form !== undefined) {
    const own = ownTypesOf(types);
    if (form !== 'json') return decodeValue(value, own, hasUndefined);
    // Parsing makes the copy.
    return own === undefined ? parsedText(value) : decodeValue(parsedText(value), own, hasUndefined);
  }
  if (typeof types === 'string') return decodeLeaf(value, types);
  if (types === undefined || typeof value !== 'object' || value === null || value instanceof Uint8Array) {
    return copyPlain(value);
  }
  if (!Array.isArray(value)) {
    const fields = Object.entries(value as PlainObject);
    const decoded = fields.map(([name, field]) => [name, decodeValue(field, typesAt(types, name), hasUndefined)]);
    for (const [name, type] of hasUndefined ? Object.entries(types ?? {}) : [])
      if (type === ABSENT_INPUT.types && !Object.hasOwn(value, name)) decoded.push([name, undefined]);
    return Object.fromEntries(decoded);
  }
  const list = value.map((element: Plain, index) => decodeValue(element, typesAt(types, index), hasUndefined));
  const container = typesAt(types, 'container');
  if (container === 'Map' && list.every(Array.isArray)) return new Map(list as [unknown, unknown][]);
  return container === 'Set' ? new Set(list) : list;
}

/** Decodes the stored result of a run or a step into the value that the handler returned. */
export function decodedResult({ result, resultTypes }: TypedResult): unknown {
  return decodeValue(result, resultTypes);
}

function decodeLeaf(value: Plain, type: string): unknown {
  if (type === 'Buffer' && value instanceof Uint8Array && typeof Buffer === 'function') return Buffer.from(value);
  if (type === 'NegativeZero' && value === 0) return -0;
  if (type === 'undefined' && value === null) return undefined;
  if (type === 'Date' && value === null) return new Date(NaN);
  if (typeof value !== 'string') return copyPlain(value);
  try {
    return FROM_STRING.get(type)?.(value) ?? value;
  } catch {
    return value;
  }
}

const FROM_STRING = new Map<string, (text: string) => unknown>([
  ['Date', (text) => new Date(text)],
  ['BigInt', BigInt],
  ['Number', Number],
  ['URL', (text) => new URL(text)],
  ['EscapedString', (text) => JSON.parse(`"${text}"`)],
]);
