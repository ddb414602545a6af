import { setField } from '../../../../runtime/schema/set-field.js';
import { refuseKeptObject } from './draft.js';
import { bytesOf, emptyObjectOf, itemsIfDense, kindOf, lockOf, LOCKS, ownKeysOf, Retired } from '../contents.js';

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
 * @param afterCopy Is called with each object that has been copied.
 */
export function withCopies<Result>(
  replace: Replace,
  use: (copy: Convert) => Result,
  afterCopy?: (original: object) => void,
): Result {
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
  for (const [source, target] of copies) {
    fill(source, target, copy);
    afterCopy?.(source);
  }
  return result;
}

function fill(source: object, target: object, copy: Convert): void {
  const items = Array.isArray(source) ? itemsIfDense(source) : undefined;
  if (items !== undefined || ArrayBuffer.isView(source)) {
    for (const item of items ?? []) (target as unknown[]).push(copy(item));
    return copyLock(source, target);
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
  const isRetired = Retired.has(source);
  for (const key of ownKeysOf(source)) {
    const field = Reflect.getOwnPropertyDescriptor(source, key) ?? {};
    if ('value' in field) field.value = convert(field.value);
    if (isRetired && 'value' in field) Object.assign(field, { writable: true, configurable: field.enumerable });
    if (isOrdinary(field)) setField(target, key as string, field.value);
    else Reflect.defineProperty(target, key, field);
  }
  if (isRetired) copyLock(source, target);
  else if (!Object.isExtensible(source)) Object.preventExtensions(target);
}

function copyLock(source: object, target: object): void {
  const lock = lockOf(source);
  if (lock !== undefined) (LOCKS[lock] as Convert)(target);
}

/** Freezing does not stop the methods that change a Map, a Set or a Date. These prototypes do. */
const READ_ONLY_PROTOTYPES: Readonly<Record<string, object>> = Object.freeze(
  Object.fromEntries(
    ['Map', 'Set', 'Date'].map((kind) => {
      const prototype = Object.getPrototypeOf(emptyObjectOf(kind)) as object;
      const writes = Object.getOwnPropertyNames(prototype).filter((name) => /^(set|add|delete|clear|getOr)/.test(name));
      const refusals = Object.fromEntries(writes.map((name) => [name, { value: refuseKeptObject }]));
      return [kind, Object.create(prototype, refusals) as object];
    }),
  ),
);

/**
 * Freezes an object that has been copied into the state, because a later write to the original is a mistake. Its copies
 * are not frozen, so a module's constant can be stored again. Nothing can protect a typed array, or the contents of a Map,
 * Set or Date that the application has locked.
 */
export function retire(object: object): void {
  if (ArrayBuffer.isView(object) || Retired.has(object)) return;
  const [lock, prototype] = [lockOf(object), READ_ONLY_PROTOTYPES[kindOf(object) ?? '']];
  if (lock === 'Frozen') return;
  try {
    if (prototype !== undefined) Reflect.setPrototypeOf(object, prototype);
    Object.freeze(new Retired(object, lock));
  } catch {
    // A proxy may refuse, and the command's writes are already in the state.
  }
}

/** Whether an assignment would create a field with these attributes. */
export function isOrdinary({ writable, enumerable, configurable }: PropertyDescriptor): boolean {
  return writable === true && enumerable === true && configurable === true;
}
