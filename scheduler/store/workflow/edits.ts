import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';

type Path = readonly (string | number)[];

/** Sets the field or list item at a path. Without a value, it deletes the field. This is a stored format. */
export type Edit = readonly [path: Path, value?: Plain];

/** The edits that turn `before` into `after`. A part that both share is not searched. */
export function editsBetween(before: Plain, after: Plain): readonly Edit[] {
  const edits: Edit[] = [];
  const compare = (old: Plain | undefined, value: Plain, outer: Path, name?: string | number): void => {
    if (old === value) return;
    const path = name === undefined ? outer : [...outer, name];
    if (Array.isArray(old) && Array.isArray(value) && old.length === value.length) {
      for (let index = 0; index < value.length; index++) compare(old[index], value[index], path, index);
    } else if (isObject(old) && isObject(value)) {
      for (const field in old) if (!Object.hasOwn(value, field)) edits.push([[...path, field]]);
      for (const field in value) compare(fieldOf(old, field), value[field]!, path, field);
    } else if (old === undefined || !plainEqual(old, value)) edits.push([path, value]);
  };
  compare(before, after, []);
  return edits;
}

/** Returns a copy that shares the unchanged parts, or undefined if the edit does not fit the value. */
export function withEdit(whole: Plain | undefined, [[name, ...rest], value]: Edit): Plain | undefined {
  if (name === undefined) return value;
  if (typeof name === 'number') {
    const item = Array.isArray(whole) && name in whole ? withEdit(whole[name], [rest, value!]) : undefined;
    return item === undefined ? undefined : (whole as readonly Plain[]).with(name, item);
  }
  if (!isObject(whole)) return undefined;
  if (rest.length === 0 && value === undefined) {
    const { [name]: _deleted, ...others } = whole;
    return others;
  }
  const field = withEdit(fieldOf(whole, name), [rest, value!]);
  return field === undefined ? undefined : { ...whole, [name]: field };
}

function fieldOf(object: PlainObject, name: string): Plain | undefined {
  return Object.hasOwn(object, name) ? object[name] : undefined;
}

function isObject(value: Plain | undefined): value is PlainObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
}
