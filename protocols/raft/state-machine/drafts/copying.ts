import { setField } from '../../../../runtime/schema/set-field.js';
import { bytesOf, CHECKED_FIELDS_MAX, emptyObjectOf, itemsIfDense, kindOf, lockOf, LOCKS } from '../contents.js';

type Convert = (value: unknown) => unknown;
/** Returns the object that stands for a given one, or undefined to have it copied. */
type Replace = (object: object) => object | undefined;

/** Like `structuredClone`, but it accepts drafts, and keeps locks and Buffers. */
export function deepCopy(value: unknown, replace: Replace = () => undefined): unknown {
  return withCopies(replace, (copy) => copy(value));
}

/**
 * Calls `use` with a function that copies values deeply, and keeps shared objects and cycles across its calls. The copies
 * are complete when this function returns. Objects that cannot be stored are not copied.
 */
export function withCopies<Result>(replace: Replace, use: (copy: Convert) => Result): Result {
  const copies = new Map<object, object>();
  const copy: Convert = (value) => {
    if (typeof value !== 'object' || value === null) return value;
    const known = replace(value) ?? copies.get(value);
    if (known !== undefined) return known;
    const kind = kindOf(value);
    if (kind === undefined) return value;
    const bytes = ArrayBuffer.isView(value) ? bytesOf(value) : null;
    const empty = emptyObjectOf(kind, kind === 'Date' ? (value as Date).getTime() : bytes);
    copies.set(value, empty);
    return empty;
  };
  const result = use(copy);
  // The loop also visits the objects that it adds to the Map, so any depth works.
  for (const [source, target] of copies) fill(source, target, copy);
  return result;
}

function fill(source: object, target: object, copy: Convert): void {
  const items = Array.isArray(source) ? itemsIfDense(source) : undefined;
  if (items !== undefined || ArrayBuffer.isView(source)) {
    for (const item of items ?? []) (target as unknown[]).push(copy(item));
    const lock = lockOf(source);
    if (lock !== undefined) (LOCKS[lock] as Convert)(target);
    return;
  }
  if (target instanceof Map) for (const [key, value] of source as typeof target) target.set(copy(key), copy(value));
  else if (target instanceof Set) for (const value of source as typeof target) target.add(copy(value));
  addFields(source, target, copy);
}

/** Gives `target` the fields of `source`, in their order and with their attributes, and its lock. */
export function copyFields(source: object, target: object, convert: Convert): void {
  const keys = Reflect.ownKeys(source);
  // Every field behind the first difference is added again. Fields that a lock keeps are in their place already.
  const kept = Reflect.ownKeys(target).filter(
    (key) => Object.hasOwn(source, key) || !Reflect.deleteProperty(target, key),
  );
  const moved = kept.findIndex((key, place) => key !== keys[place]);
  if (moved >= 0) for (const key of kept.slice(moved)) Reflect.deleteProperty(target, key);
  addFields(source, target, convert);
}

function addFields(source: object, target: object, convert: Convert): void {
  const keys = Reflect.ownKeys(source);
  for (const key of keys) {
    const field = Reflect.getOwnPropertyDescriptor(source, key) ?? {};
    if ('value' in field) field.value = convert(field.value);
    if (field.enumerable !== true && keys.length > CHECKED_FIELDS_MAX && !Array.isArray(source))
      throw new TypeError(`the state's hidden field ${String(key)} cannot be stored; use an ordinary field`);
    if (isOrdinary(field)) setField(target, key as string, field.value);
    else Reflect.defineProperty(target, key, field);
  }
  if (!Object.isExtensible(source)) Object.preventExtensions(target);
}

/** Whether an assignment would create a field with these attributes. */
export function isOrdinary({ writable, enumerable, configurable }: PropertyDescriptor): boolean {
  return writable === true && enumerable === true && configurable === true;
}
