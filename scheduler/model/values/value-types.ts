import type { Plain, PlainObject } from '../../../runtime/schema/data.js';

/*
 * The core sees inputs and results only as plain data: a Date is an ISO string, and a Map is a list of pairs. The
 * original types are stored next to the value, in a tree of the same shape that omits the plain parts:
 *
 *     value  { id: 7, at: '2026-01-01T00:00:00.000Z', tags: ['a'] }
 *     types  { at: 'Date', tags: { container: 'Set' } }
 *
 * `service/values` encodes and decodes them. The core only keeps the types with their value, including when a workflow
 * splits a list or collects results.
 */

/** The name of a type, or the types of the fields or elements of a value. */
export type ValueTypes = Plain;

/** A value as it is stored. `types` is absent for plain data. */
export type StoredValue = { readonly value: Plain; readonly types?: ValueTypes };

/** The result of a run or a step. */
export type TypedResult = { readonly result: Plain; readonly resultTypes?: ValueTypes };

/**
 * An input that was left out. It decodes as null, and only a schema tells the two apart. An undefined field of an input
 * can have the same type, and no value.
 */
export const ABSENT_INPUT = Object.freeze({ value: null, types: 'Absent' });

export function storedValue(value: Plain, types: ValueTypes | undefined): StoredValue {
  return types === undefined ? { value } : { value, types };
}

export function typedResult(result: Plain, resultTypes: ValueTypes | undefined): TypedResult {
  return resultTypes === undefined ? { result } : { result, resultTypes };
}

/** The types of one field or element, at any depth. */
export function typesAt(types: ValueTypes | undefined, ...path: readonly (string | number)[]): ValueTypes | undefined {
  return path.reduce((outer, name) => {
    const hasPart = typeof outer === 'object' && outer !== null && Object.hasOwn(outer, name);
    return hasPart ? (outer as PlainObject)[name] : undefined;
  }, types);
}

export function listOfResults(parts: readonly TypedResult[]): TypedResult {
  return typedResult(
    parts.map(({ result }) => result),
    typesOfParts([...parts.entries()]),
  );
}

export function objectOfResults(parts: readonly (readonly [name: string, part: TypedResult])[]): TypedResult {
  return typedResult(Object.fromEntries(parts.map(([name, { result }]) => [name, result])), typesOfParts(parts));
}

function typesOfParts(parts: readonly (readonly [string | number, TypedResult])[]): ValueTypes | undefined {
  const typed = parts.flatMap(([name, { resultTypes }]) =>
    resultTypes === undefined ? [] : [[name, resultTypes] as const],
  );
  return typed.length === 0 ? undefined : Object.fromEntries(typed);
}

/** The length of a value as JSON, with bytes in base64. */
export function jsonLength(value: Plain): number {
  if (!hasBytes(value)) return JSON.stringify(value).length;
  let base64Length = 0;
  const withoutBytes = (_name: string, part: unknown): unknown => {
    if (!(part instanceof Uint8Array)) return part;
    base64Length += 4 * Math.ceil(part.length / 3);
    return '';
  };
  return JSON.stringify(value, withoutBytes).length + base64Length;
}

export function hasBytes(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if (value instanceof Uint8Array) return true;
  if (Array.isArray(value)) return value.some(hasBytes);
  for (const name in value) if (hasBytes((value as Record<string, unknown>)[name])) return true;
  return false;
}

/** Returns the reason why a result was dropped, or undefined if it was kept. */
export function whyNotKept(result: Plain): string | undefined {
  const reason = (result as { readonly notKept?: Plain } | null)?.notKept;
  return typeof reason === 'string' && Object.keys(result as object).length === 1 ? reason : undefined;
}

/** Like `whyNotKept`, but also searches the results of elements and nested steps. */
export function findNotKept(result: Plain): string | undefined {
  if (typeof result !== 'object' || result === null || result instanceof Uint8Array) return undefined;
  const parts: readonly Plain[] = Object.values(result);
  return whyNotKept(result) ?? parts.map(findNotKept).find((reason) => reason !== undefined);
}

/** Throws if a result was too large to pass on, because the function would get a value of the wrong type. */
export function requireKept(id: string, result: Plain): Plain {
  const notKept = findNotKept(result);
  if (notKept !== undefined)
    throw new Error(`step ${id}: ${notKept}; store it elsewhere and return a reference instead`);
  return result;
}
